//! The languages, frameworks and JavaScript engines of `new`, with their build and test commands.

use clap::ValueEnum;

/// A language for which `new` has a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Language {
    /// Rust: an axum Router
    Rust,
    /// Python: a WSGI or ASGI application
    #[value(alias = "py")]
    Python,
    /// JavaScript: a fetch handler
    #[value(alias = "js")]
    Javascript,
    /// TypeScript: a fetch handler
    #[value(alias = "ts")]
    Typescript,
    /// Go: an http.Handler
    #[value(alias = "golang")]
    Go,
    /// C: a handler function
    C,
}

/// A web framework for which `new` has a complete application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Framework {
    /// Hono, in TypeScript
    Hono,
    /// Flask, in Python
    Flask,
    /// FastAPI, in Python
    Fastapi,
    /// axum, in Rust
    Axum,
}

impl Framework {
    /// Returns the language that is used unless `--lang` names another.
    pub(super) fn language(self) -> Language {
        match self {
            Self::Hono => Language::Typescript,
            Self::Flask | Self::Fastapi => Language::Python,
            Self::Axum => Language::Rust,
        }
    }
}

/// A JavaScript engine for HTTP services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Engine {
    /// Web APIs and npm packages
    Starlingmonkey,
    /// A tenth of the size, without web APIs
    Quickjs,
}

/// Returns the value as it is typed on the command line.
pub(super) fn argument(value: &impl ValueEnum) -> String {
    let value = value.to_possible_value();
    value.map_or_else(String::new, |value| value.get_name().to_owned())
}

/// How a service is built and tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Recipe {
    /// The keys of the `build` section, or `None` if the language's adapter builds the service.
    pub build: Option<&'static str>,
    /// The command that runs the tests.
    pub test: &'static str,
    /// Whether instances are too expensive to create for each call.
    pub is_pooled: bool,
}

const RUST_BUILD: &str = r#"command = "cargo build --release --target wasm32-wasip2 --target-dir target"
output = "target/wasm32-wasip2/release/{{snake}}.wasm"
watch = ["Cargo.toml", "src"]"#;
const GO_BUILD: &str = r#"command = "GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags='-s -w -checklinkname=0' -o core.wasm . && bookshop-host wit component core.wasm --out {{name}}.wasm"
output = "{{name}}.wasm""#;
const C_BUILD: &str = r#"command = ".venv/bin/python-zig cc --target=wasm32-wasi -mexec-model=reactor -Os -Wall -s -o core.wasm *.c && bookshop-host wit component core.wasm --out {{name}}.wasm"
output = "{{name}}.wasm"
install = "python3 -m venv .venv && .venv/bin/pip install --quiet ziglang==0.17.1""#;

impl Language {
    /// Returns the display name.
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Rust => "Rust",
            Self::Python => "Python",
            Self::Javascript => "JavaScript",
            Self::Typescript => "TypeScript",
            Self::Go => "Go",
            Self::C => "C",
        }
    }

    /// Returns the build and test settings. Compiled languages export functions without an adapter.
    pub(super) fn recipe(self, is_http: bool) -> Recipe {
        let (build, test) = match (self, is_http) {
            (Self::Python, _) => (None, ".venv/bin/python -m unittest"),
            (Self::Javascript | Self::Typescript, _) => (None, "npm test"),
            (Self::Rust, true) => (None, "cargo test"),
            (Self::Rust, false) => (Some(RUST_BUILD), "cargo test"),
            (Self::Go, true) => (None, "go test ./..."),
            (Self::Go, false) => (Some(GO_BUILD), "go test"),
            (Self::C, true) => (None, "sh bookshop/build.sh test"),
            (Self::C, false) => (Some(C_BUILD), "cc service.c test/*.c -o .test && ./.test"),
        };
        Recipe {
            build,
            test,
            is_pooled: self == Self::Python || self == Self::Go && is_http,
        }
    }
}

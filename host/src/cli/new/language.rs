//! Per-language templates, build commands and test commands.

use clap::ValueEnum;

/// A language for which `new` has a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Language {
    /// Rust, built with cargo
    Rust,
    /// Python, built with componentize-py
    #[value(alias = "py")]
    Python,
    /// JavaScript, built with componentize-qjs
    #[value(alias = "js")]
    Javascript,
    /// TypeScript, built with tsc and componentize-qjs
    #[value(alias = "ts")]
    Typescript,
    /// Go, built with the standard compiler
    #[value(alias = "golang")]
    Go,
    /// C, built with zig's clang
    C,
}

/// A template's files: destination path and contents.
pub(super) type Files = &'static [(&'static str, &'static str)];

/// How a service is built.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Recipe {
    /// `build.command`.
    pub command: &'static str,
    /// `build.output`.
    pub output: &'static str,
    /// `build.install`.
    pub install: Option<&'static str>,
    /// `build.watch`. Empty means the whole directory.
    pub watch: &'static [&'static str],
    /// The command that runs the tests.
    pub test: &'static str,
    /// Whether instances are too expensive to create for each call.
    pub is_pooled: bool,
}

/// The files of a Rust service. The template's manifest has a different name, because cargo
/// excludes any directory with a `Cargo.toml` from this package.
macro_rules! rust {
    ($folder:literal, $interface:literal) => {
        &[
            (
                "Cargo.toml",
                include_str!(concat!(
                    "../../../templates/rust/",
                    $folder,
                    "/manifest.toml"
                )),
            ),
            (
                "src/lib.rs",
                include_str!(concat!("../../../templates/rust/", $folder, "/src/lib.rs")),
            ),
            (
                $interface,
                include_str!(concat!(
                    "../../../templates/rust/",
                    $folder,
                    "/",
                    $interface
                )),
            ),
        ]
    };
}

macro_rules! files {
    ($($folder:literal: $($file:literal)*;)*) => {
        &[$($(($file, include_str!(concat!("../../../templates/", $folder, "/", $file)))),*),*]
    };
}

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

    /// Returns the value for `--lang`.
    pub(super) fn argument(self) -> String {
        let value = self.to_possible_value();
        value.map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// Returns the files of an HTTP service.
    pub(super) fn http(self) -> Files {
        match self {
            Self::Rust => rust!("http", "src/http.rs"),
            Self::Python => {
                files!["python/http": "service.py" "test_service.py" "app.py"; "python": "live.py" "requirements.txt";]
            }
            Self::Javascript => {
                files!["javascript/http": "service.js" "service.test.js" "app.js"; "javascript": "package.json";]
            }
            Self::Typescript => &[
                (
                    "src/service.ts",
                    include_str!("../../../templates/typescript/http/service.ts"),
                ),
                (
                    "src/service.test.ts",
                    include_str!("../../../templates/typescript/http/service.test.ts"),
                ),
                (
                    "src/app.js",
                    include_str!("../../../templates/javascript/http/app.js"),
                ),
                (
                    "package.json",
                    include_str!("../../../templates/typescript/package.json"),
                ),
                (
                    "tsconfig.json",
                    include_str!("../../../templates/typescript/tsconfig.json"),
                ),
            ],
            Self::Go => {
                files!["go/http": "service.go" "service_test.go" "http.go"; "go": "memory.go" "go.mod";]
            }
            Self::C => &[
                (
                    "service.h",
                    include_str!("../../../templates/c/http/service.h"),
                ),
                (
                    "service.c",
                    include_str!("../../../templates/c/http/service.c"),
                ),
                (
                    "test/test_service.c",
                    include_str!("../../../templates/c/http/test_service.c"),
                ),
                ("http.c", include_str!("../../../templates/c/http/http.c")),
            ],
        }
    }

    /// Returns the files of a service that exports functions.
    pub(super) fn functions(self) -> Files {
        match self {
            Self::Rust => rust!("export", "src/component.rs"),
            Self::Python => {
                files!["python/export": "service.py" "test_service.py" "app.py"; "python": "live.py" "requirements.txt";]
            }
            Self::Javascript => {
                files!["javascript/export": "service.js" "service.test.js" "app.js"; "javascript": "package.json";]
            }
            Self::Typescript => &[
                (
                    "src/service.ts",
                    include_str!("../../../templates/typescript/export/service.ts"),
                ),
                (
                    "src/service.test.ts",
                    include_str!("../../../templates/typescript/export/service.test.ts"),
                ),
                (
                    "src/app.js",
                    include_str!("../../../templates/javascript/export/app.js"),
                ),
                (
                    "package.json",
                    include_str!("../../../templates/typescript/package.json"),
                ),
                (
                    "tsconfig.json",
                    include_str!("../../../templates/typescript/tsconfig.json"),
                ),
            ],
            Self::Go => {
                files!["go/export": "service.go" "service_test.go" "component.go"; "go": "memory.go" "go.mod";]
            }
            Self::C => &[
                (
                    "service.h",
                    include_str!("../../../templates/c/export/service.h"),
                ),
                (
                    "service.c",
                    include_str!("../../../templates/c/export/service.c"),
                ),
                (
                    "test/test_service.c",
                    include_str!("../../../templates/c/export/test_service.c"),
                ),
                (
                    "component.c",
                    include_str!("../../../templates/c/export/component.c"),
                ),
            ],
        }
    }

    /// Returns the build and test settings.
    pub(crate) fn recipe(self) -> Recipe {
        let recipe = Recipe {
            command: "",
            output: "{{name}}.wasm",
            install: None,
            watch: &[],
            test: "npm test",
            is_pooled: false,
        };
        match self {
            Self::Rust => Recipe {
                command: "cargo build --release --target wasm32-wasip2 --target-dir target",
                output: "target/wasm32-wasip2/release/{{snake}}.wasm",
                watch: &["Cargo.toml", "src"],
                test: "cargo test",
                ..recipe
            },
            Self::Python => Recipe {
                command: ".venv/bin/python live.py {{name}}.wasm || .venv/bin/componentize-py --wit-path wit --world service componentize app --output {{name}}.wasm",
                install: Some(
                    "python3 -m venv .venv && .venv/bin/pip install --quiet --requirement requirements.txt",
                ),
                test: "python3 -m unittest",
                is_pooled: true,
                ..recipe
            },
            Self::Javascript => Recipe {
                command: "node_modules/.bin/componentize-qjs --wit wit --world service --sync --js app.js --output {{name}}.wasm",
                install: Some("npm install --no-fund --no-audit"),
                ..recipe
            },
            Self::Typescript => Recipe {
                command: "node_modules/.bin/tsc && node_modules/.bin/componentize-qjs --wit wit --world service --sync --js build/app.js --output {{name}}.wasm",
                install: Some("npm install --no-fund --no-audit"),
                watch: &["src", "wit", "tsconfig.json"],
                ..recipe
            },
            Self::Go => Recipe {
                command: "GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags='-s -w -checklinkname=0' -o core.wasm . && bookshop-host wit component core.wasm --out {{name}}.wasm",
                test: "go test",
                ..recipe
            },
            Self::C => Recipe {
                command: ".venv/bin/python-zig cc --target=wasm32-wasi -mexec-model=reactor -Os -Wall -s -o core.wasm *.c && bookshop-host wit component core.wasm --out {{name}}.wasm",
                install: Some(
                    "python3 -m venv .venv && .venv/bin/pip install --quiet ziglang==0.17.1",
                ),
                test: "cc service.c test/*.c -o .test && ./.test",
                ..recipe
            },
        }
    }
}

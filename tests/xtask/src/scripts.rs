//! `cargo xtask test scripts`: lints and type-checks all Python and JavaScript, and runs the unit
//! tests of services not written in Rust.

use crate::command::{program, succeeds};
use crate::{browser, python};
use anyhow::Result;
use std::path::Path;

/// Checked separately, because their module names collide.
const PYTHON_SOURCES: [&str; 11] = [
    "components/examples/languages/fraud-detection",
    "components/examples/languages/wish-list",
    "host/templates/python/bookshop",
    "host/templates/python/export/service.py",
    "host/templates/python/fastapi",
    "host/templates/python/flask",
    "host/templates/python/http",
    "tests/frameworks/benchmark.py",
    "tests/frameworks/support.py",
    "tests/it/src/capabilities/sql/tools",
    "tests/sqllogictest",
];

/// Prints the Go files that are not formatted, and fails if there are any. The tests in
/// `tests/frameworks` run `go vet`, which needs a generated module.
const GOFMT: &str = "! gofmt -l host/templates/go/bookshop host/templates/go/http 2>&1 | grep .";

/// Type-checks Conduit and the SQL checks of `tests/frameworks` in a copy that has their packages
/// and the library.
const TYPESCRIPT: &str = "mkdir -p target/typescript && cd target/typescript \
    && find . -mindepth 1 -maxdepth 1 ! -name node_modules -exec rm -r {} + \
    && cp -R ../../components/examples/conduit/api/*.ts ../../components/examples/conduit/api/routes \
        ../../components/examples/conduit/api/*.json ../../host/templates/javascript/bookshop . \
    && cp -R ../../tests/frameworks/javascript/sql . && ln -s ../bookshop sql/bookshop \
    && npm pkg delete devDependencies.drizzle-kit \
    && npm install --silent --ignore-scripts --no-audit --no-fund kysely@0.28.21 \
    && node_modules/.bin/tsc";

/// Directories in `components/examples/languages`, with their test commands.
const UNIT_TESTS: [(&str, &str, &[&str]); 4] = [
    ("fraud-detection", "python3", &["-m", "unittest"]),
    ("wish-list", "python3", &["-m", "unittest"]),
    ("suggestions", "npm", &["test", "--silent"]),
    ("shipping-rates", "go", &["test", "./rates"]),
];

/// Runs all checks and returns whether they passed.
///
/// # Errors
/// Python 3, Node or Go is missing, or the linters cannot be installed.
pub fn run(root: &Path) -> Result<bool> {
    let environment = python::environment(root, "python-lints", "tests/python/lints.txt")?;
    let (ruff, mypy) = (environment.join("bin/ruff"), environment.join("bin/mypy"));
    let mut is_clean = succeeds(program(root, python::text(&ruff)?, &["check"]))?;
    for source in PYTHON_SOURCES {
        // `wit_world` only exists while a component is built.
        let arguments = [
            "--ignore-missing-imports",
            "--check-untyped-defs",
            "--exclude=test_",
            // The version that runs inside components.
            "--python-version=3.14",
            "--cache-dir=target/mypy",
            source,
        ];
        is_clean &= succeeds(program(root, python::text(&mypy)?, &arguments))?;
    }
    let tools = browser::install(root)?;
    for script in ["lint", "check"] {
        is_clean &= succeeds(program(&tools, "npm", &["run", "--silent", script]))?;
    }
    is_clean &= succeeds(program(root, "sh", &["-c", TYPESCRIPT]))?;
    let gofmt = ["-c", GOFMT];
    is_clean &= succeeds(program(root, "sh", &gofmt))?;
    let fakes = ["-m", "unittest", "test_python_fakes"];
    is_clean &= succeeds(program(&root.join("tests/frameworks"), "python3", &fakes))?;
    let runner = ["-m", "unittest", "test_records", "test_checks"];
    is_clean &= succeeds(program(
        &root.join("tests/sqllogictest"),
        "python3",
        &runner,
    ))?;
    for (service, tool, arguments) in UNIT_TESTS {
        let folder = root.join("components/examples/languages").join(service);
        is_clean &= succeeds(program(&folder, tool, arguments))?;
    }
    Ok(is_clean)
}

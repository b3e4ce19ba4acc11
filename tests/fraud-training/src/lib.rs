//! Trains the two fraud detection models on generated orders.
//!
//! All outputs derive from three seeds by machine-independent arithmetic: the tables that
//! `components/shop/fraud-detection` ships, `REPORT.md` with their metrics, and `differences.md`.
//! `cargo run --release -p fraud-training` writes them, and the tests regenerate and compare them.

pub mod dataset;
pub mod demo;
pub mod differences;
mod histogram;
pub mod logistic;
pub mod metrics;
mod order;
mod profile;
mod random;
mod report;
mod table;
pub mod trees;

use dataset::Split;
use fraud_detection::model::Features;
use std::path::PathBuf;

/// A file that training produces.
#[derive(Debug)]
pub struct Artefact {
    /// The path relative to the repository root.
    pub path: &'static str,
    /// The file's contents.
    pub text: String,
}

impl Artefact {
    /// Returns the file's absolute path.
    pub fn location(&self) -> PathBuf {
        PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../..")).join(self.path)
    }
}

/// Trains both models and renders all derived files. Takes about a second.
pub fn artefacts() -> [Artefact; 4] {
    let training = Split::Training.examples();
    let validation = Split::Validation.examples();
    let weights = logistic::train(&training, &validation);
    let forest = trees::train(&training, &validation);
    let held_out = Split::HeldOut.examples();
    let one = |features: &Features| weights.log_odds(features);
    let two = |features: &Features| forest.log_odds(features);
    [
        Artefact {
            path: "components/shop/fraud-detection/src/model/logistic/table.rs",
            text: table::of_weights(&weights),
        },
        Artefact {
            path: "components/shop/fraud-detection/src/model/trees/table.rs",
            text: table::of_forest(&forest),
        },
        Artefact {
            path: "tests/fraud-training/REPORT.md",
            text: report::document(&held_out, [&one, &two]),
        },
        Artefact {
            path: "tests/fraud-training/differences.md",
            text: differences::document(&held_out, [&one, &two]),
        },
    ]
}

//! Trains the models, prints their metrics, and writes all derived files.

use std::process::ExitCode;

fn main() -> ExitCode {
    for artefact in fraud_training::artefacts() {
        if let Err(error) = std::fs::write(artefact.location(), &artefact.text) {
            eprintln!("cannot write {}: {error}", artefact.path);
            return ExitCode::FAILURE;
        }
        println!("wrote {}", artefact.path);
        let figures = artefact.text.lines().filter(|line| {
            line.starts_with("| 1,") || line.starts_with("| 2,") || line.starts_with("| version")
        });
        figures.for_each(|line| println!("{line}"));
    }
    ExitCode::SUCCESS
}

//! Standalone `bookshop-host load` for development:
//! `cargo run -p shop-load --example load -- --help`.

use clap::Parser;
use std::error::Error;
use std::process::ExitCode;

/// Send orders to a running bookshop and reconcile payments and stock
#[derive(Debug, Parser)]
struct Line {
    #[command(flatten)]
    arguments: shop_load::Arguments,
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let Line { arguments } = Line::parse();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let report = runtime.block_on(shop_load::run(&arguments))?;
    if arguments.json {
        println!("{}", serde_json::to_string_pretty(&report)?);
    } else {
        println!("{report}");
    }
    Ok(match report.is_balanced() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}

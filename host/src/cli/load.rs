//! `bookshop-host load`: generates orders for a cluster that runs the shop.
//!
//! Only the `shop-load` crate knows about orders and balances, so no host code names a service.

use crate::cli::failure::Failure;
use crate::cli::output;
use shop_load::Arguments;

/// Sends the orders and prints the report.
///
/// # Errors
/// No host responds, or the books do not balance.
pub(super) async fn run(arguments: &Arguments) -> Result<(), Failure> {
    let report = shop_load::run(arguments).await?;
    if arguments.json {
        output::json(&report)?;
    } else {
        output::line(&report.to_string())?;
    }
    if report.is_balanced() {
        Ok(())
    } else {
        Err(Failure::reported(false))
    }
}

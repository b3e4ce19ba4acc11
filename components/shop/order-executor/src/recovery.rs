//! Finds orphaned orders and carries out their recorded decisions.
//!
//! An order is orphaned if its worker crashed during the last attempt, or if it was discarded from
//! the queue while dead. A decided order that is waiting for a worker is also advanced as far as
//! possible, because its pins occupy capacity in `payment` and `fulfilment`.

use crate::SERVICE;
use crate::bindings::bookshop::platform::context;
use crate::bindings::bookshop::shop::database::{self, AccessError, Selection};
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::daemon::drive;
use crate::services::unreadable;
use crate::stop::Stop;
use checkout::InWords;
use order_execution::{Entry, Execution, KEY_PREFIX, Outcome};

/// Number of records read per page.
const PAGE: u32 = 100;

/// Scans immediately and then every `every_ms` milliseconds, until the daemon must stop.
pub async fn run(stop: Stop, every_ms: u64) {
    while !stop.is_wanted() {
        if let Err(error) = look(&stop).await {
            let error = unreadable(error);
            let text = format!(
                "the scan for orphaned orders will be retried later: {}",
                InWords(&error)
            );
            log(Level::Warn, SERVICE, &text);
        }
        stop.wait(every_ms).await;
    }
}

async fn look(stop: &Stop) -> Result<(), AccessError> {
    let mut after = None;
    loop {
        let selection = Selection::Prefix(KEY_PREFIX.into());
        let page = database::scan(selection, after, PAGE, false).await?;
        for found in page.entries {
            if stop.is_wanted() {
                return Ok(());
            }
            let order_id = found.key.strip_prefix(KEY_PREFIX).unwrap_or_default();
            let entry = Entry {
                revision: found.revision,
                value: found.value,
            };
            let execution = Execution::found(order_id, entry, context::now_ms());
            let text = match drive(execution, stop).await {
                Outcome::Completed => "was orphaned and is now completed".into(),
                Outcome::Failed(reason) => format!("was orphaned and has failed: {reason}"),
                // A worker holds the order, or the next scan will handle it.
                Outcome::Returned(_) | Outcome::Left(_) => continue,
            };
            log(Level::Info, SERVICE, &format!("order {order_id} {text}"));
        }
        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}

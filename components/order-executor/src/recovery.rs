//! Looks for orders that nobody looks after, and finishes what was decided about them.
//!
//! An order whose last attempt died with its worker is one, and one that was taken from the queue while it was dead. A decided order that
//! waits for a worker is taken as far as possible too, because its pins take room in `payment` and `fulfilment`.

use crate::SERVICE;
use crate::bindings::bookshop::platform::context;
use crate::bindings::bookshop::shop::database::{self, AccessError, Selection};
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::daemon::drive;
use crate::services::unreadable;
use crate::stop::Stop;
use checkout::InWords;
use order_execution::{Entry, Execution, KEY_PREFIX, Outcome};

/// Records that are read at a time.
const PAGE: u32 = 100;

/// Looks now, and again each time that so much has passed, until the daemon has to finish.
pub async fn run(stop: Stop, every_ms: u64) {
    while !stop.is_wanted() {
        if let Err(error) = look(&stop).await {
            let error = unreadable(error);
            let text = format!("forgotten orders are looked for later: {}", InWords(&error));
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
                Outcome::Completed => "was left behind, and is completed".into(),
                Outcome::Failed(reason) => format!("was left behind, and has failed: {reason}"),
                // Somebody has it, or it is for the next time.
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

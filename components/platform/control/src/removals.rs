//! Services whose data the hosts must delete, and the revision up to which removals are settled.

use crate::bindings::exports::bookshop::control::registry::{LifecycleState, Removal};
use crate::{bounds, stored};
use keys::Keys;

/// Key of the settled revision and the removals. Earlier versions ignore it.
const KEY: &[u8] = b"removals";

/// Number of removals retained. A host that misses more than this while it is down keeps the data
/// of the oldest ones.
const REMOVALS_MAX: usize = 1_000;

/// The removals, as of the active `revision`.
pub fn lifecycle(keys: &impl Keys, revision: u64) -> LifecycleState {
    let read = |bytes: Vec<u8>| {
        stored::read("the removals", &bytes, |reader| {
            let settled = reader.number()?;
            let removals = reader.list(|reader| {
                Ok(Removal {
                    service: reader.text()?.to_owned(),
                    revision: reader.number()?,
                })
            })?;
            Ok((settled, removals))
        })
    };
    let (settled, removals) = keys.get(KEY).map(read).unwrap_or_default();
    LifecycleState {
        revision,
        settled,
        removals,
    }
}

/// Settles `revision` if it is the `active` one, and records the services that it removes.
pub fn settle(keys: &impl Keys, active: u64, revision: u64, removed: Vec<String>) -> bool {
    let is_name = |name: &String| (1..=bounds::NAME_BYTES_MAX).contains(&name.len());
    if revision != active || !removed.iter().all(is_name) {
        return false;
    }
    let mut removals = lifecycle(keys, active).removals;
    for service in removed {
        removals.retain(|removal| removal.service != service);
        removals.push(Removal { service, revision });
    }
    removals.drain(..removals.len().saturating_sub(REMOVALS_MAX));
    let bytes = stored::write(|writer| {
        writer.number(revision);
        writer.list(&removals, |writer, removal| {
            writer.text(&removal.service);
            writer.number(removal.revision);
        });
    });
    keys.set(KEY, &bytes);
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use keys::Memory;

    fn removals(memory: &Memory) -> Vec<(String, u64)> {
        let removals = lifecycle(memory, 0).removals.into_iter();
        removals.map(|it| (it.service, it.revision)).collect()
    }

    #[test]
    fn only_the_active_revision_settles_and_the_newest_removal_of_a_service_counts() {
        let memory = Memory::default();
        assert!(!settle(&memory, 3, 2, vec!["carts".into()]));
        assert!(!settle(&memory, 2, 2, vec![String::new()]));
        assert_eq!(lifecycle(&memory, 3).settled, 0);
        assert!(settle(&memory, 3, 3, vec!["carts".into(), "orders".into()]));
        assert!(settle(&memory, 5, 5, vec!["carts".into()]));
        assert_eq!(lifecycle(&memory, 5).settled, 5);
        assert_eq!(
            removals(&memory),
            [("orders".into(), 3), ("carts".into(), 5)]
        );
    }

    #[test]
    fn the_oldest_removal_is_forgotten_at_the_limit() {
        let memory = Memory::default();
        let names = (0..=REMOVALS_MAX).map(|number| format!("store-{number}"));
        assert!(settle(&memory, 1, 1, names.collect()));
        let removals = removals(&memory);
        assert_eq!(
            (removals.len(), removals[0].0.as_str()),
            (REMOVALS_MAX, "store-1")
        );
    }
}

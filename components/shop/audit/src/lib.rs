//! An append-only audit log of decisions.
//!
//! Called through `bookshop:shop/audit` by orders, which reports the decisions, and by clients that
//! verify them. All state is in the host's storage.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod book;
mod chain;
mod form;

use bindings::exports::bookshop::shop::audit::{AuditError, Fact, Guest, Page, Report};
use book::{Book, Refusal};
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bytes::Unreadable;
use checkout::refusal::{self, check_length, check_limit, incompatible};
use keys::Storage;

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum number of facts per call.
const FACTS_MAX: usize = 1_000;

/// Maximum page size.
const PAGE_MAX: u32 = 1_000;

/// Maximum lengths of a fact's strings, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;
const WHAT_BYTES_MAX: usize = 256;

/// The component.
pub struct Audit;

impl Guest for Audit {
    async fn append(facts: Vec<Fact>) -> Result<u64, AuditError> {
        check(&facts).map_err(AuditError::Call)?;
        Ok(Book(&Storage).append(facts)?)
    }

    async fn verify(after: Option<u64>) -> Result<Report, CallError> {
        Book(&Storage).verify(after).map_err(unreadable)
    }

    async fn list(after: Option<u64>, limit: u32) -> Result<Page, CallError> {
        check_limit(SERVICE, limit, PAGE_MAX)?;
        Book(&Storage).list(after, limit).map_err(unreadable)
    }

    async fn archive(upto: u64, hash: String) -> Result<(), AuditError> {
        Ok(Book(&Storage).archive(upto, &hash)?)
    }
}

fn check(facts: &[Fact]) -> Result<(), CallError> {
    let count = facts.len();
    if count > FACTS_MAX {
        let message = format!("the call has {count} facts, the limit is {FACTS_MAX}");
        return Err(incompatible(SERVICE, message));
    }
    for fact in facts {
        // A fact that does not concern a specific order has an empty order ID.
        if !fact.order_id.is_empty() {
            check_length(SERVICE, "order-id", &fact.order_id, ORDER_ID_BYTES_MAX)?;
        }
        check_length(SERVICE, "what", &fact.what, WHAT_BYTES_MAX)?;
    }
    Ok(())
}

impl From<Refusal> for AuditError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Full => Self::Full,
            Refusal::WrongHash(first, last) => Self::WrongHash((first, last)),
            Refusal::Unreadable => Self::Call(unreadable(Unreadable)),
        }
    }
}

fn unreadable(_: Unreadable) -> CallError {
    refusal::unreadable(SERVICE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facts_have_bounds() {
        let fact = |id: usize, what: usize| Fact {
            at_ms: 1,
            order_id: "x".repeat(id),
            what: "x".repeat(what),
        };
        assert_eq!(check(&vec![fact(64, 256); 1_000]), Ok(()));
        assert_eq!(check(&[fact(0, 1)]), Ok(()));
        for facts in [
            vec![fact(1, 1); 1_001],
            vec![fact(65, 1)],
            vec![fact(1, 0)],
            vec![fact(1, 257)],
        ] {
            assert!(check(&facts).is_err());
        }
    }
}

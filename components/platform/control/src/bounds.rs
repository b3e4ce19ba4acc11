//! Size limits and validation of applied revisions.

use crate::bindings::exports::bookshop::control::registry::{
    Bounded, Canary, Component, Excess, Refusal,
};
use crate::registry::Applied;

/// Maximum size of the cluster file, in bytes: enough for a hundred services that set every key.
const CONFIG_BYTES_MAX: u64 = 256 << 10;

/// Maximum number of components.
const COMPONENTS_MAX: u64 = 1_000;

/// Maximum length of the applier's name, in bytes.
const BY_BYTES_MAX: u64 = 128;

/// Maximum length of the summary, in bytes.
const SUMMARY_BYTES_MAX: u64 = 2 << 10;

/// Maximum length of a reason reported by a host, in bytes.
pub const REASON_BYTES_MAX: usize = 1 << 10;

/// Maximum length of a service or host name, in bytes.
pub const NAME_BYTES_MAX: usize = 63;

/// Maximum number of canary steps after the first.
const STEPS_MAX: usize = 16;

/// Number of hex digits in a SHA-256.
const DIGEST_DIGITS: usize = 64;

/// Checks that a revision is within the limits and well formed. Also sorts the components and
/// truncates the withdrawal reason.
pub fn check(applied: &mut Applied) -> Result<(), Refusal> {
    let lengths = [
        (Bounded::ConfigBytes, applied.config.len(), CONFIG_BYTES_MAX),
        (
            Bounded::Components,
            applied.components.len(),
            COMPONENTS_MAX,
        ),
        (Bounded::ByBytes, applied.by.len(), BY_BYTES_MAX),
        (
            Bounded::SummaryBytes,
            applied.summary.len(),
            SUMMARY_BYTES_MAX,
        ),
    ];
    for (what, actual, most) in lengths {
        let actual = actual as u64;
        if actual > most {
            return Err(Refusal::TooLarge(Excess { what, actual, most }));
        }
    }
    applied
        .components
        .sort_by(|one, other| one.service.cmp(&other.service));
    for (index, component) in applied.components.iter().enumerate() {
        well_formed(component)?;
        if index > 0 && applied.components[index - 1].service == component.service {
            let message = format!("service {} has two components", component.service);
            return Err(Refusal::Invalid(message));
        }
    }
    if let Some(withdrawal) = &mut applied.withdrawal {
        check_name("service", &withdrawal.service)?;
        check_name("host", &withdrawal.host)?;
        let bytes = keys::bytes::cut(&withdrawal.reason, REASON_BYTES_MAX).len();
        withdrawal.reason.truncate(bytes);
    }
    Ok(())
}

fn check_name(what: &str, name: &str) -> Result<(), Refusal> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) {
        return Ok(());
    }
    Err(Refusal::Invalid(format!(
        "a {what} name must have 1 to {NAME_BYTES_MAX} bytes, not {}",
        name.len()
    )))
}

fn well_formed(component: &Component) -> Result<(), Refusal> {
    let Component {
        service,
        digest,
        canary,
        ..
    } = component;
    check_name("service", service)?;
    check_digest(service, digest)?;
    match canary {
        Some(canary) => check_canary(service, digest, canary),
        None => Ok(()),
    }
}

/// Validates a canary. Its percentages must increase, since a canary that performs worse is
/// withdrawn instead.
fn check_canary(service: &str, digest: &str, canary: &Canary) -> Result<(), Refusal> {
    check_digest(service, &canary.digest)?;
    let invalid = |what: String| Err(Refusal::Invalid(format!("the canary of {service} {what}")));
    if canary.digest == digest {
        return invalid("is the same as its current component".into());
    }
    if !(1..100).contains(&canary.percent) {
        return invalid(format!(
            "must get 1 to 99 % of the calls, not {}",
            canary.percent
        ));
    }
    if canary.then.len() > STEPS_MAX {
        return invalid(format!(
            "has {} further steps, the limit is {STEPS_MAX}",
            canary.then.len()
        ));
    }
    let mut last = canary.percent;
    for percent in &canary.then {
        if !(last + 1..=100).contains(percent) {
            return invalid(format!(
                "gets {percent} % after {last} %: steps must increase, up to 100"
            ));
        }
        last = *percent;
    }
    Ok(())
}

fn check_digest(service: &str, digest: &str) -> Result<(), Refusal> {
    let is_digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
    if digest.len() != DIGEST_DIGITS || !digest.bytes().all(is_digit) {
        let message = format!(
            "the digest of {service} is not {DIGEST_DIGITS} lowercase hexadecimal digits: {:?}",
            keys::bytes::cut(digest, DIGEST_DIGITS)
        );
        return Err(Refusal::Invalid(message));
    }
    Ok(())
}

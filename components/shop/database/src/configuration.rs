//! Operator settings, read from the service's `config` table.

use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::bindings::wasi::config::store;
use std::ops::RangeInclusive;

/// Config key for the number of changes retained in the history.
const HISTORY_MAX: &str = "history-max";

/// Default history size.
const HISTORY_MAX_DEFAULT: u64 = 100_000;

/// Allowed history sizes. Each change takes the length of its key plus a few bytes of storage.
const HISTORY_MAX_RANGE: RangeInclusive<u64> = 1..=10_000_000;

/// Reads `history-max`.
///
/// # Errors
/// [`AccessError::Unusable`]: the value is not a number in range, or the configuration cannot be
/// read.
pub fn history_max() -> Result<u64, AccessError> {
    get(HISTORY_MAX)?.map_or(Ok(HISTORY_MAX_DEFAULT), |text| read_history_max(&text))
}

/// Reads `private-prefixes`.
///
/// # Errors
/// [`AccessError::Unusable`]: the configuration cannot be read.
pub fn private_prefixes() -> Result<Vec<String>, AccessError> {
    let text = get("private-prefixes")?;
    let prefixes = text
        .as_deref()
        .unwrap_or("account/,purchase/")
        .split(',')
        .map(str::trim);
    Ok(prefixes
        .filter(|it| !it.is_empty())
        .map(str::to_owned)
        .collect())
}

fn get(key: &str) -> Result<Option<String>, AccessError> {
    store::get(key).map_err(|error| {
        AccessError::Unusable(format!("the configuration cannot be read: {error:?}"))
    })
}

fn read_history_max(text: &str) -> Result<u64, AccessError> {
    let number = text.parse().ok();
    number
        .filter(|number| HISTORY_MAX_RANGE.contains(number))
        .ok_or_else(|| {
            AccessError::Unusable(format!(
                "{HISTORY_MAX} is \"{text}\", it must be a number from {} to {}",
                HISTORY_MAX_RANGE.start(),
                HISTORY_MAX_RANGE.end()
            ))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: Result<u64, &str>) {
        let expected = expected.map_err(|text| AccessError::Unusable(text.into()));
        assert_eq!(read_history_max(text), expected);
    }

    #[test]
    fn the_size_of_the_history_is_a_number_in_bounds() {
        check("1", Ok(1));
        check("10000000", Ok(10_000_000));
        let refusal = "history-max is \"0\", it must be a number from 1 to 10000000";
        check("0", Err(refusal));
        let refusal = "history-max is \"many\", it must be a number from 1 to 10000000";
        check("many", Err(refusal));
    }
}

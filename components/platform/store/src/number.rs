//! Integers in a store. They are stored as decimal digits, which are readable by people and by
//! every other `wasi:keyvalue` host.

/// Returns the sum of a key's value and `by`, if it fits in `N`. A missing value counts as 0.
pub fn sum<N: TryFrom<i128>>(before: Option<&[u8]>, by: i128) -> Result<N, String> {
    let before = match before {
        Some(value) => read(value)?,
        None => 0,
    };
    N::try_from(before + by)
        .map_err(|_| format!("the sum of {before} and {by} does not fit into 64 bits"))
}

fn read(value: &[u8]) -> Result<i128, String> {
    let digits = std::str::from_utf8(value).ok();
    let number = digits.and_then(|digits| digits.parse().ok());
    let in_bits = |number: &i128| (i128::from(i64::MIN)..=i128::from(u64::MAX)).contains(number);
    number
        .filter(in_bits)
        .ok_or_else(|| "the value is not a decimal integer that fits in 64 bits".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check<N: TryFrom<i128> + PartialEq + std::fmt::Debug>(
        before: Option<&str>,
        by: i128,
        expected: Option<N>,
    ) {
        assert_eq!(sum(before.map(str::as_bytes), by).ok(), expected);
    }

    #[test]
    fn numbers_are_decimal_digits_that_fit() {
        check(None, 7, Some(7_u64));
        check(Some("41"), 1, Some(42_u64));
        check(Some("41"), -42, Some(-1_i64));
        check(Some("-1"), 2, Some(1_u64));
        check::<u64>(Some("-3"), 2, None);
        check::<u64>(Some("18446744073709551615"), 1, None);
        check(
            Some("18446744073709551615"),
            i128::from(i64::MIN),
            Some(i64::MAX),
        );
        check::<u64>(Some("18446744073709551616"), 0, None);
        check::<u64>(Some("ten"), 1, None);
        check::<u64>(Some(""), 1, None);
    }
}

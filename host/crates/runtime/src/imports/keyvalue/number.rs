//! Counters, stored as decimal digits like in other implementations of the interface.

use super::{Fault, other};
use std::fmt::Display;
use std::str::FromStr;

/// Adds `by` to a stored value. A missing value counts as 0.
pub(super) fn sum<N>(value: Option<&[u8]>, by: N) -> Result<N, Fault>
where
    N: FromStr + Display + Copy + Into<i128> + TryFrom<i128>,
{
    let before: i128 = match value {
        Some(value) => read::<N>(value)?.into(),
        None => 0,
    };
    let sum = N::try_from(before + by.into());
    sum.map_err(|_| {
        other(&format!(
            "the sum of {before} and {by} does not fit in 64 bits"
        ))
    })
}

fn read<N: FromStr>(value: &[u8]) -> Result<N, Fault> {
    let digits = std::str::from_utf8(value).ok();
    let number = digits.and_then(|digits| digits.parse().ok());
    number.ok_or_else(|| other("the value is not a decimal integer that fits in 64 bits"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check<N: FromStr + PartialEq + std::fmt::Debug>(value: &[u8], expected: Option<N>) {
        assert_eq!(read(value).ok(), expected);
    }

    #[test]
    fn numbers_are_decimal_digits() {
        check(b"0", Some(0_u64));
        check(b"18446744073709551615", Some(u64::MAX));
        check::<u64>(b"18446744073709551616", None);
        check::<u64>(b"", None);
        check::<u64>(b"-1", None);
        check(b"-1", Some(-1_i64));
        check::<u64>(&[1, 0, 0, 0, 0, 0, 0, 0xff], None);
    }

    #[test]
    fn a_sum_fits_or_is_refused() {
        assert_eq!(sum(None, 3_u64).ok(), Some(3));
        assert_eq!(sum(Some(b"3"), -4_i64).ok(), Some(-1));
        assert_eq!(sum(Some(b"1"), u64::MAX).ok(), None);
    }
}

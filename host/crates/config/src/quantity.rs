//! Numbers with a unit, written without a space: `32MiB`, `250ms`.
//!
//! [`size`](super::size) and [`duration`](super::duration) each define a scale of units. This
//! module implements parsing, formatting and suggestions.

/// Units of one dimension.
pub(super) struct Scale {
    /// Each unit with its factor relative to the first, in ascending order.
    pub units: &'static [(&'static str, u64)],
    /// Common misspellings (lowercase), each with the intended unit.
    pub mistakes: &'static [(&'static str, &'static str)],
}

impl Scale {
    /// Parses a quantity into the smallest unit. Overflow saturates to `u64::MAX`, which every
    /// range rejects.
    ///
    /// # Errors
    /// The text is not a number with a unit. Holds a suggested correction, if one is likely.
    pub(crate) fn parse(&self, text: &str) -> Result<u64, Option<String>> {
        let digits_end = text
            .find(|character: char| !character.is_ascii_digit())
            .unwrap_or(text.len());
        let (digits, unit) = text.split_at(digits_end);
        match self.factor(unit) {
            Some(factor) if !digits.is_empty() => {
                Ok(digits.parse().unwrap_or(u64::MAX).saturating_mul(factor))
            }
            _ => Err(self.guess(text)),
        }
    }

    /// Formats `amount` in the largest unit that divides it exactly.
    pub(crate) fn format(&self, amount: u64) -> String {
        let fitting =
            |&&(_, factor): &&(&str, u64)| amount.is_multiple_of(factor) && amount >= factor;
        let (unit, factor) = self
            .units
            .iter()
            .rev()
            .find(fitting)
            .unwrap_or(&self.units[0]);
        format!("{}{unit}", amount / factor)
    }

    fn factor(&self, unit: &str) -> Option<u64> {
        self.units
            .iter()
            .find(|(name, _)| *name == unit)
            .map(|(_, factor)| *factor)
    }

    /// Suggests a correction for a misspelled unit, a space or a fraction.
    fn guess(&self, text: &str) -> Option<String> {
        let number_end =
            text.find(|character: char| !character.is_ascii_digit() && character != '.')?;
        let (number, unit) = text.split_at(number_end);
        let unit = unit.trim().to_lowercase();
        let meant = self
            .units
            .iter()
            .map(|(name, _)| *name)
            .find(|name| name.to_lowercase() == unit);
        let meant = meant.or_else(|| {
            self.mistakes
                .iter()
                .find(|(mistake, _)| *mistake == unit)
                .map(|(_, meant)| *meant)
        })?;
        if number.parse::<u64>().is_ok() {
            return Some(format!("{number}{meant}"));
        }
        // Convert a fraction to an integer in a smaller unit, if that is exact.
        let (whole, fraction) = number.split_once('.')?;
        let factor = self.factor(meant)?;
        let tenths = 10u64.checked_pow(u32::try_from(fraction.len()).ok()?)?;
        let parts = fraction.parse::<u64>().ok()?.checked_mul(factor)?;
        if !parts.is_multiple_of(tenths) {
            return None;
        }
        Some(
            self.format(
                whole
                    .parse::<u64>()
                    .ok()?
                    .checked_mul(factor)?
                    .checked_add(parts / tenths)?,
            ),
        )
    }
}

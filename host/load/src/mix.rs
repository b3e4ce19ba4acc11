//! Order kinds and their proportions.

use crate::random::Random;
use serde::Serialize;
use std::str::FromStr;

/// An order kind, by customer behaviour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A few books, paid with a valid card.
    Good,
    /// A card number that belongs to no issuer. The shop must reject it.
    Fraud,
    /// More than half of one book's stock. All such orders use the same book, so at most one can
    /// succeed.
    Oversold,
    /// An invalid request. The shop must refuse it.
    Malformed,
    /// A good order, sent twice concurrently. It must count once.
    Repeated,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Self; 5] = [
        Self::Good,
        Self::Fraud,
        Self::Oversold,
        Self::Malformed,
        Self::Repeated,
    ];

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Fraud => "fraud",
            Self::Oversold => "oversold",
            Self::Malformed => "malformed",
            Self::Repeated => "repeated",
        }
    }
}

/// Weights of the kinds, in the order of [`Kind::ALL`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mix([u32; Kind::ALL.len()]);

/// Maximum weight, which keeps the sum from overflowing.
const SHARE_MAX: u32 = 1_000_000;

impl Mix {
    /// Picks a kind at random, in proportion to its weight.
    pub fn draw(&self, random: &mut Random) -> Kind {
        let mut place = random.below(self.0.iter().sum());
        for (kind, share) in Kind::ALL.into_iter().zip(self.0) {
            if place < share {
                return kind;
            }
            place -= share;
        }
        unreachable!("the drawn value is below the sum of all weights")
    }
}

impl FromStr for Mix {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names = Kind::ALL.map(Kind::name).join(", ");
        let mut shares = [0; Kind::ALL.len()];
        for part in text.split(',') {
            let (name, share) = part
                .split_once('=')
                .ok_or("expected KIND=WEIGHT pairs, for example good=90,fraud=10")?;
            let place = Kind::ALL
                .iter()
                .position(|kind| kind.name() == name.trim())
                .ok_or_else(|| format!("unknown order kind {name:?}; expected one of {names}"))?;
            shares[place] = share
                .trim()
                .parse()
                .ok()
                .filter(|share| *share <= SHARE_MAX)
                .ok_or_else(|| format!("invalid weight {share:?}; expected 0 to {SHARE_MAX}"))?;
        }
        match shares.iter().sum::<u32>() {
            0 => Err("all weights are 0; at least one must be positive".into()),
            _ => Ok(Self(shares)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    #[track_caller]
    fn check(text: &str, expected: Expect) {
        let drawn = |mix: Mix| {
            let counts = Kind::ALL.map(|kind| {
                let draw = |place| mix.draw(&mut Random::of(7, place));
                (0..1000).filter(|place| draw(*place) == kind).count()
            });
            format!("{counts:?}")
        };
        expected.assert_eq(&text.parse().map_or_else(|error| error, drawn));
    }

    #[test]
    fn kinds_come_as_often_as_their_shares_say() {
        check("good=1", expect!["[1000, 0, 0, 0, 0]"]);
        check(
            "good=80, fraud=5,oversold=5,malformed=5,repeated=5",
            expect!["[806, 51, 39, 50, 54]"],
        );
        check("malformed=1,repeated=3", expect!["[0, 0, 0, 232, 768]"]);
    }

    #[test]
    fn mistakes_are_named() {
        check(
            "",
            expect!["expected KIND=WEIGHT pairs, for example good=90,fraud=10"],
        );
        check(
            "good",
            expect!["expected KIND=WEIGHT pairs, for example good=90,fraud=10"],
        );
        check(
            "bad=5",
            expect![[
                r#"unknown order kind "bad"; expected one of good, fraud, oversold, malformed, repeated"#
            ]],
        );
        check(
            "good=-1",
            expect![[r#"invalid weight "-1"; expected 0 to 1000000"#]],
        );
        check(
            "good=0,fraud=0",
            expect!["all weights are 0; at least one must be positive"],
        );
        check(
            "good=4294967295,fraud=1",
            expect![[r#"invalid weight "4294967295"; expected 0 to 1000000"#]],
        );
    }
}

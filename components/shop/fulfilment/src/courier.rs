//! The simulated courier, with configurable speed and refusal rate.

use checkout::Misconfigured;
use checkout::bindings::bookshop::shop::types::ShippingMethod;
use keys::Rate;

/// Maximum duration of a standard parcel's leg, in seconds.
const LEG_MAX_S: u64 = 86_400;

/// The courier's behaviour.
#[derive(Debug, Clone, PartialEq)]
pub struct Courier {
    /// Duration of each leg of a standard parcel.
    leg_ms: u64,
    /// Fraction of parcels that the courier refuses.
    refusing: Rate,
}

impl Default for Courier {
    fn default() -> Self {
        Self {
            leg_ms: 5_000,
            refusing: Rate::default(),
        }
    }
}

impl Courier {
    /// Reads the configuration. Missing keys use their defaults.
    ///
    /// # Errors
    /// A key is unknown or a value is invalid. The message includes both key and value.
    pub fn read(configuration: &[(String, String)]) -> Result<Self, String> {
        let mut courier = Self::default();
        for (key, value) in configuration {
            let misconfigured = |allowed: &str| Misconfigured::new(key, value, allowed).to_string();
            match key.as_str() {
                "courier-seconds" => {
                    let seconds = value.parse::<u64>().ok().filter(|it| *it <= LEG_MAX_S);
                    let allowed = || misconfigured(&format!("an integer from 0 to {LEG_MAX_S}"));
                    courier.leg_ms = seconds.ok_or_else(allowed)? * 1_000;
                }
                "refusal-rate" => {
                    let rate = Rate::read(value);
                    courier.refusing = rate.ok_or_else(|| misconfigured("a number from 0 to 1"))?;
                }
                _ => {
                    let known = "omitted: the keys are courier-seconds and refusal-rate";
                    return Err(misconfigured(known));
                }
            }
        }
        Ok(courier)
    }

    /// Returns the duration of a parcel's next leg.
    pub fn leg_ms(&self, shipping_method: ShippingMethod) -> u64 {
        match shipping_method {
            ShippingMethod::Standard => self.leg_ms,
            ShippingMethod::Express => self.leg_ms / 2,
            ShippingMethod::NextDay => self.leg_ms / 4,
        }
    }

    /// Returns whether the courier accepts an order's parcel.
    pub fn takes(&self, order_id: &str) -> bool {
        !self.refusing.hits(&["parcel", order_id])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn courier(key: &str, value: &str) -> Result<Courier, String> {
        Courier::read(&[(key.into(), value.into())])
    }

    #[test]
    fn faster_parcels_have_shorter_legs() {
        use ShippingMethod::{Express, NextDay, Standard};
        let check = |courier: Courier, expected: [u64; 3]| {
            let legs = [Standard, Express, NextDay].map(|method| courier.leg_ms(method));
            assert_eq!(legs, expected);
        };
        check(Courier::default(), [5_000, 2_500, 1_250]);
        check(
            courier("courier-seconds", "0").expect("the value is valid"),
            [0; 3],
        );
        let slow = courier("courier-seconds", "86400").expect("the value is valid");
        check(slow, [86_400_000, 43_200_000, 21_600_000]);
    }

    #[test]
    fn he_refuses_as_many_as_the_configuration_says() {
        let takes = |rate| {
            courier("refusal-rate", rate)
                .expect("the value is valid")
                .takes("1")
        };
        assert!(takes("0") && !takes("1") && Courier::default().takes("1"));
    }

    #[test]
    fn a_value_that_makes_no_sense_is_named_with_its_key() {
        for (key, value) in [
            ("courier-seconds", "86401"),
            ("courier-seconds", "-1"),
            ("courier-seconds", "1.5"),
            ("refusal-rate", "2"),
            ("courier-second", "5"),
        ] {
            let error = courier(key, value).expect_err("the setting is invalid");
            assert!(error.contains(&format!("{key} = {value:?}")), "{error}");
        }
    }
}

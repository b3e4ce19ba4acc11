//! Simulated card networks with configurable reliability.
//!
//! A network's response depends only on the order, the attempt and the network, so the same request
//! always gets the same response.

use checkout::Misconfigured;
use keys::Rate;

/// The networks, in the order in which they are tried.
const NETWORKS: [&str; 2] = ["maestral", "bora"];

/// The reliability of the networks.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Networks {
    /// Fraction of charges that are declined.
    declining: Rate,
    /// Fraction of requests that get an error.
    failing: Rate,
    /// Fraction of requests that time out.
    silent: Rate,
    /// The unreachable networks.
    down: Vec<&'static str>,
}

/// The outcome of a hold request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// This network holds the amount.
    Held(&'static str),
    /// The customer's bank declined.
    Declined,
    /// No network gave a decision. Holds the reasons.
    Nobody(String),
}

impl Networks {
    /// Reads the configuration. Missing keys use their defaults.
    ///
    /// # Errors
    /// A key is unknown or a value is invalid. The message includes both key and value.
    pub fn read(configuration: &[(String, String)]) -> Result<Self, String> {
        let mut networks = Self::default();
        for (key, value) in configuration {
            let misconfigured = |allowed: &str| Misconfigured::new(key, value, allowed).to_string();
            let rate = || Rate::read(value).ok_or_else(|| misconfigured("a number from 0 to 1"));
            match key.as_str() {
                "decline-rate" => networks.declining = rate()?,
                "error-rate" => networks.failing = rate()?,
                "timeout-rate" => networks.silent = rate()?,
                "down" => {
                    let names = value.split(',').map(str::trim).filter(|it| !it.is_empty());
                    let known = |name| NETWORKS.into_iter().find(|network| *network == name);
                    let down = names.map(known).collect::<Option<_>>();
                    networks.down =
                        down.ok_or_else(|| misconfigured("a list of the names maestral and bora"))?;
                }
                _ => {
                    let known =
                        "omitted: the keys are decline-rate, error-rate, timeout-rate and down";
                    return Err(misconfigured(known));
                }
            }
        }
        Ok(networks)
    }

    /// Places a hold with the first network that responds. Calls `is_silent` for each network that
    /// timed out, since it may hold the amount anyway.
    pub fn hold(&self, order_id: &str, token: u64, mut is_silent: impl FnMut(&str)) -> Reply {
        let token = token.to_string();
        let mut said = Vec::new();
        for network in NETWORKS {
            let hits = |rate: Rate, what| rate.hits(&[what, order_id, &token, network]);
            if self.down.contains(&network) {
                said.push(format!("{network} is down"));
            } else if hits(self.silent, "timeout") {
                is_silent(network);
                said.push(format!("{network} did not respond"));
            } else if hits(self.failing, "error") {
                said.push(format!("{network} returned an error"));
            } else if hits(self.declining, "decline") {
                return Reply::Declined;
            } else {
                return Reply::Held(network);
            }
        }
        Reply::Nobody(said.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn networks(configuration: &[(&str, &str)]) -> Result<Networks, String> {
        let pairs = configuration.iter();
        let pairs: Vec<_> = pairs
            .map(|(key, value)| ((*key).into(), (*value).into()))
            .collect();
        Networks::read(&pairs)
    }

    #[track_caller]
    fn check(configuration: &[(&str, &str)], expected: Reply, silent: &[&str]) {
        let mut were_silent = Vec::new();
        let networks = networks(configuration).expect("the configuration is valid");
        let reply = networks.hold("1", 7, |network| were_silent.push(network.to_owned()));
        assert_eq!(
            (reply, were_silent),
            (expected, silent.iter().map(|it| (*it).into()).collect())
        );
    }

    #[test]
    fn the_second_network_is_asked_when_the_first_does_not_work() {
        check(&[], Reply::Held("maestral"), &[]);
        check(&[("down", "maestral")], Reply::Held("bora"), &[]);
        check(&[("decline-rate", "1")], Reply::Declined, &[]);
        let nobody = |text: &str| Reply::Nobody(text.into());
        let down = "maestral is down, bora is down";
        check(&[("down", "bora, maestral")], nobody(down), &[]);
        let silent = "maestral did not respond, bora did not respond";
        check(
            &[("timeout-rate", "1")],
            nobody(silent),
            &["maestral", "bora"],
        );
        let mixed = "maestral is down, bora returned an error";
        check(
            &[("error-rate", "1"), ("down", "maestral")],
            nobody(mixed),
            &[],
        );
    }

    #[test]
    fn another_attempt_may_get_another_answer_and_the_same_never_does() {
        let networks = networks(&[("error-rate", "0.5"), ("decline-rate", "0.5")])
            .expect("the configuration is valid");
        let ask = |token| networks.hold("1", token, |_| {});
        let replies: Vec<_> = (0..50).map(ask).collect();
        assert_eq!(replies, (0..50).map(ask).collect::<Vec<_>>());
        for reply in [
            Reply::Held("maestral"),
            Reply::Held("bora"),
            Reply::Declined,
        ] {
            assert!(replies.contains(&reply), "{reply:?}");
        }
    }

    #[test]
    fn a_value_that_makes_no_sense_is_named_with_its_key() {
        for (key, value) in [
            ("decline-rate", "2"),
            ("error-rate", ""),
            ("timeout-rate", "-1"),
            ("down", "visa"),
            ("dwon", "bora"),
        ] {
            let error = networks(&[(key, value)]).expect_err("the setting is invalid");
            assert!(error.contains(&format!("{key} = {value:?}")), "{error}");
        }
    }
}

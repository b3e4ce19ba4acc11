//! A server's configuration.

use std::net::SocketAddr;
use std::time::Duration;

/// Default idle timeout.
const IDLE: Duration = Duration::from_secs(300);
/// A day.
const IDLE_SECONDS_MAX: u64 = 86_400;

/// A server's settings.
#[derive(Debug, PartialEq, Eq)]
pub struct Settings {
    /// The listen address.
    pub listen: SocketAddr,
    /// Idle timeout of a connection. It also limits how long a response may wait for the client to
    /// read it.
    pub idle: Duration,
}

impl Settings {
    /// Reads the service's `config` table.
    ///
    /// # Errors
    /// A value is invalid, or a key is unknown. The message is for the operator.
    pub fn read(configured: &[(String, String)], port: u16) -> Result<Self, String> {
        let mut settings = Self {
            listen: SocketAddr::from(([127, 0, 0, 1], port)),
            idle: IDLE,
        };
        for (key, value) in configured {
            let wrong = |right: &str| format!("config.{key} is {value:?}; use {right}");
            match key.as_str() {
                "listen" => {
                    let address = value.parse();
                    settings.listen =
                        address.map_err(|_| wrong("an address, such as 127.0.0.1:12344"))?;
                }
                "idle-seconds" => {
                    let seconds = value.parse().ok();
                    let seconds = seconds.filter(|it| (1..=IDLE_SECONDS_MAX).contains(it));
                    let seconds = seconds.ok_or_else(|| wrong("a number from 1 to 86400"))?;
                    settings.idle = Duration::from_secs(seconds);
                }
                _ => {
                    return Err(format!(
                        "config.{key} does not exist; the keys are listen and idle-seconds"
                    ));
                }
            }
        }
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<Settings, String> {
        let own = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        Settings::read(&pairs.iter().map(own).collect::<Vec<_>>(), 7)
    }

    #[test]
    fn a_server_listens_to_its_own_machine_unless_it_is_told_otherwise() {
        let check = |pairs: &[_], listen: &str, seconds| {
            let expected = Settings {
                listen: listen.parse().expect("an address"),
                idle: Duration::from_secs(seconds),
            };
            assert_eq!(read(pairs), Ok(expected));
        };
        check(&[], "127.0.0.1:7", 300);
        check(&[("listen", "[::]:80")], "[::]:80", 300);
        check(&[("idle-seconds", "1")], "127.0.0.1:7", 1);
    }

    #[test]
    fn a_mistake_is_refused_by_name() {
        let wrong = [
            ("listen", "80"),
            ("listen", "localhost:80"),
            ("idle-seconds", "0"),
            ("idle-seconds", "86401"),
            ("port", "80"),
        ];
        for (key, value) in wrong {
            let error = read(&[(key, value)]).expect_err(value);
            assert!(error.contains(&format!("config.{key} ")), "{error}");
        }
    }
}

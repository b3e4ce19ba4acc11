//! libpq's connection options. Each one takes effect or is refused by name.

use std::path::PathBuf;
use std::time::Duration;

/// Options that [`Options::set`] or the address parser handle.
const SUPPORTED: [&str; 28] = [
    "application_name",
    "channel_binding",
    "client_encoding",
    "connect_timeout",
    "dbname",
    "fallback_application_name",
    "gssencmode",
    "host",
    "hostaddr",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_retries",
    "load_balance_hosts",
    "options",
    "password",
    "port",
    "ssl",
    "sslcert",
    "sslcompression",
    "sslkey",
    "sslmode",
    "sslnegotiation",
    "sslrootcert",
    "target_session_attrs",
    "tcp_user_timeout",
    "user",
];

/// The other options of libpq. Errors can always name these, because they are not part of a
/// password.
const UNSUPPORTED: [&str; 15] = [
    "gssdelegation",
    "gsslib",
    "krbsrvname",
    "passfile",
    "replication",
    "require_auth",
    "requirepeer",
    "requiressl",
    "service",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "sslcertmode",
    "sslcrl",
    "sslpassword",
    "sslsni",
];

/// Defaults for the number of failed keepalive probes after which a connection is lost, and for the
/// interval before each probe.
const PROBES: u32 = 3;
const PROBE_INTERVAL: Duration = Duration::from_millis(7500);

/// Returns whether libpq has an option with this name.
pub(super) fn is_known(name: &str) -> bool {
    SUPPORTED.contains(&name) || UNSUPPORTED.contains(&name)
}

/// `sslmode`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SslMode {
    /// No TLS.
    Disable,
    /// `allow` and `prefer`: TLS is optional for a server on this machine, and required for others.
    #[default]
    Prefer,
    /// `require` and `verify-ca`: the server's name is verified unless `sslrootcert` names a file.
    Require,
    /// The server's name is always verified.
    VerifyFull,
}

/// `channel_binding`: whether the login is bound to the server's certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Binding {
    /// Never.
    Disable,
    /// If the server offers it.
    #[default]
    Prefer,
    /// Always; other servers are refused.
    Require,
}

/// `target_session_attrs`: which servers are acceptable.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Target {
    /// Every server.
    #[default]
    Any,
    /// A server that allows writes.
    ReadWrite,
    /// A read-only server.
    ReadOnly,
    /// A server that is not in recovery.
    Primary,
    /// A server in recovery.
    Standby,
    /// A standby if available, otherwise any server.
    PreferStandby,
}

/// The options of an address. It has no `Debug`, because it contains the password.
#[derive(Default)]
pub struct Options {
    /// The role; by default the user that runs the host.
    pub user: Option<String>,
    /// The role's password.
    pub password: Option<Vec<u8>>,
    /// The database; by default the one named after the role.
    pub database: Option<String>,
    /// `options`: command-line settings for the session.
    pub settings: Option<String>,
    /// The session's name in `pg_stat_activity`.
    pub application: Option<String>,
    /// `sslmode`.
    pub ssl_mode: SslMode,
    /// `sslrootcert`: the only certificates to trust, in place of the host's usual ones.
    pub root_file: Option<PathBuf>,
    /// `sslcert`: the client's certificate.
    pub certificate_file: Option<PathBuf>,
    /// `sslkey`: the key of that certificate.
    pub key_file: Option<PathBuf>,
    /// `sslnegotiation=direct`: the TLS handshake starts without an `SSLRequest`.
    pub is_direct_tls: bool,
    /// `channel_binding`.
    pub binding: Binding,
    /// `target_session_attrs`.
    pub target: Target,
    /// `load_balance_hosts=random`.
    pub is_random_order: bool,
    /// The time that each server has to accept a login.
    pub connect_timeout: Option<Duration>,
    pub(super) has_system_roots: bool,
    pub(super) liveness: Liveness,
}

/// The options that determine when a silent connection counts as lost.
#[derive(Default)]
pub(super) struct Liveness {
    is_off: bool,
    idle: Option<Duration>,
    interval: Option<Duration>,
    probes: Option<u32>,
    user_timeout: Option<Duration>,
}

impl Options {
    /// Returns how long a server may be silent before its connection counts as lost. `None` uses
    /// the system default.
    #[must_use]
    pub fn silence_max(&self) -> Option<Duration> {
        let it = &self.liveness;
        let probing = it.interval.unwrap_or(PROBE_INTERVAL) * it.probes.unwrap_or(PROBES);
        let by_probes = it.idle.unwrap_or(PROBE_INTERVAL) + probing;
        it.user_timeout.or((!it.is_off).then_some(by_probes))
    }

    /// Returns whether any option that is set only makes sense with TLS.
    pub(super) fn implies_tls(&self) -> bool {
        self.root_file.is_some()
            || self.has_system_roots
            || self.certificate_file.is_some()
            || self.is_direct_tls
            || self.binding == Binding::Require
    }

    /// Sets an option that [`is_known`].
    pub(super) fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        let given = RawOption { name, value };
        let text = (!value.is_empty()).then(|| value.to_owned());
        match name {
            "user" => self.user = text,
            "dbname" => self.database = text,
            "options" => self.settings = text,
            "application_name" => self.application = text,
            "fallback_application_name" => self.application = self.application.take().or(text),
            "sslmode" => {
                self.ssl_mode = given.one_of(&[
                    ("disable", SslMode::Disable),
                    ("allow", SslMode::Prefer),
                    ("prefer", SslMode::Prefer),
                    ("require", SslMode::Require),
                    ("verify-ca", SslMode::Require),
                    ("verify-full", SslMode::VerifyFull),
                ])?;
            }
            "ssl" => self.ssl_mode = given.one_of(&[("true", SslMode::Require)])?,
            "sslrootcert" if value == "system" => self.has_system_roots = true,
            "sslrootcert" => self.root_file = text.map(PathBuf::from),
            "sslcert" => self.certificate_file = text.map(PathBuf::from),
            "sslkey" => self.key_file = text.map(PathBuf::from),
            "sslnegotiation" => {
                self.is_direct_tls = given.one_of(&[("postgres", false), ("direct", true)])?;
            }
            "channel_binding" => {
                self.binding = given.one_of(&[
                    ("disable", Binding::Disable),
                    ("prefer", Binding::Prefer),
                    ("require", Binding::Require),
                ])?;
            }
            "target_session_attrs" => {
                self.target = given.one_of(&[
                    ("any", Target::Any),
                    ("read-write", Target::ReadWrite),
                    ("read-only", Target::ReadOnly),
                    ("primary", Target::Primary),
                    ("standby", Target::Standby),
                    ("prefer-standby", Target::PreferStandby),
                ])?;
            }
            "load_balance_hosts" => {
                self.is_random_order = given.one_of(&[("disable", false), ("random", true)])?;
            }
            "connect_timeout" => self.connect_timeout = given.time(Duration::from_secs)?,
            "keepalives" => self.liveness.is_off = given.positive()?.is_none(),
            "keepalives_idle" => self.liveness.idle = given.time(Duration::from_secs)?,
            "keepalives_interval" => self.liveness.interval = given.time(Duration::from_secs)?,
            "keepalives_count" | "keepalives_retries" => self.liveness.probes = given.positive()?,
            "tcp_user_timeout" => self.liveness.user_timeout = given.time(Duration::from_millis)?,
            // These values describe what the host does anyway.
            "client_encoding" => given.one_of(&[("UTF8", ()), ("UTF-8", ()), ("auto", ())])?,
            "gssencmode" => given.one_of(&[("disable", ()), ("prefer", ())])?,
            "sslcompression" => given.one_of(&[("0", ())])?,
            _ => {
                return Err(format!(
                    "has the option {name}, which is not supported; remove it"
                ));
            }
        }
        Ok(())
    }

    /// Refuses options that contradict each other.
    pub(super) fn check(&self) -> Result<(), String> {
        if self.certificate_file.is_some() != self.key_file.is_some() {
            return Err("has only one of sslcert and sslkey; give both".into());
        }
        if self.ssl_mode == SslMode::Disable && self.binding == Binding::Require {
            return Err("has channel_binding=require, which needs TLS, and sslmode=disable".into());
        }
        Ok(())
    }
}

/// An option's name and value, as written in the address.
struct RawOption<'a> {
    name: &'a str,
    value: &'a str,
}

impl RawOption<'_> {
    fn one_of<T: Copy>(&self, choices: &[(&str, T)]) -> Result<T, String> {
        let mut all = choices.iter();
        let found = all.find(|(word, _)| word.eq_ignore_ascii_case(self.value));
        found.map(|(_, choice)| *choice).ok_or_else(|| {
            let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
            let (name, words) = (self.name, words.join(" or "));
            format!("has an unsupported value of {name}; write {words}")
        })
    }

    /// Parses an integer. As in libpq, zero and negative values select the default.
    fn positive(&self) -> Result<Option<u32>, String> {
        let number = self.value.parse::<i32>();
        let number =
            number.map_err(|_| format!("has a value of {} that is not an integer", self.name))?;
        Ok(u32::try_from(number).ok().filter(|number| *number > 0))
    }

    fn time(&self, unit: fn(u64) -> Duration) -> Result<Option<Duration>, String> {
        Ok(self.positive()?.map(|count| unit(count.into())))
    }
}

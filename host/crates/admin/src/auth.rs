//! Authentication and roles for a host's admin interface. Access is granted to root, the user who
//! runs the host, and clients that present one of the host's tokens.
//!
//! The first two are identified by the owner of the client socket and need no credentials. The
//! tokens are stored in the host's data directory, in files that only those users can read and
//! share. One token is for operators and the other is for read-only clients such as Prometheus. If
//! the OS does not report socket owners, every client needs a token.

use crate::client::{TOKEN_FILE, read_token};
use bookshop_certificates::{self as certificates, Identity};
use bookshop_config::{Cluster, HostName};
use bookshop_os::disk::resolved;
use bookshop_os::owner::NOBODY;
use bookshop_os::{Os, process, task};
use http::{HeaderMap, header};
use sha2::{Digest, Sha256};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Name of the read-only token file, in the same directory as the operator token.
pub(crate) const READ_TOKEN_FILE: &str = "read-token";
const TOKEN_BYTES: usize = 32;
const ROOT: u32 = 0;

/// An access level.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// View the cluster's status.
    Read,
    /// Change the cluster and read service data.
    Operate,
}

impl Role {
    /// Returns the name used in the API description.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Operate => "operate",
        }
    }
}

/// An authenticated client of the admin interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// The client's identity, for the log.
    pub name: String,
    /// The client's access level.
    pub role: Role,
}

/// Authenticates clients of the admin interface.
pub struct Authenticator {
    user: u32,
    operating: Token,
    reading: Token,
    /// Client certificate names, by role.
    clients: [(Role, Vec<HostName>); 2],
}

/// A bearer token.
struct Token {
    file: PathBuf,
    /// Comparing digests keeps the comparison time from leaking the token.
    digest: [u8; 32],
}

impl Token {
    /// Loads the token from `file`, creating it if it does not exist.
    fn of(file: PathBuf, os: &Os) -> io::Result<Self> {
        let token = match read_token(&file, os) {
            Ok(token) => token,
            // A file with invalid contents was not written by the host, so replace it.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::InvalidData
                ) =>
            {
                let mut random = [0; TOKEN_BYTES];
                os.entropy.fill(&mut random);
                let token = hex::encode(random);
                let line = format!("{token}\n");
                os.disk.write_private(&file, line.as_bytes())?;
                token
            }
            Err(error) => return Err(error),
        };
        let digest = Sha256::digest(token).into();
        Ok(Self { file, digest })
    }
}

impl Authenticator {
    /// Loads the tokens from the host's data directory, creating them on first start.
    ///
    /// # Errors
    /// A token file cannot be read or written.
    pub fn of(host_folder: &Path, cluster: &Cluster, os: &Os) -> io::Result<Self> {
        // The paths are sent to clients, which have a different working directory.
        let folder = resolved(host_folder);
        Ok(Self {
            user: process::user(),
            operating: Token::of(folder.join(TOKEN_FILE), os)?,
            reading: Token::of(folder.join(READ_TOKEN_FILE), os)?,
            clients: [
                (Role::Operate, cluster.operators.clone()),
                (Role::Read, cluster.readers.clone()),
            ],
        })
    }

    /// Identifies the clients that need no token, by socket owner. Each pair is a connection's
    /// source and destination address. Call this immediately after accepting, because the client
    /// may close its socket later.
    pub(crate) async fn know(
        &self,
        ends: Vec<(SocketAddr, SocketAddr)>,
        os: &Os,
    ) -> Vec<Option<Principal>> {
        let (count, network) = (ends.len(), Arc::clone(&os.network));
        // Some kernels offer only a list of all connections on the machine. Scanning it must not
        // block this thread, which answers probes.
        let owners = task::blocking(move || network.owners(&ends)).await;
        let owners = owners.ok().and_then(Result::ok);
        let owners = owners.unwrap_or_else(|| vec![None; count]);
        let known = owners.into_iter().map(|user| self.known(user?));
        known.collect()
    }

    fn known(&self, user: u32) -> Option<Principal> {
        self.admits(user).then(|| Principal {
            name: match user {
                ROOT => "root".into(),
                user => format!("user {user}"),
            },
            role: Role::Operate,
        })
    }

    fn admits(&self, user: u32) -> bool {
        // Users from other containers have no mapped ID here and all appear as `NOBODY`.
        user == ROOT || (user == self.user && user != NOBODY)
    }

    /// Identifies a client by its certificate. Every host of the cluster is an operator.
    #[must_use]
    pub fn certified(&self, who: &Identity) -> Option<Principal> {
        let is_named = |names: &[HostName]| names.iter().any(|name| name.as_str() == who.name);
        let role = match who.role {
            certificates::Role::Host => Some(Role::Operate),
            certificates::Role::Client => {
                let mut known = self.clients.iter();
                known.find_map(|(role, names)| is_named(names).then_some(*role))
            }
        };
        let name = who.to_string();
        role.map(|role| Principal { name, role })
    }

    /// Identifies a client by its token: `Authorization: Bearer TOKEN`.
    #[must_use]
    pub fn visitor(&self, headers: &HeaderMap) -> Option<Principal> {
        let shown = headers.get(header::AUTHORIZATION)?;
        let token = shown.to_str().ok()?.strip_prefix("Bearer ")?;
        let digest = <[u8; 32]>::from(Sha256::digest(token.trim()));
        let known = [
            (&self.operating, Role::Operate, TOKEN_FILE),
            (&self.reading, Role::Read, READ_TOKEN_FILE),
        ];
        let (_, role, file) = known
            .into_iter()
            .find(|(known, ..)| known.digest == digest)?;
        let name = format!("a holder of {file}");
        Some(Principal { name, role })
    }

    /// Returns the path of the operator token file.
    #[must_use]
    pub fn token_file(&self) -> &Path {
        &self.operating.file
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn door(user: u32) -> Authenticator {
        let token = |text: &str| Token {
            file: PathBuf::new(),
            digest: Sha256::digest(text).into(),
        };
        Authenticator {
            user,
            operating: token("secret"),
            reading: token("figures"),
            clients: [
                (Role::Operate, vec!["ann".parse().expect("a name")]),
                (Role::Read, vec!["prometheus".parse().expect("a name")]),
            ],
        }
    }

    #[test]
    fn root_and_the_hosts_own_user_need_no_token() {
        let admitted = |user: u32| [0, 999, 1000, NOBODY].map(|other| door(user).admits(other));
        assert_eq!(admitted(999), [true, true, false, false]);
        assert_eq!(admitted(0), [true, false, false, false]);
        // This user ID does not identify a single user.
        assert_eq!(admitted(NOBODY), [true, false, false, false]);
    }

    #[test]
    fn a_certificate_lets_its_owner_do_what_the_file_says() {
        let (cluster, name) = ("shop".parse().expect("a name"), |name: &str| {
            name.parse().expect("a name")
        });
        let role = |who: Identity| door(1).certified(&who).map(|visitor| visitor.role);
        let client = |of: &str| role(Identity::client(&cluster, &name(of)));
        assert_eq!(client("ann"), Some(Role::Operate));
        assert_eq!(client("prometheus"), Some(Role::Read));
        assert_eq!(client("reports"), None);
        let host = Identity::host(&cluster, &name("prometheus"));
        assert_eq!(role(host), Some(Role::Operate));
    }

    #[test]
    fn a_token_opens_and_nothing_else_does() {
        let role = |value: Option<&str>| {
            let mut headers = HeaderMap::new();
            if let Some(value) = value {
                headers.insert(header::AUTHORIZATION, value.parse().expect("a value"));
            }
            door(1).visitor(&headers).map(|visitor| visitor.role)
        };
        assert_eq!(role(Some("Bearer secret")), Some(Role::Operate));
        assert_eq!(role(Some("Bearer figures")), Some(Role::Read));
        for other in [
            None,
            Some(""),
            Some("secret"),
            Some("Bearer "),
            Some("Bearer secre"),
            Some("Basic secret"),
        ] {
            assert_eq!(role(other), None, "{other:?}");
        }
    }
}

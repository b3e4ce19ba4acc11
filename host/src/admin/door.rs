//! Who may use the admin interface of a host, and for what: root, the user who runs the host, and a client that shows one of its tokens.
//!
//! The first two are known by the socket at their end of the connection, so their programs need nothing. The tokens are in files of the host's folder
//! that only they may read; they can give them to others: one for operators, one for who may only look, as Prometheus. Where the system does not say whose a
//! socket is, everybody needs one.

use crate::admin::client::{TOKEN_FILE, read_token};
use crate::config::{Cluster, HostName};
use crate::os::disk::resolved;
use crate::os::owner::NOBODY;
use crate::os::{Os, process, task};
use crate::transport::certificates::{self, Identity};
use http::{HeaderMap, header};
use sha2::{Digest, Sha256};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The file with the token of those who may only read, beside that of operators.
pub const READ_TOKEN_FILE: &str = "read-token";
const TOKEN_BYTES: usize = 32;
const ROOT: u32 = 0;

/// What somebody may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// See how the cluster is.
    Read,
    /// Change it, and see what services keep.
    Operate,
}

impl Role {
    /// Its name in the description of the interface.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Operate => "operate",
        }
    }
}

/// Somebody who may use the admin interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Visitor {
    /// What they are known by, for the log.
    pub name: String,
    /// What they may do.
    pub role: Role,
}

/// What a host knows its operators by.
pub struct Door {
    user: u32,
    operating: Token,
    reading: Token,
    /// Clients by what their certificates let them do.
    clients: [(Role, Vec<HostName>); 2],
}

/// A secret that lets in whoever shows it.
struct Token {
    file: PathBuf,
    /// Tokens are compared by their digests: how long that takes says nothing of the token.
    digest: [u8; 32],
}

impl Token {
    /// That of this file, which is made if it is not there.
    fn of(file: PathBuf, os: &Os) -> io::Result<Self> {
        let token = match read_token(&file, os) {
            Ok(token) => token,
            // Whatever else is there was not written by this program.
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

impl Door {
    /// The door of the host with this folder. Its tokens are made at the first start.
    ///
    /// # Errors
    /// A token can neither be read nor written.
    pub fn of(host_folder: &Path, cluster: &Cluster, os: &Os) -> io::Result<Self> {
        // Whoever is told of them works in another folder.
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

    /// Who has the other ends of connections, each from the first address to the second, if they need no token. Asked as soon as they are
    /// accepted: later their users may have closed them.
    pub async fn know(&self, ends: Vec<(SocketAddr, SocketAddr)>, os: &Os) -> Vec<Option<Visitor>> {
        let (count, network) = (ends.len(), Arc::clone(&os.network));
        // Where the kernel only has a list, that is as long as the machine has connections, and this thread answers probes.
        let owners = task::blocking(move || network.owners(&ends)).await;
        let owners = owners.ok().and_then(Result::ok);
        let owners = owners.unwrap_or_else(|| vec![None; count]);
        let known = owners.into_iter().map(|user| self.known(user?));
        known.collect()
    }

    fn known(&self, user: u32) -> Option<Visitor> {
        self.admits(user).then(|| Visitor {
            name: match user {
                ROOT => "root".into(),
                user => format!("user {user}"),
            },
            role: Role::Operate,
        })
    }

    fn admits(&self, user: u32) -> bool {
        // Users of other containers have no number here, and are all shown as one.
        user == ROOT || (user == self.user && user != NOBODY)
    }

    /// Who has the other end of a connection, by the certificate that they showed. All hosts of a cluster operate it together.
    #[must_use]
    pub fn certified(&self, who: &Identity) -> Option<Visitor> {
        let is_named = |names: &[HostName]| names.iter().any(|name| name.as_str() == who.name);
        let role = match who.role {
            certificates::Role::Host => Some(Role::Operate),
            certificates::Role::Client => {
                let mut known = self.clients.iter();
                known.find_map(|(role, names)| is_named(names).then_some(*role))
            }
        };
        let name = who.to_string();
        role.map(|role| Visitor { name, role })
    }

    /// Who sent a request, by the token that it has: `Authorization: Bearer TOKEN`.
    #[must_use]
    pub fn visitor(&self, headers: &HeaderMap) -> Option<Visitor> {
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
        let name = format!("somebody with {file}");
        Some(Visitor { name, role })
    }

    /// Where the token of operators is.
    #[must_use]
    pub fn token_file(&self) -> &Path {
        &self.operating.file
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn door(user: u32) -> Door {
        let token = |text: &str| Token {
            file: PathBuf::new(),
            digest: Sha256::digest(text).into(),
        };
        Door {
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
        // Who that is nobody can tell.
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

//! The stored account record. It is a single value, so one read fetches it and updates are atomic.

use crate::bindings::exports::bookshop::shop::accounts::Account;
use crate::guesses::{FREE, Guesses};
use crate::password::Hashed;
use checkout::bytes::{Reader, Unreadable, Writer};

/// Version of the record format. It also identifies how passwords were hashed.
const FORM: u64 = 1;

/// Session lifetime.
pub const SESSION_MS: u64 = 30 * 24 * 3_600_000;

/// Maximum sessions per account, including ended ones. The oldest ended session is evicted first,
/// otherwise the oldest session.
const SESSIONS_MAX: usize = 10;

/// A client's login session. It is retained after it ends, so that the client is recognised at its
/// next login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Session {
    /// SHA-256 of the session secret.
    hash: [u8; 32],
    expires_at_ms: u64,
    /// Failed logins that presented this session's token.
    wrong: u32,
}

/// An account.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// The customer's details.
    pub account: Account,
    /// The password hash.
    pub password: Hashed,
    /// Failed logins from unknown clients.
    pub guesses: Guesses,
    /// Oldest first.
    sessions: Vec<Session>,
}

impl Record {
    /// Creates the record for a new account.
    pub fn new(account: Account, password: Hashed) -> Self {
        Self {
            account,
            password,
            guesses: Guesses::default(),
            sessions: Vec::new(),
        }
    }

    /// Returns a placeholder for nonexistent accounts. No password matches it.
    pub fn nobody() -> Self {
        let account = Account {
            name: String::new(),
            contact: String::new(),
            created_at_ms: 0,
        };
        Self::new(account, Hashed::NONE)
    }

    /// Starts a session and returns its expiry time.
    pub fn begin(&mut self, hash: [u8; 32], now_ms: u64) -> u64 {
        if self.sessions.len() >= SESSIONS_MAX {
            let ended = self
                .sessions
                .iter()
                .position(|it| it.expires_at_ms <= now_ms);
            self.sessions.remove(ended.unwrap_or(0));
        }
        let expires_at_ms = now_ms + SESSION_MS;
        self.sessions.push(Session {
            hash,
            expires_at_ms,
            wrong: 0,
        });
        expires_at_ms
    }

    /// Returns whether the session is active.
    pub fn has(&self, hash: [u8; 32], now_ms: u64) -> bool {
        let mut sessions = self.sessions.iter();
        sessions.any(|it| it.hash == hash && it.expires_at_ms > now_ms)
    }

    /// Ends a session.
    pub fn end(&mut self, hash: [u8; 32]) {
        if let Some(session) = self.sessions.iter_mut().find(|it| it.hash == hash) {
            session.expires_at_ms = 0;
        }
    }

    /// Returns whether a client with this token has logged in before and still has attempts left.
    pub fn knows(&self, hash: [u8; 32]) -> bool {
        let mut sessions = self.sessions.iter();
        sessions.any(|it| it.hash == hash && it.wrong < FREE)
    }

    /// Counts a failed login against the client if it is known, otherwise against the address.
    pub fn count_wrong(&mut self, known: Option<[u8; 32]>, now_ms: u64) {
        match self.sessions.iter_mut().find(|it| Some(it.hash) == known) {
            Some(session) => session.wrong += 1,
            None => self.guesses = self.guesses.and_another(now_ms),
        }
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(256);
        writer.number(FORM);
        writer.text(&self.account.name);
        writer.text(&self.account.contact);
        writer.number(self.account.created_at_ms);
        self.password.write(&mut writer);
        self.guesses.write(&mut writer);
        writer.list(&self.sessions, |writer, session| {
            writer.bytes(&session.hash);
            writer.number(session.expires_at_ms);
        });
        // Earlier versions neither write nor read these.
        for session in &self.sessions {
            writer.number(session.wrong.into());
        }
        writer.finish()
    }

    /// Decodes the output of [`Record::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not in this format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        let mut record = Self {
            account: Account {
                name: reader.text()?.into(),
                contact: reader.text()?.into(),
                created_at_ms: reader.number()?,
            },
            password: Hashed::read(&mut reader)?,
            guesses: Guesses::read(&mut reader)?,
            sessions: reader.list(|reader| {
                Ok(Session {
                    hash: reader.bytes()?.try_into().map_err(|_| Unreadable)?,
                    expires_at_ms: reader.number()?,
                    wrong: 0,
                })
            })?,
        };
        for session in &mut record.sessions {
            session.wrong = reader.small().unwrap_or(0);
        }
        Ok(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record() -> Record {
        let account = Account {
            name: "Ann".into(),
            contact: "Ann@example.com".into(),
            created_at_ms: 1_000,
        };
        Record::new(account, Hashed::NONE)
    }

    #[test]
    fn a_record_is_read_as_it_was_written_and_no_part_of_it_is() {
        let mut record = record();
        record.guesses = record.guesses.and_another(5);
        let sessions = [[1; 32], [2; 32]];
        record.begin(sessions[0], 5);
        record.begin(sessions[1], 6);
        let bytes = record.to_bytes();
        // The encoding of a version that did not count failed logins per session.
        let earlier = bytes.len() - sessions.len();
        assert_eq!(Record::from_bytes(&bytes[..earlier]), Ok(record.clone()));
        record.count_wrong(Some(sessions[1]), 7);
        assert_eq!(Record::from_bytes(&record.to_bytes()), Ok(record));
        for length in 0..earlier {
            assert_eq!(Record::from_bytes(&bytes[..length]), Err(Unreadable));
        }
    }

    #[test]
    fn the_oldest_of_more_than_ten_sessions_goes() {
        let mut record = record();
        for number in 0..11 {
            assert_eq!(record.begin([number; 32], 5), 5 + SESSION_MS);
        }
        let lasts: Vec<bool> = (0..11).map(|number| record.has([number; 32], 5)).collect();
        assert_eq!(lasts, [&[false][..], &[true; 10]].concat());
    }

    #[test]
    fn a_session_ends_with_its_time_or_before() {
        let mut record = record();
        record.begin([1; 32], 0);
        record.begin([2; 32], 0);
        record.end([1; 32]);
        assert!(!record.has([1; 32], 0) && record.has([2; 32], SESSION_MS - 1));
        assert!(!record.has([2; 32], SESSION_MS));
        assert!(record.knows([1; 32]) && record.knows([2; 32]) && !record.knows([3; 32]));
    }
}

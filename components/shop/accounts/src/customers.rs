//! Registers customers and logs them in and out.

use crate::address::AccountKey;
use crate::bindings::bookshop::shop::database::Entry;
use crate::bindings::exports::bookshop::shop::accounts::{Account, AccountError, Session};
use crate::bounds::Bounds;
use crate::database::{COUNT, Database, number};
use crate::fields;
use crate::guesses::Guesses;
use crate::password::{Hashed, Salt};
use crate::record::Record;
use crate::token::{Secret, Token};
use checkout::bindings::bookshop::platform::call_error::{CallError, Overload, Unavailability};
use checkout::bytes::Unreadable;
use checkout::refusal;

/// Service name used in errors.
pub const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum attempts for an update that hits conflicts. Only calls for the same account conflict,
/// and few of those run concurrently.
const ATTEMPTS_MAX: u32 = 64;

/// Customer operations at a given time.
pub struct Customers<D> {
    /// The database that stores the accounts.
    pub database: D,
    /// The current time.
    pub now_ms: u64,
}

impl<D: Database> Customers<D> {
    /// Creates an account and its first session. `salt` and `secret` are random.
    pub async fn register(
        &self,
        name: &str,
        contact: &str,
        password: &str,
        (salt, secret): (Salt, Secret),
    ) -> Result<Session, AccountError> {
        let account = Account {
            name: fields::name(name)?.into(),
            contact: fields::contact(contact)?.into(),
            created_at_ms: self.now_ms,
        };
        let password = fields::new_password(password, &account)?;
        if self.find(contact).await?.is_some() {
            return Err(AccountError::Taken);
        }
        let count = self.database.get(COUNT).await?;
        let accounts_max = self.bounds().await?.accounts;
        if count.is_some_and(|count| number(&count.value) >= accounts_max) {
            return Err(no_room(accounts_max));
        }
        let mut record = Record::new(account, Hashed::new(&password, salt));
        let token = Token::new(AccountKey::of(contact), secret);
        let session = self.begin(&mut record, &token);
        let account = token.key.account();
        if self.database.create(&account, record.to_bytes()).await? {
            Ok(session)
        } else {
            Err(AccountError::Taken)
        }
    }

    /// Checks the password and starts a session. `earlier` is a token previously issued to the
    /// client, and `secret` is random.
    pub async fn log_in(
        &self,
        contact: &str,
        password: &str,
        earlier: Option<&str>,
        secret: Secret,
    ) -> Result<Session, AccountError> {
        let contact = fields::contact(contact)?;
        let forms = fields::password(password)?;
        // Treat an address without an account like an account with an unknown password: it takes
        // the same steps and the same time, and can be locked too.
        let key = AccountKey::of(contact);
        let nobody = self
            .nobody(&key.place(self.bounds().await?.place_digits))
            .await?;
        let (key, entry) = self.find(contact).await?.unwrap_or((key, nobody));
        let record = read(&entry)?;
        let earlier = earlier.and_then(Token::parse).map(|token| token.hash());
        self.admit(&record, earlier)?;
        let is_right = forms.iter().any(|form| record.password.is(form));
        let token = Token::new(key, secret);
        let logged_in = self.change(entry, |record| {
            // Concurrent guesses may have locked the address. A locked-out caller must not learn
            // whether the password was correct.
            let known = self.admit(record, earlier)?;
            if !is_right {
                record.count_wrong(known, self.now_ms);
                return Ok(None);
            }
            // The owner's login from a known client must not give an attacker more attempts.
            if known.is_none() {
                record.guesses = Guesses::default();
            }
            Ok(Some(self.begin(record, &token)))
        });
        logged_in.await?.ok_or(AccountError::WrongCredentials)
    }

    /// Ends the session, if it exists.
    pub async fn log_out(&self, token: &str) -> Result<(), AccountError> {
        let Some(token) = Token::parse(token) else {
            return Ok(());
        };
        let Some(entry) = self.database.get(&token.key.account()).await? else {
            return Ok(());
        };
        let ended = self.change(entry, |record| {
            record.end(token.hash());
            Ok(())
        });
        ended.await
    }

    /// Returns the key and the account of the session's owner.
    pub async fn who(&self, token: &str) -> Result<(AccountKey, Account), AccountError> {
        let token = Token::parse(token).ok_or(AccountError::NoSession)?;
        let entry = self.database.get(&token.key.account()).await?;
        let record = read(&entry.ok_or(AccountError::NoSession)?)?;
        if record.has(token.hash(), self.now_ms) {
            Ok((token.key, record.account))
        } else {
            Err(AccountError::NoSession)
        }
    }

    /// Returns the storage quotas for accounts.
    pub async fn bounds(&self) -> Result<Bounds, AccountError> {
        Ok(Bounds::of(self.database.capacity().await?))
    }

    /// Looks up the account for an address. Always reads every candidate key, so that timing does
    /// not reveal whether the account exists.
    async fn find(&self, contact: &str) -> Result<Option<(AccountKey, Entry)>, AccountError> {
        let mut found = None;
        for key in AccountKey::candidates(contact) {
            let entry = self.database.get(&key.account()).await?;
            found = found.or(entry.map(|entry| (key, entry)));
        }
        Ok(found)
    }

    /// Returns the placeholder record for nonexistent accounts, creating it if needed.
    async fn nobody(&self, place: &str) -> Result<Entry, AccountError> {
        if let Some(entry) = self.database.get(place).await? {
            return Ok(entry);
        }
        let nobody = Record::nobody().to_bytes();
        self.database.load(place, nobody).await?;
        self.database.get(place).await?.ok_or_else(busy)
    }

    fn begin(&self, record: &mut Record, token: &Token) -> Session {
        Session {
            token: token.to_text(),
            expires_at_ms: record.begin(token.hash(), self.now_ms),
            account: record.account.clone(),
        }
    }

    /// Checks whether a client may try a password. Returns the hash of its earlier token if the
    /// account recognizes it: the lock applies only to unknown clients.
    fn admit(
        &self,
        record: &Record,
        earlier: Option<[u8; 32]>,
    ) -> Result<Option<[u8; 32]>, AccountError> {
        let known = earlier.filter(|hash| record.knows(*hash));
        match record.guesses.locked_for_ms(self.now_ms) {
            Some(ms) if known.is_none() => Err(AccountError::Locked(ms)),
            Some(_) | None => Ok(known),
        }
    }

    /// Updates an account with compare-and-swap, retrying with the current record on conflict.
    async fn change<T>(
        &self,
        mut entry: Entry,
        decide: impl Fn(&mut Record) -> Result<T, AccountError>,
    ) -> Result<T, AccountError> {
        for _ in 0..ATTEMPTS_MAX {
            let before = read(&entry)?;
            let mut record = before.clone();
            let answer = decide(&mut record)?;
            if record == before {
                return Ok(answer);
            }
            let Entry { key, revision, .. } = entry;
            let swapped = self.database.swap(&key, revision, record.to_bytes());
            match swapped.await? {
                Ok(()) => return Ok(answer),
                Err(Some(now)) => entry = now,
                // Only an operator can delete an account.
                Err(None) => return Err(AccountError::NoSession),
            }
        }
        Err(busy())
    }
}

fn read(entry: &Entry) -> Result<Record, AccountError> {
    let record = Record::from_bytes(&entry.value);
    record.map_err(|Unreadable| AccountError::Call(refusal::unreadable(SERVICE)))
}

/// Returns the error for too many concurrent updates to one account.
fn busy() -> AccountError {
    AccountError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: 1_000,
    }))
}

fn no_room(accounts_max: u64) -> AccountError {
    AccountError::Call(CallError::Unavailable(Unavailability {
        service: SERVICE.into(),
        message: format!("the limit of {accounts_max} accounts has been reached"),
        maybe_executed: false,
    }))
}

#[cfg(test)]
pub mod tests;

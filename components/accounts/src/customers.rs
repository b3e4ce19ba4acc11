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

/// The service's name, as errors have it.
pub const SERVICE: &str = env!("CARGO_PKG_NAME");

/// How often a change is tried that others get in the way of. Only calls about the same account do, and few of them run at the same time.
const ATTEMPTS_MAX: u32 = 64;

/// The customers, at this time.
pub struct Customers<D> {
    /// Where they are kept.
    pub database: D,
    /// The time.
    pub now_ms: u64,
}

impl<D: Database> Customers<D> {
    /// Makes an account with a session. `salt` and `secret` are random.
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

    /// Begins a session for whoever knows the password. `earlier` is a token that the client got before, and `secret` is random.
    pub async fn log_in(
        &self,
        contact: &str,
        password: &str,
        earlier: Option<&str>,
        secret: Secret,
    ) -> Result<Session, AccountError> {
        let contact = fields::contact(contact)?;
        let forms = fields::password(password)?;
        // An address without an account is treated as one whose password nobody knows: the same steps take the same time, and it is locked as well.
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
            // Others may have guessed in the meantime. Whoever comes after the lock does not hear whether the password was right.
            let known = self.admit(record, earlier)?;
            if !is_right {
                record.count_wrong(known, self.now_ms);
                return Ok(None);
            }
            // The owner's log-in from a known client must not give a guesser new tries.
            if known.is_none() {
                record.guesses = Guesses::default();
            }
            Ok(Some(self.begin(record, &token)))
        });
        logged_in.await?.ok_or(AccountError::WrongCredentials)
    }

    /// Ends a session, if there is one.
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

    /// Whose session it is, and the account.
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

    /// How much accounts may keep.
    pub async fn bounds(&self) -> Result<Bounds, AccountError> {
        Ok(Bounds::of(self.database.capacity().await?))
    }

    /// The account of an address. Always reads every key that it may have, so that the time does not tell whether there is one.
    async fn find(&self, contact: &str) -> Result<Option<(AccountKey, Entry)>, AccountError> {
        let mut found = None;
        for key in AccountKey::candidates(contact) {
            let entry = self.database.get(&key.account()).await?;
            found = found.or(entry.map(|entry| (key, entry)));
        }
        Ok(found)
    }

    /// What stands for the accounts that there are none of.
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

    /// Lets a client try a password. Returns the hash of its earlier token if the account knows it: the lock applies to unknown clients only.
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

    /// Changes an account, and begins again with what it is by then if somebody else was faster.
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
                // Nobody takes accounts away but an operator.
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

/// Too many others change the same account.
fn busy() -> AccountError {
    AccountError::Call(CallError::Overloaded(Overload {
        service: SERVICE.into(),
        retry_after_ms: 1_000,
    }))
}

fn no_room(accounts_max: u64) -> AccountError {
    AccountError::Call(CallError::Unavailable(Unavailability {
        service: SERVICE.into(),
        message: format!("there is room for {accounts_max} accounts, and all are taken"),
        maybe_executed: false,
    }))
}

#[cfg(test)]
pub mod tests;

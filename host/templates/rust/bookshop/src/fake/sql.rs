//! The fake of `bookshop:platform/sql`, which passes each statement to the test's handler.

use crate::sql::{Error, Mode, Outcome, Statement};
use std::sync::OnceLock;

pub fn query(_database: &str, statement: &Statement) -> Result<Outcome, Error> {
    let missing = || Error::NotConfigured("call bookshop::fake::sql in the test first".to_owned());
    super::SQL.with_borrow(Clone::clone).ok_or_else(missing)?(statement)
}

pub fn batch(database: &str, statements: &[Statement]) -> Result<Vec<Outcome>, Error> {
    statements.iter().map(|it| query(database, it)).collect()
}

pub fn script(database: &str, text: &str) -> Result<u64, Error> {
    Ok(query(database, &Statement::new(text, ()))?.affected)
}

#[derive(Debug)]
pub struct Transaction {
    ended: OnceLock<()>,
}

impl Transaction {
    pub fn begin(database: &str, _mode: Mode) -> Result<Self, Error> {
        script(database, "BEGIN")?;
        Ok(Self {
            ended: OnceLock::new(),
        })
    }

    pub fn query(&self, statement: &Statement) -> Result<Outcome, Error> {
        query("", statement)
    }

    pub fn batch(&self, statements: &[Statement]) -> Result<Vec<Outcome>, Error> {
        batch("", statements)
    }

    pub fn script(&self, text: &str) -> Result<u64, Error> {
        script("", text)
    }

    pub fn commit(&self) -> Result<(), Error> {
        self.end("COMMIT")
    }

    pub fn rollback(&self) {
        let _ = self.end("ROLLBACK");
    }

    fn end(&self, text: &str) -> Result<(), Error> {
        match self.ended.set(()) {
            Ok(()) => self.script(text).map(drop),
            Err(()) => Ok(()),
        }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        // A second panic in the handler would abort all tests.
        if !std::thread::panicking() {
            self.rollback();
        }
    }
}

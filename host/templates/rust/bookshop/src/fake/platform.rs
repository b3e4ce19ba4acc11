//! The fakes of the imports, with the signatures of the generated bindings.

use axum::BoxError;
use axum::extract::Request;
use axum::response::Response;
use tower_service::Service;

pub mod keyvalue {
    pub use crate::fake::keyvalue::*;
}

pub mod sql {
    pub use crate::fake::sql::*;
}

pub async fn send(request: Request) -> Result<Response, BoxError> {
    let servers = super::SERVERS.with_borrow(Clone::clone);
    let mut servers = servers.ok_or("call bookshop::fake::http in the test first")?;
    Ok(servers.call(request).await?)
}

pub mod config {
    use crate::bindings::wasi::config::store::Error;

    pub fn get(key: &str) -> Result<Option<String>, Error> {
        Ok(crate::fake::CONFIG.with_borrow(|config| config.get(key).cloned()))
    }
}

/// Fast and insecure. Like real hashes, these are salted and do not contain the password.
pub mod passwords {
    use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};

    const PREFIX: &str = "$fake$";

    fn digest(salt: &str, password: &str) -> String {
        let mut hasher = DefaultHasher::new();
        (salt, password).hash(&mut hasher);
        hasher.finish().to_string()
    }

    pub fn hash(password: &str) -> Result<String, String> {
        let salt = RandomState::new().hash_one(0).to_string();
        Ok(format!("{PREFIX}{salt}${}", digest(&salt, password)))
    }

    pub fn verify(password: &str, hash: &str) -> Result<bool, String> {
        let parts = hash.strip_prefix(PREFIX).and_then(|it| it.split_once('$'));
        let (salt, expected) = parts.ok_or("in a test, only results of `hash` can be verified")?;
        Ok(digest(salt, password) == expected)
    }

    pub fn needs_rehash(hash: &str) -> bool {
        !hash.starts_with(PREFIX)
    }
}

pub mod telemetry {
    use crate::fake::{METRICS, series};

    pub struct Span;

    pub fn begin(_name: &str) -> Span {
        Span
    }

    pub fn count(name: &str, by: u64, labels: &[(String, String)]) {
        observe(name, by as f64, labels);
    }

    pub fn add(name: &str, by: i64, labels: &[(String, String)]) {
        observe(name, by as f64, labels);
    }

    pub fn set(name: &str, value: f64, labels: &[(String, String)]) {
        METRICS.with_borrow_mut(|all| all.insert(series(name, labels), value));
    }

    pub fn observe(name: &str, value: f64, labels: &[(String, String)]) {
        METRICS.with_borrow_mut(|all| *all.entry(series(name, labels)).or_default() += value);
    }
}

pub mod postgres {
    use crate::postgres::{Error, Outcome, Value};
    use std::sync::atomic::{AtomicBool, Ordering};

    pub fn query(_database: &str, statement: &str, parameters: &[Value]) -> Result<Outcome, Error> {
        let handler = crate::fake::POSTGRES.with_borrow(Clone::clone);
        let missing = "call bookshop::fake::postgres in the test first";
        handler.ok_or(Error::NotConfigured(missing.to_owned()))?(statement, parameters)
    }

    #[derive(Debug)]
    pub struct Transaction {
        is_open: AtomicBool,
    }

    impl Transaction {
        pub fn begin(database: &str) -> Result<Self, Error> {
            query(database, "BEGIN", &[])?;
            Ok(Self {
                is_open: true.into(),
            })
        }

        pub fn query(&self, statement: &str, parameters: &[Value]) -> Result<Outcome, Error> {
            query("", statement, parameters)
        }

        pub fn commit(&self) -> Result<(), Error> {
            self.end("COMMIT")
        }

        pub fn rollback(&self) -> Result<(), Error> {
            self.end("ROLLBACK")
        }

        fn end(&self, statement: &str) -> Result<(), Error> {
            if self.is_open.swap(false, Ordering::Relaxed) {
                self.query(statement, &[])?;
            }
            Ok(())
        }
    }

    impl Drop for Transaction {
        fn drop(&mut self) {
            // A second panic in the handler would abort all tests.
            if !std::thread::panicking() {
                let _ = self.rollback();
            }
        }
    }
}

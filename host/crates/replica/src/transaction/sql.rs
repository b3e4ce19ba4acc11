//! The SQL keys of a call's transaction. The SQL engine reads them from a view that it owns, and
//! writes the pages that a statement changed as one batch.

use super::super::entry::Write;
use super::super::keyspace::SQL;
use super::{CallTransaction, TransactionError};
use bookshop_storage::state::View;
use bytes::Bytes;

impl CallTransaction {
    /// Returns a view that includes this call's SQL writes, and the prefix of the database's keys.
    /// The cost is proportional to the writes since the previous call.
    pub fn sql_state(&mut self) -> (View, Bytes) {
        if !self.sql_unapplied.is_empty() {
            let view = self.sql_view.get_or_insert_with(|| self.view.clone());
            view.apply(self.sql_unapplied.drain(..));
        }
        let view = self.sql_view.as_ref().unwrap_or(&self.view);
        (view.clone(), self.key(SQL, &[]))
    }

    /// Performs all of `writes` or none. After an error, the transaction can still succeed.
    ///
    /// # Errors
    /// [`TransactionError::Full`] if the writes grow the usage beyond `limits.storage`. For the
    /// others, see [`TransactionError`].
    ///
    /// # Panics
    /// If a key lacks the prefix from [`sql_state`](Self::sql_state), which is a host bug.
    pub fn write_sql(&mut self, writes: Vec<Write>) -> Result<(), TransactionError> {
        let prefix = self.key(SQL, &[]);
        let (bytes, change, unapplied) = (self.bytes, self.change, self.sql_unapplied.len());
        let mut replaced = Vec::with_capacity(writes.len());
        let mut result = writes.into_iter().try_for_each(|(key, value)| {
            assert!(key.starts_with(&prefix), "{key:?} is outside the database");
            replaced.push((key.clone(), self.write(key, value)?));
            Ok(())
        });
        if result.is_ok() && self.change.after > change.after {
            result = self.check_storage();
        }
        if result.is_err() {
            for (key, previous) in replaced.into_iter().rev() {
                match previous {
                    Some(previous) => self.writes.insert(key, previous),
                    None => self.writes.remove(&key),
                };
            }
            (self.bytes, self.change) = (bytes, change);
            self.sql_unapplied.truncate(unapplied);
        }
        result
    }
}

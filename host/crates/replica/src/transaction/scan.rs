//! Scans a service's keys, merging a call's writes with the stored pairs.

use super::super::keyspace::{DATA, prefixed};
use super::{CallTransaction, TransactionError, Written};
use bytes::Bytes;
use std::ops::Bound;

impl CallTransaction {
    /// Returns the first `limit` pairs from `low` (inclusive) to `high` (exclusive). With
    /// `reverse`, returns the last ones in descending order.
    ///
    /// # Errors
    /// [`TransactionError::Read`].
    pub fn scan(
        &self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<(Bytes, Bytes)>, TransactionError> {
        let low = self.key(DATA, low);
        let high = match (high, self.meta.slice) {
            (Some(high), _) => self.key(DATA, high),
            (None, Some(slice)) => prefixed(DATA, &[slice.byte() + 1]),
            (None, None) => Bytes::from_static(&[DATA + 1]),
        };
        let own = 1 + usize::from(self.meta.slice.is_some());
        if high <= low {
            return Ok(Vec::new());
        }
        let mut kept = self.view.scan(&low, Some(&high), reverse).peekable();
        let range = (Bound::Included(low), Bound::Excluded(high));
        let mut written: Box<dyn Iterator<Item = (&Bytes, &Written)>> = if reverse {
            Box::new(self.writes.range(range).rev())
        } else {
            Box::new(self.writes.range(range))
        };
        let mut next_written = written.next();
        let mut found = Vec::new();
        while found.len() < limit {
            let takes_written = match (kept.peek(), next_written) {
                (Some(Err(_)), _) => false,
                (Some(Ok((old, _))), Some((new, _))) => {
                    if reverse {
                        new >= old
                    } else {
                        new <= old
                    }
                }
                (Some(Ok(_)), None) => false,
                (None, Some(_)) => true,
                (None, None) => break,
            };
            if !takes_written {
                if let Some(pair) = kept.next() {
                    let (key, value) = pair?;
                    found.push((key.slice(own..), value));
                }
                continue;
            }
            if let Some((key, Written { value, .. })) = next_written {
                // The call's own write shadows the stored value.
                if matches!(kept.peek(), Some(Ok((old, _))) if old == key) {
                    kept.next();
                }
                if let Some(value) = value {
                    found.push((key.slice(own..), value.clone()));
                }
            }
            next_written = written.next();
        }
        Ok(found)
    }
}

//! Checks that the bank's transactions are strictly serializable, and have exactly the effect that
//! their clients were told.

use super::books::{Books, Operation, Step};
use bookshop_sql::Outcome;
use std::slice;

/// The position of an attempt in the order in which they began.
pub type AttemptId = usize;

/// One query, batch or interactive transaction.
#[derive(Default)]
struct Attempt {
    /// The newest version that any client had seen when it began.
    since: usize,
    /// The statements of a batch, whose result is committed before its client sees it.
    batch: Option<Vec<Operation>>,
    /// The steps whose results its client has received.
    steps: Vec<Step>,
    /// Whether those steps change the books.
    writes: bool,
    /// The version that its commit created.
    committed: Option<usize>,
    /// Its client was told that it has no effect.
    has_failed: bool,
}

/// The attempts, and the books after each commit.
pub struct History {
    versions: Vec<Books>,
    /// The newest version that a client is known to have seen.
    seen: usize,
    attempts: Vec<Attempt>,
}

impl Default for History {
    fn default() -> Self {
        Self {
            versions: vec![Books::default()],
            seen: 0,
            attempts: Vec::new(),
        }
    }
}

impl History {
    /// Whether a client has been told that the tables exist.
    pub fn is_open(&self) -> bool {
        self.seen > 0
    }

    /// Starts an attempt.
    pub fn begin(&mut self) -> AttemptId {
        self.attempts.push(Attempt {
            since: self.seen,
            ..Attempt::default()
        });
        self.attempts.len() - 1
    }

    /// Records that an attempt is one batch.
    pub fn send_batch(&mut self, id: AttemptId, operations: &[Operation]) {
        self.attempts[id].batch = Some(operations.to_vec());
    }

    /// Checks that one version explains this step and all earlier ones, and that this version is
    /// not older than what any client had seen when the attempt began.
    pub fn observe(&mut self, id: AttemptId, step: Step) -> Result<(), String> {
        let attempt = &mut self.attempts[id];
        attempt.steps.push(step);
        let mut mismatch = String::new();
        for (number, books) in self.versions.iter().enumerate().skip(attempt.since) {
            match books.replay(&attempt.steps) {
                Ok(after) => {
                    attempt.writes = after != *books;
                    self.seen = self.seen.max(number);
                    return Ok(());
                }
                Err(what) => mismatch = what,
            }
        }
        Err(format!(
            "no state since transaction {id} began explains its results; on the newest, {mismatch}"
        ))
    }

    /// Applies an attempt at its position in the log, where all its results must hold.
    pub fn commit(&mut self, id: AttemptId, outcomes: Vec<Outcome>) -> Result<(), String> {
        let (newest, attempt) = (self.newest(), &self.attempts[id]);
        if attempt.committed.is_some() {
            return Err(format!("transaction {id} took effect twice"));
        }
        let books = match &attempt.batch {
            Some(operations) => newest.replay(&[Step::done(operations.clone(), outcomes)]),
            None if attempt.writes => newest.replay(&attempt.steps),
            // It is serialized at its snapshot.
            None => Ok(newest.clone()),
        };
        let books = books.map_err(|what| format!("transaction {id} commits, although {what}"))?;
        books.reconcile()?;
        self.attempts[id].committed = Some(self.versions.len());
        self.versions.push(books);
        self.check_failure(id)
    }

    /// Records that a client was told that its attempt is committed.
    pub fn succeed(&mut self, id: AttemptId) -> Result<(), String> {
        let attempt = &self.attempts[id];
        match attempt.committed {
            Some(version) => self.seen = self.seen.max(version),
            None if attempt.writes => {
                return Err(format!(
                    "transaction {id} is acknowledged, but not committed"
                ));
            }
            None => {}
        }
        Ok(())
    }

    /// Records that a client was told that its attempt has no effect, or has given it up.
    pub fn fail(&mut self, id: AttemptId) -> Result<(), String> {
        self.attempts[id].has_failed = true;
        self.check_failure(id)
    }

    /// Checks the result of statements that ran after all commits.
    pub fn check_newest(
        &self,
        operations: Vec<Operation>,
        outcomes: Vec<Outcome>,
    ) -> Result<(), String> {
        let step = Step::done(operations, outcomes);
        let replayed = self.newest().replay(slice::from_ref(&step));
        replayed.map_err(|what| format!("at the end, {what}"))?;
        Ok(())
    }

    fn newest(&self) -> &Books {
        &self.versions[self.versions.len() - 1]
    }

    fn check_failure(&self, id: AttemptId) -> Result<(), String> {
        let attempt = &self.attempts[id];
        match attempt.has_failed && attempt.committed.is_some() {
            true => Err(format!(
                "transaction {id} took effect, although its client was told that it did not"
            )),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::books::Transfer;
    use super::*;
    use bookshop_sql::Value;

    const TRANSFER: Transfer = Transfer {
        attempt: 0,
        source: 0,
        target: 1,
        amount: 5,
    };

    fn balance(value: i64) -> Step {
        Step {
            operations: vec![Operation::Balance(0)],
            rows: Some(vec![vec![vec![Value::Integer(value)]]]),
        }
    }

    /// Begins a transaction that reads the opening balance and transfers from it.
    fn transfer(history: &mut History) -> AttemptId {
        let id = history.begin();
        let writes = vec![
            Operation::Set(0, 95),
            Operation::Set(1, 105),
            Operation::Record(TRANSFER, 0),
        ];
        history.observe(id, balance(100)).unwrap();
        let step = Step::done(writes, vec![Outcome::default(); 3]);
        history.observe(id, step).unwrap();
        id
    }

    #[test]
    fn a_read_may_miss_a_commit_only_until_it_is_acknowledged() {
        let mut history = History::default();
        let id = transfer(&mut history);
        history.commit(id, Vec::new()).unwrap();
        let before = history.begin();
        history.succeed(id).unwrap();
        let after = history.begin();
        assert_eq!(history.observe(before, balance(100)), Ok(()));
        assert!(history.observe(before, balance(95)).is_err());
        assert!(history.observe(after, balance(100)).is_err());
    }

    #[test]
    fn lost_updates_and_wrong_outcomes_are_violations() {
        let mut history = History::default();
        let [first, second] = [(); 2].map(|()| transfer(&mut history));
        history.commit(first, Vec::new()).unwrap();
        for (result, expected) in [
            (history.commit(first, Vec::new()), "took effect twice"),
            (history.fail(first), "was told that it did not"),
            (history.commit(second, Vec::new()), "commits, although"),
            (history.succeed(second), "but not committed"),
        ] {
            assert!(result.unwrap_err().contains(expected), "{expected}");
        }
    }
}

//! A client's task: one query, batch or interactive transaction, chosen at random.

use super::books::{ACCOUNTS, Operation, Step, Transfer};
use super::history::{AttemptId, History};
use bookshop_simulator::{Random, SqlCaller, Transaction};
use bookshop_sql::{Error, Mode, Response, Statement, Value};
use std::cell::RefCell;
use std::rc::Rc;

/// Large enough to overdraw accounts often.
const AMOUNT_MAX: u64 = 90;
/// The longest pause within a transaction, in turns. Time enough for the leader to change twice.
const PAUSE_TURNS_MAX: u64 = 80;

/// The reason that a transaction did not reach its end.
enum Stop {
    /// The database ended it without effect.
    Failed,
    Violated(String),
}

/// Runs one attempt.
pub struct Teller {
    pub caller: SqlCaller,
    pub history: Rc<RefCell<History>>,
    pub attempt: AttemptId,
    pub random: Random,
}

impl Teller {
    /// Runs the attempt, and returns any violated expectation.
    pub async fn work(mut self) -> Result<(), String> {
        if !self.history.borrow().is_open() {
            return self.batch(vec![Operation::Open]).await;
        }
        let batch = match self.random.below(100) {
            0..20 => return self.transaction(Mode::Immediate).await,
            20..45 => return self.transaction(Mode::Deferred).await,
            45..52 => return self.transaction(Mode::ReadOnly).await,
            52..72 => self.blind_transfer(),
            72..75 => vec![Operation::CreateIndex],
            75..77 => vec![Operation::DropIndex],
            77..80 => vec![Operation::EraseMemos],
            80..83 => vec![Operation::CheckIntegrity],
            _ => Operation::AUDIT.to_vec(),
        };
        self.batch(batch).await
    }

    async fn batch(&mut self, operations: Vec<Operation>) -> Result<(), String> {
        let statements = self.statements(&operations);
        (self.history.borrow_mut()).send_batch(self.attempt, &operations);
        let response = self.caller.database().run(statements).await;
        match self.observe(operations, response.clone()) {
            Ok(_) | Err(Stop::Failed) => self.end(&response),
            Err(Stop::Violated(what)) => Err(what),
        }
    }

    async fn transaction(&mut self, mode: Mode) -> Result<(), String> {
        let mut transaction = self.caller.begin(mode);
        let is_complete = match self.steps(&mut transaction, mode).await {
            Ok(()) => true,
            Err(Stop::Failed) => false,
            Err(Stop::Violated(what)) => return Err(what),
        };
        self.hesitate().await;
        if is_complete && self.random.chance(850) {
            let response = self.caller.database().commit(&transaction).await;
            if let Err(error @ (Error::Refused { .. } | Error::NeedsWrite)) = &response {
                return Err(format!("a commit failed: {error}"));
            }
            return self.end(&response);
        }
        // The other transactions are abandoned, and must expire.
        if self.random.chance(850) {
            self.caller.database().rollback(transaction.id).await;
        }
        self.history.borrow_mut().fail(self.attempt)
    }

    async fn steps(&mut self, transaction: &mut Transaction, mode: Mode) -> Result<(), Stop> {
        if mode == Mode::ReadOnly {
            return self.run(transaction, Operation::AUDIT.to_vec()).await;
        }
        for _ in 0..=self.random.below(2) {
            let has_savepoint = self.random.chance(250);
            if has_savepoint {
                self.run(transaction, vec![Operation::Savepoint, Operation::Total])
                    .await?;
            }
            if self.random.chance(300) {
                // The transaction continues after an overdraft.
                let operations = self.blind_transfer();
                self.step(transaction, operations).await?;
            } else {
                self.computed_transfer(transaction).await?;
            }
            if has_savepoint {
                let ending = [Operation::RollbackToSavepoint, Operation::Release];
                let skipped = self.random.below(2) as usize;
                self.run(transaction, ending[skipped..].to_vec()).await?;
            }
        }
        Ok(())
    }

    /// Reads both balances, and transfers the money if the source has enough.
    async fn computed_transfer(&mut self, transaction: &mut Transaction) -> Result<(), Stop> {
        let (transfer, record) = self.transfer();
        let Transfer {
            source,
            target,
            amount,
            ..
        } = transfer;
        let reads = vec![Operation::Balance(source), Operation::Balance(target)];
        let rows = self.step(transaction, reads).await?.rows;
        let values = rows.unwrap_or_default().concat().concat();
        let [Value::Integer(from), Value::Integer(to)] = values[..] else {
            return Err(Stop::Violated(format!("the balances are {values:?}")));
        };
        if from < amount {
            return Ok(());
        }
        let debit = Operation::Set(source, from - amount);
        let writes = vec![debit, Operation::Set(target, to + amount), record];
        self.run(transaction, writes).await
    }

    /// Returns a transfer that reads nothing. The debit is last, so an overdraft has to undo the rest.
    fn blind_transfer(&mut self) -> Vec<Operation> {
        let (transfer, record) = self.transfer();
        let credit = Operation::Add(transfer.target, transfer.amount);
        let debit = Operation::Add(transfer.source, -transfer.amount);
        vec![credit, record, debit]
    }

    fn transfer(&mut self) -> (Transfer, Operation) {
        let source = self.random.below(ACCOUNTS as u64) as usize;
        let distance = 1 + self.random.below(ACCOUNTS as u64 - 1) as usize;
        let transfer = Transfer {
            attempt: self.attempt,
            source,
            target: (source + distance) % ACCOUNTS,
            amount: 1 + self.random.below(AMOUNT_MAX) as i64,
        };
        let memo_bytes = 1 << self.random.below(12);
        (transfer, Operation::Record(transfer, memo_bytes))
    }

    /// Runs statements as one step, or each as a step of its own.
    async fn run(
        &mut self,
        transaction: &mut Transaction,
        operations: Vec<Operation>,
    ) -> Result<(), Stop> {
        let together = if self.random.chance(400) {
            operations.len()
        } else {
            1
        };
        for part in operations.chunks(together) {
            self.step(transaction, part.to_vec()).await?;
        }
        Ok(())
    }

    async fn step(
        &mut self,
        transaction: &mut Transaction,
        operations: Vec<Operation>,
    ) -> Result<Step, Stop> {
        self.hesitate().await;
        let statements = self.statements(&operations);
        let response = self.caller.database().step(transaction, statements).await;
        self.observe(operations, response)
    }

    async fn hesitate(&mut self) {
        if self.random.chance(30) {
            let turns = self.random.below(PAUSE_TURNS_MAX) as u32;
            self.caller.pause(turns).await;
        }
    }

    /// A leading comment makes the client take a write for a read, which the database must correct.
    fn statements(&mut self, operations: &[Operation]) -> Vec<Statement> {
        let comment = if self.random.chance(300) { "/**/" } else { "" };
        let statement = |operation: &Operation| {
            let mut statement = operation.statement();
            statement.text.insert_str(0, comment);
            statement
        };
        operations.iter().map(statement).collect()
    }

    /// Checks the response to statements.
    fn observe(&self, operations: Vec<Operation>, response: Response) -> Result<Step, Stop> {
        let step = match response {
            Ok(outcomes) => Step::done(operations, outcomes),
            Err(Error::Refused { code, .. }) if Error::name(code) == "SQLITE_CONSTRAINT_CHECK" => {
                let rows = None;
                Step { operations, rows }
            }
            Err(Error::Busy(_) | Error::Aborted(_) | Error::Unavailable { .. }) => {
                return Err(Stop::Failed);
            }
            Err(error) => return Err(Stop::Violated(format!("{operations:?} failed: {error}"))),
        };
        let observed = (self.history.borrow_mut()).observe(self.attempt, step.clone());
        observed.map(|()| step).map_err(Stop::Violated)
    }

    /// Checks the response to a batch or a commit.
    fn end(&self, response: &Response) -> Result<(), String> {
        match response {
            Ok(_) => self.history.borrow_mut().succeed(self.attempt),
            Err(Error::Unavailable {
                maybe_executed: true,
                ..
            }) => Ok(()),
            Err(_) => self.history.borrow_mut().fail(self.attempt),
        }
    }
}

//! The bank's statements, and a model of what each one returns and changes.

use bookshop_sql::{Outcome, Statement, Value};

/// Few, so that transactions conflict.
pub const ACCOUNTS: usize = 6;
const OPENING_BALANCE: i64 = 100;
const TOTAL: i64 = ACCOUNTS as i64 * OPENING_BALANCE;

/// A row of the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Transfer {
    /// The number of the attempt that made it.
    pub attempt: usize,
    pub source: usize,
    pub target: usize,
    pub amount: i64,
}

/// One statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// Creates the tables and accounts, unless they exist.
    Open,
    Balance(usize),
    /// Refused if the balance would be negative, like `Add`.
    Set(usize, i64),
    Add(usize, i64),
    /// Adds a row to the ledger, with a memo of this length. Long memos take overflow pages.
    Record(Transfer, usize),
    Savepoint,
    RollbackToSavepoint,
    Release,
    Total,
    Balances,
    Ledger,
    CheckIntegrity,
    // The remaining ones change the schema or free pages, but not the books.
    CreateIndex,
    DropIndex,
    EraseMemos,
}

impl Operation {
    /// Reads all of the books.
    pub const AUDIT: [Self; 3] = [Self::Total, Self::Balances, Self::Ledger];

    /// Returns the SQL.
    pub fn statement(self) -> Statement {
        let text = match self {
            Self::Open => return Statement::script(schema()),
            Self::Balance(_) => "SELECT balance FROM accounts WHERE id = ?",
            Self::Set(..) => "UPDATE accounts SET balance = ?2 WHERE id = ?1",
            Self::Add(..) => "UPDATE accounts SET balance = balance + ?2 WHERE id = ?1",
            Self::Record(..) => "INSERT INTO ledger VALUES (?, ?, ?, ?, zeroblob(?))",
            Self::Savepoint => "SAVEPOINT part",
            Self::RollbackToSavepoint => "ROLLBACK TO part",
            Self::Release => "RELEASE part",
            Self::Total => "SELECT sum(balance) FROM accounts",
            Self::Balances => "SELECT balance FROM accounts ORDER BY id",
            Self::Ledger => "SELECT attempt, source, target, amount FROM ledger ORDER BY rowid",
            Self::CheckIntegrity => "PRAGMA integrity_check",
            Self::CreateIndex => "CREATE INDEX IF NOT EXISTS debits ON ledger (source, amount)",
            Self::DropIndex => "DROP INDEX IF EXISTS debits",
            Self::EraseMemos => "UPDATE ledger SET memo = NULL",
        };
        let parameters = match self {
            Self::Balance(account) => vec![account as i64],
            Self::Set(account, amount) | Self::Add(account, amount) => vec![account as i64, amount],
            Self::Record(transfer, memo) => [&transfer.columns()[..], &[memo as i64]].concat(),
            _ => Vec::new(),
        };
        Statement::new(text, integers(parameters))
    }
}

/// The ledger has no unique key, so it would show a transfer that took effect twice.
fn schema() -> String {
    let accounts: Vec<String> = (0..ACCOUNTS).map(|id| format!("({id})")).collect();
    format!(
        "CREATE TABLE IF NOT EXISTS accounts (
           id INTEGER PRIMARY KEY, balance DEFAULT {OPENING_BALANCE} CHECK (balance >= 0));
         CREATE TABLE IF NOT EXISTS ledger (
           attempt, source REFERENCES accounts, target REFERENCES accounts, amount, memo);
         INSERT OR IGNORE INTO accounts (id) VALUES {}",
        accounts.join(", ")
    )
}

fn integers(numbers: impl IntoIterator<Item = i64>) -> Vec<Value> {
    numbers.into_iter().map(Value::Integer).collect()
}

impl Transfer {
    fn columns(self) -> [i64; 4] {
        let [attempt, source, target] = [self.attempt, self.source, self.target].map(|n| n as i64);
        [attempt, source, target, self.amount]
    }
}

type Rows = Vec<Vec<Value>>;

/// Statements that succeed or fail together, and their result.
#[derive(Debug, Clone)]
pub struct Step {
    pub operations: Vec<Operation>,
    /// The rows of each statement, or `None` if one overdrew an account.
    pub rows: Option<Vec<Rows>>,
}

impl Step {
    /// Creates a step that succeeded.
    pub fn done(operations: Vec<Operation>, outcomes: Vec<Outcome>) -> Self {
        let rows = Some(outcomes.into_iter().map(|it| it.rows).collect());
        Self { operations, rows }
    }
}

/// The content of the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Books {
    balances: [i64; ACCOUNTS],
    ledger: Vec<Transfer>,
}

impl Default for Books {
    fn default() -> Self {
        Self {
            balances: [OPENING_BALANCE; ACCOUNTS],
            ledger: Vec::new(),
        }
    }
}

impl Books {
    /// Runs the steps of a transaction on their own, and returns the resulting books.
    ///
    /// # Errors
    /// A step would have another result.
    pub fn replay(&self, steps: &[Step]) -> Result<Self, String> {
        let (mut books, mut savepoint) = (self.clone(), None);
        for Step { operations, rows } in steps {
            let mut changed = books.clone();
            let run = |operation: &Operation| changed.run(*operation, &mut savepoint);
            let expected: Option<Vec<Rows>> = operations.iter().map(run).collect();
            if expected != *rows {
                return Err(format!(
                    "{operations:?} returned {rows:?}, but the model expects {expected:?}"
                ));
            }
            if expected.is_some() {
                books = changed;
            }
        }
        Ok(books)
    }

    /// Checks that the balances have their constant total, and follow from the ledger.
    pub fn reconcile(&self) -> Result<(), String> {
        let mut expected = Self::default().balances;
        for transfer in &self.ledger {
            expected[transfer.source] -= transfer.amount;
            expected[transfer.target] += transfer.amount;
        }
        let balances = self.balances;
        match balances == expected && balances.iter().sum::<i64>() == TOTAL {
            true => Ok(()),
            false => Err(format!(
                "the balances are {balances:?}, but the ledger gives {expected:?}"
            )),
        }
    }

    fn run(&mut self, operation: Operation, savepoint: &mut Option<Self>) -> Option<Rows> {
        let mut rows = Vec::new();
        match operation {
            Operation::Balance(account) => rows.push(integers([self.balances[account]])),
            Operation::Set(account, balance) => self.balances[account] = balance,
            Operation::Add(account, amount) => self.balances[account] += amount,
            Operation::Record(transfer, _) => self.ledger.push(transfer),
            Operation::Savepoint => *savepoint = Some(self.clone()),
            Operation::RollbackToSavepoint => self.clone_from(savepoint.as_ref()?),
            Operation::Release => *savepoint = None,
            Operation::Total => rows.push(integers([self.balances.iter().sum()])),
            Operation::Balances => rows.extend(self.balances.map(|it| integers([it]))),
            Operation::Ledger => rows.extend(self.ledger.iter().map(|it| integers(it.columns()))),
            Operation::CheckIntegrity => rows.push(vec![Value::Text("ok".into())]),
            Operation::Open
            | Operation::CreateIndex
            | Operation::DropIndex
            | Operation::EraseMemos => {}
        }
        self.balances.iter().all(|it| *it >= 0).then_some(rows)
    }
}

//! Each route starts with an empty table, and returns what it saw.

use axum::{Router, routing::get};
use bookshop::sql::{Connection, Database, Error, Mode, Named, Statement};
use bookshop::{ErrorKind, Result};
use serde::Deserialize;

const ADD: &str = "INSERT INTO books (title) VALUES (?)";

bookshop::serve!(
    Router::new()
        .route("/values", get(values))
        .route("/batches", get(batches))
        .route("/transactions", get(transactions))
);

#[derive(Debug, Deserialize, PartialEq)]
struct Book {
    title: String,
    price: Option<f64>,
    is_sold: bool,
    cover: Vec<u8>,
}

fn emptied() -> Result<Database> {
    let database = Database::new("default");
    database.script("DELETE FROM books;")?;
    Ok(database)
}

fn titles(connection: &Connection) -> Result<Vec<String>> {
    connection.query("SELECT title FROM books ORDER BY title", ())
}

async fn values() -> Result<String> {
    let database = emptied()?;
    let insert = "INSERT INTO books (title, price, is_sold, cover) VALUES (?, ?, ?, ?)";
    let added = database.execute(insert, ("Õ", None::<f64>, true, b"\0\xff"))?;
    let id = Named(&[("id", &added.last_insert_id)]);
    let book: Book = database.query_one("SELECT * FROM books WHERE id = :id", id)?;
    let pair: (i64, f64) = database.query_one("SELECT ?, ?", &[1, 2][..])?;
    let none: Option<Book> = database.query_optional("SELECT * FROM books WHERE id = ?", (0,))?;
    Ok(format!("{} {book:?} {pair:?} {none:?}", added.affected))
}

async fn batches() -> Result<String> {
    let database = emptied()?;
    let add = |title| Statement::new(ADD, (title,));
    database.batch(&[add("a"), add("b")])?;
    let error = database.batch(&[add("c"), add("a")]).unwrap_err();
    let ErrorKind::Sql(Error::Refused(refusal)) = error.kind() else {
        return Err(error);
    };
    Ok(format!("{} {:?}", refusal.name, titles(&database)?))
}

async fn transactions() -> Result<String> {
    let database = emptied()?;
    database.begin()?.execute(ADD, ("dropped",))?;
    let undone = database.begin()?;
    undone.batch(&[Statement::new(ADD, ("undone",))])?;
    undone.rollback();
    let kept = database.begin()?;
    kept.execute(ADD, ("kept",))?;
    let seen = (titles(&kept)?, titles(&database)?);
    kept.commit()?;
    let stale = database.begin_with(Mode::Deferred)?;
    titles(&stale)?;
    database.execute(ADD, ("later",))?;
    let conflict = stale.execute(ADD, ("stale",)).unwrap_err();
    let can_retry = matches!(conflict.kind(), ErrorKind::Sql(error) if error.can_retry());
    Ok(format!("{seen:?} {can_retry} {:?}", titles(&database)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop::fake::{self, outcome};
    use std::collections::BTreeMap;
    use std::sync::mpsc;

    #[derive(Debug, Deserialize, PartialEq)]
    enum Format {
        Paperback,
    }

    #[test]
    fn rows_convert_to_many_shapes() -> Result<()> {
        assert_eq!(
            outcome(&["a"], [("Paperback",)]).decode::<Format>()?,
            [Format::Paperback]
        );
        assert_eq!(outcome(&["a"], [(b"ab",)]).decode::<Vec<u8>>()?, [b"ab"]);
        assert_eq!(
            outcome(&["a"], [(Some(2),), (None,)]).decode::<Option<bool>>()?,
            [Some(true), None]
        );
        assert_eq!(
            outcome(&["a"], [(1,)]).decode::<BTreeMap<String, u8>>()?[0]["a"],
            1
        );
        Ok(())
    }

    #[test]
    fn a_mismatch_names_the_column() {
        let message = |columns, row: &[Option<i64>]| {
            outcome(columns, [row])
                .decode::<u8>()
                .unwrap_err()
                .to_string()
        };
        assert!(message(&["age"], &[Some(300)]).contains("column age: invalid value"));
        assert!(message(&["age"], &[None]).contains("column age: the value is NULL"));
        assert!(message(&["a", "b"], &[None, None]).contains("has 2 columns"));
    }

    #[test]
    fn a_dropped_transaction_rolls_back() -> Result<()> {
        let (sender, seen) = mpsc::channel();
        fake::sql(move |statement| {
            sender.send(statement.text.clone()).unwrap();
            Ok(outcome(&[], [(); 0]))
        });
        let database = Database::new("default");
        assert!(database.begin()?.query_one::<i64>("SELECT", ()).is_err());
        database.begin()?.commit()?;
        assert_eq!(
            Vec::from_iter(seen.try_iter()),
            ["BEGIN", "SELECT", "ROLLBACK", "BEGIN", "COMMIT"]
        );
        Ok(())
    }
}

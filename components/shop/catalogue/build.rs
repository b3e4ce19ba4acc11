//! Generates tables from the two data files, so that components need no file access or parsing.
//!
//! An error in a data file fails the build and reports the file and line.

use std::fmt::Write;
use unicode_normalization::UnicodeNormalization;

/// A book's table index is its position in the file.
struct Catalogue<'a> {
    ids: Vec<&'a str>,
}

#[allow(
    clippy::disallowed_methods,
    reason = "build scripts do not run on a host and do their own file I/O"
)]
fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let [books, baskets] = ["books.csv", "baskets.csv"].map(|file| {
        println!("cargo:rerun-if-changed={file}");
        std::fs::read_to_string(file).unwrap_or_else(|error| panic!("{file}: {error}"))
    });
    let (catalogue, books) = books_table(&books);
    let pairs = pairs_table(&catalogue, &baskets);
    let folder = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    std::fs::write(
        format!("{folder}/tables.rs"),
        books + &pairs + &letters_table(),
    )
    .expect("the output directory is writable");
}

/// Generates `BOOKS`: the books in file order.
fn books_table(text: &str) -> (Catalogue<'_>, String) {
    let mut catalogue = Catalogue { ids: Vec::new() };
    let mut table = "static BOOKS: &[Book] = &[\n".to_owned();
    // Skip the header line.
    for (line, text) in (1..).zip(text.lines()).skip(1) {
        let [id, title, author, genre, price_cents, stock] =
            text.split(';').collect::<Vec<_>>()[..]
        else {
            panic!("books.csv:{line}: expected six columns separated by ;");
        };
        let [price_cents, stock] = [price_cents, stock].map(|number| -> u32 {
            number
                .parse()
                .unwrap_or_else(|_| panic!("books.csv:{line}: {number} is not a number"))
        });
        assert!(
            !catalogue.ids.contains(&id),
            "books.csv:{line}: duplicate ID {id}"
        );
        catalogue.ids.push(id);
        writeln!(
            table,
            "Book {{ id: {id:?}, title: {title:?}, author: {author:?}, genre: {genre:?}, price_cents: {price_cents}, stock: {stock} }},"
        )
        .expect("writing to a String cannot fail");
    }
    (catalogue, table + "];\n")
}

/// Generates `LETTERS`: sorted triples of letter, accent and composed character for all European
/// languages in Latin script.
fn letters_table() -> String {
    let mut letters: Vec<(char, char, char)> = ('\u{c0}'..='\u{24f}')
        .filter_map(
            |both| match std::iter::once(both).nfd().collect::<Vec<char>>()[..] {
                [letter, accent] => Some((letter, accent, both)),
                _ => None,
            },
        )
        .collect();
    letters.sort_unstable();
    format!("static LETTERS: &[(char, char, char)] = &{letters:?};\n")
}

/// Generates `PAIRS`: for each book in file order, the books that shared a basket with it and how
/// often, most frequent first.
fn pairs_table(catalogue: &Catalogue, text: &str) -> String {
    let count = catalogue.ids.len();
    let mut together = vec![vec![0_u32; count]; count];
    for (line, text) in (1..).zip(text.lines()) {
        let places: Vec<usize> = text
            .split(';')
            .map(|id| {
                let place = catalogue.ids.iter().position(|known| *known == id);
                place.unwrap_or_else(|| panic!("baskets.csv:{line}: {id} is not in books.csv"))
            })
            .collect();
        for &one in &places {
            for &other in places.iter().filter(|&&other| other != one) {
                together[one][other] += 1;
            }
        }
    }
    let mut table = "static PAIRS: &[&[(usize, u32)]] = &[\n".to_owned();
    for row in together {
        let mut pairs: Vec<(usize, u32)> = (0..).zip(row).filter(|(_, times)| *times > 0).collect();
        pairs.sort_by_key(|(place, times)| (std::cmp::Reverse(*times), *place));
        writeln!(table, "&{pairs:?},").expect("writing to a String cannot fail");
    }
    table + "];\n"
}

//! Tests of reading a directory of migrations.

use super::*;
use bookshop_os::disk::RealDisk;
use bookshop_os::temp_dir::TemporaryDirectory;
use bookshop_runtime::files::embedded::EmbeddedFiles;

const SQL: &[u8] = b"SELECT 1;";

/// Returns the component for these files, or the error without the temporary directory.
fn assemble(files: &[(&str, &[u8])], path: &str) -> Result<Vec<u8>, String> {
    let root = TemporaryDirectory::new().expect("a directory");
    for (name, content) in files {
        let written = RealDisk.write_atomic(&root.path().join("m").join(name), content);
        written.expect("the file is written");
    }
    let prefix = format!("{}/", root.path().display());
    let assembled = component(&root.path().join(path), &RealDisk);
    assembled.map_err(|error| error.to_string().replace(&prefix, ""))
}

#[track_caller]
fn check_refused(files: &[(&str, &[u8])], expected: &str) {
    let error = assemble(files, "m").map(drop).expect_err("a refusal");
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn only_numbered_sql_files_with_statements_are_embedded() {
    let names = [
        "0000_first.sql",
        "1-second.SQL",
        "2_third.up.sql",
        "2_third.down.sql",
        "20260101120000_fourth/migration.sql",
        ".3_hidden.sql",
        "3_backup.sql~",
        "README.md",
        "meta/4_journal.sql",
    ];
    let mut files = names.map(|name| (name, SQL)).to_vec();
    files.push(("5_new.sql", b"\n-- Nothing yet.\n"));
    let component = assemble(&files, "m").expect("valid migrations");
    let embedded = EmbeddedFiles::read(&component).expect("valid sections");
    let embedded: Vec<&str> = embedded.migrations().map(|(name, _)| name).collect();
    let fourth = "20260101120000_fourth.sql";
    assert_eq!(embedded, [names[0], names[1], fourth, names[2]]);
    assert!(component.starts_with(builtin::DATABASE.bytes));
}

#[test]
fn line_endings_and_down_sections_do_not_change_the_component() {
    let of = |sql: &str| assemble(&[("1.sql", sql.as_bytes())], "m").expect("a valid migration");
    let plain = of("SELECT\n1;");
    assert!(plain == of("\u{feff}SELECT\r\n1;\r\n"));
    assert!(plain == of("SELECT\n1;\n\n-- +goose Down\nDROP TABLE t;"));
    assert!(plain == of("SELECT\n1;\n-- migrate:down\nDROP TABLE t;"));
    assert!(plain != of("SELECT\n2;"));
}

#[test]
fn mistakes_name_the_file() {
    check_refused(&[], "m does not exist; create this directory");
    check_refused(
        &[("users.sql", SQL)],
        "m/users.sql does not start with a number",
    );
    check_refused(
        &[("99999999999999999999.sql", SQL)],
        "m/99999999999999999999.sql does not",
    );
    check_refused(
        &[("01_a.sql", SQL), ("1_b.sql", SQL)],
        "m/1_b.sql has the same number as 01_a.sql",
    );
    check_refused(&[("1.sql", b"\xff\xfeS\0")], "m/1.sql is UTF-16");
    check_refused(
        &[("1.sql", b"SELECT\n'\xe4';")],
        "m/1.sql has invalid UTF-8 on line 2",
    );
    check_refused(&[("1\x1b.sql", SQL)], "m contains \"1\\u{1b}.sql\"");
}

#[test]
fn the_size_and_number_of_migrations_are_limited() {
    let rest = vec![b' '; 32 << 20];
    check_refused(
        &[("1.sql", SQL), ("2.sql", &rest)],
        "m/2.sql makes the migrations larger than 32 MiB",
    );
    let count = |files: usize| {
        let paths = (0..files).map(|number| PathBuf::from(format!("missing/{number}.sql")));
        find(Path::new("missing"), paths.collect(), &RealDisk).map(|found| found.len())
    };
    assert_eq!(count(FILES_MAX).ok(), Some(FILES_MAX));
    assert!(count(FILES_MAX + 1).is_err());
}

#[test]
fn a_file_is_accepted_only_if_it_is_a_packed_component() {
    let packed = assemble(&[("1.sql", SQL)], "m").expect("a valid migration");
    assert!(assemble(&[("db.wasm", &packed)], "m/db.wasm").as_ref() == Ok(&packed));
    let error = assemble(&[("1.sql", SQL)], "m/1.sql").map(drop);
    assert!(
        error
            .expect_err("a refusal")
            .starts_with("m/1.sql is a file")
    );
}

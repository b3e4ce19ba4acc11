//! Tests of reading file sections.

use super::*;
use crate::files::ServiceFiles;
use expect_test::{Expect, expect};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::BTreeMap;

fn custom(name: &[u8], content: &[u8]) -> Vec<u8> {
    let payload = [&with_length(name), content].concat();
    [vec![CUSTOM_SECTION], with_length(&payload)].concat()
}

fn file(path: &[u8], content: &[u8]) -> Vec<u8> {
    custom(&[SECTION_PREFIX.as_bytes(), path].concat(), content)
}

fn plain() -> Vec<u8> {
    wat::parse_str("(component (core module (func)))").unwrap()
}

fn embedding<P: AsRef<[u8]>>(paths: impl IntoIterator<Item = P>) -> Vec<u8> {
    let sections = paths.into_iter().flat_map(|it| file(it.as_ref(), b"text"));
    plain().into_iter().chain(sections).collect()
}

fn flat(path: &str, folder: &MemoryDirectory, files: &mut BTreeMap<String, Vec<u8>>) {
    for (name, node) in &folder.entries {
        let path = format!("{path}/{name}");
        match node {
            Node::File(file) => drop(files.insert(path, file.content.to_vec())),
            Node::Folder(folder) => flat(&path, folder, files),
        }
    }
}

#[track_caller]
fn check(paths: &[&[u8]], expected: Expect) {
    let error = EmbeddedFiles::read(&embedding(paths)).unwrap_err();
    expected.assert_eq(&error.to_string());
}

#[test]
#[rustfmt::skip]
fn an_invalid_path_is_named_with_the_fix() {
    check(&[b"app/a"], expect![[r#"the embedded file "app/a" has a relative path; start it with /"#]]);
    check(&[b"/a\xff"], expect![[r#"the embedded file "/a�" has a path that is not UTF-8; rename it"#]]);
    check(&[b"/a", b"/a"], expect![[r#"the embedded file "/a" appears twice; embed it once"#]]);
    check(&[b"/a", b"/a/b"], expect![[r#"the embedded file "/a/b" needs a path to be both a file and a directory; rename one of them"#]]);
    check(&[b"/a/b", b"/a"], expect![[r#"the embedded file "/a" needs a path to be both a file and a directory; rename one of them"#]]);
    check(&[b"/tmp/a"], expect![[r#"the embedded file "/tmp/a" is in /tmp, which is reserved for temporary files; move it, such as to /app"#]]);
    check(&[b"/a/../b"], expect![[r#"the embedded file "/a/../b" has an empty segment, `.`, `..` or a NUL in its path; normalize the path"#]]);
    for path in ["", "/", "//a", "/a/", "/./a", "/a\0", "/tmp"] {
        assert!(EmbeddedFiles::read(&embedding([path])).is_err(), "{path:?}");
    }
    assert!(EmbeddedFiles::read(&embedding(["/tmpl", "/app/tmp/a", "/..a"])).is_ok());
}

#[test]
fn paths_and_entries_are_limited() {
    let deep = "/a".repeat(PATH_BYTES_MAX / 2);
    assert!(EmbeddedFiles::read(&embedding([&deep])).is_ok());
    let error = EmbeddedFiles::read(&embedding([deep + "a"])).unwrap_err();
    assert!(error.to_string().contains("more than 1024 bytes"));
    let many = |count| EmbeddedFiles::read(&embedding((0..count).map(|it| format!("/{it}"))));
    assert_eq!(many(ENTRIES_MAX).unwrap().count, ENTRIES_MAX);
    assert_eq!(many(ENTRIES_MAX + 1).unwrap_err(), EmbeddedError::TooMany);
}

#[test]
fn files_and_directories_count_towards_the_limit() {
    let files = EmbeddedFiles::read(&embedding(["/app/a", "/app/b"])).unwrap();
    let fits = |limit| ServiceFiles::default().check_room(&files, limit).is_ok();
    assert!(fits(3 * ENTRY_BYTES + 8) && !fits(3 * ENTRY_BYTES + 7));
}

#[test]
fn files_have_the_time_of_their_loading() {
    let now = SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(7);
    let files = EmbeddedFiles::read_at(&embedding(["/a"]), now).unwrap();
    assert!(matches!(&files.root.unwrap().entries["a"], Node::File(it) if it.modified == now));
}

#[test]
fn only_files_at_the_end_are_left_out_of_the_code() {
    assert_eq!(code(&plain()), plain());
    let before = [embedding(["/a"]), custom(b"producers", b"\0")].concat();
    let component = [before.clone(), file(b"/b", b"")].concat();
    assert_eq!(code(&component), before);
    assert_eq!(EmbeddedFiles::read(&component).unwrap().count, 2);
    let cut = &component[..component.len() - 1];
    assert_eq!(code(cut), cut);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn appended_files_are_read_back_and_change_only_the_identity(
        files in btree_map("(/[a-cä]){0,3}/[a-z]{1,3}\\.py", vec(any::<u8>(), 0..300), 1..12),
    ) {
        let sections = files.iter().rev().flat_map(|(path, content)| file(path.as_bytes(), content));
        let component: Vec<u8> = plain().into_iter().chain(sections).collect();
        let mut found = BTreeMap::new();
        flat("", &EmbeddedFiles::read(&component).unwrap().root.unwrap(), &mut found);
        prop_assert_eq!(found, files);
        let expected = (crate::digest(&component), crate::digest(&plain()));
        prop_assert_eq!(&crate::code_digest(&component), &expected.1);
        prop_assert_eq!(crate::digests(&component), expected);
    }

    #[test]
    fn a_damaged_component_loses_nothing_but_whole_files(
        damage in vec((any::<usize>(), any::<u8>()), 1..4),
    ) {
        let mut component = embedding(["/app/a", "/app/b", "/c"]);
        for (at, byte) in damage {
            let at = at % component.len();
            component[at] = byte;
        }
        let _ = EmbeddedFiles::read(&component);
        let code = code(&component);
        let rest = [&component[..PREAMBLE_BYTES], &component[code.len()..]].concat();
        prop_assert!(sections(&rest).all(|section| section.file.is_some()));
        prop_assert_eq!(sections(&rest).last().map_or(PREAMBLE_BYTES, |it| it.end), rest.len());
    }
}

//! Tests of the layered tree and of `/tmp`.

use super::*;
use crate::files::{ENTRY_BYTES, File, Node};
use bookshop_os::Os;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::SystemTime;
use wasmtime_wasi::p2::{InputStream, OutputStream, StreamError};

const LIMIT: u64 = 4096;

fn tmp(limit: u64) -> TmpNode {
    TmpNode::root(limit, Os::real().clock, || {})
}

fn folder(entries: &[(&str, Node)]) -> Arc<MemoryDirectory> {
    let entries = entries
        .iter()
        .map(|(name, it)| ((*name).into(), it.clone()));
    let entries = entries.collect();
    Arc::new(MemoryDirectory { number: 1, entries })
}

fn text(content: &'static str) -> Node {
    Node::File(Arc::new(File {
        number: 2,
        content: content.into(),
        modified: SystemTime::UNIX_EPOCH,
    }))
}

/// Lists everything below `entry`, with the content of each file.
fn shown(entry: &Entry) -> String {
    let content = match entry {
        Entry::File(file) => file.content.to_vec(),
        Entry::Tmp(file) if !file.is_folder => file.read(0, LIMIT).unwrap().0,
        Entry::Tmp(_) | Entry::Folder(_) => {
            let all =
                std::iter::successors(entry.entry_after(""), |it| entry.entry_after(&it.name));
            let all =
                all.map(|it| format!("{}={}", it.name, shown(&entry.find(&it.name).unwrap())));
            return format!("({})", all.collect::<Vec<_>>().join(" "));
        }
    };
    String::from_utf8(content).unwrap()
}

fn create(root: &Entry, path: &str) -> Result<TmpNode, ErrorCode> {
    let opened = root.open(path, OpenFlags::CREATE, DescriptorFlags::WRITE)?;
    opened.changeable().cloned()
}

/// Runs one shell-like command.
fn run(root: &Entry, command: &str) -> Result<(), ErrorCode> {
    let open = |path, how| root.open(path, how, DescriptorFlags::WRITE).map(drop);
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["append", path, text] => create(root, path)?.write(None, text.as_bytes()),
        ["new", path] => open(path, OpenFlags::CREATE | OpenFlags::EXCLUSIVE),
        ["truncate", path] => open(path, OpenFlags::TRUNCATE),
        ["mkdir", path] => {
            let (folder, name) = root.free_place(path)?;
            folder.create(name, true).map(drop)
        }
        [verb @ ("rm" | "rmdir"), path] => {
            let (folder, name) = root.place(path)?;
            folder.remove(name, verb == "rmdir")
        }
        ["mv", from, to] => {
            let (from, to) = (root.place(from)?, root.place(to)?);
            from.0.rename(from.1, &to.0, to.1)
        }
        _ => panic!("unknown command {command}"),
    }
}

/// Runs `command` in a small tree, and checks `/tmp` or the error.
#[track_caller]
fn check(command: &str, expected: Result<&str, ErrorCode>) {
    let root = Entry::root(Some(folder(&[("given", text("g"))])), None, tmp(LIMIT));
    for step in [
        "append tmp/a 1",
        "mkdir tmp/d",
        "append tmp/d/b 2",
        "mkdir tmp/e",
    ] {
        run(&root, step).unwrap();
    }
    let done = run(&root, command).map(|()| shown(&root.find("tmp").unwrap()));
    assert_eq!(done, expected.map(str::to_owned));
}

#[test]
fn tmp_answers_as_a_posix_file_system_does() {
    check("append tmp/d/../a 3", Ok("(a=13 d=(b=2) e=())"));
    check("truncate tmp/a", Ok("(a= d=(b=2) e=())"));
    check("mkdir tmp/e/f/", Ok("(a=1 d=(b=2) e=(f=()))"));
    check("rm tmp/d/b", Ok("(a=1 d=() e=())"));
    check("rmdir tmp/e", Ok("(a=1 d=(b=2))"));
    check("mv tmp/a tmp/d/b", Ok("(d=(b=1) e=())"));
    check("mv tmp/d tmp/e", Ok("(a=1 e=(b=2))"));
    check("mv tmp/a tmp/a", Ok("(a=1 d=(b=2) e=())"));
    check("new tmp/a", Err(ErrorCode::Exist));
    check("new tmp/x/y", Err(ErrorCode::NoEntry));
    check("new tmp/x/", Err(ErrorCode::IsDirectory));
    check("new tmp/a/x", Err(ErrorCode::NotDirectory));
    check("mkdir tmp", Err(ErrorCode::Exist));
    check("truncate tmp/d", Err(ErrorCode::IsDirectory));
    check("rm tmp/e", Err(ErrorCode::IsDirectory));
    check("rm tmp/x", Err(ErrorCode::NoEntry));
    check("rm tmp/a/", Err(ErrorCode::NotDirectory));
    check("rmdir tmp/a", Err(ErrorCode::NotDirectory));
    check("rmdir tmp/d", Err(ErrorCode::NotEmpty));
    check("rmdir tmp/e/.", Err(ErrorCode::Invalid));
    check("mv tmp/e tmp/d", Err(ErrorCode::NotEmpty));
    check("mv tmp/a tmp/e", Err(ErrorCode::IsDirectory));
    check("mv tmp/e tmp/a", Err(ErrorCode::NotDirectory));
    check("mv tmp/d tmp/d/x", Err(ErrorCode::Invalid));
    let long = format!("new tmp/{}", "x".repeat(256));
    check(&long, Err(ErrorCode::NameTooLong));
}

#[test]
fn everything_outside_tmp_is_read_only() {
    for command in [
        "new x",
        "new tmp/../x",
        "truncate given",
        "rm given",
        "rmdir tmp",
    ] {
        check(command, Err(ErrorCode::ReadOnly));
    }
    check("mv tmp/a x", Err(ErrorCode::ReadOnly));
    check("mv given tmp/x", Err(ErrorCode::ReadOnly));
    check("new tmp/../../x", Err(ErrorCode::NotPermitted));
}

#[test]
fn the_files_directory_is_laid_over_embedded_files_and_tmp() {
    let app = |entries| ("app", Node::Folder(folder(entries)));
    let (upper, lower) = ([("b", text("given"))], [("a", text("1")), ("b", text("2"))]);
    let given = folder(&[app(&upper), ("x", text("given"))]);
    let embedded = folder(&[app(&lower), ("x", app(&lower).1), ("z", text("3"))]);
    let root = Entry::root(Some(given), Some(embedded), tmp(LIMIT));
    assert_eq!(shown(&root), "(app=(a=1 b=given) tmp=() x=given z=3)");

    let given = folder(&[("tmp", app(&upper).1)]);
    let root = Entry::root(Some(given), None, tmp(LIMIT));
    assert_eq!(shown(&root), "(tmp=(b=given))");
    assert_eq!(run(&root, "new tmp/x"), Err(ErrorCode::ReadOnly));
}

#[test]
fn bytes_holes_and_entries_count_and_the_limit_is_reported_once() {
    static REPORTS: AtomicU32 = AtomicU32::new(0);
    let report = || _ = REPORTS.fetch_add(1, Ordering::Relaxed);
    let tmp = TmpNode::root(LIMIT, Os::real().clock, report);
    let (file, full) = (
        tmp.create("a", false).unwrap(),
        ErrorCode::InsufficientSpace,
    );
    let room = LIMIT - ENTRY_BYTES;
    file.write(Some(room - 1), b"x").unwrap();
    assert_eq!(file.read(room - 2, 9), Ok((b"\0x".to_vec(), true)));
    assert!(!tmp.was_full());
    assert_eq!(file.write(None, b"x"), Err(full));
    assert_eq!(file.write(Some(u64::MAX), b"x"), Err(full));
    assert_eq!(file.resize(room + 1), Err(full));
    assert_eq!(tmp.create("b", true).err(), Some(full));
    file.write(Some(0), b"overwriting needs no room").unwrap();
    file.resize(room - ENTRY_BYTES).unwrap();
    tmp.create("b", true).unwrap();
    assert!(tmp.was_full());
    assert_eq!(REPORTS.load(Ordering::Relaxed), 1);
}

#[test]
fn a_removed_file_works_and_counts_until_it_is_closed() {
    let tmp = tmp(LIMIT);
    let file = tmp.create("a", false).unwrap();
    tmp.remove("a", false).unwrap();
    let (offset, copy) = (None, file.clone());
    let mut writer = Writer { file: copy, offset };
    let mut reader = Reader { file, offset: 0 };
    assert!(matches!(reader.read(9), Err(StreamError::Closed)));
    writer.write("text".into()).unwrap();
    drop(writer);
    assert_eq!(reader.read(9).unwrap(), "text");
    assert_eq!(tmp.used_bytes(), ENTRY_BYTES + 4);
    drop(reader);
    assert_eq!(tmp.used_bytes(), 0);

    let folder = tmp.create("d", true).unwrap();
    tmp.remove("d", true).unwrap();
    assert_eq!(folder.create("a", false).err(), Some(ErrorCode::NoEntry));
}

#[test]
fn very_deep_directories_do_not_overflow_the_stack() {
    let deeper = |folder: &TmpNode| folder.create("d", true).ok();
    let depth = std::iter::successors(Some(tmp(64 << 20)), deeper).count() as u64;
    assert_eq!(depth - 1, (64 << 20) / ENTRY_BYTES);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_used_room_is_what_the_tree_shows(commands in prop::collection::vec(
        "(append tmp(/[ab]){1,3} x{1,400}|(mkdir|mkdir|rm|rmdir|truncate) tmp(/[ab]){1,3}|mv( tmp(/[ab]){1,3}){2})",
        0..80,
    )) {
        let tmp = tmp(LIMIT / 2);
        let root = Entry::Tmp(tmp.clone());
        let top = Entry::root(None, None, tmp.clone());
        for command in commands {
            let before = shown(&root);
            let (failed, after) = (run(&top, &command).is_err(), shown(&root));
            // `append` may create the file before its write fails.
            prop_assert!(!failed || command.starts_with("append") || before == after);
            let count = |it| after.matches(it).count() as u64;
            prop_assert_eq!(tmp.used_bytes(), count('=') * ENTRY_BYTES + count('x'));
            prop_assert!(tmp.used_bytes() <= LIMIT / 2);
        }
    }
}

//! Tests of which files in a directory a component can see.

#![allow(
    clippy::disallowed_methods,
    reason = "the tests create directories and symlinks directly"
)]

use super::*;
use bookshop_os::disk::RealDisk;
use expect_test::{Expect, expect};
use std::fs;
use std::os::unix::fs::symlink;
use std::sync::atomic::{AtomicU32, Ordering};

/// Creates a temporary directory that contains `site`.
fn folder() -> PathBuf {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let folder =
        std::env::temp_dir().join(format!("bookshop-files-{}-{number}", std::process::id()));
    fs::create_dir_all(folder.join("site/css")).expect("made");
    fs::write(folder.join("site/index.html"), "<h1>").expect("written");
    fs::write(folder.join("site/css/all.css"), "a{}").expect("written");
    fs::write(folder.join("secret"), "token").expect("written");
    folder
}

fn shown(name: &str, node: &Node, lines: &mut Vec<String>) {
    match node {
        Node::File(file) => lines.push(format!("{name} {:?}", file.content)),
        Node::Folder(folder) => {
            for (entry, node) in &folder.entries {
                shown(&format!("{name}/{entry}"), node, lines);
            }
        }
    }
}

/// Runs `prepare`, then checks the listing of `site` or the error message.
#[track_caller]
fn check(limit: u64, prepare: impl FnOnce(&Path), expected: Expect) {
    let folder = folder();
    prepare(&folder);
    let around = GuestEnvironment {
        files: Some(folder.join("site")),
        ..GuestEnvironment::default()
    };
    let said = match ServiceFiles::read(&around, limit, &ProtectedPaths::default(), &RealDisk) {
        Ok(given) => {
            let mut lines = Vec::new();
            let root = given.root.expect("`files` is configured");
            shown("", &Node::Folder(root), &mut lines);
            lines.join("\n")
        }
        Err(error) => error.to_string().replace(&*folder.to_string_lossy(), "…"),
    };
    fs::remove_dir_all(folder).expect("removed");
    expected.assert_eq(&said);
}

const PLENTY: u64 = 1 << 20;

#[test]
fn a_folder_is_read_with_what_is_below_it() {
    check(
        PLENTY,
        |_| {},
        expect![[r#"
            /css/all.css b"a{}"
            /index.html b"<h1>""#]],
    );
}

/// Mirrors how Kubernetes mounts the files of a ConfigMap.
#[test]
fn links_inside_become_what_they_lead_to() {
    check(
        PLENTY,
        |folder| {
            symlink("css", folder.join("site/..data")).expect("linked");
            symlink("..data/all.css", folder.join("site/a.css")).expect("linked");
            symlink("nowhere", folder.join("site/.#broken")).expect("linked");
        },
        expect![[r#"
            /..data/all.css b"a{}"
            /a.css b"a{}"
            /css/all.css b"a{}"
            /index.html b"<h1>""#]],
    );
}

#[test]
fn nothing_else_of_the_disk_is_read() {
    for target in ["../secret", "/etc/passwd", "..", "../site"] {
        check(
            PLENTY,
            |folder| symlink(target, folder.join("site/link")).expect("linked"),
            expect![
                "…/site/link points outside the service's directory or forms a cycle; replace the link with its target"
            ],
        );
    }
}

#[test]
fn more_than_the_limit_is_refused() {
    check(
        1_100,
        |folder| fs::write(folder.join("site/large"), [b'x'; 200]).expect("written"),
        expect![
            "files and stdin exceed 1100 bytes; raise limits.files, or remove files that the service does not need"
        ],
    );
}

#[test]
fn what_is_missing_is_named_with_what_to_do() {
    check(
        PLENTY,
        |folder| fs::remove_dir_all(folder.join("site")).expect("removed"),
        expect![
            "cannot read …/site on this host; the paths in `files` and `stdin` must exist on every host that runs the service"
        ],
    );
    check(
        PLENTY,
        |folder| {
            fs::remove_dir_all(folder.join("site")).expect("removed");
            fs::write(folder.join("site"), "no folder").expect("written");
        },
        expect!["…/site is not a directory"],
    );
}

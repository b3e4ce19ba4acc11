//! Invariants of the reference that hold for every key.

use expect_test::{Expect, expect};

use super::super::{duration, size};
use super::*;
use crate::WhenOmitted;

#[test]
fn keys_are_unique_and_their_tables_come_first() {
    for (index, doc) in KEYS.iter().enumerate() {
        assert!(
            KEYS[..index].iter().all(|earlier| earlier.key != doc.key),
            "{} is listed twice",
            doc.key
        );
        let table = doc.key.rsplit_once('.').map(|(table, _)| table);
        // Parents of named tables (service, links) are not listed as keys.
        if let Some(table) = table.filter(|_| doc.name().chars().any(|c| c.is_ascii_lowercase())) {
            assert!(
                KEYS[..index].iter().any(|earlier| earlier.key == table),
                "{} is listed before its table",
                doc.key
            );
        }
    }
}

#[test]
fn defaults_are_within_their_ranges() {
    for doc in reference() {
        let Some((least, greatest)) = doc.range else {
            continue;
        };
        let WhenOmitted::Default(default) = doc.absent else {
            panic!("{} has a range but no default", doc.key)
        };
        let number = |text: &str| match doc.kind {
            Kind::Size => size::parse(text).expect(doc.key),
            Kind::Duration => {
                u64::try_from(duration::parse(text).expect(doc.key).as_micros()).expect(doc.key)
            }
            Kind::Count => text.parse().expect(doc.key),
            other => panic!("{} has a range but is {other:?}", doc.key),
        };
        assert!(
            (number(least)..=number(greatest)).contains(&number(default)),
            "{}",
            doc.key
        );
    }
}

#[test]
fn a_key_prints_all_its_facts() {
    check(
        "cluster.name",
        expect![[r#"
        cluster.name
            name (kebab-case, at most 63 characters), required
            Name of the cluster, shown in status and telemetry."#]],
    );
    check(
        "service.NAME.limits.memory",
        expect![[r#"
        service.NAME.limits.memory
            size (B, KiB, MiB, GiB), default "64MiB", from "1MiB" to "4GiB"
            Linear memory of one instance."#]],
    );
    check(
        "service.NAME.retire-after",
        expect![[r#"
            service.NAME.retire-after
                integer, default 1000, from 1 to 1000000
                Number of calls after which a pooled instance is replaced, with random jitter. Requires instance = "pooled"."#]],
    );
    check(
        "service.NAME.grants",
        expect![[r#"
            service.NAME.grants
                list of "http:HOST:PORT", "tcp:HOST:PORT", "listen:IP:PORT", "udp:HOST:PORT", "listen-udp:IP:PORT", "env:NAME", optional
                External resources that the component may access. Nothing is granted by default. The HOST of an http grant may be *.DOMAIN or *, which reach only public addresses."#]],
    );
}

#[track_caller]
fn check(key: &str, expected: Expect) {
    let doc = KEYS.iter().find(|doc| doc.key == key).expect("documented");
    expected.assert_eq(&doc.to_string());
}

#[test]
fn meanings_are_sentences() {
    for doc in reference() {
        assert!(
            doc.meaning.ends_with('.') && doc.meaning.len() > 15,
            "{}",
            doc.key
        );
    }
}

//! A bounded, seeded run of every fuzz function in this crate. Takes seconds, whereas cargo-fuzz
//! runs for hours.

mod random;
mod values;

use bookshop_replica::message;
use bookshop_replica::wit::{Entry, EntryKind, Members, Message, MessageKind, Snapshot};
use bookshop_sql::protocol::Encoded;
use bookshop_sql::{Mode, Outcome, Request, Response, Statement, Value};
use bookshop_values::payload::values_bytes;
use fuzz::message::{TYPE_BYTES, of_input};
use random::Random;
use std::path::Path;

/// Environment variable that multiplies the number of inputs per test.
const FACTOR: &str = "FUZZ_FACTOR";
/// Environment variable that selects a different input sequence.
const SEED: &str = "FUZZ_SEED";

/// Limit on this process's peak memory: several times the limit for one message.
const PEAK_MEMORY_KB_MAX: u64 = 400 << 10;

/// Returns the value of an environment variable, or `default`.
fn setting(name: &str, default: u64) -> u64 {
    let text = std::env::var(name).ok();
    text.map_or(default, |text| {
        text.parse().expect("setting should be an integer")
    })
}

/// Calls `try_one` with `count` seeded generators and prints the number of executions.
fn run(name: &str, count: u64, mut try_one: impl FnMut(&mut Random)) {
    let (count, seed) = (count * setting(FACTOR, 1), setting(SEED, 1));
    println!("{name}: {count} executions, seed {seed}");
    for execution in 0..count {
        try_one(&mut Random::new(seed, execution));
    }
}

#[test]
fn whatever_a_message_says_the_decoder_keeps_its_promises() {
    /// Inputs tried for each type.
    const INPUTS: u64 = 20;
    let (mut intact, mut mutated) = (0_u64, 0_u64);
    run("decode", 100_000, |random| {
        let head = random.bytes(TYPE_BYTES);
        let (ty, _) = of_input(&head);
        let valid = values::of_message(&ty, random).map(|values| {
            let bytes = ty.encode(&values).expect("values should match their types");
            let counted = values_bytes(&values);
            assert!(ty.decode(&bytes, counted).expect("read") == values);
            assert!(counted == 0 || ty.decode(&bytes, counted - 1).is_err());
            bytes
        });
        for input in 0..INPUTS {
            let length = random.below(40);
            let mut bytes = valid.clone().unwrap_or_else(|| random.bytes(length));
            if input > 0 {
                random.mutate(&mut bytes);
            }
            let count = if input > 0 { &mut mutated } else { &mut intact };
            *count += u64::from(fuzz::check_bytes(&ty, &bytes));
        }
        fuzz::decode(&[head, random.bytes(TYPE_BYTES)].concat());
    });
    println!("decode: {intact} intact and {mutated} mutated messages decoded");
    assert!(intact > 0 && mutated > intact);
    if let Some(peak) = peak_memory_kb() {
        println!("decode: peak memory {} MiB", peak >> 10);
        assert!(peak < PEAK_MEMORY_KB_MAX, "{peak} kB");
    }
}

#[test]
fn every_beginning_of_a_message_is_refused_or_read() {
    run("beginnings", 30_000, |random| {
        let (ty, _) = of_input(&random.bytes(TYPE_BYTES));
        let Some(values) = values::of_message(&ty, random) else {
            return;
        };
        let bytes = ty.encode(&values).expect("values should match their types");
        for length in 0..bytes.len() {
            let beginning = ty.decode(&bytes[..length], usize::MAX);
            assert!(beginning.is_err(), "{length} of {} bytes", bytes.len());
        }
    });
}

#[test]
fn whatever_another_replica_says_it_is_refused_or_read() {
    let entry = |index, kind, bytes: usize| Entry {
        index,
        term: 3,
        kind,
        data: vec![7; bytes],
    };
    let valid = Message {
        kind: MessageKind::Append,
        to: 1,
        from: 2,
        term: 3,
        log_term: 2,
        index: 300,
        commit: 299,
        commit_term: 2,
        reject: false,
        reject_hint: 0,
        request_snapshot: 0,
        priority: -1,
        context: vec![1; 8],
        entries: vec![
            entry(301, EntryKind::Normal, 40),
            entry(302, EntryKind::Change, 0),
        ],
        snapshot: Some(Snapshot {
            index: 200,
            term: 1,
            members: Members {
                voters: vec![1, 2, 3],
                learners: vec![4],
                outgoing: Vec::new(),
                learners_next: Vec::new(),
                auto_leave: true,
            },
        }),
    };
    let valid = message::encode(&valid).expect("message should encode");
    let mut read = 0_u64;
    run("replica", 500_000, |random| {
        let mut bytes = valid.to_vec();
        for _ in 0..random.below(4) {
            random.mutate(&mut bytes);
        }
        read += u64::from(fuzz::replica(&bytes));
    });
    println!("replica: {read} valid messages");
    assert!(read > 0);
}

#[test]
fn a_mutated_sql_request_or_response_is_refused_or_read() {
    let values = vec![
        Value::Null,
        Value::Integer(-1),
        Value::Real(f64::NAN),
        Value::Text("é".into()),
        Value::Blob(vec![0, 255]),
    ];
    let request = Request::Step {
        id: u64::MAX,
        sequence: 1,
        mode: Mode::Deferred,
        statements: vec![Statement::new("SELECT ?", values.clone())],
    };
    let outcome = Outcome {
        rows: vec![values; 2],
        ..Outcome::default()
    };
    let valid = [request.encode(), Response::Ok(vec![outcome]).encode()];
    let mut read = 0_u64;
    run("sql protocol", 200_000, |random| {
        let mut bytes = random.pick(&valid).as_bytes().to_vec();
        for _ in 0..=random.below(3) {
            random.mutate(&mut bytes);
        }
        read += u64::from(fuzz::sql_protocol(&bytes));
    });
    println!("sql protocol: {read} valid messages");
    assert!(read > 0);
}

#[test]
fn whatever_json_says_it_is_refused_or_read() {
    const TEXTS: [&str; 8] = [
        r#"{"id": "b\u0000", "count": 2, "note": null}"#,
        r#"{"items": [{"id": "a", "count": 255, "note": "x"}, {"id": "", "count": 0}]}"#,
        r#"{"circle": -1.5e3}"#,
        r#"[["read", "run-it"], [], ["write"]]"#,
        r#"{"some": "red"}"#,
        r#"{"ok": "18446744073709551615"}"#,
        r#"[true, "õ", "nan", -9007199254740993, 65535]"#,
        r#"[[1, {"id": "a", "count": 1}]]"#,
    ];
    run("json", 500_000, |random| {
        let mut text = TEXTS[random.below(TEXTS.len())].as_bytes().to_vec();
        random.mutate(&mut text);
        text.insert(0, random.below(fuzz::TYPES) as u8);
        fuzz::json(&text);
    });
}

#[test]
fn whatever_a_cluster_file_says_it_is_refused_with_a_reason_or_read() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config/cluster.toml");
    let text = std::fs::read(&file).expect("failed to read the shop's cluster file");
    run("config", 10_000, |random| {
        let mut text = text.clone();
        for _ in 0..=random.below(4) {
            random.mutate(&mut text);
        }
        fuzz::config(&text);
    });
}

#[test]
fn whatever_a_store_file_says_it_is_refused_with_a_reason_or_read() {
    const FILE: &str =
        r#"{"a": [1.50, "ü\""], "data": [{"b": null}]} [{"key": "c", "base64": "Mg=="}]"#;
    run("store file", 20_000, |random| {
        let mut text = FILE.as_bytes().to_vec();
        for _ in 0..=random.below(4) {
            random.mutate(&mut text);
        }
        fuzz::store_file(&text);
    });
}

#[test]
fn whatever_a_database_address_says_it_is_refused_with_a_reason_or_read() {
    const ADDRESS: &str = "postgres://u:p%40ü@a:1,[::1]/db?sslmode=require&keepalives_idle=5&port=2,3&hostaddr=::1,::2";
    run("postgres address", 100_000, |random| {
        let mut text = ADDRESS.as_bytes().to_vec();
        for _ in 0..=random.below(4) {
            random.mutate(&mut text);
        }
        fuzz::postgres_address(&text);
    });
}

#[test]
fn a_mutated_password_hash_is_refused_with_a_reason_or_within_the_limits() {
    const HASHES: &str =
        include_str!("../../../../host/crates/runtime/src/imports/passwords/vectors.txt");
    let hashes = Vec::from_iter(HASHES.lines().filter(|line| !line.starts_with('#')));
    run("password hash", 100_000, |random| {
        let mut text = hashes[random.below(hashes.len())].as_bytes().to_vec();
        for _ in 0..=random.below(3) {
            random.mutate(&mut text);
        }
        fuzz::password_hash(&text);
    });
}

#[test]
fn whatever_a_file_begins_with_it_is_no_component_unless_it_says_so() {
    run("component header", 200_000, |random| {
        let mut bytes = b"\0asm\x0d\0\x01\0".to_vec();
        random.mutate(&mut bytes);
        fuzz::component_header(&bytes);
    });
}

#[test]
fn damaged_file_sections_are_refused_or_read() {
    let valid =
        b"\0asm\x0d\0\x01\0\0\x02\x01x\0\x15\x12bookshop:file:/a/bhi\0\x11\x10bookshop:file:/c";
    run("embedded files", 200_000, |random| {
        let mut bytes = valid.to_vec();
        random.mutate(&mut bytes);
        fuzz::embedded_files(&bytes);
    });
}

/// Returns this process's peak memory, if the OS reports it.
fn peak_memory_kb() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))?;
    peak.trim().strip_suffix(" kB")?.parse().ok()
}

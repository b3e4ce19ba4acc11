use super::*;
use crate::database::tests::{Map, alone, together};
use crate::record::SESSION_MS;
use std::pin::Pin;

const PASSWORD: &str = "correct horse";

fn at(database: &Map, now_ms: u64) -> Customers<&Map> {
    Customers { database, now_ms }
}

/// Registers Ann and returns her session token.
pub fn ann(database: &Map) -> String {
    let customers = at(database, 0);
    let registered = customers.register(" Ann ", "Ann@example.com", PASSWORD, ([1; 16], [1; 32]));
    alone(registered).expect("the address is not taken").token
}

#[test]
fn who_registers_is_logged_in_until_the_session_ends() {
    let database = Map::default();
    let token = ann(&database);
    let name = |now_ms| alone(at(&database, now_ms).who(&token)).map(|(_, account)| account.name);
    assert_eq!(name(SESSION_MS - 1), Ok("Ann".into()));
    assert_eq!(name(SESSION_MS), Err(AccountError::NoSession));
    for _ in 0..2 {
        assert_eq!(alone(at(&database, 1).log_out(&token)), Ok(()));
        assert_eq!(name(1), Err(AccountError::NoSession));
    }
    assert_eq!(alone(at(&database, 1).log_out("nobody's")), Ok(()));
}

#[test]
fn an_address_has_one_account() {
    let database = Map::default();
    let register = || {
        let call = async {
            let random = ([2; 16], [2; 32]);
            let customers = at(&database, 0);
            let registered = customers.register("B", "b@example.com", PASSWORD, random);
            registered.await.is_ok()
        };
        Box::pin(call) as Pin<Box<dyn Future<Output = bool> + '_>>
    };
    assert_eq!(together(vec![register(), register()]), [true, false]);
    assert_eq!(together(vec![register()]), [false]);
    let count = alone((&database).get(COUNT)).expect("the read succeeds");
    assert_eq!(count.map(|count| number(&count.value)), Some(1));
}

#[test]
fn there_is_a_bound_to_accounts() {
    let database = Map::default();
    ann(&database);
    database.capacity.set(Some(4 << 10));
    let random = ([2; 16], [2; 32]);
    let refused = alone(at(&database, 0).register("B", "b@example.com", PASSWORD, random));
    assert_eq!(refused, Err(no_room(1)));
}

/// Runs one concurrent login per password and returns the outcomes.
fn log_in(database: &Map, now_ms: u64, contact: &str, passwords: &[&str]) -> Vec<String> {
    let call = |password: &&str| {
        let password = (*password).to_owned();
        let call = async move {
            let answer = at(database, now_ms)
                .log_in(contact, &password, None, [3; 32])
                .await;
            match answer {
                Ok(session) => session.account.name,
                Err(AccountError::WrongCredentials) => "wrong".into(),
                Err(AccountError::Locked(ms)) => format!("locked {}", ms / 1_000),
                Err(error) => format!("{error:?}"),
            }
        };
        Box::pin(call) as Pin<Box<dyn Future<Output = String> + '_>>
    };
    together(passwords.iter().map(call).collect())
}

#[test]
fn the_right_password_logs_in_however_the_address_is_written() {
    let database = Map::default();
    ann(&database);
    assert_eq!(
        log_in(&database, 0, " ANN@example.com ", &[PASSWORD]),
        ["Ann"]
    );
}

/// Applies whether or not the account exists.
#[test]
fn guesses_side_by_side_count_and_what_comes_after_the_lock_learns_nothing() {
    let database = Map::default();
    ann(&database);
    for contact in ["ann@example.com", "nobody@example.com"] {
        let mut guesses = ["wrong horse"; 10];
        guesses[9] = PASSWORD;
        let answers = log_in(&database, 0, contact, &guesses);
        assert_eq!(answers[..5], ["wrong"; 5], "{contact}");
        assert_eq!(answers[5..], ["locked 60"; 5], "{contact}");
        assert_eq!(
            log_in(&database, 59_000, contact, &[PASSWORD]),
            ["locked 1"]
        );
        assert_eq!(
            log_in(&database, 60_000, contact, &["wrong horse"]),
            ["wrong"]
        );
        assert_eq!(
            log_in(&database, 60_000, contact, &[PASSWORD]),
            ["locked 120"]
        );
    }
    assert_eq!(
        log_in(&database, 180_000, "ann@example.com", &[PASSWORD, PASSWORD]),
        ["Ann", "Ann"]
    );
    assert_eq!(
        log_in(&database, 180_000, "ann@example.com", &["wrong horse"; 4]),
        ["wrong"; 4]
    );
    assert_eq!(
        log_in(&database, 180_000, "ann@example.com", &[PASSWORD]),
        ["Ann"]
    );
}

#[test]
fn guessers_do_not_lock_out_a_client_that_has_logged_in_before() {
    let database = Map::default();
    let token = ann(&database);
    assert_eq!(alone(at(&database, 0).log_out(&token)), Ok(()));
    log_in(&database, 0, "ann@example.com", &["wrong horse"; 5]);
    let again = |password, token: &str| {
        alone(at(&database, 0).log_in("ann@example.com", password, Some(token), [4; 32])).map(drop)
    };
    let locked = Err(AccountError::Locked(60_000));
    assert_eq!(again(PASSWORD, &token), Ok(()));
    let forged = Token::new(AccountKey::of("ann@example.com"), [9; 32]);
    assert_eq!(again(PASSWORD, &forged.to_text()), locked);
    // A stolen token allows five guesses.
    for _ in 0..5 {
        assert_eq!(
            again("wrong horse", &token),
            Err(AccountError::WrongCredentials)
        );
    }
    assert_eq!(again(PASSWORD, &token), locked);
}

const COMPOSED: [&str; 2] = ["õnne@example.ee", "sõnajalaõis"];
const DECOMPOSED: [&str; 2] = ["o\u{303}nne@example.ee", "so\u{303}najalao\u{303}is"];

#[test]
fn address_and_password_work_in_every_unicode_form() {
    let database = Map::default();
    let register = |[contact, password]: [&str; 2]| {
        alone(at(&database, 0).register("Õnne", contact, password, ([1; 16], [1; 32]))).map(drop)
    };
    assert_eq!(register(DECOMPOSED), Ok(()));
    assert_eq!(register(COMPOSED), Err(AccountError::Taken));
    for [contact, password] in [COMPOSED, DECOMPOSED] {
        assert_eq!(log_in(&database, 0, contact, &[password]), ["Õnne"]);
    }
}

#[test]
fn accounts_that_were_hashed_as_typed_still_log_in() {
    let [contact, password] = DECOMPOSED;
    for (stored, typed) in [
        (password, password),
        (password, COMPOSED[1]),
        ("password", "password"),
    ] {
        let database = Map::default();
        let account = Account {
            name: "Õnne".into(),
            contact: contact.into(),
            created_at_ms: 0,
        };
        let record = Record::new(account, Hashed::new(stored, [1; 16]));
        let as_typed = AccountKey::candidates(contact)[0].account();
        assert_eq!(
            alone((&database).create(&as_typed, record.to_bytes())),
            Ok(true)
        );
        assert_eq!(log_in(&database, 0, COMPOSED[0], &[typed]), ["Õnne"]);
    }
}

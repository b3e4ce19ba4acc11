use super::*;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::time::Duration;

#[track_caller]
fn parse(text: &str) -> Address {
    Address::parse(text).unwrap_or_else(|error| panic!("{text} {error}"))
}

#[test]
fn an_address_with_a_password_stays_out_of_the_file() {
    for good in [
        "postgres://shop@127.0.0.1:5432/shop",
        "postgresql://db.internal/shop?sslmode=require",
        "postgres://[::1]:5432/shop",
        "postgres://db:5432/shop?user=shop@server",
    ] {
        assert_eq!(problem(good), None, "{good}");
    }
    for bad in [
        "postgres://shop:secret@127.0.0.1/shop",
        "postgres://shop:se?cret@127.0.0.1/shop",
        "postgres://shop:se/c@ret@127.0.0.1/shop",
        "postgres://shop@server:secret@127.0.0.1/shop",
        "postgres://127.0.0.1/shop?user=shop&password=secret",
        "postgres://127.0.0.1/shop?%70assword=secret",
    ] {
        let message = problem(bad).expect("it has a password");
        assert!(message.starts_with("a password"), "{message}");
    }
    for other in ["", "127.0.0.1:5432", "mysql://127.0.0.1/shop"] {
        let message = problem(other).expect("it is not a database address");
        assert!(message.starts_with("write the address"), "{message}");
    }
}

#[test]
fn servers_are_read_and_only_local_ones_may_do_without_tls() {
    for (text, expected) in [
        ("postgres://shop@127.0.0.1/shop", "127.0.0.1:5432"),
        ("\u{feff} PostgreSQL://localhost:5433\r\n", "localhost:5433"),
        ("postgres://shop@[::1]:5433/a", "[::1]:5433"),
        (
            "postgres://localhost/a?sslmode=require",
            "localhost:5432 tls",
        ),
        ("postgres://localhost?sslrootcert=a", "localhost:5432 tls"),
        (
            "postgres://u:p@DB.internal/a?sslmode=prefer",
            "db.internal:5432 tls",
        ),
        ("postgres://u:p%40ss@db/a?sslmode=disable", "db:5432"),
        ("postgres://a:1,[::1]/a", "a:1 tls, [::1]:5432"),
        ("postgres:///a?host=a,b&port=7", "a:7 tls, b:7 tls"),
        ("postgres://db/a?hostaddr=10.0.0.1", "10.0.0.1:5432 tls"),
        ("postgres://db:1/a?application_name=x@y", "db:1 tls"),
        ("postgres://u:p@db/my@data", "db:5432 tls"),
    ] {
        let address = parse(text);
        let show = |server| match address.requires_tls(server) {
            true => format!("{server} tls"),
            false => format!("{server}"),
        };
        let servers: Vec<String> = address.servers.iter().map(show).collect();
        assert_eq!(servers.join(", "), expected, "{text}");
    }
}

#[test]
fn a_password_may_contain_unescaped_separators() {
    for password in ["a@b", "a/b", "a?b", "a#b:c", "a?b=c", "a/b@c", "100%"] {
        let address = parse(&format!("postgres://u:{password}@db/a?sslmode=disable"));
        assert_eq!(address.options.password, Some(password.into()));
        assert_eq!(address.servers[0].host, "db");
    }
}

#[test]
fn keepalive_options_set_how_long_a_server_may_be_silent() {
    for (options, seconds) in [
        ("", Some(30)),
        ("keepalives=0", None),
        ("tcp_user_timeout=9000", Some(9)),
        (
            "keepalives_idle=5&keepalives_interval=2&keepalives_count=4",
            Some(13),
        ),
    ] {
        let address = parse(&format!("postgres://db?{options}"));
        assert_eq!(
            address.options.silence_max(),
            seconds.map(Duration::from_secs)
        );
    }
}

#[test]
fn an_error_names_what_is_wrong_and_no_password() {
    for (text, part) in [
        ("mysql://u:secret@db/a", "postgres://"),
        ("postgres://u:secret@/a", "names no server"),
        ("postgres://u:secret@%2Fvar%2Frun/a", "Unix sockets"),
        ("postgres://u:secret", "port"),
        ("postgres://u:secret@a,b/a?port=1,2,3", "different lengths"),
        ("postgres://u:secret@db/a?sslmode=maybe", "sslmode"),
        ("postgres://u:secret@db/a?colour=blue", "\"colour\""),
        ("postgres://u:secret@db/a?sslcrl=list", "sslcrl"),
        ("postgres://u:secret@db/a?gssencmode=require", "gssencmode"),
        ("postgres://u:secret@db/a?sslcert=a", "sslkey"),
        ("postgres://db/a?password=a&secret=b", "%26"),
        ("postgres://u:a@b?secret=c@db/a", "%3F"),
    ] {
        let error = Address::parse(text).err().expect(text);
        assert!(error.contains(part), "{text} {error}");
        assert!(!error.contains("secret"), "{text} {error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn escaped_credentials_are_read_exactly(user in "[^\0]{1,8}", password in "[^\0]{0,12}") {
        let escape = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let address = parse(&format!("postgres://{}:{}@db/a", escape(&user), escape(&password)));
        prop_assert_eq!(address.options.user, Some(user));
        prop_assert_eq!(address.options.password, Some(password.into_bytes()));
    }

    #[test]
    fn no_part_of_an_unescaped_password_can_be_shown(password in "(zq|[@/?:=&,%#]){1,8}") {
        let text = format!("postgres://u:{password}@db:1/a");
        prop_assert!(problem(&text).is_some());
        let shown = match Address::parse(&text) {
            Ok(address) => address.ambiguity().unwrap_or_else(|| format!("{:?}", address.servers)),
            Err(error) => error,
        };
        prop_assert!(!shown.contains("zq"), "{}", shown);
    }
}

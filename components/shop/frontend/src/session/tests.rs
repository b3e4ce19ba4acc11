use super::*;

/// Builds a header lookup from one header per line.
fn headers(lines: &str) -> impl Fn(&str) -> Vec<Vec<u8>> {
    move |wanted| {
        let pairs = lines
            .lines()
            .filter_map(|line| line.trim().split_once(": "));
        pairs
            .filter(|(name, _)| *name == wanted)
            .map(|(_, value)| value.as_bytes().to_vec())
            .collect()
    }
}

#[track_caller]
fn check_token(lines: &str, expected: Option<&str>) {
    assert_eq!(token(&headers(lines)).as_deref(), expected, "{lines}");
}

#[track_caller]
fn check_cookie(lines: &str, expected: Option<&str>) {
    let reply = keep(Reply::json(200, &1), &headers(lines), "abc");
    let cookie = reply.headers.iter().find(|(name, _)| *name == "set-cookie");
    assert_eq!(cookie.map(|(_, value)| value.as_ref()), expected, "{lines}");
}

#[test]
fn a_token_comes_in_either_header() {
    check_token("", None);
    check_token("authorization: Bearer abc", Some("abc"));
    check_token("authorization: bearer  abc", Some("abc"));
    check_token("cookie: a=b; bookshop-session=abc; c=d", Some("abc"));
    check_token("cookie: a=b\ncookie: bookshop-session=abc", Some("abc"));
    check_token(
        "authorization: Bearer abc\ncookie: bookshop-session=def",
        Some("abc"),
    );
    check_token(
        "authorization: Basic abc\ncookie: bookshop-session=def",
        Some("def"),
    );
}

#[test]
fn what_cannot_be_a_token_is_none() {
    check_token("authorization: Bearer", None);
    check_token("authorization: Bearer a b", None);
    check_token("authorization: Bearer é", None);
    check_token("cookie: bookshop-session=", None);
    check_token("cookie: other-bookshop-session=abc", None);
    check_token(
        &format!("authorization: Bearer {}", "a".repeat(256)),
        Some(&"a".repeat(256)),
    );
    check_token(&format!("authorization: Bearer {}", "a".repeat(257)), None);
}

#[test]
fn a_cookie_counts_only_where_the_shops_own_page_asks() {
    for (from, counts) in [
        ("sec-fetch-site: same-origin", true),
        ("sec-fetch-site: none", true),
        ("sec-fetch-site: same-site", false),
        ("sec-fetch-site: cross-site", false),
        ("host: shop:8080\norigin: http://shop:8080", true),
        ("host: shop:8080\norigin: http://shop:3000", false),
        ("host: shop:8080\norigin: null", false),
        ("host: shop:8080", true),
        (
            "host: alpha\nx-forwarded-host: Shop, edge\norigin: http://shop",
            true,
        ),
        (
            "host: alpha\nforwarded: for=a;host=\"shop:81\"\norigin: http://shop:81",
            true,
        ),
        (
            "host: alpha\nbookshop-page-host: shop\norigin: http://shop",
            true,
        ),
        (
            "host: alpha\nx-forwarded-host: shop\norigin: http://other",
            false,
        ),
    ] {
        let with_cookie = format!("{from}\ncookie: bookshop-session=abc");
        check_token(&with_cookie, counts.then_some("abc"));
        let with_header = format!("{from}\nauthorization: Bearer abc");
        check_token(&with_header, Some("abc"));
        let cookie = "bookshop-session=abc; Path=/; Max-Age=31536000; HttpOnly; SameSite=Strict";
        check_cookie(from, counts.then_some(cookie));
    }
}

#[test]
fn a_cookie_is_secure_where_the_request_was() {
    let secure =
        "bookshop-session=abc; Path=/; Max-Age=31536000; HttpOnly; SameSite=Strict; Secure";
    check_cookie("x-forwarded-proto: https", Some(secure));
    check_cookie("forwarded: for=192.0.2.1;proto=https", Some(secure));
    check_cookie("forwarded: for=192.0.2.1; Proto=\"https\"", Some(secure));
    let plain = secure.strip_suffix("; Secure");
    check_cookie("x-forwarded-proto: http", plain);
    check_cookie("forwarded: for=https", plain);
}

#[test]
fn a_browser_forgets_a_token_at_once() {
    let reply = forget(Reply::json(200, &1), &headers(""));
    let (_, cookie) = reply.headers.last().expect("the reply has headers");
    assert_eq!(
        cookie,
        "bookshop-session=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict"
    );
}

#[test]
fn an_ended_session_only_identifies_the_client_at_its_next_log_in() {
    let reply = forget(Reply::done(), &headers("cookie: bookshop-session=abc"));
    let (_, cookie) = reply.headers.last().expect("the reply has headers");
    assert!(cookie.starts_with("bookshop-client=abc;"), "{cookie}");
    let later = headers("cookie: bookshop-client=abc");
    assert_eq!(
        (token(&later), earlier_token(&later)),
        (None, Some("abc".into()))
    );
}

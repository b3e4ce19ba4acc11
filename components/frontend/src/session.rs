//! Who asks: the token of a session as requests bring it, and the cookie that keeps it.
//!
//! A browser also sends cookies for pages from other ports of the same machine, whatever `SameSite` says. So a cookie counts only where a page of
//! this very shop asks; programs and pages from elsewhere use `Authorization`.

use crate::reply::Reply;

/// Its name. Every server on one machine sees the cookies of all others, so it says whose it is.
const COOKIE: &str = "bookshop-session";

/// Keeps the token of a session after its log-out, so that the browser is recognised at the next log-in.
const CLIENT_COOKIE: &str = "bookshop-client";

/// How long both cookies last: a year. That is longer than a session, whose token is also recognised after it has expired.
const COOKIE_SECONDS: u64 = 365 * 24 * 3_600;

/// Bytes of a token; a longer one is none.
const TOKEN_BYTES_MAX: usize = 256;

/// The values of a request's header with this name, in lowercase. `host` is always there.
pub type Headers<'a> = &'a dyn Fn(&str) -> Vec<Vec<u8>>;

/// The token that a request brings: that of `Authorization: Bearer`, or else that of the cookie.
pub fn token(headers: Headers) -> Option<String> {
    let bearer = first(headers, "authorization").and_then(|value| {
        let (scheme, token) = value.split_once(' ')?;
        let is_bearer = scheme.eq_ignore_ascii_case("bearer");
        is_bearer.then(|| token.trim().to_owned())
    });
    bearer
        .or_else(|| cookie(headers, COOKIE))
        .filter(|it| is_possible(it))
}

/// The token of the client's latest session, which may have ended.
pub fn earlier_token(headers: Headers) -> Option<String> {
    token(headers).or_else(|| cookie(headers, CLIENT_COOKIE).filter(|it| is_possible(it)))
}

fn is_possible(token: &str) -> bool {
    (1..=TOKEN_BYTES_MAX).contains(&token.len())
        && token.bytes().all(|byte| byte.is_ascii_graphic())
}

fn cookie(headers: Headers, wanted: &str) -> Option<String> {
    let values = headers("cookie");
    let pairs = values
        .iter()
        .filter_map(|value| str::from_utf8(value).ok())
        .flat_map(|value| value.split(';'));
    let token = pairs
        .filter_map(|pair| pair.trim().split_once('='))
        .find_map(|(name, token)| (name == wanted).then(|| token.to_owned()));
    token.filter(|_| is_own_page(headers))
}

/// Whether a page of this shop asks, or no page at all, as far as the browser says.
fn is_own_page(headers: Headers) -> bool {
    if let Some(site) = first(headers, "sec-fetch-site") {
        return matches!(site.as_str(), "same-origin" | "none");
    }
    // Browsers leave that header out where the connection is not safe, but always send `Origin`. A proxy may have replaced `Host`, so the page
    // names its host in a header of its own. A foreign page can add headers only to requests without cookies: the preflight allows no credentials.
    let Some(origin) = first(headers, "origin") else {
        return true;
    };
    let named = ["host", "x-forwarded-host", "bookshop-page-host"].map(|name| first(headers, name));
    let mut hosts = named
        .into_iter()
        .chain([forwarded(headers, "host")])
        .flatten();
    origin.split_once("://").is_some_and(|(_, origin)| {
        // Each proxy of a chain adds to the list; the first saw the browser's request.
        hosts.any(|list| {
            list.split(',')
                .next()
                .is_some_and(|host| host.trim().eq_ignore_ascii_case(origin))
        })
    })
}

/// Gives the browser of a customer who has just logged in the token to keep.
pub fn keep(reply: Reply, headers: Headers, token: &str) -> Reply {
    set_cookie(reply, headers, (COOKIE, token), COOKIE_SECONDS)
}

/// Has the browser stop sending the token as a session.
pub fn forget(reply: Reply, headers: Headers) -> Reply {
    let reply = set_cookie(reply, headers, (COOKIE, ""), 0);
    match cookie(headers, COOKIE).filter(|it| is_possible(it)) {
        Some(ended) => set_cookie(reply, headers, (CLIENT_COOKIE, &ended), COOKIE_SECONDS),
        None => reply,
    }
}

fn set_cookie(reply: Reply, headers: Headers, (name, token): (&str, &str), seconds: u64) -> Reply {
    // Whoever has somebody else's browser log in would see what is bought there.
    if !is_own_page(headers) {
        return reply;
    }
    let secure = if is_encrypted(headers) {
        "; Secure"
    } else {
        ""
    };
    let cookie =
        format!("{name}={token}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Strict{secure}");
    reply.with_header("set-cookie", cookie)
}

/// Whether the request came over TLS: hosts leave that to the proxy in front of them, which says so.
fn is_encrypted(headers: Headers) -> bool {
    let schemes = [
        first(headers, "x-forwarded-proto"),
        forwarded(headers, "proto"),
    ];
    schemes
        .iter()
        .flatten()
        .any(|scheme| scheme.eq_ignore_ascii_case("https"))
}

/// The first value of a parameter of `Forwarded` (RFC 7239).
fn forwarded(headers: Headers, parameter: &str) -> Option<String> {
    let header = first(headers, "forwarded")?;
    let mut pairs = header
        .split([';', ','])
        .filter_map(|pair| pair.trim().split_once('='));
    let (_, value) = pairs.find(|(name, _)| name.eq_ignore_ascii_case(parameter))?;
    Some(value.trim_matches('"').to_owned())
}

fn first(headers: Headers, name: &str) -> Option<String> {
    String::from_utf8(headers(name).into_iter().next()?).ok()
}

#[cfg(test)]
mod tests;

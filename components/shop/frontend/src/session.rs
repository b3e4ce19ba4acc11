//! Session tokens in requests, and the cookies that store them.
//!
//! Browsers also send cookies for pages from other ports of the same machine, regardless of
//! `SameSite`. A cookie is therefore accepted only from this shop's own pages. API clients and
//! pages from other origins use `Authorization`.

use crate::reply::Reply;

/// Name of the session cookie. It is prefixed because all servers on a machine share cookies.
const COOKIE: &str = "bookshop-session";

/// Cookie that retains the token after logout, so that the browser is recognised at the next login.
const CLIENT_COOKIE: &str = "bookshop-client";

/// Lifetime of both cookies: a year. They outlive the session, because an expired token is still
/// recognised.
const COOKIE_SECONDS: u64 = 365 * 24 * 3_600;

/// Maximum token length, in bytes. Longer values are ignored.
const TOKEN_BYTES_MAX: usize = 256;

/// Looks up the values of a request header by its lowercase name. `host` is always present.
pub type Headers<'a> = &'a dyn Fn(&str) -> Vec<Vec<u8>>;

/// Returns the request's token from `Authorization: Bearer`, or else from the cookie.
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

/// Returns the token of the client's latest session, which may have ended.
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

/// Returns whether the request comes from this shop's page or from no page at all, according to the
/// browser's headers.
fn is_own_page(headers: Headers) -> bool {
    if let Some(site) = first(headers, "sec-fetch-site") {
        return matches!(site.as_str(), "same-origin" | "none");
    }
    // Browsers omit that header on insecure connections, but always send `Origin`. A proxy may have
    // replaced `Host`, so the page sends its host in a dedicated header. A foreign page can add
    // headers only to requests without cookies, because the preflight does not allow credentials.
    let Some(origin) = first(headers, "origin") else {
        return true;
    };
    let named = ["host", "x-forwarded-host", "bookshop-page-host"].map(|name| first(headers, name));
    let mut hosts = named
        .into_iter()
        .chain([forwarded(headers, "host")])
        .flatten();
    origin.split_once("://").is_some_and(|(_, origin)| {
        // Each proxy in a chain appends to the list, so the first entry is from the browser's
        // request.
        hosts.any(|list| {
            list.split(',')
                .next()
                .is_some_and(|host| host.trim().eq_ignore_ascii_case(origin))
        })
    })
}

/// Sets the session cookie after a login.
pub fn keep(reply: Reply, headers: Headers, token: &str) -> Reply {
    set_cookie(reply, headers, (COOKIE, token), COOKIE_SECONDS)
}

/// Clears the session cookie.
pub fn forget(reply: Reply, headers: Headers) -> Reply {
    let reply = set_cookie(reply, headers, (COOKIE, ""), 0);
    match cookie(headers, COOKIE).filter(|it| is_possible(it)) {
        Some(ended) => set_cookie(reply, headers, (CLIENT_COOKIE, &ended), COOKIE_SECONDS),
        None => reply,
    }
}

fn set_cookie(reply: Reply, headers: Headers, (name, token): (&str, &str), seconds: u64) -> Reply {
    // Prevents login CSRF: an attacker who logs a victim's browser in would see its purchases.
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

/// Returns whether the request used TLS. Hosts leave TLS to a reverse proxy, which reports it in a
/// header.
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

/// Returns the first value of a `Forwarded` parameter (RFC 7239).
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

//! A response as a value, before it is sent.

use serde::Serialize;
use std::borrow::Cow;

/// A response. Every response allows cross-origin reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    /// The status code.
    pub status: u16,
    /// Lowercase header names and their values.
    pub headers: Vec<(&'static str, Cow<'static, str>)>,
    /// The complete body.
    pub body: Cow<'static, [u8]>,
}

impl Reply {
    /// Creates a response with a body.
    pub fn new(
        status: u16,
        content_type: &'static str,
        body: impl Into<Cow<'static, [u8]>>,
    ) -> Self {
        let body = body.into();
        let headers = vec![
            ("access-control-allow-origin", Cow::Borrowed("*")),
            ("content-type", Cow::Borrowed(content_type)),
            ("content-length", Cow::Owned(body.len().to_string())),
        ];
        Self {
            status,
            headers,
            body,
        }
    }

    /// Creates an uncacheable JSON response: the body may be personal and goes stale quickly.
    pub fn json(status: u16, value: &impl Serialize) -> Self {
        let body = serde_json::to_vec(value).expect("responses have string keys");
        Self::new(status, "application/json", body).with_header("cache-control", "no-store")
    }

    /// Creates the head of a server-sent events response.
    pub fn events() -> Self {
        let headers = vec![
            ("access-control-allow-origin", Cow::Borrowed("*")),
            ("content-type", Cow::Borrowed("text/event-stream")),
            ("cache-control", Cow::Borrowed("no-store")),
        ];
        Self {
            status: 200,
            headers,
            body: Cow::Borrowed(&[]),
        }
    }

    /// Creates the response to a CORS preflight request, allowing `methods`.
    pub fn preflight(methods: &'static str) -> Self {
        let headers = vec![
            ("access-control-allow-origin", Cow::Borrowed("*")),
            ("access-control-allow-methods", Cow::Borrowed(methods)),
            // The wildcard does not cover `Authorization`.
            (
                "access-control-allow-headers",
                Cow::Borrowed("*, Authorization"),
            ),
            ("access-control-max-age", Cow::Borrowed("86400")),
            ("allow", Cow::Borrowed(methods)),
        ];
        Self {
            status: 204,
            headers,
            body: Cow::Borrowed(&[]),
        }
    }

    /// Creates an empty success response.
    pub fn done() -> Self {
        let headers = vec![("access-control-allow-origin", Cow::Borrowed("*"))];
        Self {
            status: 204,
            headers,
            body: Cow::Borrowed(&[]),
        }
    }

    /// Adds a header.
    pub fn with_header(mut self, name: &'static str, value: impl Into<Cow<'static, str>>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// Removes the body for a HEAD response. Also removes the length, because the host would expect
    /// a body of that size.
    pub fn without_body(mut self) -> Self {
        self.headers.retain(|(name, _)| *name != "content-length");
        self.body = Cow::Borrowed(&[]);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(reply: &Reply, expected: &[(&str, &str)]) {
        let headers: Vec<(&str, &str)> = reply
            .headers
            .iter()
            .map(|(name, value)| (*name, value.as_ref()))
            .collect();
        assert_eq!(headers, expected);
    }

    #[test]
    fn every_reply_may_be_read_from_elsewhere_and_knows_its_length() {
        let headers = [
            ("access-control-allow-origin", "*"),
            ("content-type", "application/json"),
            ("content-length", "5"),
            ("cache-control", "no-store"),
        ];
        let reply = Reply::json(200, &[1, 2]);
        check(&reply, &headers);
        let without = reply.without_body();
        check(&without, &[headers[0], headers[1], headers[3]]);
        assert_eq!(without.body.len(), 0);
    }

    #[test]
    fn a_preflight_allows_every_header() {
        let reply = Reply::preflight("POST, OPTIONS");
        let headers = [
            ("access-control-allow-origin", "*"),
            ("access-control-allow-methods", "POST, OPTIONS"),
            ("access-control-allow-headers", "*, Authorization"),
            ("access-control-max-age", "86400"),
            ("allow", "POST, OPTIONS"),
        ];
        check(&reply, &headers);
        assert_eq!((reply.status, reply.body.len()), (204, 0));
    }
}

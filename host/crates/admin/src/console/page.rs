//! The console's static files. They are embedded in the binary and contain no cluster data, which
//! the page fetches separately.

use bytes::Bytes;
use http::{HeaderValue, Method, Response, header};
use http_body_util::Full;

/// Content security policy: the page may load only its own files and connect only to this host.
/// Framing is forbidden to prevent clickjacking.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

/// A static file of the console.
#[derive(Debug, Clone, Copy)]
pub(crate) struct File {
    /// Path relative to `/`. Empty for the index page.
    name: &'static str,
    text: &'static str,
}

macro_rules! files {
    ($($name:literal)*) => {
        &[
            File { name: "", text: include_str!("page/index.html") },
            $(File { name: $name, text: include_str!(concat!("page/", $name)) },)*
        ]
    };
}

const FILES: &[File] = files! {
    "address.js" "calls.js" "changes.js" "chart.js" "cluster.js" "commands.js" "dialog.js" "elements.js" "faults.js" "format.js" "icon.svg" "logs.js" "main.js" "orders.js"
    "parts.js" "replicas.js" "shell.js" "spacetime.js" "sql.js" "status.js" "stream.js" "style.css" "tables.js" "traces.js" "types.js" "waiting.js" "waterfall.js" "way.js"
};

impl File {
    /// Returns the file that matches a request, if any.
    #[must_use]
    pub(crate) fn of(method: &Method, path: &str) -> Option<Self> {
        let name = path.strip_prefix('/').filter(|_| *method == Method::GET)?;
        let name = if name == "index.html" { "" } else { name };
        FILES.iter().copied().find(|file| file.name == name)
    }

    /// Returns whether this is the index page, which other sites may link to.
    #[must_use]
    pub(crate) fn is_page(self) -> bool {
        self.name.is_empty()
    }

    fn media(self) -> &'static str {
        match self.name.rsplit_once('.') {
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "svg")) => "image/svg+xml",
            _ => "text/html; charset=utf-8",
        }
    }

    /// Returns the response that serves this file.
    #[must_use]
    pub(crate) fn answer(self) -> Response<Full<Bytes>> {
        let mut response = Response::new(Full::new(Bytes::from_static(self.text.as_bytes())));
        let headers = response.headers_mut();
        for (name, value) in [
            (header::CONTENT_TYPE, self.media()),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            (header::REFERRER_POLICY, "no-referrer"),
            // The files change with the binary's version.
            (header::CACHE_CONTROL, "no-cache"),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_that_the_page_names_is_there() {
        let page = File::of(&Method::GET, "/").expect("the page");
        assert!(page.is_page());
        let mut wanted = Vec::new();
        for file in FILES {
            let names = file.text.split('"').filter_map(|text| {
                let is_name =
                    text.ends_with(".js") || text.ends_with(".css") || text.ends_with(".svg");
                (is_name && !text.contains(' ')).then(|| text.trim_start_matches("./"))
            });
            wanted.extend(names);
        }
        assert!(wanted.contains(&"main.js"), "{wanted:?}");
        for name in wanted {
            let file = File::of(&Method::GET, &format!("/{name}"));
            assert!(file.is_some_and(|file| !file.text.is_empty()), "{name}");
        }
        assert!(File::of(&Method::POST, "/").is_none());
        assert!(File::of(&Method::GET, "/v1/status").is_none());
    }

    #[test]
    fn the_policy_of_the_header_is_that_of_the_page_and_forbids_frames() {
        let page = File::of(&Method::GET, "/").expect("the page");
        let without = POLICY.replace("frame-ancestors 'none'; ", "");
        assert!(page.text.contains(&without), "{without}");
    }
}

//! Static files embedded in the component: the shop page and the API description.

use crate::reply::Reply;

/// A static file.
#[derive(Debug, PartialEq, Eq)]
pub struct File {
    /// The URL path.
    path: &'static str,
    /// The `Content-Type` value.
    pub content_type: &'static str,
    body: &'static str,
}

/// Restricts the page to resources from this server.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
     img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const YAML: &str = "application/yaml";

const fn file(path: &'static str, content_type: &'static str, body: &'static str) -> File {
    File {
        path,
        content_type,
        body,
    }
}

/// Declares a page script, whose URL path is derived from its name.
macro_rules! script {
    ($name:literal) => {
        file(
            concat!("/page/", $name),
            SCRIPT,
            include_str!(concat!("../page/", $name)),
        )
    };
}

static FILES: [File; 16] = [
    file("/", HTML, include_str!("../page/index.html")),
    file("/openapi.yaml", YAML, include_str!("../openapi.yaml")),
    file(
        "/page/icon.svg",
        "image/svg+xml",
        include_str!("../page/icon.svg"),
    ),
    file("/page/style.css", CSS, include_str!("../page/style.css")),
    script!("account.js"),
    script!("ask.js"),
    script!("basket.js"),
    script!("catalogue.js"),
    script!("checkout.js"),
    script!("customer.js"),
    script!("diagram.js"),
    script!("elements.js"),
    script!("follow.js"),
    script!("main.js"),
    script!("order.js"),
    script!("standing.js"),
];

/// Returns the file at `path`.
pub fn find(path: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.path == path)
}

/// Builds the response for a file. Browsers must revalidate every time, because a hot swap of this
/// component may change the file.
pub fn reply(file: &'static File) -> Reply {
    let reply = Reply::new(200, file.content_type, file.body.as_bytes())
        .with_header("cache-control", "no-cache")
        .with_header("x-content-type-options", "nosniff");
    if file.content_type == HTML {
        reply
            .with_header("content-security-policy", CONTENT_SECURITY_POLICY)
            .with_header("referrer-policy", "same-origin")
    } else {
        reply
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the local files that `text` references.
    fn named(text: &str) -> impl Iterator<Item = &str> {
        text.split(['"', '\'', '`'])
            .filter(|part| part.starts_with("/page/") || part.starts_with("./"))
            .filter(|part| !part.ends_with('/'))
    }

    #[test]
    fn every_file_that_a_file_names_is_there() {
        for file in &FILES {
            for name in named(file.body) {
                let path = name.replace("./", "/page/");
                assert!(find(&path).is_some(), "{} references {name}", file.path);
            }
        }
    }

    #[test]
    fn every_file_is_named_by_another_or_an_address_of_its_own() {
        let all: Vec<String> = FILES
            .iter()
            .flat_map(|file| named(file.body))
            .map(|name| name.replace("./", "/page/"))
            .collect();
        for file in FILES.iter().filter(|file| file.path.starts_with("/page/")) {
            assert!(all.iter().any(|name| name == file.path), "{}", file.path);
        }
    }

    #[test]
    fn nothing_comes_from_elsewhere() {
        let spaces = ["http://www.w3.org/2000/svg"];
        for file in FILES.iter().filter(|file| file.content_type != YAML) {
            let body = spaces
                .iter()
                .fold(file.body.to_owned(), |body, space| body.replace(space, ""));
            assert!(
                !body.contains("://") && !body.contains("\"//"),
                "{}",
                file.path
            );
        }
    }

    #[test]
    fn the_page_may_use_only_this_server() {
        let page = find("/").expect("the page exists");
        let headers = reply(page).headers;
        let policy = headers
            .iter()
            .find(|(name, _)| *name == "content-security-policy");
        assert!(policy.is_some_and(|(_, value)| value.starts_with("default-src 'none'; ")));
        assert!(!page.body.contains("style=") && !page.body.contains("<style"));
    }
}

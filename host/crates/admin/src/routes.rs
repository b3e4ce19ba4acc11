//! The admin interface's routes and the roles that they require. [`server`](super::server) serves
//! only the routes listed here, and `openapi.json` describes them.

use crate::auth::Role;
use crate::console::page::File;
use crate::health::Probe;
use http::Method;

/// The OpenAPI description of all routes.
pub(crate) const DESCRIPTION: &str = include_str!("openapi.json");

/// A method and a path.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Route {
    /// `GET` or `POST`.
    method: &'static str,
    /// Path pattern. A name in braces matches any segment.
    pub path: &'static str,
    kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Reads cluster status.
    Look,
    /// Makes no change, but reads service data or is one step of a change.
    Ask,
    /// Makes a change and is logged.
    Change,
}

const fn get(path: &'static str) -> Route {
    let (method, kind) = ("GET", Kind::Look);
    Route { method, path, kind }
}

const fn ask(path: &'static str) -> Route {
    let (method, kind) = ("POST", Kind::Ask);
    Route { method, path, kind }
}

const fn change(path: &'static str) -> Route {
    let (method, kind) = ("POST", Kind::Change);
    Route { method, path, kind }
}

/// All routes except the console's files and the health checks, which are public.
const ROUTES: &[Route] = &[
    get("/openapi.json"),
    get("/metrics"),
    get("/v1/status"),
    get("/v1/queues"),
    get("/v1/logs"),
    get("/v1/traces"),
    get("/v1/traces/{trace}"),
    get("/v1/console"),
    get("/v1/console/events"),
    change("/v1/console/queue/redrive"),
    change("/v1/console/queue/discard"),
    change("/v1/services/{service}/stop"),
    change("/v1/services/{service}/start"),
    change("/v1/hosts/{host}/stop"),
    change("/v1/hosts/{host}/start"),
    change("/v1/hosts/{host}/restart"),
    get("/v1/control"),
    get("/v1/control/revisions/{revision}"),
    change("/v1/control/revisions/{revision}/restore"),
    change("/v1/control/trials/{service}/end"),
    change("/v1/control/trials/{service}/take"),
    ask("/v1/control/components"),
    ask("/v1/control/components/missing"),
    ask("/v1/control/fits"),
    change("/v1/control/apply"),
    get("/v1/data"),
    get("/v1/groups/{group}"),
    get("/v1/groups/{group}/members"),
    change("/v1/groups/{group}/add"),
    change("/v1/groups/{group}/remove"),
    change("/v1/groups/{group}/transfer"),
    change("/v1/groups/{group}/snapshot"),
    change("/v1/groups/{group}/backup"),
    ask("/v1/groups/{group}/chunk"),
    ask("/v1/stores/{store}/list"),
    ask("/v1/stores/{store}/get"),
    change("/v1/stores/{store}/set"),
    change("/v1/stores/{store}/delete"),
    get("/v1/chaos"),
    change("/v1/chaos"),
    change("/v1/chaos/heal"),
    change("/v1/chaos/services/{service}/stop"),
    change("/v1/chaos/services/{service}/start"),
    change("/v1/chaos/hosts/{host}/kill"),
];

impl Route {
    /// Returns the route that matches a request, if any.
    #[must_use]
    pub(crate) fn of(method: &Method, path: &str) -> Option<&'static Self> {
        let is_meant = |route: &&Self| {
            let (mut asked, mut own) = (path.split('/'), route.path.split('/'));
            route.method == method.as_str()
                && own.by_ref().all(|own| {
                    let asked = asked.next();
                    asked.is_some_and(|asked| asked == own || own.starts_with('{'))
                })
                && asked.next().is_none()
        };
        ROUTES.iter().find(is_meant)
    }

    /// Returns a path's allowed methods, separated by commas. Empty if the path is unknown.
    #[must_use]
    pub(crate) fn methods(path: &str) -> String {
        let known = [Method::GET, Method::POST];
        let known = known.iter().filter(|method| {
            let is_for_all = Probe::of(method, path).is_some() || File::of(method, path).is_some();
            is_for_all || Self::of(method, path).is_some()
        });
        known.map(Method::as_str).collect::<Vec<_>>().join(", ")
    }

    /// Returns the required role.
    #[must_use]
    pub(crate) fn needs(&self) -> Role {
        match self.kind {
            Kind::Look => Role::Read,
            Kind::Ask | Kind::Change => Role::Operate,
        }
    }

    /// Returns whether the route makes a change.
    #[must_use]
    pub(crate) fn is_change(&self) -> bool {
        self.kind == Kind::Change
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;
    use std::collections::BTreeSet;

    #[test]
    fn a_request_has_the_route_of_its_segments() {
        let path = |method: Method, path: &str| Route::of(&method, path).map(|route| route.path);
        assert_eq!(path(Method::GET, "/v1/chaos"), Some("/v1/chaos"));
        assert_eq!(
            path(Method::POST, "/v1/groups/orders:1/add"),
            Some("/v1/groups/{group}/add")
        );
        for nothing in ["/v1/status/", "/v1/groups", "/v1/groups/a/b", "/", ""] {
            assert_eq!(path(Method::GET, nothing), None, "{nothing}");
        }
        assert_eq!(path(Method::DELETE, "/v1/status"), None);
        for (path, methods) in [
            ("/v1/status", "GET"),
            ("/v1/chaos", "GET, POST"),
            ("/livez", "GET"),
            ("/", "GET"),
            ("/v1/nothing", ""),
        ] {
            assert_eq!(Route::methods(path), methods, "{path}");
        }
    }

    #[test]
    fn who_only_reads_changes_nothing() {
        for route in ROUTES {
            let is_read = route.needs() == Role::Read;
            assert_eq!(is_read, route.method == "GET", "{route:?}");
            assert!(!(is_read && route.is_change()), "{route:?}");
        }
    }

    /// Returns `METHOD PATH ROLE` for each operation in the description.
    fn described(description: &Value) -> BTreeSet<String> {
        let paths = description["paths"]
            .as_object()
            .expect("the description has paths");
        let of = |(path, methods): (&String, &Value)| {
            let methods = methods.as_object().expect("a path has methods").clone();
            let methods = methods.into_iter().filter(|(name, _)| name != "parameters");
            let path = path.clone();
            methods.map(move |(method, operation)| {
                let role = operation["x-role"].as_str().unwrap_or("anybody");
                format!("{} {path} {role}", method.to_uppercase())
            })
        };
        paths.iter().flat_map(of).collect()
    }

    #[test]
    fn the_description_has_all_routes_and_no_others() {
        let description = serde_json::from_str(DESCRIPTION).expect("valid JSON");
        let own = ROUTES.iter().map(|route| {
            let Route { method, path, .. } = route;
            format!("{method} {path} {}", route.needs().name())
        });
        let probes = ["GET /livez anybody", "GET /readyz anybody"].map(str::to_owned);
        let own: BTreeSet<String> = own.chain(probes).collect();
        assert_eq!(described(&description), own);
    }
}

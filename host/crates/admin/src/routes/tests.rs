use super::*;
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
        let is_read = route.role() == Role::Read;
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
            let role = operation["x-role"].as_str().unwrap_or("public");
            format!("{} {path} {role}", method.to_uppercase())
        })
    };
    paths.iter().flat_map(of).collect()
}

#[test]
fn the_description_has_all_routes_and_no_others() {
    let description = openapi::document();
    let own = ROUTES.iter().map(|route| {
        let Route { method, path, .. } = route;
        format!("{method} {path} {}", route.role().name())
    });
    let probes = ["GET /livez public", "GET /readyz public"].map(str::to_owned);
    let own: BTreeSet<String> = own.chain(probes).collect();
    assert_eq!(described(&description), own);
}

#[test]
fn an_unknown_path_is_404_and_an_unknown_method_is_405() {
    let error = |path| Route::find(&Method::PUT, path).expect_err("no route");
    assert!(matches!(error("/v1/nothing"), AdminError::NotFound(_)));
    let wrong_method = error("/v1/chaos");
    assert!(matches!(wrong_method, AdminError::Method { allowed, .. } if allowed == "GET, POST"));
}

#[test]
fn no_route_shadows_another() {
    for route in ROUTES {
        let is_match = |other: &&Route| other.method == route.method && other.matches(route.path);
        assert_eq!(ROUTES.iter().filter(is_match).count(), 1, "{route:?}");
    }
}

#[test]
fn each_path_has_at_most_one_parameter_and_describes_it() {
    let document = openapi::document();
    for route in ROUTES {
        assert!(route.path.matches('{').count() <= 1, "{route:?}");
        let operation = &document["paths"][route.path][route.method.to_lowercase()];
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let described: String = parameters
            .filter(|parameter| parameter["in"] == "path")
            .map(|parameter| parameter["name"].as_str().expect("a name"))
            .collect();
        let parameter = route.parameter(route.path).trim_matches(['{', '}']);
        assert_eq!(described, parameter, "{route:?}");
    }
}

#[test]
fn every_operation_belongs_to_exactly_one_route() {
    let source: Value = serde_json::from_str(openapi::SOURCE).expect("valid JSON");
    let operations = source["operations"].as_object().expect("an object");
    let mut described: Vec<&str> = operations.keys().map(String::as_str).collect();
    let mut used: Vec<&str> = ROUTES.iter().map(|route| route.operation).collect();
    used.extend(Probe::ALL.map(Probe::name));
    described.sort_unstable();
    used.sort_unstable();
    assert_eq!(described, used);
}

//! Exports the functions of `wit/world.wit` to other services.

wit_bindgen::generate!({ path: "wit", generate_all });

struct Service;
export!(Service);

impl exports::{{path}}::Guest for Service {
    fn greet(name: String) -> String {
        crate::greet(&name)
    }
}

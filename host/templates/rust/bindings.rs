//! The imports of `wit/world.wit`. Call them as
//! `bindings::NAMESPACE::PACKAGE::INTERFACE::FUNCTION`.

wit_bindgen::generate!({ path: "wit", generate_all });

//! A minimal stateful service, explained in docs/services.md.

wit_bindgen::generate!({
    world: "example:greeter/greeter-service",
    path: ["../../../wit/deps/config.wit", "../../../wit/platform", "wit"],
    generate_all,
});

use bookshop::platform::storage;
use exports::example::greeter::greeter::Guest;
use wasi::config::store;

struct Greeter;
export!(Greeter);

impl Guest for Greeter {
    fn greet(name: String) -> String {
        let configured = store::get("greeting").ok().flatten();
        let greeting = configured.unwrap_or_else(|| "Hello".to_owned());
        let before = storage::get(name.as_bytes()).map_or(0, |count| count[0]);
        let times = before.saturating_add(1);
        storage::set(name.as_bytes(), &[times]);
        format!("{greeting}, {name}! ({times})")
    }
}

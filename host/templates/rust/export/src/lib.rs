//! The service's logic. Edit it here; `cargo test` tests it without WebAssembly.

#[cfg(target_family = "wasm")]
mod component;

pub fn greet(name: &str) -> String {
    format!("Hello, {name}!")
}

#[cfg(test)]
mod tests {
    use super::greet;

    #[test]
    fn greets_by_name() {
        assert_eq!(greet("Ann"), "Hello, Ann!");
    }
}

//! Cluster files for clients of the registry to apply. The registry does not parse them, so a
//! number in a comment is enough.

use bookshop_simulator::Random;
use serde_json::{Value, json};

/// One file in this many is too large to be stored inline with its key.
const LONG_EVERY: u64 = 7;
const LONG_BYTES: usize = 3_000;

/// Each file has a subset of these services.
const SERVICES: [&str; 4] = ["orders", "database", "order-queue", "suggestions"];

/// A cluster file and its components, in any order.
pub struct File {
    config: String,
    components: Vec<Value>,
    by: String,
    summary: String,
}

fn component(service: &str, digest: String) -> Value {
    json!({ "service": service, "digest": digest, "bytes": 1_000 + service.len(), "canary": null })
}

/// Adds a canary to a component.
fn with_canary(mut component: Value, number: u64) -> Value {
    component["canary"] = json!({
        "digest": format!("{:064x}", number + 1),
        "bytes": 1_000,
        "percent": 1 + number % 9,
        "then": [10, 10 + number % 90 + 1],
        "every-ms": number,
    });
    component
}

impl File {
    /// Creates the file with this number, applied by `by`. The same number always gives the same
    /// file.
    pub fn new(number: u64, by: String, random: &mut Random) -> Self {
        // Two consecutive files may differ only in their components.
        let mut config = format!("# {}\n", number / 2);
        if (number / 2).is_multiple_of(LONG_EVERY) {
            config.push_str(&"#".repeat(LONG_BYTES));
        }
        let count = 1 + number as usize % SERVICES.len();
        let services = SERVICES.iter().take(count);
        let mut components: Vec<Value> = services
            .map(|service| component(service, format!("{number:064x}")))
            .collect();
        if number.is_multiple_of(3) {
            components[0] = with_canary(components[0].clone(), number);
        }
        for place in 1..components.len() {
            components.swap(place, random.below(place as u64 + 1) as usize);
        }
        Self {
            config,
            components,
            by,
            summary: format!("to file {number}"),
        }
    }

    /// Makes the file invalid in a random way.
    pub fn spoiled(mut self, random: &mut Random) -> Self {
        let digest = "0".repeat(64);
        match random.below(9) {
            8 => {
                let mut canary = with_canary(self.components[0].clone(), 1);
                canary["canary"]["then"] = json!([10, 10]);
                self.components[0] = canary;
            }
            0 => self.config = "#".repeat((256 << 10) + 1),
            1 => self.by = "b".repeat(129),
            2 => self.summary = "é".repeat(1_025),
            3 => {
                let numbered = |number| component(&format!("s{number}"), digest.clone());
                self.components = (0..1_001).map(numbered).collect();
            }
            4 => self.components.push(component("", digest)),
            5 => self.components.push(component(&"s".repeat(64), digest)),
            6 => self.components.push(component("upper", "A".repeat(64))),
            _ => self.components.push(component(SERVICES[0], digest)),
        }
        self
    }

    /// Returns the arguments of `apply`.
    pub fn arguments(&self, base: u64) -> Value {
        json!([base, self.config, self.components, self.by, self.summary])
    }
}

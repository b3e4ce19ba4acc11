//! Cluster files for benchmarks: the shop's files, adjusted as needed and given free ports.

use crate::ports::free_ports;
use crate::{Outcome, paths};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};
use toml::{Table, Value};

/// The hosts of the shop's cluster files.
pub const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];
/// The host keys that hold addresses.
const ADDRESSES: [&str; 4] = ["http", "peer", "api", "admin"];

/// One host's addresses.
#[derive(Debug, Clone)]
pub struct Addresses {
    /// The host's name.
    pub name: String,
    /// The HTTP address.
    pub http: SocketAddr,
    /// The address for calls from external clients.
    pub api: SocketAddr,
    /// The admin address.
    pub admin: SocketAddr,
}

/// A cluster file that has not been written yet.
pub struct Draft(Table);

/// A cluster file on disk, removed when this is dropped.
pub struct ClusterFile {
    /// The file's path.
    pub path: PathBuf,
    /// The hosts in the file.
    pub hosts: Vec<Addresses>,
    /// The number of hosts that run each service.
    pub places: BTreeMap<String, usize>,
}

impl Draft {
    /// Loads `config/local.toml`, which runs every service on every host.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn shop() -> Outcome<Self> {
        Self::read("config/local.toml")
    }

    /// Loads `config/cluster.toml`, which spreads the same services over the hosts.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn spread() -> Outcome<Self> {
        let mut draft = Self::read("config/cluster.toml")?;
        // Each run has different ports and services, which the previous run's control state would
        // override.
        if let Some(cluster) = draft.0.get_mut("cluster").and_then(Value::as_table_mut) {
            cluster.remove("control");
        }
        Ok(draft)
    }

    fn read(file: &str) -> Outcome<Self> {
        let text = std::fs::read_to_string(paths::repository().join(file))
            .map_err(|error| format!("cannot read {file}: {error}"))?;
        Ok(Self(text.parse()?))
    }

    /// Parses `text`.
    ///
    /// # Errors
    /// It is not valid TOML.
    pub fn of(text: &str) -> Outcome<Self> {
        Ok(Self(text.parse()?))
    }

    /// Returns one host that responds to every request with `Hello, world!`.
    ///
    /// # Errors
    /// The fixture is not built.
    pub fn hello() -> Outcome<Self> {
        let wasm = paths::guest("fixture-http-hello")?;
        let text = format!(
            "[cluster]\nname = \"hello\"\n\n[[host]]\nname = \"alpha\"\n\n[service.hello]\nwasm = {wasm:?}\nhttp = {{ path = \"/\" }}\n"
        );
        Self::of(&text)
    }

    /// Keeps only the first host and runs all services on it. Orders stay in the queue.
    #[must_use]
    pub fn one_host(self) -> Self {
        self.only(0)
    }

    /// Like `one_host` for the host at index `place`, in a separate cluster so that two can run
    /// side by side.
    #[must_use]
    pub fn only(mut self, place: usize) -> Self {
        if place > 0
            && let Some(name) = self.0.get_mut("cluster").and_then(|it| it.get_mut("name"))
        {
            *name = format!("beside-{place}").into();
        }
        if let Some(hosts) = self.0.get_mut("host").and_then(Value::as_array_mut) {
            hosts.swap(0, place);
            hosts.truncate(1);
        }
        self.everywhere().orders_waiting()
    }

    /// Runs every service on every host.
    #[must_use]
    pub fn everywhere(mut self) -> Self {
        let services = self.services().into_iter().flat_map(Table::iter_mut);
        for service in services.filter_map(|(_, service)| service.as_table_mut()) {
            service.remove("hosts");
        }
        self
    }

    /// Leaves orders in the queue, because executing them is not part of a checkout.
    #[must_use]
    pub fn orders_waiting(mut self) -> Self {
        for (name, service) in self.services().into_iter().flat_map(Table::iter_mut) {
            let Some(service) = service.as_table_mut() else {
                continue;
            };
            let config = match name.as_str() {
                "order-executor" => ("workers", "0"),
                "order-queue" => ("depth-max", "1000000"),
                _ => continue,
            };
            let config = Table::from_iter([(config.0.to_owned(), Value::from(config.1))]);
            service.insert("config".into(), config.into());
        }
        self
    }

    /// Enables the cluster's control state, and disables the health watch after swaps of `service`.
    ///
    /// # Errors
    /// The service does not exist.
    pub fn controlled(mut self, service: &str) -> Outcome<Self> {
        let cluster = self.0.get_mut("cluster").and_then(Value::as_table_mut);
        let cluster = cluster.ok_or("the file has no [cluster]")?;
        cluster.insert("control".into(), true.into());
        let found = self.services().and_then(|it| it.get_mut(service));
        let found = found.and_then(Value::as_table_mut);
        let found = found.ok_or_else(|| format!("the file has no service {service}"))?;
        // Noise on the machine must not roll back a swap.
        let never = [
            ("watch", Value::from("1ms")),
            ("errors-max-permille", Value::from(1_000)),
            ("latency-max-percent", Value::from(100_000)),
        ];
        let never = never.map(|(key, value)| (key.to_owned(), value));
        found.insert("swap".into(), Table::from_iter(never).into());
        Ok(self)
    }

    /// Sets a configuration value of a service.
    ///
    /// # Errors
    /// The service does not exist or has no `config`.
    pub fn configured(mut self, service: &str, key: &str, value: &str) -> Outcome<Self> {
        let found = self.services().and_then(|it| it.get_mut(service));
        let config = found.and_then(|it| it.get_mut("config"));
        let config = config.and_then(Value::as_table_mut);
        let config = config.ok_or_else(|| format!("service {service} has no config"))?;
        config.insert(key.into(), value.into());
        Ok(self)
    }

    /// Disables tracing.
    #[must_use]
    pub fn untraced(mut self) -> Self {
        let none = Table::from_iter([("traces-per-second".to_owned(), Value::from(0))]);
        self.0.insert("telemetry".into(), none.into());
        self
    }

    /// Enables instance pooling for all services.
    #[must_use]
    pub fn pooled(mut self) -> Self {
        for service in self
            .services()
            .into_iter()
            .flat_map(Table::iter_mut)
            .filter_map(|(_, service)| service.as_table_mut())
        {
            service.insert("instance".into(), "pooled".into());
        }
        self
    }

    /// Gives every stateful service a replica on every host.
    #[must_use]
    pub fn replicated(mut self) -> Self {
        let hosts = self.0.get("host").and_then(Value::as_array);
        let replicas = hosts.map_or(1, Vec::len);
        for service in self
            .services()
            .into_iter()
            .flat_map(Table::iter_mut)
            .filter_map(|(_, service)| service.as_table_mut())
        {
            if let Some(replicated) = service.get_mut("replicated").and_then(Value::as_table_mut) {
                let replicas = i64::try_from(replicas).unwrap_or(i64::MAX);
                replicated.insert("replicas".into(), replicas.into());
                service.remove("hosts");
            }
        }
        self
    }

    /// Adds idle services. Each has a distinct component, so they share no compiled code.
    ///
    /// # Errors
    /// The component that they are derived from is not built.
    pub fn with_idle_services(mut self, count: usize) -> Outcome<Self> {
        let folder = paths::data()?.join("idle");
        std::fs::create_dir_all(&folder)?;
        let original = std::fs::read(paths::guest("suggestions")?)?;
        let services = self.services().ok_or("the file has no services")?;
        // Without an explicit link, several services would provide the suggestions interface.
        let orchestrator = services
            .get_mut("orchestrator")
            .and_then(Value::as_table_mut)
            .ok_or("the shop has no orchestrator")?;
        let link = Table::from_iter([("to".to_owned(), Value::from("suggestions"))]);
        orchestrator.insert(
            "links".into(),
            Table::from_iter([("bookshop:shop/suggestions".to_owned(), Value::from(link))]).into(),
        );
        let limits = services
            .get("suggestions")
            .and_then(|suggestions| suggestions.get("limits"))
            .cloned();
        for number in 0..count {
            let wasm = folder.join(format!("idle_{number}.wasm"));
            std::fs::write(&wasm, renamed(&original, &format!("idle-{number}"))?)?;
            let mut service = Table::from_iter([(
                "wasm".to_owned(),
                Value::from(wasm.to_string_lossy().into_owned()),
            )]);
            service.extend(limits.clone().map(|limits| ("limits".to_owned(), limits)));
            services.insert(format!("idle-{number}"), service.into());
        }
        Ok(self)
    }

    /// Writes the file, using the benchmark data directory and ports that were just found free.
    ///
    /// # Errors
    /// No ports are free, or the file cannot be written.
    pub fn write(mut self) -> Outcome<ClusterFile> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let cluster = self
            .0
            .get_mut("cluster")
            .and_then(Value::as_table_mut)
            .ok_or("the file has no [cluster]")?;
        let name = cluster
            .get("name")
            .and_then(Value::as_str)
            .ok_or("the cluster has no name")?
            .to_owned();
        for (key, folder) in [
            ("data", paths::data()?),
            ("certificates", paths::certificates(&name)?),
        ] {
            cluster.insert(key.into(), folder.to_string_lossy().into_owned().into());
        }
        let hosts = self
            .0
            .get_mut("host")
            .and_then(Value::as_array_mut)
            .ok_or("the file has no hosts")?;
        let mut free = free_addresses(hosts.len() * ADDRESSES.len())?.into_iter();
        let mut addresses = Vec::new();
        for host in hosts.iter_mut().filter_map(Value::as_table_mut) {
            let [http, peer, api, admin] = std::array::from_fn(|_| {
                free.next().expect("there is one address per key and host")
            });
            for (key, address) in ADDRESSES.into_iter().zip([http, peer, api, admin]) {
                host.insert(key.into(), address.to_string().into());
            }
            let name = host
                .get("name")
                .and_then(Value::as_str)
                .ok_or("a host has no name")?
                .to_owned();
            addresses.push(Addresses {
                name,
                http,
                api,
                admin,
            });
        }
        let places = self.places(addresses.len());
        // Services with `build` are found only if the cluster file is one directory below the
        // workspace root.
        let folder = paths::repository().join("target");
        std::fs::create_dir_all(&folder)?;
        let path = folder.join(format!(
            "bench-{}-{}.toml",
            std::process::id(),
            NEXT.fetch_add(1, Ordering::Relaxed)
        ));
        std::fs::write(&path, self.0.to_string())?;
        Ok(ClusterFile {
            path,
            hosts: addresses,
            places,
        })
    }

    /// Returns the number of hosts per service: those that it lists, or else all `hosts`.
    fn places(&mut self, hosts: usize) -> BTreeMap<String, usize> {
        let place = |(name, service): (String, &mut Value)| {
            let named = service.get("hosts").and_then(Value::as_array);
            (name, named.map_or(hosts, Vec::len))
        };
        let services = self.services().into_iter().flat_map(Table::iter_mut);
        services
            .map(|(name, service)| place((name.clone(), service)))
            .collect()
    }

    fn services(&mut self) -> Option<&mut Table> {
        self.0.get_mut("service").and_then(Value::as_table_mut)
    }
}

impl Drop for ClusterFile {
    fn drop(&mut self) {
        // The file may already be gone.
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Reserves free addresses that no test or other benchmark will get.
///
/// # Errors
/// See [`paths::target`].
pub fn free_addresses(count: usize) -> Outcome<Vec<SocketAddr>> {
    let folder = paths::target()?.join("it-data");
    std::fs::create_dir_all(&folder)?;
    let ports = free_ports(&folder.join("next-port"), count);
    let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    Ok(ports.into_iter().map(address).collect())
}

/// Returns the component with a different digest, by appending a custom section called `name`.
///
/// # Errors
/// The name is too long.
pub fn renamed(component: &[u8], name: &str) -> Outcome<Vec<u8>> {
    /// Section code of custom sections (Component Model, Binary.md).
    const CUSTOM: u8 = 0;
    // Lengths below 128 take one byte in LEB128.
    let length = u8::try_from(name.len())
        .ok()
        .filter(|length| *length < 127)
        .ok_or("the name is too long")?;
    Ok([component, &[CUSTOM, length + 1, length], name.as_bytes()].concat())
}

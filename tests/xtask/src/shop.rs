//! Starts the shop as a user would, for black-box checks.
//!
//! Runs the built binary with the shop's cluster file on free ports, so that it does not disturb a
//! shop that is already running.

use crate::workspace::Workspace;
use anyhow::{Context, Result, bail};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The cluster file of the README's shop.
const CLUSTER: &str = "config/cluster.toml";

/// The prefix of every address in that file.
const ADDRESS: &str = "\"127.0.0.1:";

/// Startup timeout. The first start builds the components.
const START_MAX: Duration = Duration::from_secs(600);

/// Polling interval during startup.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// A running shop, killed on drop.
pub struct Shop {
    process: Child,
    address: SocketAddr,
    api: SocketAddr,
    admins: Vec<SocketAddr>,
}

impl Shop {
    /// Starts the shop and waits until its first host serves. Its data and log go to the
    /// subdirectory `name` of the target directory.
    ///
    /// # Errors
    /// The binary is not built, exits before it serves, or does not serve within ten minutes.
    pub fn start(root: &Path, name: &str) -> Result<Self> {
        let target = Workspace::read(root)?.target().to_owned();
        let program = target.join("release").join(crate::workspace::PROGRAM);
        if !program.is_file() {
            bail!("the binary is not built; run `cargo build --release`");
        }
        let folder = target.join(name);
        fs::create_dir_all(&folder).context("cannot create a directory for the shop")?;
        let data = folder.join("data");
        forget(&data).context("cannot clear the shop's data directory")?;
        share_compiled(&target, &data).context("cannot link the shop's compiled code")?;
        let (cluster, [address, api], admins) = on_free_ports(root, name)?;
        let log = folder.join("log");
        let output = File::create(&log).context("cannot create the shop's log")?;
        let process = Command::new(&program)
            .arg("run")
            .arg(&cluster)
            .arg("--data")
            .arg(data)
            .current_dir(root)
            .stdin(Stdio::null())
            .stdout(
                output
                    .try_clone()
                    .context("cannot clone the log file handle")?,
            )
            .stderr(output)
            .spawn();
        let mut shop = Self {
            process: process.with_context(|| format!("cannot run {}", program.display()))?,
            address,
            api,
            admins,
        };
        shop.until_it_serves(&log)?;
        Ok(shop)
    }

    /// Returns the shop's URL.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the first host's API address.
    pub fn api(&self) -> SocketAddr {
        self.api
    }

    /// Returns the first host's admin address, which also serves the console.
    pub fn admin(&self) -> SocketAddr {
        self.admins[0]
    }

    /// Returns the admin addresses of all hosts.
    pub fn admins(&self) -> &[SocketAddr] {
        &self.admins
    }

    fn until_it_serves(&mut self, log: &Path) -> Result<()> {
        let begin = Instant::now();
        while !self.serves() {
            if let Some(status) = self.process.try_wait()? {
                bail!("the shop exited with {status}; see {}", log.display());
            }
            if begin.elapsed() > START_MAX {
                bail!("the shop did not start serving; see {}", log.display());
            }
            std::thread::sleep(ASK_EVERY);
        }
        Ok(())
    }

    fn serves(&self) -> bool {
        let ask = || {
            let mut stream = TcpStream::connect(self.address)?;
            stream.set_read_timeout(Some(Duration::from_secs(5)))?;
            stream.write_all(b"GET /books HTTP/1.1\r\nhost: shop\r\nconnection: close\r\n\r\n")?;
            let mut status = [0; 12];
            stream.read_exact(&mut status)?;
            Ok::<_, std::io::Error>(status == *b"HTTP/1.1 200")
        };
        ask().unwrap_or(false)
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        // The hosts exit as soon as this process is gone. If it has already exited, there is
        // nothing to do.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Deletes the hosts' data from an earlier run, except for compiled components. A cluster with
/// stored control state would first start on that run's ports.
fn forget(data: &Path) -> std::io::Result<()> {
    let entries = match fs::read_dir(data) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    for entry in entries {
        let path = entry?.path();
        if path.is_dir() && !path.ends_with("compiled") {
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}

/// Links a data directory to the compiled components of the integration tests, unless it has its
/// own.
fn share_compiled(target: &Path, data: &Path) -> std::io::Result<()> {
    let (shared, link) = (target.join("it-data/compiled"), data.join("compiled"));
    fs::create_dir_all(&shared)?;
    fs::create_dir_all(data)?;
    if link.exists() {
        return Ok(());
    }
    std::os::unix::fs::symlink(shared, link)
}

/// Writes the shop's cluster file with free ports. Returns its path, the first host's HTTP and API
/// addresses, and all hosts' admin addresses.
///
/// Like the original, the file is in a directory directly below the root. The binary relies on this
/// to find the workspace to build from.
fn on_free_ports(root: &Path, name: &str) -> Result<(PathBuf, [SocketAddr; 2], Vec<SocketAddr>)> {
    let original = root.join(CLUSTER);
    fs::create_dir_all(root.join("target")).context("cannot create the target directory")?;
    let text = fs::read_to_string(&original)
        .with_context(|| format!("cannot read {}", original.display()))?;
    // Hold all listeners at the same time, so that the ports are distinct.
    let held: Vec<TcpListener> = (0..text.matches(ADDRESS).count())
        .map(|_| TcpListener::bind("127.0.0.1:0"))
        .collect::<Result<_, _>>()
        .context("there are no free ports")?;
    let addresses: Vec<SocketAddr> = held
        .iter()
        .map(TcpListener::local_addr)
        .collect::<Result<_, _>>()?;
    let ports: Vec<u16> = addresses.iter().map(SocketAddr::port).collect();
    let path = root.join(format!("target/{name}.toml"));
    fs::write(&path, with_ports(&text, &ports))
        .with_context(|| format!("cannot write {}", path.display()))?;
    // The file lists addresses in the order `http`, `peer`, `api`, `admin`.
    let [http, _, api, _, ..] = addresses[..] else {
        bail!("the shop's first host lacks an address");
    };
    let admins = addresses.chunks_exact(4).map(|host| host[3]).collect();
    Ok((path, [http, api], admins))
}

/// Replaces the port of each address, in order of appearance.
fn with_ports(text: &str, ports: &[u16]) -> String {
    let mut parts = text.split(ADDRESS);
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for (part, port) in parts.zip(ports) {
        let rest = part.trim_start_matches(|digit: char| digit.is_ascii_digit());
        replaced.push_str(&format!("{ADDRESS}{port}{rest}"));
    }
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ports_are_replaced() {
        let text = "http = \"127.0.0.1:8080\" # the shop\npeer = \"127.0.0.1:7101\"\n";
        let expected = "http = \"127.0.0.1:1\" # the shop\npeer = \"127.0.0.1:22222\"\n";
        assert_eq!(with_ports(text, &[1, 22_222]), expected);
        assert_eq!(with_ports("no address", &[]), "no address");
    }
}

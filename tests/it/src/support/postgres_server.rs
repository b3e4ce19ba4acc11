//! A dedicated PostgreSQL server for one test, behind PgBouncer. Both come from Debian packages.

use crate::support::cluster::{free_ports, kill, until};
use crate::support::paths;
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use tokio::process::{Child, Command};

/// The database owner and password.
const USER: &str = "shop";
pub const PASSWORD: &str = "b00ks";
/// The unprivileged user. The server refuses to run as root, and tests in containers do run as
/// root.
const OTHER_USER: u32 = 65534;

/// The contents of the server's certificate and key files.
pub struct Certificate {
    pub certificate: String,
    pub key: String,
}

/// How a service reaches the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Direct,
    /// Through PgBouncer in transaction mode.
    Pooled,
}

/// A running server and its pooler. Both are killed on drop.
pub struct Postgres {
    ports: [u16; 2],
    folder: PathBuf,
    processes: [Child; 2],
}

impl Postgres {
    pub async fn start(certificate: Option<&Certificate>) -> Self {
        // Not under the target directory, which another user may be unable to read.
        let folder = std::env::temp_dir().join(paths::unique("bookshop-postgres"));
        std::fs::create_dir(&folder).expect("failed to create the directory");
        write(&folder, "password", PASSWORD);
        if let Some(Certificate { certificate, key }) = certificate {
            write(&folder, "server.crt", certificate);
            write(&folder, "server.key", key);
        }
        if is_root() {
            chown(&folder, Some(OTHER_USER), Some(OTHER_USER)).expect("failed to change the owner");
        }
        let data = folder.join("data");
        let made = command("initdb", &folder)
            .args(["--username", USER, "--auth", "scram-sha-256", "--no-sync"])
            .args([
                "--encoding",
                "UTF8",
                "--locale",
                "C",
                "--pwfile",
                "password",
            ])
            .arg("--pgdata")
            .arg(&data)
            .stdout(Stdio::null())
            .status();
        assert!(made.await.expect("failed to run initdb").success());
        let ports: [u16; 2] = free_ports(2).try_into().expect("two ports");
        let processes = [
            serve(&folder, ports[0], certificate.is_some()),
            pool(&folder, ports),
        ];
        let server = Self {
            ports,
            folder,
            processes,
        };
        server.until_ready().await;
        server
    }

    /// Writes a file with this content, which is deleted along with the server.
    pub fn file(&self, text: &str) -> PathBuf {
        let name = paths::unique("file");
        write(&self.folder, &name, text);
        self.folder.join(name)
    }

    pub fn port(&self, route: Route) -> u16 {
        self.ports[route as usize]
    }

    /// Returns the connection URL for a component, including the password.
    pub fn address(&self, route: Route) -> String {
        let port = self.port(route);
        format!("postgres://{USER}:{PASSWORD}@127.0.0.1:{port}/postgres")
    }

    /// Runs SQL in a new direct session, and returns the output of `psql`.
    pub async fn psql(&self, statements: &str) -> String {
        let printed = self.try_psql(Route::Direct, statements).await;
        printed.unwrap_or_else(|error| panic!("{statements}: {error}"))
    }

    async fn try_psql(&self, route: Route, statements: &str) -> Result<String, String> {
        let mut psql = command("psql", &self.folder);
        psql.args(["-XAtq", &self.address(route), "-c", statements]);
        let output = psql
            .env("HOME", &self.folder)
            .output()
            .await
            .expect("failed to run psql");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        match output.status.success() {
            true => Ok(text(&output.stdout)),
            false => Err(text(&output.stderr)),
        }
    }

    /// Replaces `pg_hba.conf`.
    pub async fn authenticate_by(&self, rules: &str) {
        write(&self.folder, "data/pg_hba.conf", rules);
        self.reload().await;
    }

    /// Reloads the server's configuration files, and waits until new sessions use them.
    pub async fn reload(&self) {
        const LOADED: &str = "SELECT pg_conf_load_time()";
        let before = self.psql(LOADED).await;
        kill(self.processes[0].id().expect("it runs"), "HUP").await;
        until("the configuration is loaded", async || {
            let loaded = self.try_psql(Route::Direct, LOADED).await;
            loaded.ok().filter(|loaded| *loaded != before)
        })
        .await;
    }

    /// Stops the server and its pooler immediately, ending all sessions.
    pub async fn stop(&mut self) {
        self.processes[1]
            .kill()
            .await
            .expect("failed to kill the pooler");
        kill(self.processes[0].id().expect("it runs"), "INT").await;
        self.processes[0].wait().await.expect("it ends");
    }

    /// Restarts both with the server's existing data.
    pub async fn start_again(&mut self) {
        let folder = &self.folder;
        self.processes = [
            serve(folder, self.ports[0], false),
            pool(folder, self.ports),
        ];
        self.until_ready().await;
    }

    async fn until_ready(&self) {
        for route in [Route::Direct, Route::Pooled] {
            until("the database responds", async || {
                self.try_psql(route, "SELECT 1").await.ok()
            })
            .await;
        }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

fn serve(folder: &Path, port: u16, is_secured: bool) -> Child {
    let ssl = match is_secured {
        true => "on",
        false => "off",
    };
    command("postgres", folder)
        .arg("-D")
        .arg(folder.join("data"))
        .args(["-p", &port.to_string(), "-k", "", "-c", "fsync=off"])
        .args(["-c", "listen_addresses=127.0.0.1", "-c"])
        .arg(format!("ssl={ssl}"))
        .args(["-c", "ssl_cert_file=../server.crt"])
        .args(["-c", "ssl_key_file=../server.key"])
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run postgres")
}

fn pool(folder: &Path, [server, port]: [u16; 2]) -> Child {
    write(folder, "users", &format!("\"{USER}\" \"{PASSWORD}\"\n"));
    let settings = format!(
        "[databases]\n* = host=127.0.0.1 port={server}\n\
         [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n\
         auth_type = scram-sha-256\nauth_file = users\npool_mode = transaction\n"
    );
    write(folder, "pgbouncer.ini", &settings);
    command("pgbouncer", folder)
        .args(["--quiet", "pgbouncer.ini"])
        .kill_on_drop(true)
        .spawn()
        .expect("failed to run pgbouncer")
}

/// Builds a command for one of the server's programs, which Debian installs outside `PATH`.
fn command(name: &str, folder: &Path) -> Command {
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter();
    let installed = versions
        .flatten()
        .flatten()
        .map(|version| version.path().join("bin").join(name))
        .find(|program| program.is_file());
    let on_path = std::env::var_os("PATH").unwrap_or_default();
    let on_path = std::env::split_paths(&on_path).chain([PathBuf::from("/usr/sbin")]);
    let on_path = on_path.map(|folder| folder.join(name));
    let program = installed.or_else(|| on_path.into_iter().find(|program| program.is_file()));
    let program = program.unwrap_or_else(|| {
        panic!("{name} is missing: on Debian, apt-get install postgresql pgbouncer")
    });
    let mut command = Command::new(program);
    command.current_dir(folder).stdin(Stdio::null());
    if is_root() {
        command.uid(OTHER_USER).gid(OTHER_USER);
    }
    command
}

fn is_root() -> bool {
    bookshop_os::process::user() == 0
}

/// Writes a file that only the server's user can read.
fn write(folder: &Path, name: &str, text: &str) {
    use std::os::unix::fs::PermissionsExt;
    let file = folder.join(name);
    std::fs::write(&file, text).expect("failed to write the file");
    let private = std::fs::Permissions::from_mode(0o600);
    std::fs::set_permissions(&file, private).expect("failed to set permissions");
    if is_root() {
        chown(&file, Some(OTHER_USER), Some(OTHER_USER)).expect("failed to change the owner");
    }
}

//! `bookshop-host demo`: runs the embedded bookshop or an example on three local hosts, or an
//! embedded course application.

use crate::cli::failure::Failure;
use crate::cli::launcher;
use crate::cli::pack::cluster_input::{self, ClusterInput};
use crate::cli::pack::{Application, CLUSTER_FILE};
use crate::cli::run;
use bookshop_config::{Config, Host};
use bookshop_os::{Os, console, process};
use clap::Args;
use course::Course;
use example::Example;
use ports::Ports;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

mod course;
mod embedded;
mod example;
mod ports;

/// The name of the shop's cluster file.
const SHOP: &str = "cluster";

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Run this application, created by `pack`, instead of the embedded shop
    #[arg(hide = true)]
    application: Option<PathBuf>,
    /// Run a course application instead of the shop
    #[arg(long, value_name = "NAME", conflicts_with_all = ["application", "port", "listen"])]
    course: Option<Course>,
    /// Build and run an example application instead of the shop
    #[arg(long, value_name = "NAME", conflicts_with_all = ["application", "course"])]
    example: Option<Example>,
    /// HTTP port of the shop; the next eleven ports are used too. Defaults to the ports in the
    /// manual, or to free ports if those are taken
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=i64::from(Ports::FIRST_MAX)))]
    port: Option<u16>,
    /// Address on which the shop listens; 0.0.0.0 accepts connections from other machines
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    listen: IpAddr,
    /// Data directory; defaults to one under your home directory
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

/// Runs the demo until it is stopped.
///
/// # Errors
/// The binary was built without the shop, there is no data directory, or the cluster fails to
/// start.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    if let Some(course) = arguments.course {
        let name = course.name();
        let application = course.application().ok_or_else(|| not_inside(name, name))?;
        let folder = folder(arguments.data, name)?;
        let first = format!("Try it:               {}", course.first_command(&folder));
        return launch(&application, &folder, |_| first, os).await;
    }
    if let Some(Example::Conduit) = arguments.example {
        return conduit(arguments, os).await;
    }
    let shop = match &arguments.application {
        Some(file) => match cluster_input::read(file, os)? {
            ClusterInput::Packed(application) => Some(application),
            ClusterInput::File(_) => None,
        },
        None => embedded::application(SHOP),
    };
    let shop = shop.ok_or_else(|| not_inside("the bookshop", SHOP))?;
    let ports = ports(arguments.port, os)?;
    // A shop's data is tied to its hosts' addresses.
    let folder = folder(arguments.data, &ports.name())?;
    let first = |host: &Host| {
        format!(
            "Buy a book:           http://localhost:{}",
            host.http.port()
        )
    };
    launch(&ports.assign(shop, arguments.listen), &folder, first, os).await
}

async fn conduit(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let ports = ports(arguments.port, os)?;
    let folder = folder(arguments.data, &format!("conduit-{}", ports.name()))?;
    example::create_token_key(&folder, os)?;
    console::line(
        "conduit is built from its sources; that needs Node 20 or later, and npm downloads packages on the first run",
    );
    let first = |host: &Host| {
        let port = host.http.port();
        format!("Try it:               curl localhost:{port}/api/articles")
    };
    let application = ports.assign(example::conduit(), arguments.listen);
    launch(&application, &folder, first, os).await
}

fn ports(first: Option<u16>, os: &Os) -> Result<Ports, Failure> {
    let taken = "no free ports found; pass the first of twelve consecutive free ports with --port";
    let ports = first.map(Ports::from).or_else(|| Ports::free(os));
    ports.ok_or_else(|| Failure::failed(taken))
}

/// Unpacks and runs the application. `first` returns a getting-started hint for its first host.
async fn launch(
    application: &Application,
    folder: &Path,
    first: impl FnOnce(&Host) -> String,
    os: &Os,
) -> Result<(), Failure> {
    let written = application.unpack(folder, os.disk.as_ref());
    written.map_err(|(path, error)| cannot_write(&path, &error))?;
    let file = folder.join(CLUSTER_FILE);
    let config =
        Config::parse(&file, &application.text).expect("embedded cluster files are tested");
    let host = config.hosts.first().expect("a cluster has hosts");
    let greeting = format!(
        "\n{}\nWatch the cluster:    http://{}\nStop it:              Ctrl-C; the next demo resumes with the same data",
        first(host),
        host.admin
    );
    console::line(&format!(
        "starting {} on this machine; the first run compiles its components\nits cluster file, components and data are in {}",
        config.cluster.name,
        folder.display()
    ));
    let options = launcher::Options {
        greeting: Some(greeting),
        ..launcher::Options::new(file, os.clone())
    };
    launcher::run(options).await.map_err(run::failure)
}

fn cannot_write(path: &Path, error: &io::Error) -> Failure {
    let path = path.display();
    Failure::failed(format!(
        "cannot write {path}: {error}; choose another directory with --data"
    ))
}

fn not_inside(what: &str, file: &str) -> Failure {
    Failure::usage(format!(
        "{what} is not embedded in this binary: build it with `--features demo`, or run `cargo run --release -- run config/{file}.toml` in a clone of its repository"
    ))
}

fn folder(given: Option<PathBuf>, name: &str) -> Result<PathBuf, Failure> {
    let missing = "no home directory to store the data in; specify a directory with --data";
    given
        .or_else(|| home(name))
        .ok_or_else(|| Failure::usage(missing))
}

fn home(name: &str) -> Option<PathBuf> {
    let variable = |name| process::variable(name).filter(|value| !value.is_empty());
    let data = variable("XDG_DATA_HOME").map(PathBuf::from);
    let data = data.or_else(|| Some(Path::new(&variable("HOME")?).join(".local/share")))?;
    Some(data.join("bookshop-host").join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_set_of_ports_keeps_its_shop_in_a_place_of_its_own() {
        let (usual, other) = (home(&Ports::USUAL.name()), home(&Ports::from(8100).name()));
        let (usual, other) = (usual.expect("a home"), other.expect("a home"));
        assert!(usual.ends_with("bookshop-host/demo"));
        assert!(other.ends_with("bookshop-host/demo-8100"));
    }
}

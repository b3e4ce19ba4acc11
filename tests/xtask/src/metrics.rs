//! `cargo xtask test-metrics`: checks a running shop's metrics with Prometheus, together with the
//! alerts and the dashboard in `config`.
//!
//! Debian's Prometheus package is unpacked under the target directory. Nothing is installed on the
//! machine, and no system service starts.

use crate::command::{output, program, succeeds};
use crate::python::text;
use crate::shop::Shop;
use crate::workspace::Workspace;
use anyhow::{Context, Result, bail};
use serde_json::Value;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

/// The Prometheus configuration. Its addresses are replaced before use.
const CONFIG: &str = "config/prometheus/prometheus.yml";
/// Unit tests of the alert rules.
const ALERTS: &str = "config/prometheus/alerts_test.yml";
/// The Grafana dashboard.
const DASHBOARD: &str = "config/grafana/bookshop.json";

/// Maximum wait for enough scrapes, on a busy machine.
const PATIENCE: Duration = Duration::from_secs(180);
const ASK_EVERY: Duration = Duration::from_millis(500);

/// Returns whether the metrics, alerts and dashboard work as intended in Prometheus.
///
/// # Errors
/// Prometheus is missing and apt-get cannot fetch it, or the shop or Prometheus does not start.
pub fn run(root: &Path) -> Result<bool> {
    let folder = std::path::absolute(Workspace::read(root)?.target())?.join("prometheus");
    let tools = tools(root, &folder)?;
    let promtool = tools.join("promtool");
    let promtool = text(&promtool)?;
    let mut is_right = succeeds(program(root, promtool, &["check", "config", CONFIG]))?;
    is_right &= succeeds(program(root, promtool, &["test", "rules", ALERTS]))?;
    let shop = Shop::start(root, "metrics")?;
    let url = format!("{}/checkout", shop.url());
    let order = [
        "--silent",
        "--show-error",
        "--fail",
        "--data",
        "@config/order.json",
        &url,
    ];
    for _ in 0..3 {
        is_right &= succeeds(program(root, "curl", &order))?;
    }
    for admin in shop.admins() {
        let page = folder.join("page");
        let url = format!("http://{admin}/metrics");
        let fetch = [
            "--silent",
            "--show-error",
            "--fail",
            "--output",
            text(&page)?,
            &url,
        ];
        is_right &= succeeds(program(root, "curl", &fetch))?;
        let mut check = program(root, promtool, &["check", "metrics"]);
        check.stdin(File::open(&page)?);
        is_right &= succeeds(check)?;
    }
    let prometheus = Prometheus::start(root, &folder, &tools, &shop)?;
    let asks = |expression: &str| {
        let query = ["query", "instant", &prometheus.url, expression];
        output(program(root, promtool, &query)).filter(|answer| !answer.trim().is_empty())
    };
    for expression in expressions(root)? {
        // A metric does not exist until it is first reported.
        let begin = Instant::now();
        let mut answer = asks(&expression);
        while answer.is_none() && begin.elapsed() < PATIENCE {
            std::thread::sleep(ASK_EVERY);
            answer = asks(&expression);
        }
        match answer {
            Some(_) => println!("has data: {expression}"),
            None => eprintln!("has no data: {expression}"),
        }
        is_right &= answer.is_some();
    }
    Ok(is_right)
}

/// Returns the directory with `prometheus` and `promtool`.
fn tools(root: &Path, folder: &Path) -> Result<PathBuf> {
    let installed = output(program(
        root,
        "sh",
        &["-c", "command -v promtool && command -v prometheus"],
    ));
    if let Some(path) = installed.as_ref().and_then(|paths| paths.lines().next()) {
        return Ok(Path::new(path).with_file_name(""));
    }
    let tools = folder.join("usr/bin");
    if tools.join("promtool").is_file() {
        return Ok(tools);
    }
    fs::create_dir_all(folder).context("cannot create a directory for Prometheus")?;
    let script = "apt-get update && apt-get download prometheus && dpkg-deb --extract prometheus_*.deb . && rm prometheus_*.deb";
    let is_there =
        succeeds(program(folder, "sh", &["-c", script]))? && tools.join("promtool").is_file();
    if !is_there {
        bail!("Prometheus is missing and apt-get cannot fetch it; install it manually");
    }
    Ok(tools)
}

/// A running Prometheus, killed on drop.
struct Prometheus {
    process: Child,
    url: String,
}

impl Prometheus {
    /// Starts Prometheus with empty storage, scraping the shop's hosts every second.
    fn start(root: &Path, folder: &Path, tools: &Path, shop: &Shop) -> Result<Self> {
        let mut config = fs::read_to_string(root.join(CONFIG))?
            .replace("scrape_interval: 15s", "scrape_interval: 1s")
            .replace(
                "alerts.yml",
                text(&root.join("config/prometheus/alerts.yml"))?,
            );
        for (number, admin) in (9101..).zip(shop.admins()) {
            config = config.replace(&format!("127.0.0.1:{number}"), &admin.to_string());
        }
        let (file, data) = (folder.join("prometheus.yml"), folder.join("data"));
        fs::write(&file, config).context("cannot write the Prometheus configuration")?;
        if data.exists() {
            fs::remove_dir_all(&data).context("cannot remove the old Prometheus data")?;
        }
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let log = File::create(folder.join("log")).context("cannot create the Prometheus log")?;
        let arguments = [
            format!("--config.file={}", file.display()),
            format!("--storage.tsdb.path={}", data.display()),
            format!("--web.listen-address={address}"),
        ];
        let arguments = arguments.each_ref().map(String::as_str);
        let process = program(folder, text(&tools.join("prometheus"))?, &arguments)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn();
        Ok(Self {
            process: process.context("cannot start Prometheus")?,
            url: format!("http://{address}"),
        })
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // If the process has already exited, there is nothing to do.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the expressions that must have data: that every host is up, and those of every dashboard
/// panel.
fn expressions(root: &Path) -> Result<Vec<String>> {
    let text = fs::read_to_string(root.join(DASHBOARD))?;
    let dashboard: Value =
        serde_json::from_str(&text).context("the dashboard is not valid JSON")?;
    let panels = dashboard["panels"]
        .as_array()
        .context("the dashboard has no panels")?;
    let targets = panels
        .iter()
        .filter_map(|panel| panel["targets"].as_array());
    let shown = targets
        .flatten()
        .filter_map(|target| target["expr"].as_str());
    // Substitute the variables as Grafana would.
    let shown = shown.map(|it| {
        it.replace("$__rate_interval", "10s")
            .replace("$service", ".*")
    });
    Ok(["sum(up{job=\"bookshop\"}) == 3".to_owned()]
        .into_iter()
        .chain(shown)
        .collect())
}

//! The cluster file settings that a new service's imports need.

use bookshop_config::ServiceName;
use bookshop_runtime::imports::capability::{grant_line, handler, setting_line};
use std::collections::BTreeSet;

/// The interface that needs a database.
pub(super) const SQL: &str = "bookshop:platform/sql";

/// Returns whether `interface` is some version of [`SQL`].
pub(super) fn is_sql(interface: &str) -> bool {
    interface.split('@').next() == Some(SQL)
}

/// The settings for a set of imports.
#[derive(Debug, Default)]
pub(super) struct Settings {
    /// Lines for the service's section.
    pub lines: BTreeSet<String>,
    /// The sections of the service's store and database, if it has them.
    pub sections: String,
    /// The first migration of that database, relative to the application.
    pub migration: Option<String>,
    /// Steps that remain for the user.
    pub notes: BTreeSet<String>,
}

impl Settings {
    /// Returns the settings that let `service` use `imports` in a cluster of these hosts.
    pub(super) fn of(
        service: &ServiceName,
        imports: &[String],
        is_http: bool,
        hosts: &[String],
        migrations: &str,
    ) -> Self {
        let mut settings = Self::default();
        let replicas = if hosts.len() >= 3 { 3 } else { 1 };
        let placement =
            (hosts.len() > replicas).then(|| format!("hosts = {:?}", &hosts[..replicas]));
        let key = |line: &'static str| line.split(' ').next();
        let is_replicated =
            |name: &String| setting_line(name, is_http).and_then(key) == Some("replicated");
        // Replicated state serves `wasi:keyvalue` too, and rules out stores.
        let has_state = !is_http && imports.iter().any(is_replicated);
        let place = placement
            .as_ref()
            .map_or_else(String::new, |it| format!("{it}\n"));
        for name in imports.iter().filter(|name| !is_sql(name)) {
            let line = setting_line(name, is_http).or_else(|| grant_line(name));
            let Some(line) = line else { continue };
            match key(line) {
                Some("replicated") if is_http => settings.note(format!(
                    "{name} needs a replicated service, which cannot handle HTTP; create one with --export"
                )),
                Some("replicated" | "stores") if has_state => {
                    settings.add(format!("replicated = {{ replicas = {replicas} }}"));
                    settings.lines.extend(placement.clone());
                }
                Some("stores") => {
                    settings.add(format!("stores = {{ default = \"{service}-data\" }}"));
                    settings.sections = format!("\n[store.{service}-data]\nreplicas = {replicas}\n{place}");
                }
                Some("postgres") => {
                    settings.add("postgres = { default = { env = \"DATABASE_URL\" } }");
                    settings.add("grants = [\"tcp:localhost:5432\"]");
                    settings.note("set DATABASE_URL, and list its server in grants");
                }
                Some("grants") => settings.note(format!("{name} needs a grant for each server: {line}")),
                _ => settings.add(line),
            }
            if let Some(handler) = handler(name).filter(|_| has_state) {
                settings.note(format!(
                    "{name} calls back: export {handler} in wit/world.wit, and implement it"
                ));
            }
        }
        // Replicated state has its own database.
        if !has_state && imports.iter().any(|name| is_sql(name)) {
            let first = format!("{migrations}/0001_init.sql");
            settings.add(format!("databases = {{ default = \"{service}-db\" }}"));
            settings.sections += &format!(
                "\n[database.{service}-db]\nreplicas = {replicas}\n{place}migrations = \"../{migrations}\"\n"
            );
            settings.note(format!("create the tables of {service}-db in {first}"));
            settings.migration = Some(first);
        }
        settings
    }

    fn add(&mut self, line: impl Into<String>) {
        self.lines.insert(line.into());
    }

    fn note(&mut self, text: impl Into<String>) {
        self.notes.insert(text.into());
    }
}

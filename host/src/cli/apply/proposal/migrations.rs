//! Migrates databases before the rest of a proposal is applied.
//!
//! A revision that changes several components restarts the hosts one by one. New code would then
//! run against the old schema until the database's leader restarts, and no host would try the
//! migrations on a copy. Each database therefore gets its own revision first, which is a hot swap.

use super::Proposal;
use crate::cli::admin::Admin;
use crate::cli::apply::Waiting;
use crate::cli::apply::databases::applied;
use crate::cli::failure::Failure;
use crate::cli::pack::text::table;
use bookshop_config::{Config, ServiceConfig, builtin};
use bookshop_control::components::identify;
use bookshop_control::difference::DataLossPolicy;
use bookshop_control::registry::{Component, Value};
use bookshop_os::{Os, console};
use bookshop_runtime::digest;
use bookshop_runtime::files::embedded::EmbeddedFiles;
use bytes::Bytes;
use std::collections::BTreeSet;
use toml_edit::{DocumentMut, Item};

/// A revision that changes one database.
struct Stage {
    value: Value,
    /// What the revision does, for the progress output.
    action: String,
}

impl Proposal {
    /// Applies the new migrations of existing databases, and returns the revision that is then
    /// active. A change that would complete the proposal is only checked, and left to the caller.
    ///
    /// # Errors
    /// A migration fails, an applied one has changed, or the hosts do not respond.
    pub(crate) async fn migrate(
        &self,
        mut current: Value,
        waiting: &Waiting,
        admin: &Admin,
        os: &Os,
    ) -> Result<Value, Failure> {
        self.refuse_removals(&current, admin, os).await?;
        for Stage { value, action } in self.stages(&current)? {
            let proposal = self.of_stage(&value)?;
            proposal.check_fits(&current, admin, os).await?;
            if self.is(&value) {
                break;
            }
            console::line(&action);
            let (losses, config) = (DataLossPolicy::Refused, proposal.config.clone());
            let changes = proposal.changes(&current, losses, None)?;
            let put = proposal.put_in_force(current.revision, &changes, losses, admin, os);
            let revision = put.await?;
            waiting.always().wait(&config, revision, admin, os).await?;
            current = Value { revision, ..value };
        }
        Ok(current)
    }

    /// Has the host try the new migrations on a copy, as far as the active settings allow.
    ///
    /// # Errors
    /// See [`Self::migrate`].
    pub(crate) async fn try_migrations(
        &self,
        current: &Value,
        admin: &Admin,
        os: &Os,
    ) -> Result<(), Failure> {
        self.refuse_removals(current, admin, os).await?;
        let stages = self.stages(current)?;
        let mut before = current;
        for stage in stages
            .iter()
            .take_while(|it| it.value.config == current.config)
        {
            let proposal = self.of_stage(&stage.value)?;
            proposal.check_fits(before, admin, os).await?;
            before = &stage.value;
        }
        Ok(())
    }

    /// Refuses files that lack an applied migration. A database accepts the lack of its latest
    /// ones, because it cannot tell their removal from a rollback.
    async fn refuse_removals(
        &self,
        current: &Value,
        admin: &Admin,
        os: &Os,
    ) -> Result<(), Failure> {
        let changed = self.components.iter();
        for component in changed.filter(|it| !current.components.contains(it)) {
            // An earlier revision has no assembled components.
            let Some(code) = self.assembled.get(&component.digest) else {
                continue;
            };
            let files = EmbeddedFiles::read(code).unwrap_or_default();
            let files: BTreeSet<&str> = files.migrations().map(|(name, _)| name).collect();
            let applied = applied(&component.service, admin, os).await;
            if let Some(name) = applied.iter().find(|it| !files.contains(it.as_str())) {
                return Err(Failure::failed(format!(
                    "database {}: {name}: the file was removed or renamed after it was applied; restore it, or return to an earlier release with `bookshop-host apply --revision N`",
                    component.service
                )));
            }
        }
        Ok(())
    }

    fn of_stage(&self, value: &Value) -> Result<Self, Failure> {
        let mut assembled = self.assembled.clone();
        let bare = builtin::DATABASE.bytes;
        assembled.insert(digest(bare), Bytes::from_static(bare));
        Ok(Self {
            assembled,
            ..Self::again(value.clone())?
        })
    }

    /// Returns the successive revisions that lead from `current` to the proposed migrations.
    fn stages(&self, current: &Value) -> Result<Vec<Stage>, Failure> {
        let before = Config::parse(&self.config.path, &current.config)?;
        let (mut stages, mut value) = (Vec::new(), current.clone());
        for component in &self.components {
            let name = component.service.as_str();
            let (Some(old), Some(new)) = (before.service(name), self.config.service(name)) else {
                continue;
            };
            if !old.is_database() || !new.is_database() || current.components.contains(component) {
                continue;
            }
            // The migrations may need the new limits, and only a pinned component can be swapped.
            if old.limits != new.limits || old.migrations().is_none() {
                value.config = with_settings(&value.config, &self.text, old);
                if old.migrations().is_none() {
                    pin(&mut value, identify(old, builtin::DATABASE.bytes));
                }
                stages.push(Stage {
                    value: value.clone(),
                    action: format!("changing the settings of database {name} first"),
                });
            }
            if !value.components.contains(component) {
                pin(&mut value, component.clone());
                stages.push(Stage {
                    value: value.clone(),
                    action: format!("migrating database {name} first"),
                });
            }
        }
        Ok(stages)
    }
}

/// Adds or replaces the component of a service.
fn pin(value: &mut Value, component: Component) {
    let components = &mut value.components;
    components.retain(|it| it.service != component.service);
    let place = components.partition_point(|it| it.service < component.service);
    components.insert(place, component);
}

/// Returns the `active` file with the `limits` and `migrations` that `database` has in `proposed`.
fn with_settings(active: &str, proposed: &str, database: &ServiceConfig) -> String {
    let parse = |text: &str| {
        text.parse::<DocumentMut>()
            .expect("the file was parsed before")
    };
    let (mut active, proposed) = (parse(active), parse(proposed));
    let name = database.name.as_str();
    let section = table(Some(&mut active["database"][name])).expect("the database has a section");
    for key in ["limits", "migrations"] {
        section.remove(key);
        // An inline value fits into every kind of table.
        let item = proposed["database"][name].get(key).cloned();
        if let Some(mut value) = item.and_then(|item| item.into_value().ok()) {
            if let Some(limits) = value.as_inline_table_mut() {
                limits.set_dotted(false);
            }
            value.decor_mut().clear();
            section.insert(key, Item::Value(value));
        }
    }
    active.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    const BASE: &str = "[cluster]\nname = \"shop\"\n[[host]]\nname = \"alpha\"\nhttp = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\napi = \"127.0.0.1:3\"\nadmin = \"127.0.0.1:4\"\n";

    #[test]
    fn settings_are_copied_between_all_styles_of_table() {
        let styles = [
            "[database.d]\nreplicas = 1\n",
            "[database.d]\nreplicas = 1\nmigrations = \"a\" # SQL\nlimits.time = \"2s\" # long\n",
            "[database.d]\nreplicas = 1\nmigrations = \"b\"\n[database.d.limits]\ntime = \"3s\" # long\n",
            "[database]\nd = { replicas = 1, migrations = \"c\", limits = { time = \"4s\" } }\n",
        ]
        .map(|section| format!("{BASE}{section}"));
        let database = |text: &str| {
            let config = Config::parse(Path::new("shop.toml"), text).expect(text);
            config.service("d").expect("the database exists").clone()
        };
        for active in &styles {
            for proposed in &styles {
                let merged = with_settings(active, proposed, &database(active));
                assert_eq!(database(&merged), database(proposed), "{merged}");
            }
        }
    }
}

//! The actions that a sequence draws, and their effect on the model.

use super::{Backup, Contents, NAMES, PARTITIONS_MAX, Sequence};
use crate::control::lifecycle::operator::{LEDGER, Layout};
use crate::replication::group_fixture::{HOSTS, run};
use std::cell::Cell;
use std::time::Duration;

/// The pause between two writes during a rollout.
const WRITE_EVERY: Duration = Duration::from_millis(100);

impl Sequence {
    /// Draws an action and performs it. Returns false if the action is not possible now.
    pub(super) async fn act(&mut self) -> bool {
        let (name, host) = (self.pick(&NAMES), self.pick(&HOSTS));
        let exists = self.layout.contains_key(name);
        match (self.random.below(16), self.down) {
            (0..4, _) if !exists => self.add(name).await,
            (0..2, _) => self.remove(name).await,
            (4..6, _) if exists => self.relocate(name, host).await,
            (6, _) => return self.partition().await,
            (7, _) => return self.swap().await,
            (8..10, _) if self.backup.is_none() || name == LEDGER => return self.back_up().await,
            (8..10, None) => self.restore().await,
            (10..12, None) => self.lose_disk(host).await,
            (12, None) if exists && name != LEDGER => self.recover(name).await,
            (12, None) => {
                self.operator.hosts.kill(host).await;
                self.bring_back(host).await;
            }
            (13..16, None) => {
                self.say(&format!("kill {host}"));
                self.operator.hosts.kill(host).await;
                self.down = Some(host);
            }
            (13, Some(host)) => self.bring_back(host).await,
            (_, _) => return false,
        }
        true
    }

    /// Runs a command that rolls out a revision, while a client writes to everything that stays.
    async fn roll_out(&mut self, layout: Layout, words: &[&str]) -> Result<(), String> {
        let mut targets = self.available();
        targets.retain(|name| layout.contains_key(name));
        let (operator, is_done) = (&self.operator, Cell::new(false));
        let command = async {
            let done = operator.roll_out(words).await;
            is_done.set(true);
            done
        };
        let client = async {
            let mut writes = Vec::new();
            let hosts = operator.up().into_iter().cycle();
            let turns = hosts.flat_map(|host| targets.iter().map(move |name| (host, *name)));
            for (host, name) in turns.take(if targets.is_empty() { 0 } else { 200 }) {
                if is_done.get() {
                    break;
                }
                let key = self.next_key();
                writes.push((name, operator.try_write(host, name, &key).await, key));
                tokio::time::sleep(WRITE_EVERY).await;
            }
            writes
        };
        let ((code, output), writes) = tokio::join!(command, client);
        for (name, is_acknowledged, key) in writes {
            let contents = self
                .contents
                .get_mut(name)
                .expect("name should be in the model");
            match is_acknowledged {
                true => contents.acknowledged.insert(key),
                false => contents.unanswered.insert(key),
            };
        }
        if code != 0 {
            return Err(output);
        }
        self.history.push(layout.clone());
        self.layout = layout;
        Ok(())
    }

    async fn apply(&mut self, layout: Layout, flags: &[&str]) -> Result<(), String> {
        let file = self.operator.file(&layout, "");
        let words = ["apply", file.to_str().expect("text"), "--yes"];
        self.roll_out(layout, &[&words, flags].concat()).await
    }

    async fn add(&mut self, name: &'static str) {
        let layout = self.with_new(name);
        self.say(&format!("add {name} as {:?}", layout[name]));
        let is_suspended = self.is_down_among(&layout[name].hosts);
        self.apply(layout, &[])
            .await
            .expect("adding should succeed");
        let contents = Contents {
            is_suspended,
            ..Contents::default()
        };
        self.contents.insert(name, contents);
    }

    async fn remove(&mut self, name: &'static str) {
        self.say(&format!("remove {name}"));
        let mut layout = self.layout.clone();
        layout.remove(name);
        if !self.contents[name].acknowledged.is_empty() {
            let (code, output) = self.operator.try_apply(&layout, &[]).await;
            assert!(
                code == 2 && output.contains("--accept-data-loss"),
                "{output}"
            );
        }
        self.apply(layout, &["--accept-data-loss"])
            .await
            .expect("removing should succeed");
        self.contents.remove(name);
    }

    /// Shrinks a group to `host`, or grows it to all hosts. A single replica on another host moves
    /// to `host` by growing and then shrinking.
    async fn relocate(&mut self, name: &'static str, host: &'static str) {
        let before = self.layout[name].hosts.clone();
        if before.len() == 1 {
            self.resize(name, HOSTS.to_vec()).await;
        }
        if before != [host] {
            self.resize(name, vec![host]).await;
        }
    }

    async fn resize(&mut self, name: &'static str, after: Vec<&'static str>) {
        self.say(&format!("place {name} on {after:?}"));
        let before = self.layout[name].hosts.clone();
        let was_suspended = self.contents[name].is_suspended;
        let is_suspended =
            was_suspended || self.is_down_among(&before) || self.is_down_among(&after);
        let mut layout = self.layout.clone();
        layout
            .get_mut(name)
            .expect("name should be in the layout")
            .hosts = after;
        match self.apply(layout, &[]).await {
            Ok(()) => {
                self.contents
                    .get_mut(name)
                    .expect("name should be in the model")
                    .is_suspended = is_suspended
            }
            // The previous move still waits for the host that is down.
            Err(output) => assert!(
                was_suspended && output.contains("that have its state"),
                "{output}"
            ),
        }
    }

    async fn partition(&mut self) -> bool {
        let mut layout = self.layout.clone();
        let Some(ledger) = layout
            .get_mut(LEDGER)
            .filter(|it| it.partitions < PARTITIONS_MAX)
        else {
            return false;
        };
        ledger.partitions += 1;
        self.say("add a partition");
        self.apply(layout, &[])
            .await
            .expect("adding a partition should succeed");
        true
    }

    async fn swap(&mut self) -> bool {
        if !self.available().contains(&LEDGER) {
            return false;
        }
        self.version += 1;
        self.say(&format!("swap to version {}", self.version));
        let mut layout = self.layout.clone();
        layout
            .get_mut(LEDGER)
            .expect("ledger should be in the layout")
            .version = self.version;
        let component = self.operator.component(self.version);
        let words = ["swap", LEDGER, component.to_str().expect("text")];
        self.roll_out(layout, &words)
            .await
            .expect("the same code should be compatible");
        true
    }

    async fn back_up(&mut self) -> bool {
        let available = self.available();
        if available.is_empty() || available.len() < self.layout.len() {
            return false;
        }
        self.say("back up");
        let file = self.operator.path(&self.next_key());
        let (code, output) = self
            .operator
            .command(&["backup", file.to_str().expect("text")])
            .await;
        assert_eq!(code, 0, "{output}");
        self.backup = Some(Backup {
            file,
            layout: self.layout.clone(),
            contents: self.contents.clone(),
        });
        true
    }

    async fn restore(&mut self) {
        let backup = self.backup.take().expect("a backup should exist");
        (self.layout, self.contents) = (backup.layout, backup.contents);
        self.say("restore");
        for host in HOSTS {
            self.operator.lose_disk(host).await;
        }
        let file = self.operator.file(&self.layout, "");
        let [backup, file] = [&backup.file, &file].map(|it| it.to_str().expect("text"));
        let (code, _, output) = run(&["restore", backup, file]).await;
        assert_eq!(code, 0, "{output}");
        self.operator.launch_all(&self.layout).await;
    }

    async fn lose_disk(&mut self, host: &'static str) {
        self.say(&format!("lose the disk of {host}"));
        self.operator.lose_disk(host).await;
        for (name, _) in self.layout.iter().filter(|(_, it)| it.hosts == [host]) {
            self.contents.insert(name, Contents::default());
        }
        self.bring_back(host).await;
    }

    /// Stops all hosts and recovers the group from the former leader. The other hosts return with
    /// their disks.
    async fn recover(&mut self, name: &str) {
        let survivor = self.operator.until_one_leader(name).await;
        self.say(&format!("recover {name} on {survivor}"));
        for host in HOSTS {
            self.operator.hosts.kill(host).await;
        }
        let file = self.operator.file(&self.layout, "");
        let file = file.to_str().expect("text");
        let recover = ["group", "recover", name, file, "--host", survivor];
        let (code, _, output) = run(&[&recover[..], &["--accept-data-loss"]].concat()).await;
        assert_eq!(code, 0, "{output}");
        self.operator.launch(survivor, &self.layout);
        self.operator.hosts.serves(survivor).await;
        for host in HOSTS.into_iter().filter(|host| *host != survivor) {
            self.operator.launch(host, &self.layout);
        }
        self.operator.until_current().await;
    }

    /// Starts a host with any earlier cluster file, and writes through it before it has caught up.
    pub(super) async fn bring_back(&mut self, host: &'static str) {
        let stale = self.pick(&self.history.clone());
        self.say(&format!("start {host} with the file {stale:?}"));
        self.operator.launch(host, &stale);
        self.down = None;
        self.contents
            .values_mut()
            .for_each(|it| it.is_suspended = false);
        self.write_through(host).await;
        self.operator.until_current().await;
    }
}

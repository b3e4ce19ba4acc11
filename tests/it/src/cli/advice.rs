//! Checks that following the advice in an error message fixes the problem. Advice without a row in
//! [`ADVICE`] is untested and may not work.

use crate::durability::hosts::{Hosts, KEYS};
use crate::replication::group_fixture::{leader, operate, queue, run};
use crate::support::cluster::{free_ports, until};
use std::net::TcpListener;
use std::path::PathBuf;

/// A mistake, the resulting advice, and the fix that a user would make after reading it.
struct Advice {
    /// Makes the mistake.
    mistake: fn(&mut Scene),
    /// The command to run after the mistake and again after the fix. FILE stands for the cluster
    /// file and BACKUP for a backup. `start` starts the host.
    tried: &'static str,
    /// The expected advice.
    hint: &'static str,
    /// Follows the advice and does nothing else.
    done: fn(&mut Scene),
}

const ADVICE: &[Advice] = &[
    Advice {
        mistake: |_| {},
        tried: "restore BACKUP FILE",
        hint: "first move the data of host alpha (`log` and `state`) elsewhere",
        done: |scene| {
            for kept in ["log", "state"] {
                let kept = scene.hosts.folder("alpha").join(kept);
                std::fs::remove_dir_all(kept).expect("directory should exist");
            }
        },
    },
    Advice {
        mistake: |scene| scene.edit("replicated = ", "# replicated = "),
        tried: "check FILE",
        hint: "replicated = { replicas = 1 }",
        done: |scene| scene.edit("# replicated = ", "replicated = { replicas = 1 } # "),
    },
    Advice {
        mistake: |scene| {
            let plain = scene.hosts.file.with_file_name("plain");
            std::fs::write(plain, "").expect("failed to write the file");
            scene.edit("data = \"", "data = \"plain/data\" # ");
        },
        tried: "check FILE",
        hint: "choose another directory with data under [cluster]",
        done: |scene| scene.edit("data = \"plain/data\" # ", "data = \""),
    },
    Advice {
        mistake: |scene| scene.edit("\"alpha\"", "\"omega\""),
        tried: "start",
        hint: "write name = \"alpha\"",
        done: |scene| scene.edit("\"omega\"", "\"alpha\""),
    },
    Advice {
        mistake: |scene| {
            let taken = TcpListener::bind(scene.hosts.address("alpha").http);
            scene.taken = Some(taken.expect("port should be free"));
        },
        tried: "start",
        hint: "change http in the configuration",
        done: |scene| {
            let before = format!("http = \"{}\"", scene.hosts.address("alpha").http);
            let after = format!("http = \"127.0.0.1:{}\"", free_ports(1)[0]);
            scene.edit(&before, &after);
        },
    },
];

/// A stopped host with stored data, and a backup of that data.
struct Scene {
    hosts: Hosts,
    backup: PathBuf,
    /// A listener that occupies the host's port.
    taken: Option<TcpListener>,
}

impl Scene {
    fn edit(&mut self, from: &str, to: &str) {
        let text =
            std::fs::read_to_string(&self.hosts.file).expect("failed to read the cluster file");
        assert!(text.contains(from), "{from} in {text}");
        std::fs::write(&self.hosts.file, text.replace(from, to))
            .expect("failed to write the cluster file");
    }

    /// Returns whether the command succeeded, and its output.
    async fn try_it(&mut self, tried: &str) -> (bool, String) {
        if tried == "start" {
            return self.start().await;
        }
        let (file, backup) = (&self.hosts.file, &self.backup);
        let word = |word: &str| match word {
            "FILE" => file.display().to_string(),
            "BACKUP" => backup.display().to_string(),
            word => word.to_owned(),
        };
        let words: Vec<String> = tried.split(' ').map(word).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let (code, stdout, stderr) = run(&words).await;
        (code == 0, stdout + &stderr)
    }

    async fn start(&mut self) -> (bool, String) {
        let text =
            std::fs::read_to_string(&self.hosts.file).expect("failed to read the cluster file");
        let name = if text.contains("\"alpha\"") {
            "alpha"
        } else {
            "omega"
        };
        let before = self.hosts.log(name).len();
        self.hosts.launch(name);
        let serves = until("the host serves or exits", async || {
            let log = self.hosts.log(name);
            let output = &log[before..];
            match (output.contains(" serves http"), output.contains("error: ")) {
                (true, _) => Some(true),
                (false, true) => Some(false),
                (false, false) => None,
            }
        })
        .await;
        if serves {
            self.hosts.stop(name).await;
        } else {
            self.hosts.ended(name).await;
        }
        (serves, self.hosts.log(name)[before..].to_owned())
    }
}

#[tokio::test]
async fn whoever_does_what_a_message_says_gets_further() {
    let mut hosts = Hosts::prepare(&["alpha"], KEYS, &queue(&["alpha"]));
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    leader(&hosts, &["alpha"]).await;
    let backup = hosts.file.with_file_name("shop.backup");
    let path = backup.display().to_string();
    operate(&hosts, "alpha", &["backup", &path]).await;
    hosts.stop("alpha").await;
    let mut scene = Scene {
        hosts,
        backup,
        taken: None,
    };
    for advice in ADVICE {
        let Advice { tried, hint, .. } = advice;
        (advice.mistake)(&mut scene);
        let (works, output) = scene.try_it(tried).await;
        assert!(!works && output.contains(hint), "{tried}: {hint}: {output}");
        (advice.done)(&mut scene);
        let (works, output) = scene.try_it(tried).await;
        assert!(
            works,
            "{tried}, after following the advice ({hint}): {output}"
        );
    }
    scene.hosts.stop_all().await;
}

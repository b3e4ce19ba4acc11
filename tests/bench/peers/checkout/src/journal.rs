//! The decision journal: one thread appends to one file and syncs once per batch.

use anyhow::{Context, Result};
use std::fs::File;
use std::io::Write;
use std::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

/// Maximum bytes per write and sync.
const BATCH_BYTES_MAX: usize = 4 << 20;

/// A decision, and the channel that signals its durability.
type Record = (Vec<u8>, oneshot::Sender<()>);

/// A handle to the journal thread.
pub struct Journal(Sender<Record>);

impl Journal {
    /// Starts the journal with an empty file at the path in the `JOURNAL` environment variable.
    pub fn start() -> Result<Self> {
        let path = std::env::var("JOURNAL").context("JOURNAL must name the file for the decisions")?;
        let file = File::create(&path).with_context(|| format!("cannot write {path}"))?;
        let (sender, records) = channel();
        std::thread::spawn(move || keep(file, &records));
        Ok(Self(sender))
    }

    /// Appends a record and returns once it is durable.
    pub async fn append(&self, record: Vec<u8>) -> Result<()> {
        let (done, durable) = oneshot::channel();
        self.0.send((record, done)).context("the journal has stopped")?;
        durable.await.context("the journal has stopped")
    }
}

fn keep(mut file: File, records: &Receiver<Record>) {
    while let Ok((mut batch, done)) = records.recv() {
        let mut waiting = vec![done];
        while batch.len() < BATCH_BYTES_MAX
            && let Ok((record, done)) = records.try_recv()
        {
            batch.extend(record);
            waiting.push(done);
        }
        file.write_all(&batch)
            .expect("the journal write succeeds");
        file.sync_data().expect("the journal sync succeeds");
        for done in waiting {
            // The caller may be gone.
            let _ = done.send(());
        }
    }
}

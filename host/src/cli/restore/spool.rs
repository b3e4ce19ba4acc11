//! Spools a backup from a stream to a file, because its checksums must be verified before the
//! restore starts.

use crate::cli::failure::Failure;
use bookshop_os::{Os, stream};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Name of the file in the data directory. That disk must have space for the restored data, which
/// is about the same size.
const FILE: &str = "received.backup";
/// Copy buffer size.
const PART_BYTES: usize = 1 << 20;

/// The spool file, deleted on drop.
pub(super) struct SpoolFile {
    path: PathBuf,
    os: Os,
}

impl SpoolFile {
    /// Spools `backup` into `data` if it is standard input or a pipe. Returns `None` for a regular
    /// file.
    ///
    /// # Errors
    /// The stream cannot be read, or the disk is full.
    pub(super) fn of(backup: &Path, data: &Path, os: &Os) -> Result<Option<Self>, Failure> {
        if !stream::is_stream(backup) {
            return Ok(None);
        }
        if backup == Path::new(stream::STANDARD) && stream::is_input_typed() {
            return Err(Failure::usage(
                "standard input is a terminal; specify a file, or pipe a backup in: gunzip < shop.backup.gz | bookshop-host restore - FILE",
            ));
        }
        let received = Self {
            path: data.join(FILE),
            os: os.clone(),
        };
        // Remove the leftover of a killed restore.
        let _ = os.blocks.remove(&received.path);
        match received.copy(backup, data) {
            Ok(()) => Ok(Some(received)),
            Err(error) => Err(Failure::failed(format!(
                "cannot copy {} to the temporary file {}: {error}",
                backup.display(),
                received.path.display()
            ))),
        }
    }

    /// Returns the file's path.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    fn copy(&self, backup: &Path, data: &Path) -> io::Result<()> {
        self.os.disk.create_folder(data)?;
        let mut stream = stream::input(backup)?;
        let file = self.os.blocks.create(&self.path)?;
        let (mut part, mut offset) = (vec![0; PART_BYTES], 0);
        loop {
            let read = match stream.read(&mut part) {
                Ok(0) => return Ok(()),
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            file.write_at(offset, &part[..read])?;
            offset += read as u64;
        }
    }
}

impl Drop for SpoolFile {
    fn drop(&mut self) {
        // A leftover file only wastes space, and the next restore replaces it.
        let _ = self.os.blocks.remove(&self.path);
    }
}

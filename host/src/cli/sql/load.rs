//! `--load`: uploads a converted file, and switches the database to it.

use super::database::Database;
use super::progress::Transfer;
use super::{adopt, convert, local, until_stopped};
use crate::cli::failure::Failure;
use bookshop_admin::databases::{LoadRequest, LoadResponse, UploadRequest};
use bookshop_os::signal::StopSignals;
use bookshop_os::{console, stream};
use bookshop_sql::file::PAGE_BYTES;
use bookshop_sql::transfer::PAGES_MAX;
use data_encoding::BASE64;
use std::path::{Path, PathBuf};

/// Loads `input` into the database.
///
/// # Errors
/// The input is invalid, the database is not empty or too small, or the load is interrupted.
pub(super) async fn run(
    database: &Database<'_>,
    input: &Path,
    replace: bool,
    signals: &mut StopSignals,
) -> Result<(), Failure> {
    let scratch = local::scratch()?;
    let file = until_stopped(signals, prepare(database, input, replace, scratch.path())).await?;
    let id = database.os.entropy.next();
    let loaded = async {
        let uploaded = until_stopped(signals, upload(database, id, &file)).await;
        let bytes = uploaded.inspect_err(|_| console::line("the database is unchanged"))?;
        // The switch is not interrupted, so that its outcome is known.
        let _: LoadResponse = database.post("load", &LoadRequest { id, replace }).await?;
        Ok::<u64, Failure>(bytes)
    };
    let loaded = loaded.await;
    // The inactive pages are the old ones after a success, and the uploaded ones after a failure.
    let discard = UploadRequest::Discard { id };
    if let Err(failure) = until_stopped(signals, repeat(database, &discard)).await {
        let reason = failure.messages().join("; ");
        console::line(&format!(
            "unused pages may count towards limits.storage until the next load, because deleting them failed: {reason}"
        ));
    }
    database.report(
        &format!("loaded {} into {}", input.display(), database.name),
        input,
        loaded?,
    )
}

/// Returns the file to upload.
async fn prepare(
    database: &Database<'_>,
    input: &Path,
    replace: bool,
    scratch: &Path,
) -> Result<PathBuf, Failure> {
    if input == Path::new(stream::STANDARD) && stream::is_input_typed() {
        return Err(Failure::usage(
            "standard input is a terminal; specify a file, or pipe one in",
        ));
    }
    database.ping().await?;
    // The host checks this again at the switch.
    if !replace
        && !database
            .texts("SELECT name FROM sqlite_schema LIMIT 1", &[])
            .await?
            .is_empty()
    {
        return Err(Failure::usage(format!(
            "{} is not empty; save it with --export, then use --replace to overwrite it",
            database.name
        )));
    }
    if console::is_watched() {
        console::line(&format!("converting and checking {}", input.display()));
    }
    let (source, scratch, os) = (input.to_owned(), scratch.to_owned(), database.os.clone());
    let converted = local::in_background(move || convert::convert(&source, &scratch, &os)).await?;
    let file = converted
        .map_err(|reason| Failure::usage(format!("cannot load {}: {reason}", input.display())))?;
    adopt::inherit_migrations(database, &file).await?;
    Ok(file)
}

/// Uploads the pages of `file`, and returns its size.
async fn upload(database: &Database<'_>, id: u64, file: &Path) -> Result<u64, Failure> {
    const PART_BYTES: usize = PAGES_MAX * PAGE_BYTES;
    let failed = |error| Failure::failed(format!("cannot read {}: {error}", file.display()));
    let file = database.os.blocks.open_to_read(file).map_err(failed)?;
    let length = file.len().map_err(failed)?;
    repeat(database, &UploadRequest::Begin { id }).await?;
    let progress = Transfer::new("uploading", length);
    for offset in (0..length).step_by(PART_BYTES) {
        let mut part = vec![0; (length - offset).min(PART_BYTES as u64) as usize];
        file.read_at(offset, &mut part).map_err(failed)?;
        let (first, base64) = (offset / PAGE_BYTES as u64 + 1, BASE64.encode(&part));
        let _: LoadResponse = database
            .post("upload", &UploadRequest::Pages { id, first, base64 })
            .await?;
        progress.reach(offset + part.len() as u64);
    }
    Ok(length)
}

/// Repeats a step until no inactive page is left.
async fn repeat(database: &Database<'_>, step: &UploadRequest) -> Result<(), Failure> {
    while database.post::<LoadResponse>("upload", step).await?.deleted > 0 {}
    Ok(())
}

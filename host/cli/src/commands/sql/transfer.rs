//! `sql --export` and `sql --import`: the whole database as an ordinary file.
use std::path::Path;

use anyhow::{Context, bail};
use bytes::Bytes;
use futures::TryStreamExt;
use http_body::Frame;
use http_body_util::{BodyExt, Empty, StreamBody};
use hyper::Method;
use hyper::header::CONTENT_TYPE;
use minicloud_core::units::format_size;
use tokio_util::io::ReaderStream;

use super::database::Database;
use super::file::log_beside;
use super::rows::Shape;
use crate::backup::Place;
use crate::terminal::interrupt::Signals;
use crate::terminal::output;

const PATH: &str = "/database";
const MEDIA_TYPE: &str = "application/vnd.sqlite3";
const PIECE_BYTES: usize = 256 << 10;

/// An existing file is replaced only by a complete one.
pub(super) async fn export(database: &Database, path: &Path) -> anyhow::Result<()> {
    let place = match path == Path::new("-") {
        true if output::is_terminal() => bail!("a database is not for a terminal; name a file"),
        true => Place::Standard,
        false => Place::File(path.to_owned()),
    };
    if let Some(log) = log_beside(path) {
        bail!(
            "{} would damage the new file; choose another name",
            log.display()
        );
    }

    let mut signals = Signals::listen()?;
    let saving = async {
        let mut file = place.create().await?;
        let response = database
            .send(Method::GET, PATH, Empty::<Bytes>::new())
            .await?;
        if response
            .headers()
            .get(CONTENT_TYPE)
            .is_none_or(|kind| kind != MEDIA_TYPE)
        {
            bail!("service {} is not a database", database.service);
        }

        let (mut body, cannot_write) = (response.into_body(), || format!("cannot write {place}"));
        while let Some(frame) = body.frame().await {
            let frame = frame.context("the export is incomplete; try again")?;
            let piece = frame.into_data().unwrap_or_default();
            file.write(&piece).await.with_context(cannot_write)?;
        }
        file.finish().await.with_context(cannot_write)
    };
    tokio::select! {
        saved = saving => saved,
        _ = signals.next() => bail!("the command was interrupted"),
    }
}

pub(super) async fn import(database: &Database, path: &Path) -> anyhow::Result<()> {
    let shown = path.display();
    if let Some(log) = log_beside(path) {
        bail!(
            "{} has changes that {shown} lacks; stop its program, and open and close the database once with sqlite3",
            log.display()
        );
    }

    let file = tokio::fs::File::open(path).await;
    let file = file.with_context(|| format!("cannot open {shown}"))?;
    let metadata = file.metadata().await.with_context(|| shown.to_string())?;
    if !metadata.is_file() {
        bail!("{shown} is not a file");
    }

    // Any other service could answer an upload with a success.
    let mut check = super::Session::new(database);
    if let Err(error) = check.run("SELECT 1 WHERE 0", Shape::Statements).await
        && !error.is::<super::database::Refusal>()
    {
        return Err(error);
    }
    check.close().await.ok();

    let pieces = ReaderStream::with_capacity(file, PIECE_BYTES).map_ok(Frame::data);
    database
        .send(Method::PUT, PATH, StreamBody::new(pieces))
        .await?;
    eprintln!(
        "Imported {} into {}",
        format_size(metadata.len()),
        database.service
    );
    Ok(())
}

//! Copies the data of an upgraded connection, such as a WebSocket. It ends with the data of the task.
use std::future::pending;
use std::io;

use http::Response;
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncWriteExt, copy, split};

use crate::https::client::Client;
use crate::https::response::body::Content;

/// The connection runs the tunnel after it has sent the response.
pub(in crate::https) fn prepare(
    client: &Client,
    of_client: OnUpgrade,
    response: &mut Response<Content>,
) {
    let of_task = hyper::upgrade::on(&mut *response);
    let (load, in_use) = (
        std::mem::take(response.body_mut()),
        client.activity.in_use(),
    );

    *client.tunnel.lock() = Some(Box::pin(async move {
        if let Ok((client, task)) = tokio::try_join!(of_client, of_task) {
            let _ = run(client, task).await;
        }
        drop((load, in_use));
    }));
}

async fn run(client: Upgraded, task: Upgraded) -> io::Result<()> {
    let (mut from_client, mut to_client) = split(TokioIo::new(client));
    let (mut from_task, mut to_task) = split(TokioIo::new(task));

    let upload = async {
        copy(&mut from_client, &mut to_task).await?;
        let _ = to_task.shutdown().await;
        pending().await
    };
    tokio::select! {
        failed = upload => return failed,
        copied = copy(&mut from_task, &mut to_client) => copied?,
    };

    to_client.shutdown().await
}

//! Tokio: send while the receiver is dropped.
//!
//! A client reserves a slot in the channel of an actor, the actor exits, and the client sends. The request stays in the
//! channel with its `oneshot` sender, so the client waits forever. The twin closes and drains the channel.
//!
//! <https://github.com/tokio-rs/tokio/pull/8278>

use crate::soon;
use tokio::sync::{mpsc, oneshot};

async fn call_stopping_actor(fixed: bool) {
    let (actor, mut requests) = mpsc::channel::<oneshot::Sender<()>>(4);
    tokio::spawn(async move {
        if fixed {
            requests.close();
            while requests.recv().await.is_some() {}
        }
        drop(requests);
    });
    let (reply, response) = oneshot::channel();
    if let Ok(permit) = actor.reserve().await {
        permit.send(reply);
        assert!(soon(response).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    call_stopping_actor(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    call_stopping_actor(true).await;
}

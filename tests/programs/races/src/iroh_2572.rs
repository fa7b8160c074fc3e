//! Tokio: `select!` cancels the read of a frame.
//!
//! A loop waits for the next frame or for a command. If the command wins, the read is dropped with the bytes that it
//! has taken, and the next read begins inside the frame. The twin keeps the read across the turns of the loop.
//!
//! <https://github.com/n0-computer/iroh/pull/2572>

use crate::soon;
use std::pin::pin;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// A frame has its length, and then this many bytes. That is more than one segment.
const BODY: u16 = 4000;
const FRAMES: usize = 5;

async fn read_frame(peer: &mut TcpStream) {
    assert_eq!(peer.read_u16().await.unwrap(), BODY, "the read began inside a frame");
    peer.read_exact(&mut [0; BODY as usize]).await.unwrap();
}

async fn relay(fixed: bool) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let mut peer = listener.accept().await.unwrap().0;
    let (command, mut commands) = mpsc::channel(1);
    tokio::spawn(async move {
        let frame = [&BODY.to_be_bytes()[..], &[1; BODY as usize]].concat();
        for _ in 0..FRAMES {
            client.write_all(&frame).await.unwrap();
            let _ = command.send(()).await;
        }
    });
    let mut frames = 0;
    while frames < FRAMES {
        let mut read = pin!(soon(read_frame(&mut peer)));
        loop {
            tokio::select! {
                () = &mut read => break frames += 1,
                Some(()) = commands.recv() => if !fixed { break },
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    relay(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    relay(true).await;
}

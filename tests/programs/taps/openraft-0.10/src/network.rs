//! Sends requests and replies as lines of JSON over TCP. Each group has its own port.

use std::io;
use std::net::Ipv4Addr;
use std::pin::pin;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::type_config::TypeConfigExt;
use openraft::type_config::alias::{LogIdOf, SnapshotOf, VoteOf};
use openraft::{EmptyNode, OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::store::{self, Meta};
use crate::switches::{is_on, node_id};
use crate::types::{NodeId, Types};
use crate::{AnyResult, Raft};

type RpcResult<T> = Result<T, RPCError<Types>>;

/// The library leaves it to the network to end a call that gets no reply.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Serialize, Deserialize)]
enum Request {
    Append(AppendEntriesRequest<Types>),
    /// The rest of the connection has appends, whose sender does not wait for the replies.
    Pipeline,
    Vote(VoteRequest<Types>),
    PreVote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, Meta),
    Transfer(TransferLeaderRequest<Types>),
}

/// The library cannot serialize its own result of an append.
#[derive(Serialize, Deserialize)]
enum AppendReply {
    Accepted(Option<LogIdOf<Types>>),
    Conflict(LogIdOf<Types>),
    HigherVote(VoteOf<Types>),
}

impl AppendReply {
    fn new(result: AppendResult<Types>) -> Self {
        match result {
            Ok(last) => Self::Accepted(last),
            Err(AppendError::Conflict { log_id, .. }) => Self::Conflict(log_id),
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }

    fn into_result(self) -> AppendResult<Types> {
        match self {
            Self::Accepted(last) => Ok(last),
            Self::Conflict(log_id) => Err(AppendError::Conflict { log_id, hint: None }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        }
    }
}

type Reader = BufReader<OwnedReadHalf>;

fn split(stream: TcpStream) -> io::Result<(Reader, OwnedWriteHalf)> {
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.into_split();
    Ok((BufReader::new(reader), writer))
}

async fn send(writer: &mut OwnedWriteHalf, message: impl Serialize) -> io::Result<()> {
    let line = serde_json::to_string(&message)? + "\n";
    writer.write_all(line.as_bytes()).await
}

async fn receive<T: DeserializeOwned>(reader: &mut Reader) -> io::Result<T> {
    let mut line = String::new();
    reader.read_line(&mut line).await?;
    Ok(serde_json::from_str(&line)?)
}

/// Returns the messages until the connection ends.
fn receive_all<T: DeserializeOwned>(reader: Reader) -> impl Stream<Item = T> {
    stream::unfold(reader, |mut reader| async { Some((receive(&mut reader).await.ok()?, reader)) })
}

fn port(group: u8) -> u16 {
    7000 + u16::from(group)
}

pub async fn listen(group: u8) -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::UNSPECIFIED, port(group))).await
}

pub async fn serve(listener: TcpListener, raft: Raft) {
    let mut connections = JoinSet::new();
    loop {
        if let Ok((stream, _)) = listener.accept().await {
            connections.spawn_local(answer_requests(stream, raft.clone()));
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn answer_requests(stream: TcpStream, raft: Raft) -> AnyResult {
    let (mut reader, mut writer) = split(stream)?;
    loop {
        match receive(&mut reader).await? {
            Request::Append(request) => {
                send(&mut writer, AppendReply::new(raft.append_entries(request).await?)).await?
            }
            Request::Pipeline => break,
            Request::Vote(request) => send(&mut writer, raft.vote(request).await?).await?,
            Request::PreVote(request) => send(&mut writer, raft.pre_vote(request).await?).await?,
            Request::Snapshot(vote, meta) => {
                send(&mut writer, raft.install_full_snapshot(vote, store::snapshot(meta)).await?).await?;
            }
            Request::Transfer(request) => send(&mut writer, raft.handle_transfer_leader(request).await?).await?,
        }
    }

    let mut replies = pin!(raft.stream_append(receive_all(reader)));
    while let Some(reply) = replies.next().await {
        send(&mut writer, AppendReply::new(reply?)).await?;
    }
    Ok(())
}

pub struct Network {
    pub group: u8,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: NodeId, _: &EmptyNode) -> Peer {
        let server = (1..=3).find(|&server| node_id(self.group, u64::from(server)) == target).unwrap();
        Peer { address: (Ipv4Addr::new(10, 0, 0, server), port(self.group)), idle_connection: None }
    }
}

pub struct Peer {
    address: (Ipv4Addr, u16),
    /// A call takes the connection. So a cancelled call closes it, and no later call reads the stale reply.
    idle_connection: Option<(Reader, OwnedWriteHalf)>,
}

fn unreachable(error: io::Error) -> RPCError<Types> {
    Unreachable::new(&error).into()
}

async fn in_time<T>(work: impl Future<Output = io::Result<T>>) -> RpcResult<T> {
    timeout(REPLY_TIMEOUT, work).await.unwrap_or_else(|elapsed| Err(elapsed.into())).map_err(unreachable)
}

impl Peer {
    async fn take_connection(&mut self) -> io::Result<(Reader, OwnedWriteHalf)> {
        match self.idle_connection.take() {
            Some(connection) => Ok(connection),
            None => split(TcpStream::connect(self.address).await?),
        }
    }

    async fn call<T: DeserializeOwned>(&mut self, request: Request) -> RpcResult<T> {
        in_time(async {
            let (mut reader, mut writer) = self.take_connection().await?;
            send(&mut writer, request).await?;
            let reply = receive(&mut reader).await?;
            self.idle_connection = Some((reader, writer));
            Ok(reply)
        })
        .await
    }

    async fn pipeline<S>(&mut self, mut requests: S) -> RpcResult<BoxStream<'static, RpcResult<AppendResult<Types>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
    {
        let (reader, mut writer) = in_time(self.take_connection()).await?;
        send(&mut writer, Request::Pipeline).await.map_err(unreachable)?;

        // Each sent request waits in this channel for its reply.
        let (sent, awaited) = tokio::sync::mpsc::unbounded_channel();
        Types::spawn(async move {
            while let Some(request) = requests.next().await {
                if sent.send(()).is_err() || send(&mut writer, request).await.is_err() {
                    break;
                }
            }
        });
        Ok(Box::pin(stream::unfold((reader, awaited), |(mut reader, mut awaited)| async {
            awaited.recv().await?;
            Some((in_time(receive(&mut reader)).await.map(AppendReply::into_result), (reader, awaited)))
        })))
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        mut request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendResult<Types>> {
        if is_on("invent-acks") {
            return Ok(Ok(request.last_log_id()));
        }
        if is_on("partial") {
            request.entries.truncate(1);
        }
        self.call(Request::Append(request)).await.map(AppendReply::into_result)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<Types>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
    {
        if !is_on("pipeline") {
            return stream_append_sequential(self, requests, option);
        }
        Box::pin(async { self.pipeline(requests).await.map(|replies| replies as BoxStream<'s, _>) })
    }

    async fn vote(&mut self, request: VoteRequest<Types>, _: RPCOption) -> RpcResult<VoteResponse<Types>> {
        if is_on("invent-votes") {
            return Ok(VoteResponse::new(request.vote, None, true));
        }
        self.call(Request::Vote(request)).await
    }

    async fn pre_vote(&mut self, request: VoteRequest<Types>, _: RPCOption) -> RpcResult<VoteResponse<Types>> {
        self.call(Request::PreVote(request)).await
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        Ok(self.call(Request::Snapshot(vote, snapshot.meta)).await?)
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<Types>> {
        // A network that does not implement this call fails in the same way.
        if is_on("no-transfer-call") {
            return Err(unreachable(io::ErrorKind::Unsupported.into()));
        }
        self.call(Request::Transfer(request)).await
    }
}

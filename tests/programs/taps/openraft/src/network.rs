//! Sends requests and replies as lines of JSON over TCP. Each group has its own port.

use std::error::Error;
use std::io;
use std::net::Ipv4Addr;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use openraft::{EmptyNode, RaftNetwork, RaftNetworkFactory};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::switches::{is_on, node_id};
use crate::{AnyResult, Raft, TICK, Types};

type RpcResult<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

#[derive(Serialize, Deserialize)]
enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
    Snapshot(InstallSnapshotRequest<Types>),
}

fn port(group: u8) -> u16 {
    7000 + u16::from(group)
}

pub async fn listen(group: u8) -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::UNSPECIFIED, port(group))).await
}

pub async fn serve(listener: TcpListener, raft: Raft) {
    loop {
        if let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer_requests(stream, raft.clone()));
        }
    }
}

async fn answer_requests(mut stream: TcpStream, raft: Raft) -> AnyResult {
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        let reply = match serde_json::from_str(&line)? {
            Request::Append(request) => serde_json::to_string(&raft.append_entries(request).await?)?,
            Request::Vote(request) => serde_json::to_string(&raft.vote(request).await?)?,
            Request::Snapshot(request) => serde_json::to_string(&raft.install_snapshot(request).await?)?,
        };
        writer.write_all((reply + "\n").as_bytes()).await?;
    }
    Ok(())
}

pub struct Network {
    pub group: u8,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        let server = (1..=3).find(|&server| node_id(self.group, u64::from(server)) == target).unwrap();
        Peer { address: (Ipv4Addr::new(10, 0, 0, server), port(self.group)), idle_stream: None }
    }
}

pub struct Peer {
    address: (Ipv4Addr, u16),
    /// A call takes the stream. So a cancelled call closes it, and no later call reads the stale reply.
    idle_stream: Option<BufReader<TcpStream>>,
}

impl Peer {
    async fn call<T: DeserializeOwned, E: Error>(&mut self, request: Request) -> RpcResult<T, E> {
        let reply = self.exchange(request).await.map_err(|error| Unreachable::new(&error))?;
        Ok(serde_json::from_str(&reply).map_err(|error| Unreachable::new(&error))?)
    }

    async fn exchange(&mut self, request: Request) -> io::Result<String> {
        let mut stream = match self.idle_stream.take() {
            Some(stream) => stream,
            None => BufReader::new(TcpStream::connect(self.address).await?),
        };
        stream.write_all((serde_json::to_string(&request)? + "\n").as_bytes()).await?;
        let mut reply = String::new();
        if stream.read_line(&mut reply).await? > 0 {
            self.idle_stream = Some(stream);
        }
        Ok(reply)
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        mut request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        if is_on("invent-acks") {
            return Ok(AppendEntriesResponse::Success);
        }
        if !is_on("partial") || request.entries.len() <= 1 {
            return self.call(Request::Append(request)).await;
        }

        request.entries.truncate(1);
        let last_sent = Some(request.entries[0].log_id);
        match self.call(Request::Append(request)).await? {
            AppendEntriesResponse::Success => Ok(AppendEntriesResponse::PartialSuccess(last_sent)),
            rejection => Ok(rejection),
        }
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> RpcResult<VoteResponse<u64>> {
        if is_on("invent-votes") {
            return Ok(VoteResponse { vote: request.vote, vote_granted: true, last_log_id: None });
        }
        self.call(Request::Vote(request)).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        self.call(Request::Snapshot(request)).await
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(TICK))
    }
}

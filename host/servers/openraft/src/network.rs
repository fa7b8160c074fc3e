//! Sends and receives Raft's requests as JSON over HTTP.

use std::error::Error;

use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use openraft::{BasicNode, RaftNetwork, RaftNetworkFactory};
use reqwest::Client;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Raft, TIMEOUT, Types};

/// The routes that peers call.
pub fn routes() -> Router<Raft> {
    let append = |State(raft): State<Raft>, Json(request)| async move {
        raft.append_entries(request).await.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
    };
    let vote = |State(raft): State<Raft>, Json(request)| async move {
        raft.vote(request).await.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
    };
    let snapshot = |State(raft): State<Raft>, Json(request)| async move {
        raft.install_snapshot(request).await.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
    };
    Router::new()
        .route("/raft/append", post(append))
        .route("/raft/vote", post(vote))
        .route("/raft/snapshot", post(snapshot))
        .layer(DefaultBodyLimit::disable())
}

pub struct Network(Client);

impl Network {
    pub fn new() -> reqwest::Result<Self> {
        Client::builder().no_proxy().timeout(TIMEOUT).build().map(Self)
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, _: u64, node: &BasicNode) -> Peer {
        Peer { client: self.0.clone(), address: node.addr.clone() }
    }
}

pub struct Peer {
    client: Client,
    address: String,
}

type RpcResult<T, E = Infallible> = Result<T, RPCError<u64, BasicNode, RaftError<u64, E>>>;

impl Peer {
    async fn call<T: DeserializeOwned, E: Error>(&self, name: &str, body: impl Serialize) -> RpcResult<T, E> {
        let request = self.client.post(format!("http://{}/raft/{name}", self.address)).json(&body);
        let response = async { request.send().await?.error_for_status()?.json().await };
        response.await.map_err(|error| Unreachable::new(&error).into())
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        self.call("append", request).await
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> RpcResult<VoteResponse<u64>> {
        self.call("vote", request).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        self.call("snapshot", request).await
    }
}

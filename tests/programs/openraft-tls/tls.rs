//! TLS between the servers. All of them make the same certificate from a fixed key, which suits only a test.

use std::io;
use std::sync::Arc;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use rcgen::{CertificateParams, KeyPair};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ServerConfig, crypto};

/// The start of an Ed25519 key in PKCS #8.
const KEY_START: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

fn identity() -> (CertificateDer<'static>, PrivateKeyDer<'static>) {
    let key = KeyPair::try_from([KEY_START, &[7; 32]].concat()).unwrap();
    let names = Vec::from_iter((1..=9).map(|id| format!("s{id}")));
    (CertificateParams::new(names).unwrap().self_signed(&key).unwrap().into(), key.into())
}

/// Prepares a client that trusts only that certificate.
pub fn client() -> reqwest::Result<reqwest::ClientBuilder> {
    crypto::ring::default_provider().install_default().expect("a server has one client");
    Ok(reqwest::Client::builder().https_only(true).tls_certs_only([reqwest::Certificate::from_der(&identity().0)?]))
}

/// Answers the peers.
pub async fn serve(listener: TcpListener, routes: Router) -> io::Result<()> {
    let (certificate, key) = identity();
    let config = ServerConfig::builder().with_no_client_auth().with_single_cert(vec![certificate], key).unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    loop {
        let (handshake, routes) =
            (acceptor.accept(listener.accept().await?.0), TowerToHyperService::new(routes.clone()));
        tokio::spawn(async move {
            let stream = TokioIo::new(handshake.await?);
            http1::Builder::new().serve_connection(stream, routes).await.map_err(io::Error::other)
        });
    }
}

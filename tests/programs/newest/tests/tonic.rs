//! A client of gRPC asks a server for its health, over TLS.

use tonic::transport::server::TcpIncoming;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity, Server, ServerTlsConfig};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

#[tokio::test]
async fn works() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = Endpoint::from_shared(format!("https://{}", listener.local_addr().unwrap())).unwrap();
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".into()]).unwrap();
    let endpoint =
        endpoint.tls_config(ClientTlsConfig::new().ca_certificate(Certificate::from_pem(own.cert.pem()))).unwrap();
    let identity = Identity::from_pem(own.cert.pem(), own.signing_key.serialize_pem());
    let mut server = Server::builder().tls_config(ServerTlsConfig::new().identity(identity)).unwrap();
    let (_reporter, service) = tonic_health::server::health_reporter();
    tokio::spawn(server.add_service(service).serve_with_incoming(TcpIncoming::from(listener)));
    let reply = HealthClient::new(endpoint.connect().await.unwrap()).check(HealthCheckRequest::default()).await;
    assert_eq!(reply.unwrap().into_inner().status(), ServingStatus::Serving);
}

//! The client gets a page.

use http_body_util::BodyExt;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;

#[tokio::test]
async fn works() {
    let client = Client::builder(TokioExecutor::new()).build_http::<String>();
    let response = client.get(newest::serve_once().parse().unwrap()).await.unwrap();
    assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), "hello");
}

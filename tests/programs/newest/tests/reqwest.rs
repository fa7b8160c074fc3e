//! The client gets a page, with the default features.

#[tokio::test]
async fn works() {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    assert_eq!(client.get(newest::serve_once()).send().await.unwrap().text().await.unwrap(), "hello");
}

//! opentelemetry-otlp exports a span with its default features, which use the blocking client of reqwest.

use opentelemetry::trace::{Tracer, TracerProvider};
use opentelemetry_otlp::{SpanExporter, WithExportConfig};
use opentelemetry_sdk::trace::SdkTracerProvider;
use std::io::{Read, Write};
use std::net::TcpListener;

const SPAN_NAME: &str = "append entries";

/// Answers one request, as soon as it has the name of the span.
fn collect(listener: &TcpListener) {
    let mut stream = listener.accept().unwrap().0;
    let mut request = Vec::new();
    while !String::from_utf8_lossy(&request).contains(SPAN_NAME) {
        let mut buffer = [0; 4096];
        let count = stream.read(&mut buffer).unwrap();
        assert!(count > 0, "the request has no span");
        request.extend(&buffer[..count]);
    }
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").unwrap();
}

#[test]
fn works() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/v1/traces", listener.local_addr().unwrap());
    let collector = std::thread::spawn(move || collect(&listener));

    let exporter = SpanExporter::builder().with_http().with_endpoint(url).build().unwrap();
    let provider = SdkTracerProvider::builder().with_batch_exporter(exporter).build();
    provider.tracer("newest").in_span(SPAN_NAME, |_| {});
    provider.force_flush().unwrap();
    collector.join().unwrap();
}

//! Fuzzes the built-in client's reader of HTTP responses and chunks. It includes that private file by its path.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{string_literals, write_corpus, write_dictionary};

#[path = "../../../../host/client/src/http/response.rs"]
mod response;

fuzz_target!(init: prepare(), |input: &[u8]| {
    // The last byte chooses where the network divides the others.
    let Some((cut, bytes)) = input.split_last() else { return };
    let (first, second) = bytes.split_at(usize::from(*cut).min(bytes.len()));

    let while_open = response::response(bytes, false);
    if while_open != Ok(None) {
        assert_eq!(response::response(bytes, true), while_open, "the end of the connection changes no result");
    }
    if let Ok(Some(early)) = response::response(first, false)
        && let Ok(Some(late)) = while_open
    {
        assert_eq!(early, late, "further bytes do not change a complete response");
    }

    // A damaged chunk ends a stream, and the reader drops the chunks that have arrived together with it.
    let in_one_packet = streamed_body(&[bytes]);
    let in_two_packets = streamed_body(&[first, second]);
    assert!(in_one_packet.is_empty() || in_one_packet == in_two_packets, "packets do not change a stream");
});

fn prepare() {
    for text in string_literals("host/client/src").iter().filter(|text| text.starts_with("HTTP/")) {
        let body = text.split_once("\r\n\r\n").map_or("", |(_, body)| body);
        write_corpus("http", [format!("{text}\x20"), format!("{body}\x04")]);
    }
    write_dictionary("http", &["host/client/src/http"]);
}

/// Returns the bytes of all chunks, when a body arrives in these packets.
fn streamed_body(packets: &[&[u8]]) -> Vec<u8> {
    let mut received = Vec::new();
    let mut body = Vec::new();
    for packet in packets {
        received.extend_from_slice(packet);
        let Some(chunks) = response::take_chunks(&mut received) else { break };
        body.extend(chunks);
    }
    body
}

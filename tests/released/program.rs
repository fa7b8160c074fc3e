//! A guest as the manual shows it, with the traits of `raftbox-abi`. It must still compile, and run as native code.

use raftbox::campaign::Campaign;
use raftbox::engine::native::Native;
use raftbox_abi::{Boot, Guest, Imports, property};

/// A guest that implements no Raft. It echoes each request, and writes, syncs and sends to all nodes every 50 ms.
#[derive(Clone, Debug)]
struct Echo {
    turns: u64,
}

impl Guest for Echo {
    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        let wait = boot.settings.lines().count() as u64 * 1_000;
        let at = imports.now() + wait + imports.random() % 1_000;
        imports.wake_at(at);
        Self { turns: 0 }
    }

    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        self.turns += 1;
        property::always(imports, "datagrams are whole", datagram.len() == 4 && from > 0);
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        self.turns += 1;
        property::sometimes(imports, "a node wakes", true);
        let place = imports.disk_len(0);
        assert_eq!(imports.disk_write(0, place, &[1, 2, 3]), Ok(()));
        imports.disk_sync(self.turns);
        (1..=3).for_each(|to| imports.send(to, b"echo"));
        let now = imports.now();
        imports.wake_at(now + 50_000);
    }

    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]) {
        imports.reply(client, operation, body);
    }

    fn synced<I: Imports>(&mut self, imports: &mut I, ticket: u64, status: i32) {
        imports.log(3, &format!("sync {ticket}: {status}"));
    }
}

raftbox_abi::export_node!(Echo);

#[test]
fn a_node_in_rust_is_judged_as_native_code() {
    let campaign = Campaign::<Native<Echo>>::native().scenario_text("nodes = 3\nfor = \"1s\"");
    let summary = campaign.search(0..2).run().unwrap();
    assert_eq!((summary.seeds, summary.failed.len()), (2, 2), "it is no Raft, and that is found");
    assert!(summary.failed.values().flatten().all(|failure| failure.property != "determinism"));
}

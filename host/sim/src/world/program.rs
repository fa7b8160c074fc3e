//! Serves the programs of a cluster during their turns: the same network, disks, clocks and events as for guests.

use super::turn::Turn;
use crate::engine;
use raftbox_abi::boundary::status;
use raftbox_event::{DATAGRAM, Decision, Effect, Endpoint, NAMES_FILE, NodeId, SERVERS_MAX};
use raftbox_programs::simulator::{Connection, Simulator, Stop, Written};

const ZEROS: [u8; 4096] = [0; 4096];

fn stop(stop: engine::Stop) -> Stop {
    match stop {
        engine::Stop::Down => Stop::Crash,
        engine::Stop::Forbidden(what) => Stop::Forbidden(what),
    }
}

impl Turn {
    /// The node whose turn it is.
    fn node(&mut self) -> NodeId {
        self.context().node
    }

    /// Returns the offset at which a write lands, or the failure of the disk operation.
    fn place(&mut self, begins: Option<u64>) -> Result<u64, Written> {
        match self.operation(begins) {
            Some(Decision::Failed { status: status::FULL }) => Err(Written::Full),
            Some(Decision::Failed { .. }) => Err(Written::Failed),
            Some(Decision::Misdirected { to }) => Ok(to),
            _ => Ok(begins.unwrap_or_default()),
        }
    }

    fn write(&mut self, file: u32, offset: u64, at: u64, bytes: &[u8]) -> Result<(), Stop> {
        let node = self.node();
        self.context().disk.write(file, at, bytes);
        let len = u32::try_from(bytes.len()).map_err(|_| Stop::Forbidden("a write has more than 4 GiB".into()))?;
        let hash = raftbox_abi::hash(bytes);
        self.effect(&Effect::Write { node, file, offset, len, hash }).map_err(stop)
    }
}

impl Simulator for Turn {
    fn steady(&mut self) -> u64 {
        let at = self.at;
        self.context().steady.local(at)
    }

    fn date(&mut self) -> u64 {
        engine::Host::now(self)
    }

    fn random(&mut self) -> u64 {
        engine::Host::random(self)
    }

    fn wake_at(&mut self, at: Option<u64>) -> Result<(), Stop> {
        engine::Host::wake_at(self, at.unwrap_or(u64::MAX)).map_err(stop)
    }

    fn send(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop> {
        let has_client = to.max(self.node()) > SERVERS_MAX;
        self.send_message(Endpoint::of_node(to), if has_client { DATAGRAM } else { 0 }, datagram).map_err(stop)
    }

    fn connection(&mut self, peer: u32, port: u16, change: Connection) -> Result<(), Stop> {
        let node = self.node();
        let change = match change {
            Connection::Made => raftbox_event::Connection::Made,
            Connection::Refused => raftbox_event::Connection::Refused,
            Connection::Reset => raftbox_event::Connection::Reset,
            Connection::TimedOut => raftbox_event::Connection::TimedOut,
        };
        self.effect(&Effect::Connection { node, peer, port, change }).map_err(stop)
    }

    fn disk_read(&mut self, file: u32) -> Vec<u8> {
        let disk = &mut self.context().disk;
        let mut bytes = vec![0; usize::try_from(disk.len(file)).expect("it is in memory")];
        // Most of a reserved file is zero. Memory that is never written costs nothing.
        let mut page = ZEROS;
        for (offset, room) in (0..).step_by(page.len()).zip(bytes.chunks_mut(page.len())) {
            disk.read(file, offset, &mut page);
            if page != ZEROS {
                room.copy_from_slice(&page[..room.len()]);
            }
        }
        bytes
    }

    fn disk_provide(&mut self, file: u32, bytes: &[u8]) {
        self.context().disk.provide(file, bytes);
    }

    fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<Written, Stop> {
        match self.place(Some(offset)) {
            Ok(at) => self.write(file, offset, at, bytes).map(|()| Written::Done),
            Err(failed) => Ok(failed),
        }
    }

    fn disk_names(&mut self, offset: u64, bytes: &[u8]) -> Result<(), Stop> {
        self.write(NAMES_FILE, offset, offset, bytes)
    }

    fn disk_truncate(&mut self, file: u32, len: u64) -> Result<Written, Stop> {
        if let Err(failed) = self.place(None) {
            return Ok(failed);
        }
        let node = self.node();
        self.context().disk.truncate(file, len);
        self.effect(&Effect::Truncate { node, file, len }).map_err(stop)?;
        Ok(Written::Done)
    }

    fn disk_sync(&mut self, file: u32) -> Result<u64, Stop> {
        let node = self.node();
        let sync = self.context().disk.sync_file(file);
        self.effect(&Effect::SyncFile { node, sync, file }).map_err(stop)?;
        Ok(sync)
    }

    fn print(&mut self, line: &[u8]) -> Result<(), Stop> {
        let node = self.node();
        self.effect(&Effect::Printed { node, line }).map_err(stop)
    }

    fn exit(&mut self, code: u32) -> Result<(), Stop> {
        let node = self.node();
        self.context().has_exited = true;
        self.effect(&Effect::Exited { node, code }).map_err(stop)
    }
}

//! Delivers a machine's datagrams to their TCP connections, collects the segments that these send, and runs their timers.

use super::connection::{Connection, Stage};
use super::remnant::Remnant;
use super::segment::{ACK, RESET, SYN, Segment};
use super::{Address, Change, Entry, Ip, Route, SocketId, Sockets};
use crate::errno::Errno;
use crate::nanos::Nanos;
use crate::net::ip::wildcard_of;

/// The most closed connections that are remembered.
const REMNANTS: usize = 4096;

impl Sockets {
    /// Takes a datagram of another machine. It is dropped if it is damaged, or makes no sense.
    pub(crate) fn receive(&mut self, from: Ip, datagram: &[u8], now: Nanos) {
        if let Some(segment) = Segment::decode(datagram).filter(|_| !self.is_own(from)) {
            self.deliver(from, self.own_ip, &segment, now);
        }
    }

    /// The network says that an address does not exist. Connections that are being opened fail, and others go on trying.
    pub(crate) fn unreachable(&mut self, to: Ip, now: Nanos) {
        let is_dialling = |entry: &Entry| entry.connection.stage == Stage::Dialling;
        let entries = self.connections.iter_mut().filter(|(_, entry)| entry.connection.route.remote.ip == to);
        let mut failed = Vec::new();
        for (id, entry) in entries.filter(|(_, entry)| is_dialling(entry)) {
            entry.connection.fail(Errno::Unreachable);
            failed.push(*id);
        }
        for id in failed {
            self.propagate_change(id, now);
        }
    }

    /// Returns when [`Sockets::tick`] must be called, if nothing else happens before. Ask after
    /// [`Sockets::take_datagrams`], which starts the timers of what it sends.
    pub(crate) fn next_timer(&self) -> Option<Nanos> {
        self.timers.first().map(|(time, _)| *time)
    }

    /// Does what is due.
    pub(crate) fn tick(&mut self, now: Nanos) {
        let due: Vec<_> = self.timers.range(..=(now, SocketId(u32::MAX))).map(|(_, id)| *id).collect();
        for id in due {
            if let Some(entry) = self.connections.get_mut(&id) {
                entry.connection.tick(now);
                assert!(entry.connection.next_timer().is_none_or(|next| next > now), "a timer fires once");
            }
            self.propagate_change(id, now);
        }
    }

    /// Returns the datagrams to send, in order, with the addresses of their receivers. Call it at the end of each turn, so that
    /// one acknowledgement can cover several segments and travel with data.
    pub(crate) fn take_datagrams(&mut self, now: Nanos) -> Vec<(Ip, Vec<u8>)> {
        self.run_inside(now);
        for id in std::mem::take(&mut self.remote_to_flush) {
            self.flush(id, now);
        }
        assert!(
            self.loopback_queue.is_empty() && self.local_to_flush.is_empty(),
            "segments within the machine take no time"
        );
        assert!(
            self.routes.len().max(self.timers.len()) <= self.connections.len(),
            "only connections have routes and timers"
        );
        assert_eq!(self.listener_by_address.len(), self.listeners.len(), "each listener has its own address");
        std::mem::take(&mut self.outbox)
    }

    /// Returns what happened to connections with other machines since the last call.
    pub(crate) fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    pub(super) fn insert(&mut self, id: SocketId, connection: Connection, listener: Option<SocketId>) {
        let other = self.routes.insert(connection.route, id);
        assert_eq!(other, None, "two ports have one connection");
        self.connections.insert(id, Entry { connection, listener, timer: None, needs_flush: false });
    }

    /// A connection has changed. If both of its ends are here, the other one learns of it at once, as on Linux.
    pub(super) fn propagate_change(&mut self, id: SocketId, now: Nanos) {
        self.touch(id, now);
        self.run_inside(now);
    }

    /// Remembers that a connection may have something to send.
    fn touch(&mut self, id: SocketId, now: Nanos) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        self.maybe_ready.insert(id);
        if let Some(event) = entry.connection.event.take().filter(|_| !entry.connection.is_local) {
            let Route { local, remote } = entry.connection.route;
            let port = if entry.connection.is_dialled { remote.port } else { local.port };
            self.changes.push(Change { peer: remote.ip, port, event });
        }
        if !std::mem::replace(&mut entry.needs_flush, true) {
            if entry.connection.is_local { &mut self.local_to_flush } else { &mut self.remote_to_flush }.push(id);
        }
        self.update_timer(id);
        self.retire(id, now);
    }

    /// Delivers the segments of this machine to itself, until there are none.
    fn run_inside(&mut self, now: Nanos) {
        loop {
            if let Some((from, to, segment)) = self.loopback_queue.pop_front() {
                self.deliver(from, to, &segment, now);
            } else if let Some(id) = self.local_to_flush.pop() {
                self.flush(id, now);
            } else {
                return;
            }
        }
    }

    fn flush(&mut self, id: SocketId, now: Nanos) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        entry.needs_flush = false;
        let route = entry.connection.route;
        for segment in entry.connection.take_segments(now) {
            self.send(route.local.ip, route.remote.ip, segment);
        }
        self.update_timer(id);
        self.retire(id, now);
    }

    fn send(&mut self, from: Ip, to: Ip, segment: Segment) {
        if self.is_own(to) {
            self.loopback_queue.push_back((from, to, segment));
        } else {
            self.outbox.push((to, segment.encode()));
        }
    }

    /// Updates the timer of a connection.
    pub(super) fn update_timer(&mut self, id: SocketId) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        let timer = entry.connection.next_timer();
        if timer != entry.timer {
            if let Some(time) = entry.timer {
                let was_set = self.timers.remove(&(time, id));
                assert!(was_set, "the machine has the timer of each connection");
            }
            self.timers.extend(timer.map(|time| (time, id)));
            entry.timer = timer;
        }
    }

    /// Forgets a connection that is over, as far as the program has closed it.
    fn retire(&mut self, id: SocketId, now: Nanos) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        let Some(remnant) = entry.connection.ended(now) else { return };
        let route = entry.connection.route;
        entry.connection.stage = Stage::Over;
        self.maybe_ready.insert(id);
        let is_released = entry.connection.is_released;
        if self.routes.get(&route) == Some(&id) {
            self.routes.remove(&route);
            if let Some(remnant) = remnant {
                self.remember(route, remnant, now);
            }
        }
        self.update_timer(id);
        if is_released {
            let timer = self.connections.remove(&id).and_then(|entry| entry.timer);
            assert_eq!(timer, None, "a forgotten connection has no timer");
            self.maybe_ready.remove(&id);
        }
    }

    fn remember(&mut self, route: Route, remnant: Remnant, now: Nanos) {
        self.expiries.push_back((remnant.expires, route));
        self.remnants.insert(route, remnant);
        self.forget(now);
    }

    /// Forgets closed connections after a minute, and the oldest ones if there are too many.
    fn forget(&mut self, now: Nanos) {
        while let Some((time, route)) = self.expiries.front().copied()
            && (time <= now || self.expiries.len() > REMNANTS)
        {
            self.expiries.pop_front();
            if self.remnants.get(&route).is_some_and(|remnant| remnant.expires == time) {
                self.remnants.remove(&route);
            }
        }
    }

    fn deliver(&mut self, from: Ip, to: Ip, segment: &Segment, now: Nanos) {
        let route =
            Route { local: Address { port: segment.to, ip: to }, remote: Address { port: segment.from, ip: from } };
        let is_first = segment.has(SYN) && !segment.has(ACK) && !segment.has(RESET);
        if let Some(id) = self.routes.get(&route) {
            return self.deliver_to(*id, segment, now);
        }
        self.forget(now);
        if let Some(remnant) = self.remnants.get_mut(&route) {
            let is_new = is_first && segment.sequence != remnant.start;
            if !is_new && !segment.has(RESET) {
                let expires = remnant.expires;
                let answer = remnant.receive(segment, now);
                if remnant.expires != expires {
                    self.expiries.push_back((remnant.expires, route));
                }
                return answer.into_iter().for_each(|answer| self.send(to, from, answer));
            }
            self.remnants.remove(&route);
        }
        match [to, 0, wildcard_of(to)]
            .into_iter()
            .find_map(|ip| self.listener_by_address.get(&Address { ip, ..route.local }))
            .filter(|listener| !self.listeners[listener].options.refuses_connections)
        {
            Some(listener) if is_first => self.answer(*listener, route, segment, now),
            _ if segment.has(RESET) => {}
            _ => self.send(to, from, segment.reset()),
        }
    }

    /// Answers the first segment of a connection to a listener.
    fn answer(&mut self, id: SocketId, route: Route, segment: &Segment, now: Nanos) {
        let Some(listener) = self.listeners.get(&id).filter(|listener| listener.accept_queue.len() <= listener.backlog)
        else {
            return;
        };
        let options = listener.options;
        let connection = self.next_id();
        let start = self.first_sequence(connection);
        let is_local = self.is_own(route.remote.ip);
        self.insert(connection, Connection::new(route, is_local, Some(segment), start, options, now), Some(id));
        self.touch(connection, now);
    }

    fn deliver_to(&mut self, id: SocketId, segment: &Segment, now: Nanos) {
        let entry = self.connections.get_mut(&id).expect("a route leads to a connection");
        let was_answering = entry.connection.stage == Stage::Answering;
        let listener = entry.listener.and_then(|listener| self.listeners.get_mut(&listener));
        if was_answering && listener.as_ref().is_some_and(|listener| listener.accept_queue.len() > listener.backlog) {
            return;
        }
        let route = entry.connection.route;
        let is_refused = entry.connection.receive(segment, now);
        if was_answering && entry.connection.stage == Stage::Open {
            entry.connection.is_released = false;
            listener.expect("a listener that closes resets its new connections").accept_queue.push_back(id);
            self.maybe_ready.extend(entry.listener);
        }
        if is_refused {
            self.send(route.local.ip, route.remote.ip, segment.reset());
        }
        self.touch(id, now);
    }
}

//! The network side of a machine's TCP: it delivers segments to their connections, collects the segments that these
//! send, and runs their timers.
//!
//! The machine calls `receive` for each arriving datagram, and `tick` when a timer is due. Before the program waits, it
//! calls `take_datagrams`. That call flushes each changed connection, which builds its segments only then. A connection
//! within this machine is flushed at once, so its other end sees each change immediately.
//!
//! An arriving segment goes to the connection with its [`Route`], the addresses of both ends. Without one, it goes to
//! a [`TimeWait`] entry, or else to a listener. If there is none either, it is answered with a reset.

use super::connection::{Connection, State};
use super::segment::{ACK, RESET, SYN, Segment};
use super::time_wait::TimeWait;
use super::{Address, Change, Entry, Ip, Route, SocketId, Sockets};
use crate::errno::Errno;
use crate::nanos::Nanos;
use crate::net::ip::{ANY, wildcard_of};

/// The most closed connections that are remembered.
const TIME_WAITS_MAX: usize = 4096;

impl Sockets {
    /// Takes a datagram of another machine. It is dropped if it is damaged, or makes no sense.
    pub(crate) fn receive(&mut self, from: Ip, datagram: &[u8], now: Nanos) {
        if let Some(segment) = Segment::decode(datagram).filter(|_| !self.is_own(from)) {
            self.deliver(from, self.own_ip, &segment, now);
        }
    }

    /// Fails each `connect` to an address that no machine has. Established connections go on trying.
    pub(crate) fn unreachable(&mut self, to: Ip, now: Nanos) {
        let is_connecting = |entry: &Entry| entry.connection.state == State::SynSent;
        let entries = self.connections.iter_mut().filter(|(_, entry)| entry.connection.route.remote.ip == to);
        let mut failed = Vec::new();
        for (id, entry) in entries.filter(|(_, entry)| is_connecting(entry)) {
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

    /// Fires the timers that are due.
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

    /// Returns the datagrams to send, in order, with the addresses of their receivers. Call it at the end of each turn,
    /// so that one acknowledgement can cover several segments and travel with data.
    pub(crate) fn take_datagrams(&mut self, now: Nanos) -> Vec<(Ip, Vec<u8>)> {
        self.deliver_local_segments(now);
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

    /// Follows up on a change of a connection. If both of its ends are here, the other one learns of it at once, as on
    /// Linux.
    pub(super) fn propagate_change(&mut self, id: SocketId, now: Nanos) {
        self.mark_changed(id, now);
        self.deliver_local_segments(now);
    }

    /// Marks a connection that may have something to send, or may be ready. Also records its event.
    fn mark_changed(&mut self, id: SocketId, now: Nanos) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        self.maybe_ready.insert(id);
        if let Some(event) = entry.connection.event.take().filter(|_| !entry.connection.is_local) {
            let Route { local, remote } = entry.connection.route;
            let port = if entry.connection.is_outgoing { remote.port } else { local.port };
            self.changes.push(Change { peer: remote.ip, port, event });
        }
        if !std::mem::replace(&mut entry.needs_flush, true) {
            let queue = if entry.connection.is_local { &mut self.local_to_flush } else { &mut self.remote_to_flush };
            queue.push(id);
        }
        self.update_timer(id);
        self.remove_if_ended(id, now);
    }

    /// Delivers the segments of this machine to itself, until there are none.
    fn deliver_local_segments(&mut self, now: Nanos) {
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
        self.remove_if_ended(id, now);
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
            if let Some(time) = timer {
                self.timers.insert((time, id));
            }
            entry.timer = timer;
        }
    }

    /// Removes the route of a connection that is over. The connection itself stays until the program has closed it.
    fn remove_if_ended(&mut self, id: SocketId, now: Nanos) {
        let Some(entry) = self.connections.get_mut(&id) else { return };
        let Some(time_wait) = entry.connection.ended(now) else { return };
        let route = entry.connection.route;
        entry.connection.state = State::Closed;
        self.maybe_ready.insert(id);
        let is_orphan = entry.connection.is_orphan;
        if self.routes.get(&route) == Some(&id) {
            self.routes.remove(&route);
            if let Some(time_wait) = time_wait {
                self.add_time_wait(route, time_wait, now);
            }
        }
        self.update_timer(id);
        if is_orphan {
            let timer = self.connections.remove(&id).and_then(|entry| entry.timer);
            assert_eq!(timer, None, "a forgotten connection has no timer");
            self.maybe_ready.remove(&id);
        }
    }

    fn add_time_wait(&mut self, route: Route, time_wait: TimeWait, now: Nanos) {
        self.expiries.push_back((time_wait.expires, route));
        self.time_waits.insert(route, time_wait);
        self.expire_time_waits(now);
    }

    /// Forgets closed connections after a minute, and the oldest ones if there are too many.
    fn expire_time_waits(&mut self, now: Nanos) {
        while let Some((time, route)) = self.expiries.front().copied()
            && (time <= now || self.expiries.len() > TIME_WAITS_MAX)
        {
            self.expiries.pop_front();
            if self.time_waits.get(&route).is_some_and(|time_wait| time_wait.expires == time) {
                self.time_waits.remove(&route);
            }
        }
    }

    fn deliver(&mut self, from: Ip, to: Ip, segment: &Segment, now: Nanos) {
        let route =
            Route { local: Address { port: segment.to, ip: to }, remote: Address { port: segment.from, ip: from } };
        let is_initial_syn = segment.has(SYN) && !segment.has(ACK) && !segment.has(RESET);
        if let Some(id) = self.routes.get(&route) {
            return self.deliver_to_connection(*id, segment, now);
        }

        // A reset, or a new connection between the same ports, ends the wait of a closed one.
        self.expire_time_waits(now);
        if let Some(time_wait) = self.time_waits.get_mut(&route) {
            let is_new_connection = is_initial_syn && segment.sequence != time_wait.peer_syn_sequence;
            if !is_new_connection && !segment.has(RESET) {
                let old_expiry = time_wait.expires;
                let answer = time_wait.receive(segment, now);
                if time_wait.expires != old_expiry {
                    self.expiries.push_back((time_wait.expires, route));
                }
                if let Some(answer) = answer {
                    self.send(to, from, answer);
                }
                return;
            }
            self.time_waits.remove(&route);
        }

        match self.find_listener(route.local) {
            Some(listener) if is_initial_syn => self.answer_syn(listener, route, segment, now),
            _ if segment.has(RESET) => {}
            _ => self.send(to, from, segment.reset()),
        }
    }

    /// Returns the listener that takes connections at an address, either by that address or by a wildcard.
    fn find_listener(&self, local: Address) -> Option<SocketId> {
        let candidates = [local.ip, ANY, wildcard_of(local.ip)];
        let id = candidates.into_iter().find_map(|ip| self.listener_by_address.get(&Address { ip, ..local }))?;
        if self.listeners[id].options.refuses_connections { None } else { Some(*id) }
    }

    /// Begins a handshake for a listener. If its queue is full, the `SYN` is dropped, and the other end repeats it.
    fn answer_syn(&mut self, id: SocketId, route: Route, segment: &Segment, now: Nanos) {
        let Some(listener) = self.listeners.get(&id) else { return };
        if listener.accept_queue.len() > listener.backlog {
            return;
        }

        let options = listener.options;
        let connection = self.next_id();
        let start = self.first_sequence(connection);
        let is_local = self.is_own(route.remote.ip);
        self.insert(connection, Connection::new(route, is_local, Some(segment), start, options, now), Some(id));
        self.mark_changed(connection, now);
    }

    fn deliver_to_connection(&mut self, id: SocketId, segment: &Segment, now: Nanos) {
        let entry = self.connections.get_mut(&id).expect("a route leads to a connection");
        let was_in_handshake = entry.connection.state == State::SynReceived;
        let listener = entry.listener.and_then(|listener| self.listeners.get_mut(&listener));
        // The handshake cannot end while the listener's queue is full.
        if was_in_handshake && listener.as_ref().is_some_and(|listener| listener.accept_queue.len() > listener.backlog)
        {
            return;
        }
        let route = entry.connection.route;

        let needs_reset = entry.connection.receive(segment, now);
        if was_in_handshake && entry.connection.state == State::Established {
            entry.connection.is_orphan = false;
            listener.expect("a listener that closes resets its new connections").accept_queue.push_back(id);
            self.maybe_ready.extend(entry.listener);
        }
        if needs_reset {
            self.send(route.local.ip, route.remote.ip, segment.reset());
        }
        self.mark_changed(id, now);
    }
}

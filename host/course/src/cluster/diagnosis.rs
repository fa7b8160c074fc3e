//! The reasons for a standstill, such as `failed to reach agreement`. Each is a fact of the time before the test failed.

use super::applying::WaitingSend;
use super::calls::{Place, Request, RpcKind};
use super::partial::Applies;
use super::{Cluster, Server};
use crate::logs::Tip;
use crate::rules::Level;
use raftbox_abi::note::Role;
use raftbox_check::programs::LIVENESS;
use raftbox_check::{Breach, BreachKind};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId, place_of};
use raftbox_explain::failure::{FailureAccount, LabHints};
use raftbox_explain::view::EventRef;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A wait of this length is no chance.
pub(super) const LONG: Micros = 1_000_000;
/// The tester waits this long for an agreement.
const PATIENCE: Micros = 10_000_000;
/// The tester ends a cluster within this time after a failure.
const CLEANUP: Micros = 300_000;
/// The least numbers of elections, and of rejections in a row, that are a diagnosis.
const ELECTIONS: u64 = 5;
const REJECTIONS: u64 = 12;

/// A leader's search for the last entry that a follower shares.
#[derive(Clone, Debug)]
struct Search {
    /// The times of the first and of the last rejection, and whether the follower has accepted a request after that.
    began: Micros,
    latest: Micros,
    is_over: bool,
    /// The first and the lowest index before the entries.
    first_index: u64,
    lowest_index: u64,
    /// The numbers of rejections, and of those for a lower index.
    rejections: u64,
    steps: u64,
    place: Place,
    /// The number of snapshots between them, and the last one.
    snapshots: u64,
    snapshot: Option<Arc<Request>>,
}

/// A request of a leader.
struct Sent {
    at: Micros,
    leader: NodeId,
    term: u64,
}

/// A time in which a leader sent nothing to a follower.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Silence {
    time: Micros,
    leader: NodeId,
}

/// A time for which a server held its lock during calls, the place of a call, and the place where it took the lock.
struct Held {
    time: Micros,
    place: Place,
    lock: Place,
}

/// The time since the last fault.
#[derive(Default)]
pub(super) struct Calm {
    since: Micros,
    elections: u64,
    pub(super) leaders: u64,
    pub(super) denied: u64,
    /// The number of elections that a server began right after it had heard its leader, and the shortest such time.
    hasty: u64,
    shortest_quiet: Option<Micros>,
    /// The number of elections after a leader was silent, and the longest silence.
    silences: u64,
    longest_silence: Silence,
    /// The last request of a leader to each server, and the time of the last one that each has accepted.
    sent: BTreeMap<NodeId, Sent>,
    heard: BTreeMap<NodeId, Micros>,
    /// The commit index that each server has, and since when.
    commits: BTreeMap<NodeId, (u64, Micros)>,
    /// The time at which a majority last got a new entry.
    pub(super) decided_at: Micros,
    /// The first command that is not sent yet.
    pub(super) started: Option<(Micros, Tip)>,
    /// These three outlast a fault: the searches by leader, term and follower; the time with a lock held in calls; and the number of
    /// acknowledged requests.
    searches: BTreeMap<(NodeId, u64, NodeId), Search>,
    held: BTreeMap<NodeId, Held>,
    pub(super) acknowledged: u64,
    /// The event and the diagnosis before the last faults, which may be those of the cleanup.
    before: Option<(EventRef, Option<FailureAccount>)>,
}

impl Calm {
    /// Returns the last event before the cleanup, if there was one.
    pub(super) fn last(&self, now: Micros, is_over: bool) -> Option<EventRef> {
        self.before.as_ref().filter(|_| is_over || now <= self.since + CLEANUP).map(|(moment, _)| *moment)
    }

    pub(super) fn sent(&mut self, now: Micros, request: &Request) {
        if matches!(request.kind, RpcKind::Append | RpcKind::Snapshot) {
            self.sent.insert(request.to, Sent { at: now, leader: request.from, term: request.term });
            self.started.take_if(|(_, entry)| request.tip >= *entry);
            self.learns(request.from, request.commit, now);
        }
    }

    fn learns(&mut self, id: NodeId, commit: u64, now: Micros) {
        let known = self.commits.entry(id).or_insert((commit, now));
        *known = if commit > known.0 { (commit, now) } else { *known };
    }

    pub(super) fn answered(&mut self, now: Micros, request: &Arc<Request>, is_accepted: bool, is_current: bool) {
        let (key, index) = ((request.from, request.term, request.to), request.prev.index);
        match (request.kind, is_accepted) {
            (RpcKind::Vote, false) => self.denied += 1,
            (RpcKind::Append, true) => {
                self.heard.insert(request.to, now);
                self.learns(request.to, request.commit.min(request.tip.index), now);
                self.searches.entry(key).and_modify(|search| search.is_over = true);
            }
            (RpcKind::Snapshot, _) if let Some(search) = self.searches.get_mut(&key) => {
                (search.snapshots, search.snapshot) = (search.snapshots + 1, Some(Arc::clone(request)));
            }
            (RpcKind::Append, false) if is_current => {
                let new = Search {
                    began: now,
                    latest: now,
                    is_over: false,
                    first_index: index,
                    lowest_index: index,
                    rejections: 0,
                    steps: 0,
                    snapshots: 0,
                    snapshot: None,
                    place: request.place.clone(),
                };
                let search = self.searches.entry(key).or_insert_with(|| new.clone());
                if search.is_over || now > search.latest + PATIENCE {
                    *search = new;
                }
                search.latest = now;
                search.rejections += 1;
                search.steps += u64::from(index < search.lowest_index);
                search.lowest_index = search.lowest_index.min(index);
            }
            _ => {}
        }
    }

    /// A server begins an election. `terms` has the term of each server.
    pub(super) fn campaigned(&mut self, now: Micros, id: NodeId, terms: &[u64]) {
        self.elections += 1;
        // A leader that has learned of a newer term is silent rightly.
        let still_leads =
            |Sent { leader, term, .. }: &Sent| terms[place_of(*leader)] == *term && terms[place_of(id)] == term + 1;
        if let Some(quiet) = self.heard.remove(&id).map(|at| now - at).filter(|quiet| *quiet < 120_000) {
            self.hasty += 1;
            self.shortest_quiet = Some(self.shortest_quiet.map_or(quiet, |least| least.min(quiet)));
        } else if let Some(Sent { at, leader, .. }) = self.sent.remove(&id).filter(still_leads) {
            let silence = Silence { time: now - at, leader };
            self.silences += u64::from(silence.time >= 150_000);
            self.longest_silence = self.longest_silence.max(silence);
        }
    }

    /// A call has returned during which its goroutine held the lock.
    pub(super) fn held(&mut self, time: Micros, request: &Request, lock: &Place) {
        let sum = self.held.get(&request.from).map_or(0, |held| held.time) + time;
        self.held.insert(request.from, Held { time: sum, place: request.place.clone(), lock: lock.clone() });
    }
}

/// A reason for a standstill.
struct Reason {
    lesson: &'static str,
    id: NodeId,
    place: Option<Place>,
    text: String,
}

impl Cluster {
    /// A fault ends the calm time.
    pub(super) fn disturb(&mut self) {
        let now = self.journal.now;
        let before = if now > self.calm.since + CLEANUP {
            Some((self.journal.moment(), self.diagnose(now)))
        } else {
            self.calm.before.take()
        };
        let Calm { searches, held, acknowledged, .. } = std::mem::take(&mut self.calm);
        self.calm = Calm { since: now, searches, held, acknowledged, before, ..Calm::default() };
    }

    /// Returns the diagnosis at the end of a failed test.
    pub(super) fn diagnosis(&mut self, now: Micros) -> Option<FailureAccount> {
        if self.stuck.is_none() && self.calm.last(now, self.is_over).is_some() {
            self.calm.before.as_mut()?.1.take()
        } else {
            self.diagnose(now)
        }
    }

    fn diagnose(&self, now: Micros) -> Option<FailureAccount> {
        let up = Vec::from_iter(self.ids().zip(&self.servers).filter(|(_, server)| server.is_up));
        let peers = |id| up.iter().filter(|(other, _)| *other == id || self.is_linked(id, *other)).count();
        let majority = Vec::from_iter(up.iter().copied().filter(|(id, _)| peers(*id) > self.servers.len() / 2));
        let is_calm = !majority.is_empty() && now >= self.calm.since + LONG && self.level > Level::Nothing;
        let of_calm = || self.elections_reason(now, &majority).or_else(|| self.entries_reason(now, &majority));
        let lock = up.iter().find_map(|(id, server)| self.lock_reason(now, *id, server));
        let reasons =
            if lock.is_some() { [lock, None] } else { [self.search_reason(now), is_calm.then(of_calm).flatten()] };
        let mut reasons = reasons.into_iter().flatten();
        let Reason { lesson, id, place, text } = reasons.next().or_else(|| self.last_states())?;
        let place = place.or_else(|| self.get(id).called_at.clone());
        let broken = reasons.fold(text, |text, more| format!("{text}. Also, {}", more.text));
        let breach = Breach::new(LIVENESS, self.journal.moment(), broken).by(id).kind(BreachKind::Standstill);
        let last =
            Vec::from_iter(self.ids().filter_map(|id| self.journal.last(id)).filter(|_| self.stuck.is_some()).cloned());
        let evidence = Vec::from_iter(self.journal.sign(id, &[]).cloned().into_iter().chain(last));
        let chain = self.journal.account(id, &evidence).into_iter().map(Into::into).collect();
        let lab = LabHints::new(place.as_deref().unwrap_or_default(), "", lesson);
        Some(FailureAccount::of_lines(
            breach,
            "A connected majority elects a leader and commits new entries",
            chain,
            Some(lab),
        ))
    }

    /// Describes each server, if raftbox's own faults have ended without an agreement.
    fn last_states(&self) -> Option<Reason> {
        let (id, applied) = self.stuck?;
        let state = |(id, server): (NodeId, &Server)| {
            let log = if self.level == Level::Logs {
                format!(", and its log probably {}", server.log.as_log())
            } else {
                String::new()
            };
            format!("S{id} is {} in term {}{log}", server.role.word(), server.term)
        };
        let states = Vec::from_iter(self.ids().zip(&self.servers).map(state)).join("; ");
        let leader = self.ids().filter(|id| self.get(*id).role == Role::Leader).max_by_key(|id| self.get(*id).term);
        let text = format!(
            "S{id} has applied nothing after index {applied}, and raftbox cannot identify the wrong step. {states}"
        );
        Some(Reason { lesson: "", id, place: leader.and_then(|leader| self.get(leader).called_at.clone()), text })
    }

    fn lock_reason(&self, now: Micros, id: NodeId, server: &Server) -> Option<Reason> {
        let reason = |place: &Place, text: String| {
            Some(Reason { lesson: "", id, place: Some(place.clone()), text: format!("S{id} {text}") })
        };
        let calls = self
            .calls
            .pending
            .values()
            .filter(|call| !call.has_returned && (call.request.from, call.boot) == (id, server.boots));
        let open = calls
            .filter_map(|call| {
                Some(Held { time: now - call.at, place: call.request.place.clone(), lock: call.lock.clone()? })
            })
            .min_by_key(|call| !call.time);
        let (held, stuck) = (self.calm.held.get(&id), server.handlers.values().map(|handler| now - handler.at).max());
        let time = open.as_ref().map_or(0, |call| call.time) + held.map_or(0, |held| held.time);
        if let Some(Held { place, lock, .. }) = open.as_ref().or(held).filter(|_| time >= LONG / 2) {
            return reason(
                place,
                format!("holds its lock during calls, for {} in all; it takes the lock at {lock}", seconds(time)),
            );
        }
        if let Some(WaitingSend { at, place, lock: Some(lock) }) =
            server.service.sends.values().find(|send| send.lock.is_some() && now >= send.at + LONG)
        {
            let text = format!(
                "has held its lock for {} during a send on applyCh; it took the lock at {lock}",
                seconds(now - at)
            );
            return reason(place, text);
        }
        let waits = format!("has not answered a request for {}", seconds(stuck.filter(|stuck| *stuck >= LONG)?));
        match &server.locked_at {
            Some(lock) => reason(lock, format!("{waits}; its lock was taken at {lock}, and is still held")),
            None => reason(&server.handlers.values().next()?.place, format!("{waits}, although its lock is free")),
        }
    }

    fn search_reason(&self, now: Micros) -> Option<Reason> {
        let is_slow = |search: &Search| search.rejections >= REJECTIONS && search.latest >= search.began + LONG;
        let slow =
            self.calm.searches.iter().filter(|(_, search)| is_slow(search) && now < search.latest + PATIENCE / 2);
        let (
            &(leader, term, to),
            Search {
                began,
                latest,
                first_index: first,
                lowest_index: last,
                rejections,
                steps,
                place,
                snapshots,
                snapshot,
                ..
            },
        ) = slow.max_by_key(|(_, search)| (search.rejections, search.steps))?;
        let snapshot = snapshot.as_ref().filter(|_| *snapshots >= rejections / 4);
        let how = match *steps {
            _ if let Some(last) = snapshot => {
                format!("they alternate with {snapshots} snapshots, and the last one was {}", last.text(true))
            }
            0 => format!("nextIndex stays at {}", first + 1),
            steps if first - last <= steps + steps / 4 => {
                format!("nextIndex falls by one each time, from {} to {}", first + 1, last + 1)
            }
            _ => format!("nextIndex has fallen from {} to {}, and no further", first + 1, last + 1),
        };
        let text = format!(
            "S{to} has rejected {} requests of S{leader} in a row, during {} of term {term}: {how}",
            rejections,
            seconds(latest - began)
        );
        let (lesson, place) = snapshot.map_or(("figure-7", place), |last| ("snapshot-sent", &last.place));
        (self.level == Level::Logs).then(|| Reason { lesson, id: leader, place: Some(place.clone()), text })
    }

    fn elections_reason(&self, now: Micros, majority: &[(NodeId, &Server)]) -> Option<Reason> {
        let Calm { since, elections, leaders, denied, hasty, shortest_quiet, silences, longest_silence, sent, .. } =
            &self.calm;
        let (time, (id, newest)) =
            (seconds(now - since), majority.iter().max_by_key(|(_, server)| (server.term, server.role))?);
        let many = format!("{elections} elections began in {time} without a fault");
        let leader =
            majority.iter().filter(|(_, server)| server.role == Role::Leader).max_by_key(|(_, server)| server.term);
        let silent = |(to, _): &(NodeId, &Server)| Some((now - sent.get(to).map_or(*since, |sent| sent.at), *to));
        let silence =
            leader.and_then(|(leader, _)| majority.iter().filter(|(to, _)| to != leader).filter_map(silent).max());
        let (lesson, id, text) = match (leader, silence, *shortest_quiet) {
            (Some((id, _)), Some((time @ LONG.., to)), _) if newest.role == Role::Leader => {
                ("heartbeat", *id, format!("S{id}, the leader, has sent nothing to S{to} for {}", seconds(time)))
            }
            _ if *silences > 0
                && (*leaders > 1 || majority.len() == self.servers.len() && *leaders > 0)
                && *hasty <= 1 =>
            {
                let text = format!(
                    "S{}, a leader, stopped sending for {}, so a follower began an election",
                    longest_silence.leader,
                    seconds(longest_silence.time)
                );
                ("election-timeout", longest_silence.leader, format!("{text}; {many}"))
            }
            (_, _, Some(quiet)) if *hasty > 1 => {
                let text = format!(
                    "{} of them began right after a request of the leader, one after {}",
                    hasty,
                    seconds(quiet)
                );
                ("election-timeout", *id, format!("{many}; {text}"))
            }
            (None, ..) if *elections >= ELECTIONS && *leaders == 0 => {
                ("split-vote", *id, format!("{many}, and no candidate won; {denied} votes were denied"))
            }
            _ if *leaders >= ELECTIONS => {
                ("split-vote", *id, format!("{many}, and the leader changed {leaders} times"))
            }
            (None, ..) if *elections == 0 => {
                ("election-timeout", *id, format!("no server leads, and none has begun an election for {time}"))
            }
            _ => return None,
        };
        Some(Reason { lesson, id, place: None, text })
    }

    fn entries_reason(&self, now: Micros, majority: &[(NodeId, &Server)]) -> Option<Reason> {
        let old =
            |id: &NodeId| self.calm.commits.get(id).filter(|(_, at)| now >= at + LONG && self.level == Level::Logs);
        for (id, server) in majority {
            if let Some(((commit, at), applied)) = old(id)
                .zip(server.service.known().or(Some(self.applied)))
                .filter(|((commit, _), applied)| self.applies == Applies::All && self.has_command(*applied, *commit))
            {
                let text = format!("S{id} has known for {} that index {commit} is committed", seconds(now - at));
                let text = format!("{text}, but has applied nothing after index {applied}");
                return Some(Reason { lesson: "log-replication", id: *id, place: server.service.place.clone(), text });
            }
        }
        let (id, _) =
            majority.iter().filter(|(_, server)| server.role == Role::Leader).max_by_key(|(_, server)| server.term)?;
        let decided = self.logs.committed(self.servers[place_of(*id)].term, self.servers.len());
        let text = match (old(id), self.calm.started) {
            (Some((commit, _)), _)
                if self.applied.max(*commit) < decided.index
                    && now >= self.calm.decided_at + LONG
                    && decided.term == self.get(*id).term =>
            {
                format!("a majority has acknowledged {decided} to S{id}, but its commit index stays at {commit}")
            }
            (_, Some((at, entry))) if now >= at + LONG && entry.term == self.get(*id).term => {
                format!("S{id} has accepted {entry} {} ago, and has not sent it", seconds(now - at))
            }
            _ => return None,
        };
        Some(Reason { lesson: "log-replication", id: *id, place: None, text })
    }
}

//! Compares the goroutines or threads of each server in the middle of a standstill with those at its end.
//!
//! One that is in the same wait both times is blocked. One that is in a new wait of the same function may time out again and again.

use super::account::{Samples, Wait};
use super::source::FRAMES_MAX;
use crate::account_line::calls;
use crate::phrases::node_names;
use crate::timeline::seconds;
use raftbox_event::{NodeId, printable};
use raftbox_observe::source::{Sources, Waiter};

/// The starts of Go's calls that wait without a timeout. A goroutine that has left one of them has got what it waited for.
const WITHOUT_TIMEOUT: [&str; 4] = ["time.Sleep", "runtime.chan", "sync.", "net.(*TCPListener)"];
/// The starts of its calls that open a connection.
const DIALS: [&str; 2] = ["net.Dial", "net.(*Dialer)"];

/// The most unusual one comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Motion {
    /// It is still without a connection.
    Redials,
    Blocked,
    /// It times out, or does its ordinary work.
    Repeats,
}

/// Returns how a waiter has moved since the earlier sample of its server, if it belongs in the account.
fn motion(waiter: &Waiter, earlier: &[Waiter]) -> Option<Motion> {
    let function = &waiter.frames.first()?.function;
    if earlier.iter().any(|one| one.wait == waiter.wait) {
        return Some(Motion::Blocked);
    }

    let call = waiter.call.as_ref()?;
    let is_among = |starts: &[&str]| starts.iter().any(|start| call.starts_with(start));
    let was_there = earlier.iter().filter_map(|one| one.frames.first()).any(|frame| frame.function == *function);
    if !was_there || is_among(&WITHOUT_TIMEOUT) {
        return None;
    }
    Some(if is_among(&DIALS) { Motion::Redials } else { Motion::Repeats })
}

impl Samples {
    /// Returns the waits, the most unusual one first.
    pub(super) fn waits(&self, sources: &Sources, suspect: Option<NodeId>) -> Vec<Wait> {
        let mut all: Vec<(Motion, Wait)> = Vec::new();
        for (node, turns) in &self.turns {
            let [earlier, now] = turns.map(|turn| sources.waiters.get(&turn).map_or(&[][..], Vec::as_slice));
            for waiter in now {
                let Some(motion) = motion(waiter, earlier) else { continue };
                let stack = Vec::from_iter(waiter.frames.iter().take(FRAMES_MAX).cloned());
                if let Some((_, known)) = all.iter_mut().find(|(how, known)| *how == motion && known.stack == stack) {
                    known.servers.insert(*node);
                } else {
                    let call = waiter.call.clone();
                    let wait = Wait { servers: [*node].into(), call, stack, text: String::new(), is_idle: false };
                    all.push((motion, wait));
                }
            }
        }

        for (motion, Wait { servers, call, stack, text, .. }) in &mut all {
            let call = call.as_ref().map(|call| format!("{call} ← ")).unwrap_or_default();
            let when = match motion {
                Motion::Blocked => format!("since before {}", seconds(self.since)),
                Motion::Redials | Motion::Repeats => "again and again".into(),
            };
            *text = printable(&format!("{}, {when}, in {call}{}", node_names(&*servers), calls(stack))).into();
        }

        for (motion, wait) in &mut all {
            wait.is_idle = match motion {
                Motion::Redials => false,
                // A stack in which all of several servers are blocked is probably idle.
                Motion::Blocked => wait.servers.len() >= self.turns.len().max(2),
                // Each event loop repeats its `select`, and each server accepts and reads its connections.
                Motion::Repeats => wait.call.as_deref() == Some("runtime.selectgo") || wait.servers.len() > 1,
            };
        }

        all.sort_by_key(|(motion, wait)| {
            let lacks_suspect = suspect.is_none_or(|node| !wait.servers.contains(&node));
            (wait.is_idle, *motion, wait.servers.len(), lacks_suspect)
        });
        all.into_iter().map(|(_, wait)| wait).collect()
    }
}

//! Answers the page's question "Why?" for one event: with the rule behind it, and the values that were compared.
//!
//! The answer is a [`Why`]. Its rule is one of Raft, or one of raftbox where the network or a disk has decided:
//!
//! ```text
//! headline  S2 denies S3's vote request: it already voted for S1 in term 4 (paper, 5.2)
//! rows      term: 4; own vote in it: S1
//! rule      Grant the vote only if votedFor is null or the candidate: ...
//! ```
//!
//! An event is a cause, which is an input such as a crash, or an effect of a node. A cause is *moot* if the simulator
//! has ignored it, such as the crash of a node that is down. A [`Scene`] has the event and the state before it.
//!
//! | file | content |
//! |---|---|
//! | `decision` | votes, appends, commits, reads and refusals |
//! | `note` | the other steps of Raft that a node reports |
//! | [`commit`] | why an entry is committed, or is not |
//! | [`rule`], `explanation` | the texts of the rules, and the type of the answer |

pub mod commit;
mod decision;
mod explanation;
mod note;
pub mod rule;

pub use explanation::Why;

use super::node::name_or;
use super::sentence::Scene;
use raftbox_abi::client::{Attempt, Reason, Reply};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, ClientId, Decision, Effect, Endpoint, Event, MessageName, NodeId};

/// Explains an event; `None` if no rule decided it.
#[must_use]
pub fn of(scene: &Scene<'_>) -> Option<Why> {
    let why = find_rule(scene)?;
    Some(Why { headline: scene.sentence().text, ..why })
}

/// The rule behind an event and its values, without a headline.
fn find_rule(scene: &Scene<'_>) -> Option<Why> {
    let event = scene.seen.observed.event;
    if let (Event::Cause(_), Some(moot)) = (event, scene.seen.moot) {
        return Some(Why::by(rule::MOOT).row("reason", moot.words()));
    }
    if let Event::Cause(Cause::Lose { message, .. }) = event {
        return Some(explain_loss(scene, *message));
    }
    // The other rules need nodes that report their steps of Raft. Ordinary programs do not.
    if scene.tables.programs.is_some() {
        return None;
    }
    if let Some(decision) = scene.tables.decisions.at(scene.seen.observed.index) {
        return decision::explain(scene, decision);
    }
    match event {
        Event::Cause(cause) => explain_cause(scene, cause),
        Event::Effect(Effect::Note { node, .. }) => note::explain(scene, *node, scene.seen.body()?),
        Event::Effect(Effect::Sent { message: MessageName { to: Endpoint::Client(client), .. }, operation, bytes }) => {
            Some(explain_reply(*client, *operation, bytes))
        }
        Event::Effect(Effect::Received { client, operation, body }) => Some(explain_reply(*client, *operation, body)),
        Event::Effect(Effect::Halted { code, .. }) => Some(Why::by(rule::HALT).row("code of the guest", code)),
        Event::Effect(Effect::Trapped { .. }) => Some(Why::by(rule::TRAP)),
        Event::Effect(Effect::Moot { reason }) => Some(Why::by(rule::MOOT).row("reason", reason.words())),
        Event::Effect(_) => None,
    }
}

fn explain_cause(scene: &Scene<'_>, cause: &Cause) -> Option<Why> {
    Some(match cause {
        Cause::Boot { node, .. } => {
            let unsynced_bytes = scene.before.node(*node).map_or(0, |node| node.unsynced.bytes());
            Why::by(rule::BOOT).row("bytes not synced before the crash", unsynced_bytes)
        }
        Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. } => {
            let before = scene.before.node(*node)?;
            Why::by(rule::CRASH)
                .row("log in memory up to", before.noted.log.last())
                .row("log on disk up to", before.noted.durable)
                .row("unsynced bytes", before.unsynced.bytes())
        }
        Cause::Wake { node, .. } => explain_alarm(scene, *node),
        Cause::Synced { status, .. } if *status != 0 => Why::by(rule::SYNC_FAILED).row("status", status),
        Cause::Disk { fault, .. } => {
            Why::by(rule::DISK).row("the node", "gets no message about it").row("its disk", fault.words())
        }
        Cause::Decide { decision: Decision::Failed { status }, .. } => Why::by(rule::DISK).row("status", status),
        Cause::Decide { decision: Decision::Misdirected { to }, .. } => {
            Why::by(rule::DISK).row("offset of the data", to)
        }
        Cause::ClientTimeout { client, operation, attempt, last } => {
            let asked = scene.tables.operations.get(*client, *operation)?;
            let sent = asked.attempts.iter().find(|sent| sent.number == *attempt)?;
            Why::by(if *last { rule::UNKNOWN } else { rule::RETRY })
                .row("sent", format!("to S{}, at {}", sent.to, seconds(sent.asked.at)))
                .row("answers to this attempt", sent.answers.len())
                .row("attempts so far", asked.attempts(scene.seen.observed.index).count())
        }
        _ => return None,
    })
}

fn explain_loss(scene: &Scene<'_>, name: MessageName) -> Why {
    let is_cut = scene.before.cuts.is_cut(name.from, name.to);
    let (rule, link) = if is_cut { (rule::CUT, "is cut") } else { (rule::LOSS, "works") };
    let why = Why::by(rule).row(format!("link {}→{}", name.from, name.to), link);
    let Some(message) = scene.tables.messages.get(name) else { return why };
    why.row("sent", seconds(message.sent.at))
}

fn explain_alarm(scene: &Scene<'_>, node: NodeId) -> Why {
    let mut why = Why::by(rule::ALARM);
    let Some(before) = scene.before.node(node) else { return why };
    if let Some(alarm) = before.alarm {
        why = why.row("alarm time, on its own clock", seconds(alarm.at));
    }
    why.row("its clock", seconds(before.clock.local(scene.seen.observed.at)))
        .row("its role", before.noted.role.map_or("unknown", Role::word))
}

/// Explains the answer to a client.
fn explain_reply(client: ClientId, operation: u64, body: &[u8]) -> Why {
    let reply = Reply::decode(body);
    let rule = match reply {
        Some(Reply::Redirect(_)) => rule::REDIRECT,
        Some(Reply::Refused(Reason::LogFull)) => rule::LOG_FULL,
        Some(Reply::Refused(Reason::Malformed)) | None => rule::MALFORMED,
        Some(Reply::Refused(Reason::Members)) => rule::ONE_CHANGE,
        Some(Reply::Refused(Reason::NoVoter)) => rule::TRANSFER,
        Some(Reply::Refused(Reason::Stale)) => rule::STALE,
        Some(Reply::SessionExpired) => rule::SESSION,
        Some(Reply::Ok(_)) => rule::ANSWER,
    };
    let Attempt { operation, attempt } = Attempt::unpack(operation);
    let why = Why::by(rule).row("answer to", format!("C{client}'s operation {operation}, attempt {attempt}"));
    let Some(Reply::Redirect(leader)) = reply else { return why };
    why.row("known leader", name_or(leader, "none"))
}

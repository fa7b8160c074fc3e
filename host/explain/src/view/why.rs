//! The rule behind an event, with the values that were compared.
//!
//! A [`Why`] explains a rejected message, a new role or an entry that is not committed. It has a headline, the compared
//! values and the rule. The rule is one of Raft, or one of raftbox where the network or a disk decided.

pub mod commit;
mod note;
mod refusal;
pub mod rule;

use super::sentence::Scene;
use raftbox_abi::client::{Attempt, Reason, Reply};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, ClientId, Decision, Effect, Endpoint, Event, MessageName, NodeId};
use rule::Rule;

/// An explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Why {
    /// The explained event, as a sentence.
    pub headline: String,
    /// The compared values, each with its name.
    pub rows: Vec<(String, String)>,
    /// The rule.
    pub rule: Rule,
}

impl Why {
    pub(crate) fn new(headline: impl Into<String>, rule: Rule) -> Self {
        Self { headline: headline.into(), rows: Vec::new(), rule }
    }

    /// Adds a value.
    #[allow(clippy::needless_pass_by_value, reason = "values are numbers and new strings")]
    pub(crate) fn row(mut self, name: impl Into<String>, value: impl ToString) -> Self {
        self.rows.push((name.into(), value.to_string()));
        self
    }
}

/// Explains an event; `None` if no rule decided it.
#[must_use]
pub fn of(scene: &Scene<'_>) -> Option<Why> {
    let headline = || scene.sentence().text;
    if let (Event::Cause(_), Some(moot)) = (scene.seen.observed.event, scene.seen.moot) {
        return Some(Why::new(headline(), rule::MOOT).row("reason", moot.words()));
    }
    match scene.seen.observed.event {
        // The other rules are about Raft.
        event if scene.tables.programs.is_some() && !matches!(event, Event::Cause(Cause::Lose { .. })) => None,
        Event::Cause(cause) => of_cause(scene, cause, headline),
        Event::Effect(Effect::Note { node, .. }) => {
            let note = scene.seen.observed.note?;
            note::of(scene, *node, &note.body, headline)
        }
        Event::Effect(Effect::Sent { message, operation, bytes }) => match message.to {
            Endpoint::Client(client) => of_reply(client, *operation, bytes, headline),
            Endpoint::Node(_) => None,
        },
        Event::Effect(Effect::Received { client, operation, body }) => of_reply(*client, *operation, body, headline),
        Event::Effect(Effect::Halted { code, .. }) => {
            Some(Why::new(headline(), rule::HALT).row("code of the guest", code))
        }
        Event::Effect(Effect::Trapped { .. }) => Some(Why::new(headline(), rule::TRAP)),
        Event::Effect(Effect::Moot { reason }) => Some(Why::new(headline(), rule::MOOT).row("reason", reason.words())),
        Event::Effect(_) => None,
    }
}

fn of_cause(scene: &Scene<'_>, cause: &Cause, headline: impl Fn() -> String) -> Option<Why> {
    match cause {
        Cause::Boot { node, .. } => {
            let in_doubt = scene.before.node(*node).map_or(0, |node| node.unsynced.bytes());
            Some(Why::new(headline(), rule::BOOT).row("bytes not synced before the crash", in_doubt))
        }
        Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. } => {
            let before = scene.before.node(*node)?;
            Some(
                Why::new(headline(), rule::CRASH)
                    .row("log in memory up to", before.noted.log.last())
                    .row("log on disk up to", before.noted.durable)
                    .row("unsynced bytes", before.unsynced.bytes()),
            )
        }
        Cause::Lose { message, .. } => Some(lost(scene, *message, headline())),
        Cause::Wake { node, .. } => Some(rings(scene, *node, headline())),
        Cause::Synced { status, .. } if *status != 0 => {
            Some(Why::new(headline(), rule::SYNC_FAILED).row("status", status))
        }
        Cause::Disk { fault, .. } => Some(
            Why::new(headline(), rule::DISK).row("the node", "gets no message about it").row("its disk", fault.words()),
        ),
        Cause::Decide { decision: Decision::Failed { status }, .. } => {
            Some(Why::new(headline(), rule::DISK).row("status", status))
        }
        Cause::Decide { decision: Decision::Misdirected { to }, .. } => {
            Some(Why::new(headline(), rule::DISK).row("offset of the data", to))
        }
        Cause::ClientTimeout { client, operation, attempt, last } => {
            let asked = scene.tables.operations.get(*client, *operation)?;
            let made = asked.attempts(scene.seen.observed.index);
            let sent = asked.attempts.iter().find(|sent| sent.number == *attempt)?;
            let rule = if *last { rule::UNKNOWN } else { rule::RETRY };
            Some(
                Why::new(headline(), rule)
                    .row("sent", format!("to S{}, at {}", sent.to, seconds(sent.asked.at)))
                    .row("answers to this attempt", sent.answers.len())
                    .row("attempts so far", made.count()),
            )
        }
        _ => None,
    }
}

fn lost(scene: &Scene<'_>, name: MessageName, headline: String) -> Why {
    let cut = scene.before.cuts.is_cut(name.from, name.to);
    let link = if cut { "is cut" } else { "works" };
    let why = Why::new(headline, if cut { rule::CUT } else { rule::LOSS });
    let why = why.row(format!("link {}→{}", name.from, name.to), link);
    match scene.tables.messages.get(name) {
        Some(message) => why.row("sent", seconds(message.sent.at)),
        None => why,
    }
}

fn rings(scene: &Scene<'_>, node: NodeId, headline: String) -> Why {
    let mut why = Why::new(headline, rule::ALARM);
    if let Some(before) = scene.before.node(node) {
        let at = scene.seen.observed.at;
        if let Some(alarm) = before.alarm {
            why = why.row("alarm time, on its own clock", seconds(alarm.at));
        }
        why = why.row("its clock", seconds(before.clock.local(at)));
        let role = before.noted.role.map_or("unknown", raftbox_abi::note::Role::word);
        why = why.row("its role", role);
    }
    why
}

/// Explains the answer to a client.
fn of_reply(client: ClientId, operation: u64, body: &[u8], headline: impl Fn() -> String) -> Option<Why> {
    let Attempt { operation, attempt } = Attempt::unpack(operation);
    let why = |rule| {
        let of = format!("C{client}'s operation {operation}, attempt {attempt}");
        Why::new(headline(), rule).row("answer to", of)
    };
    match Reply::decode(body) {
        Some(Reply::Redirect(0)) => Some(why(rule::REDIRECT).row("known leader", "none")),
        Some(Reply::Redirect(hint)) => Some(why(rule::REDIRECT).row("known leader", format!("S{hint}"))),
        Some(Reply::Refused(Reason::LogFull)) => Some(why(rule::LOG_FULL)),
        Some(Reply::Refused(Reason::Malformed)) | None => Some(why(rule::MALFORMED)),
        Some(Reply::Refused(Reason::Members)) => Some(why(rule::ONE_CHANGE)),
        Some(Reply::Refused(Reason::NoVoter)) => Some(why(rule::TRANSFER)),
        Some(Reply::Refused(Reason::Stale)) => Some(why(rule::STALE)),
        Some(Reply::SessionExpired) => Some(why(rule::SESSION)),
        Some(Reply::Ok(_)) => Some(why(rule::ANSWER)),
    }
}

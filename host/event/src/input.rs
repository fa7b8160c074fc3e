//! Decodes the stored inputs of a run into the form that raftbox's own code matches on.
//!
//! [`Cause`] is the stored form of an input, such as a crash or the delivery of a message. It is a released enum that
//! users match exhaustively, so it cannot get more variants. A newer kind of input is stored as a request of client 0,
//! which does not exist:
//!
//! ```text
//! stored    Cause::Request { client: 0, operation: KILL, attempt: u64::MAX, to: 2, body: [] }
//! decoded   Input::Signal { node: 2, signal: Signal::Kill }
//! ```
//!
//! Only this file knows that: all other code calls [`Cause::input`]. The outputs of nodes need no such trick. A new one
//! is an [`Effect::Note`](crate::Effect::Note) of a new kind, and readers skip the kinds that they do not know.

use crate::{
    Alteration, Cause, ClientId, Decision, DiskFault, Endpoint, Event, MessageName, NodeId, Operation, Survivor,
};

/// The client and the attempt of a request that stands for another input.
const NO_CLIENT: ClientId = 0;
const NO_ATTEMPT: u64 = u64::MAX;
/// The operation of the request that stands for SIGKILL. Run files store it.
const KILL: u64 = 0;
/// The operation of the request that stands for an [`Operation`] of the operator, which is its body.
const OPERATE: u64 = 1;

/// An input of a run. A variant means the same as that of [`Cause`] with its name, but a `Request` always has a real
/// client.
///
/// `Operate` is an action of the operator of programs. `Unknown` is a stored input that this release does not know. The
/// simulation ignores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`Cause` describes the variants and their fields")]
pub enum Input<'a> {
    Boot { node: NodeId, survivors: &'a [Survivor] },
    Crash { node: NodeId },
    Pause { node: NodeId },
    Resume { node: NodeId },
    Signal { node: NodeId, signal: Signal },
    Deliver { message: MessageName, copy: u32, keep: bool, alterations: &'a [Alteration] },
    Lose { message: MessageName, keep: bool },
    Wake { node: NodeId, boot: u32, alarm: u64 },
    Synced { node: NodeId, boot: u32, sync: u64, status: i32 },
    Request { client: ClientId, operation: u64, attempt: u64, to: NodeId, body: &'a [u8] },
    ClientTimeout { client: ClientId, operation: u64, attempt: u64, last: bool },
    Clock { node: NodeId, jump: i64, ppm: i32 },
    Disk { node: NodeId, fault: DiskFault },
    Link { from: Endpoint, to: Endpoint, up: bool },
    Decide { node: NodeId, boot: u32, call: u64, n: u32, decision: Decision },
    Operate { node: NodeId, operation: Operation<'a> },
    Unknown { node: NodeId },
}

/// A signal for a program. Its machine goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGTERM, which the program can handle.
    Terminate,
    /// SIGKILL.
    Kill,
}

impl Signal {
    /// Returns its name, such as `SIGKILL`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Terminate => "SIGTERM",
            Self::Kill => "SIGKILL",
        }
    }

    /// Returns the cause that sends it to the program of a node.
    #[must_use]
    pub fn to(self, node: NodeId) -> Cause {
        match self {
            Self::Terminate => Cause::Terminate { node },
            Self::Kill => {
                Cause::Request { client: NO_CLIENT, operation: KILL, attempt: NO_ATTEMPT, to: node, body: Vec::new() }
            }
        }
    }
}

impl Operation<'_> {
    /// Returns the cause that records it for a machine.
    #[must_use]
    pub fn on(self, node: NodeId) -> Cause {
        Cause::Request { client: NO_CLIENT, operation: OPERATE, attempt: NO_ATTEMPT, to: node, body: self.encode() }
    }
}

impl Cause {
    /// Returns the input that this cause stores. It is inlined, so a `match` of the result compiles to one of the
    /// cause.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    #[must_use]
    pub fn input(&self) -> Input<'_> {
        match *self {
            Self::Boot { node, ref survivors } => Input::Boot { node, survivors },
            Self::Crash { node } => Input::Crash { node },
            Self::Pause { node } => Input::Pause { node },
            Self::Resume { node } => Input::Resume { node },
            Self::Terminate { node } => Input::Signal { node, signal: Signal::Terminate },
            Self::Deliver { message, copy, keep, ref alterations } => {
                Input::Deliver { message, copy, keep, alterations }
            }
            Self::Lose { message, keep } => Input::Lose { message, keep },
            Self::Wake { node, boot, alarm } => Input::Wake { node, boot, alarm },
            Self::Synced { node, boot, sync, status } => Input::Synced { node, boot, sync, status },
            Self::Request { client: NO_CLIENT, operation, attempt, to: node, ref body } => match (operation, attempt) {
                (KILL, NO_ATTEMPT) => Input::Signal { node, signal: Signal::Kill },
                (OPERATE, NO_ATTEMPT) if let Some(operation) = Operation::decode(body) => {
                    Input::Operate { node, operation }
                }
                _ => Input::Unknown { node },
            },
            Self::Request { client, operation, attempt, to, ref body } => {
                Input::Request { client, operation, attempt, to, body }
            }
            Self::ClientTimeout { client, operation, attempt, last } => {
                Input::ClientTimeout { client, operation, attempt, last }
            }
            Self::Clock { node, jump, ppm } => Input::Clock { node, jump, ppm },
            Self::Disk { node, fault } => Input::Disk { node, fault },
            Self::Link { from, to, up } => Input::Link { from, to, up },
            Self::Decide { node, boot, call, n, decision } => Input::Decide { node, boot, call, n, decision },
        }
    }
}

impl Event<'_> {
    /// Returns the input of a cause, and `None` for an effect.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    #[must_use]
    pub fn input(&self) -> Option<Input<'_>> {
        match self {
            Self::Cause(cause) => Some(cause.input()),
            Self::Effect(_) => None,
        }
    }
}

impl Input<'_> {
    /// Returns the node whose input this is, if it is one node's.
    #[inline]
    pub(crate) fn node(self) -> Option<NodeId> {
        match self {
            Self::Boot { node, .. }
            | Self::Crash { node }
            | Self::Pause { node }
            | Self::Resume { node }
            | Self::Signal { node, .. }
            | Self::Deliver { message: MessageName { to: Endpoint::Node(node), .. }, .. }
            | Self::Wake { node, .. }
            | Self::Synced { node, .. }
            | Self::Clock { node, .. }
            | Self::Disk { node, .. }
            | Self::Decide { node, .. }
            | Self::Operate { node, .. }
            | Self::Unknown { node } => Some(node),
            Self::Deliver { .. }
            | Self::Lose { .. }
            | Self::Link { .. }
            | Self::Request { .. }
            | Self::ClientTimeout { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Decoder, Encoder};

    #[test]
    fn a_signal_survives_the_binary_form_and_belongs_to_its_node() {
        for signal in [Signal::Terminate, Signal::Kill] {
            let mut encoder = Encoder::default();
            encoder.cause(7, &signal.to(3));
            let (_, event) = Decoder::new(encoder.bytes(), 0).next().unwrap().unwrap();
            assert_eq!((event.node(), event.input()), (Some(3), Some(Input::Signal { node: 3, signal })));
        }
    }

    #[test]
    fn only_a_real_client_has_requests() {
        let stored =
            |client, operation, attempt| Cause::Request { client, operation, attempt, to: 2, body: Vec::new() };
        assert_eq!(stored(0, 0, u64::MAX), Signal::Kill.to(2));
        assert!(matches!(stored(1, KILL, NO_ATTEMPT).input(), Input::Request { client: 1, .. }));
        assert_eq!(stored(NO_CLIENT, KILL, 0).input(), Input::Unknown { node: 2 });
        assert_eq!(stored(NO_CLIENT, 999, NO_ATTEMPT).input(), Input::Unknown { node: 2 });
    }
}

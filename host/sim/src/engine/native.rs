//! Runs a Raft node that is written in Rust (a *guest*) as native code, with the same calls as in WebAssembly.
//!
//! Debuggers use this engine, and so do the benchmarks that measure the cost of WebAssembly.
//!
//! A *turn* is one call into the guest. The host can end it early, for example to crash the node after a write. Native
//! code cannot trap, so a silent panic unwinds to [`NativeNode::call`] instead. The payload says what has happened:
//!
//! | payload | meaning |
//! |---|---|
//! | [`Stop`] | The host has ended the turn. |
//! | [`Abort`] | The host has panicked, which is a bug in raftbox. |
//! | any other | The guest has panicked. That is a trap, and is logged with the same text as in WebAssembly. |

use super::{Abort, Call, Ended, Engine, Host, Node, Stop};
use crate::bug;
use raftbox_abi::{Boot, Guest, Imports};
use raftbox_event::one_line;
use std::any::Any;
use std::cell::RefCell;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind, set_hook, take_hook};
use std::sync::Once;

thread_local! {
    /// The last panic of this thread.
    static LAST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Installs a hook that saves panic messages for the log. Panics are still printed, with a backtrace if backtraces are
/// enabled.
fn capture_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous_hook = take_hook();
        set_hook(Box::new(move |panic| {
            LAST_PANIC.set(Some(one_line(&panic.to_string())));
            previous_hook(panic);
        }));
    });
}

/// An engine whose one guest is `G`.
pub struct Native<G>(PhantomData<G>);

impl<G> Native<G> {
    /// The engine.
    #[must_use]
    pub const fn new() -> Self {
        Self(PhantomData)
    }
}

impl<G> Default for Native<G> {
    fn default() -> Self {
        Self::new()
    }
}

impl<G: Guest + Clone, H: Host> Engine<H> for Native<G> {
    type Node = NativeNode<G>;

    fn node(&self, _: usize) -> Result<Self::Node, Abort> {
        capture_panics();
        Ok(NativeNode(None))
    }
}

/// A guest, or `None` before its boot.
pub struct NativeNode<G>(Option<G>);

/// The host as the guest sees it.
struct HostImports<'a, H>(&'a mut H);

/// Unwinds out of the guest, to [`NativeNode::call`].
fn end_turn(stop: Stop) -> ! {
    resume_unwind(Box::new(stop))
}

/// Splits the status of a disk operation into a count, or a negative error code.
fn split_status(result: Result<i32, Stop>) -> Result<u32, i32> {
    let status = result.unwrap_or_else(|stop| end_turn(stop));
    u32::try_from(status).map_err(|_| status)
}

/// Returns how a turn has ended, given the payload that has unwound out of the guest.
fn classify_panic(payload: Box<dyn Any + Send>) -> Result<Ended, Abort> {
    match payload.downcast::<Stop>().map(|stop| *stop) {
        Ok(Stop::Down) => Ok(Ended::Down),
        Ok(Stop::Forbidden(what)) => Ok(Ended::Trapped(what)),
        Err(other) => match other.downcast::<Abort>() {
            Ok(abort) => Err(*abort),
            Err(_) => Ok(Ended::Trapped(LAST_PANIC.take().unwrap_or_else(|| "the guest panicked".into()))),
        },
    }
}

impl<H> HostImports<'_, H> {
    /// Calls the host. A panic there aborts the run, because it is not the guest's.
    fn serve<T>(&mut self, import: impl FnOnce(&mut H) -> T) -> T {
        bug::catch(|| import(self.0)).unwrap_or_else(|abort| resume_unwind(Box::new(abort)))
    }
}

impl<H: Host> Imports for HostImports<'_, H> {
    fn now(&mut self) -> u64 {
        self.serve(H::now)
    }
    fn random(&mut self) -> u64 {
        self.serve(H::random)
    }
    fn send(&mut self, to: u32, datagram: &[u8]) {
        self.serve(|host| host.send(to, datagram)).unwrap_or_else(|stop| end_turn(stop));
    }
    fn wake_at(&mut self, at: u64) {
        self.serve(|host| host.wake_at(at)).unwrap_or_else(|stop| end_turn(stop));
    }
    fn disk_len(&mut self, file: u32) -> u64 {
        self.serve(|host| host.disk_len(file)).unwrap_or_else(|stop| end_turn(stop))
    }
    fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<u32, i32> {
        split_status(self.serve(|host| host.disk_read(file, offset, into)))
    }
    fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<(), i32> {
        split_status(self.serve(|host| host.disk_write(file, offset, bytes))).map(drop)
    }
    fn disk_truncate(&mut self, file: u32, len: u64) -> Result<(), i32> {
        split_status(self.serve(|host| host.disk_truncate(file, len))).map(drop)
    }
    fn disk_sync(&mut self, ticket: u64) {
        self.serve(|host| host.disk_sync(ticket)).unwrap_or_else(|stop| end_turn(stop));
    }
    fn reply(&mut self, client: u32, operation: u64, body: &[u8]) {
        self.serve(|host| host.reply(client, operation, body)).unwrap_or_else(|stop| end_turn(stop));
    }
    fn note(&mut self, kind: u32, body: &[u8]) {
        self.serve(|host| host.note(kind, body)).unwrap_or_else(|stop| end_turn(stop));
    }
    fn chance(&mut self, site: u32) -> bool {
        self.serve(|host| host.chance(site))
    }
    fn halt(&mut self, code: u32, reason: &str) -> ! {
        end_turn(self.serve(|host| host.halt(code, reason.as_bytes())))
    }
    fn log(&mut self, level: u32, line: &str) {
        self.serve(|host| host.log(level, line.as_bytes())).unwrap_or_else(|stop| end_turn(stop));
    }
}

impl<G: Guest + Clone, H: Host> Node<H> for NativeNode<G> {
    type Image = Option<G>;

    fn call(&mut self, mut host: Box<H>, call: Call<'_>) -> (Box<H>, Result<Ended, Abort>) {
        let turn = AssertUnwindSafe(|| {
            let imports = &mut HostImports(&mut *host);
            if let Call::Boot(bytes) = call {
                let boot = Boot::decode(bytes).expect("the host encodes what Boot decodes");
                self.0 = Some(G::boot(imports, &boot));
                return;
            }
            let guest = self.0.as_mut().expect("boot comes first");
            match call {
                Call::Boot(_) => unreachable!("it is dealt with above"),
                Call::Deliver(from, datagram) => guest.deliver(imports, from, datagram),
                Call::Wake => guest.wake(imports),
                Call::Request(client, operation, body) => {
                    guest.request(imports, client, operation, body);
                }
                Call::Synced(ticket, status) => guest.synced(imports, ticket, status),
            }
        });

        let ended = match catch_unwind(turn) {
            Ok(()) => Ok(Ended::Returned),
            Err(payload) => classify_panic(payload),
        };
        (host, ended)
    }

    fn reset(&mut self) {
        self.0 = None;
    }

    fn save(&mut self) -> Option<G> {
        self.0.clone()
    }

    fn restore(&mut self, image: &Option<G>) {
        self.0.clone_from(image);
    }

    fn inspect(&mut self) -> Option<String> {
        self.0.as_ref().map(G::inspect)
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        Some(G::describe(datagram))
    }
}

//! Runs *guests*, Raft nodes as WebAssembly modules, with the browser's own WebAssembly API.
//!
//! [`Browser`] implements the simulator's [`Engine`], as wasmtime does on the command line. `engine.js` makes the calls
//! that Rust cannot. A browser allows little more than a hundred memories, and frees them late. So each module has a
//! pool of instances: a dropped node returns its instance, and the next node resets it in place.
//!
//! **A turn** is one call into a guest. The guest calls back through its imports, which are exports of the page's
//! module, so no JavaScript runs in between. They reach the simulator (the *host*, a [`Turn`]) through [`CONTEXT`]:
//!
//! ```text
//! BrowserNode::call ──▶ engine.js ──▶ guest ──▶ raftbox_send ──▶ Turn::send
//!  puts the host         catches                 takes CONTEXT,
//!  into CONTEXT          traps                   and puts it back
//! ```
//!
//! An import can end the turn, for example to crash the node. It then stores a [`Stop`], and traps. That unwinds the
//! import without running destructors. So an import owns nothing when it traps, and `engine.js` restores the stack
//! pointer.
//!
//! Any exception but a trap, such as an overflow of the native stack, is no fault of the guest, and aborts the run. If
//! it interrupts an import, `CONTEXT` stays empty, which `call` detects. Nothing here can end an endless turn. So a
//! user's guest is rewritten to count its work, and traps when it has used up the [budget] of a turn.
//!
//! **A snapshot** ([`Image`]) has the memory and the mutable globals. Most of a memory is never used, so a snapshot
//! omits the pages that are all zeros. It shares unchanged pages with the previous snapshot.

use crate::guest::Admitted;
use raftbox_abi::boundary::TRANSFER_BYTES_MAX;
use raftbox_sim::engine::{Abort, Call, Ended, Engine, Host as _, Node, Stop};
use raftbox_sim::gate::{budget, script};
use raftbox_sim::world::turn::Turn;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use wasm_bindgen::JsValue;

/// The bindings to `engine.js`. `at` is always an address in the guest's memory.
mod js {
    use wasm_bindgen::JsValue;
    use wasm_bindgen::prelude::wasm_bindgen;

    #[wasm_bindgen(module = "/src/engine.js")]
    extern "C" {
        pub(super) fn prepare(exports: &JsValue, memory: &JsValue, copier: &[u8]);
        /// Describes the last exception.
        #[wasm_bindgen(js_name = why)]
        pub(super) fn last_error() -> String;
        /// Returns the guest's functions on the stack of the last exception, one in each line.
        #[wasm_bindgen(js_name = functions)]
        pub(super) fn last_stack() -> String;
        pub(super) fn text(thrown: &JsValue) -> String;

        pub(super) type Guest;
        #[wasm_bindgen(constructor, catch)]
        pub(super) fn new(module: &[u8], script: Option<&[u8]>) -> Result<Guest, JsValue>;

        pub(super) type Instance;
        #[wasm_bindgen(constructor, catch)]
        pub(super) fn new(guest: &Guest, globals: Vec<String>) -> Result<Instance, JsValue>;
        #[wasm_bindgen(method)]
        pub(super) fn size(this: &Instance) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn read(this: &Instance, into: *mut u8, at: u32, len: u32);
        #[wasm_bindgen(method)]
        pub(super) fn write(this: &Instance, at: u32, from: *const u8, len: u32);
        /// Returns the start of the first block in this range that is not all zeros, or else `end`.
        #[wasm_bindgen(method)]
        pub(super) fn used(this: &Instance, at: u32, end: u32) -> u32;
        /// Returns the mutable globals.
        #[wasm_bindgen(method)]
        pub(super) fn state(this: &Instance) -> Vec<u64>;
        #[wasm_bindgen(method)]
        pub(super) fn set_state(this: &Instance, values: &[u64]);
        #[wasm_bindgen(method, js_name = left)]
        pub(super) fn budget_left(this: &Instance) -> Vec<i64>;

        // These call the guest's exports. Those that start a turn return its status.
        #[wasm_bindgen(method)]
        pub(super) fn initialize(this: &Instance) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn version(this: &Instance) -> Option<u32>;
        #[wasm_bindgen(method)]
        pub(super) fn buffer(this: &Instance, len: u32) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn failure(this: &Instance) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn boot(this: &Instance, len: u32) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn deliver(this: &Instance, from: u32, len: u32) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn wake(this: &Instance) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn request(this: &Instance, client: u32, operation: u64, len: u32) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn synced(this: &Instance, ticket: u64, status: i32) -> u32;
        #[wasm_bindgen(method)]
        pub(super) fn inspect(this: &Instance) -> Option<u64>;
        #[wasm_bindgen(method)]
        pub(super) fn describe(this: &Instance, len: u32) -> Option<u64>;
    }
}

/// The statuses of a call into a guest, as `engine.js` numbers them. Any other number is another exception.
const RETURNED: u32 = 0;
const TRAPPED: u32 = 1;

/// A guest's memory, which never changes its size.
#[derive(Clone)]
struct Memory {
    instance: Rc<js::Instance>,
    size: u32,
}

impl Memory {
    fn contains(&self, at: u32, len: u32) -> bool {
        at.checked_add(len).is_some_and(|end| end <= self.size)
    }

    /// Copies from the guest. The caller has checked the range.
    fn read(&self, at: u32, into: &mut [u8]) {
        self.instance.read(into.as_mut_ptr(), at, length(into));
    }

    /// Copies to the guest. The caller has checked the range.
    fn write(&self, at: u32, bytes: &[u8]) {
        self.instance.write(at, bytes.as_ptr(), length(bytes));
    }
}

fn length(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).expect("addresses have 32 bits here")
}

/// The state that imports work with.
#[derive(Default)]
struct ImportContext {
    /// The host, and the memory of the guest whose turn it is; `None` between turns.
    turn: Option<(Box<Turn>, Memory)>,
    /// The reason why an import has ended the turn.
    stop: Option<Stop>,
    /// A buffer for copies of the guest's bytes.
    scratch: Vec<u8>,
}

thread_local! {
    /// An import takes the context out while it works. So the cell is empty after an exception inside an import.
    static CONTEXT: Cell<Option<Box<ImportContext>>> = Cell::new(Some(Box::default()));
}

impl ImportContext {
    fn host(&mut self) -> Result<&mut Turn, Stop> {
        match &mut self.turn {
            Some((turn, _)) => Ok(turn),
            None => Err(Stop::Forbidden("an import was called outside a turn".into())),
        }
    }

    /// Returns the host, and a copy of `len` bytes from the guest's address `at`.
    fn bytes(&mut self, at: u32, len: u32) -> Result<(&mut Turn, &mut [u8]), Stop> {
        self.host()?;
        let Some((turn, memory)) = &mut self.turn else { unreachable!("there is a host") };
        if !memory.contains(at, len) {
            return Err(Stop::Forbidden(format!("{len} bytes at {at} lie outside the guest's memory")));
        }

        let len = len as usize;
        if self.scratch.len() < len {
            self.scratch.resize(len, 0);
        }
        let scratch = &mut self.scratch[..len];
        memory.read(at, scratch);
        Ok((turn, scratch))
    }
}

/// Runs an import, and traps if that ends the turn.
fn import<R>(body: impl FnOnce(&mut ImportContext) -> Result<R, Stop>) -> R {
    let result = CONTEXT.take().map(|mut context| {
        let result = body(&mut context).map_err(|stop| context.stop = Some(stop));
        CONTEXT.set(Some(context));
        result
    });
    match result {
        Some(Ok(result)) => result,
        _ => core::arch::wasm32::unreachable(),
    }
}

/// The imports, under the names by which `engine.js` links them. Each has one line, which a test compares with the ABI.
#[rustfmt::skip]
#[allow(unsafe_code, reason = "guests link to these names, and no other symbol of the page has them")]
mod imports {
    use super::{disk_read, import};
    use raftbox_sim::engine::Host as _;

    type Status = i32;
    #[unsafe(no_mangle)] extern "C" fn raftbox_now() -> u64 { import(|s| Ok(s.host()?.now())) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_random() -> u64 { import(|s| Ok(s.host()?.random())) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_send(to: u32, at: u32, len: u32) { import(|s| { let (host, bytes) = s.bytes(at, len)?; host.send(to, bytes) }); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_wake_at(at: u64) { import(|s| s.host()?.wake_at(at)); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_disk_len(file: u32) -> u64 { import(|s| s.host()?.disk_len(file)) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_disk_read(file: u32, offset: u64, at: u32, len: u32) -> Status { import(|s| disk_read(s, file, offset, at, len)) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_disk_write(file: u32, offset: u64, at: u32, len: u32) -> Status { import(|s| { let (host, bytes) = s.bytes(at, len)?; host.disk_write(file, offset, bytes) }) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_disk_truncate(file: u32, len: u64) -> Status { import(|s| s.host()?.disk_truncate(file, len)) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_disk_sync(ticket: u64) { import(|s| s.host()?.disk_sync(ticket)); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_reply(client: u32, operation: u64, at: u32, len: u32) { import(|s| { let (host, bytes) = s.bytes(at, len)?; host.reply(client, operation, bytes) }); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_note(kind: u32, at: u32, len: u32) { import(|s| { let (host, bytes) = s.bytes(at, len)?; host.note(kind, bytes) }); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_chance(site: u32) -> u32 { import(|s| Ok(u32::from(s.host()?.chance(site)))) }
    #[unsafe(no_mangle)] extern "C" fn raftbox_halt(code: u32, at: u32, len: u32) { import(|s| { let (host, bytes) = s.bytes(at, len)?; Err::<(), _>(host.halt(code, bytes)) }); }
    #[unsafe(no_mangle)] extern "C" fn raftbox_log(level: u32, at: u32, len: u32) { import(|s| { let (host, bytes) = s.bytes(at, len)?; host.log(level, bytes) }); }
}

/// Reads from the disk into the guest. The buffer starts as a copy, so bytes that the disk does not fill are unchanged.
fn disk_read(context: &mut ImportContext, file: u32, offset: u64, at: u32, len: u32) -> Result<i32, Stop> {
    let (host, buffer) = context.bytes(at, len)?;
    let status = host.disk_read(file, offset, buffer)?;
    let Some((_, memory)) = &context.turn else { unreachable!("there is a host") };
    memory.write(at, &context.scratch[..len as usize]);
    Ok(status)
}

/// A module that is ready to be instantiated, and its idle instances.
struct Guest {
    compiled: js::Guest,
    admitted: Admitted,
    idle: RefCell<Vec<Instance>>,
    /// The state of an instance before its boot. The first instance provides it.
    initial_image: RefCell<Option<Image>>,
}

/// The page's engine.
pub struct Browser {
    guests: Vec<Rc<Guest>>,
}

/// Converts a JavaScript exception to the error that ends a run.
fn abort(what: &str, thrown: &JsValue) -> Abort {
    Abort(format!("{what}: {}", js::text(thrown)))
}

impl Browser {
    /// Compiles modules that have been checked (*admitted*) as guests.
    ///
    /// # Errors
    /// If the browser does not compile one of them.
    pub fn new(guests: Vec<Admitted>) -> Result<Self, Abort> {
        js::prepare(&wasm_bindgen::exports(), &wasm_bindgen::memory(), crate::copier::BYTES);
        let compile = |admitted: Admitted| {
            let (module, text) = script::split(&admitted.bytes);
            let compiled = js::Guest::new(module, text.map(str::as_bytes));
            let compiled = compiled.map_err(|thrown| abort("the browser does not compile the guest", &thrown))?;
            Ok(Rc::new(Guest { compiled, admitted, idle: RefCell::default(), initial_image: RefCell::default() }))
        };
        Ok(Self { guests: guests.into_iter().map(compile).collect::<Result<_, Abort>>()? })
    }
}

impl Engine<Turn> for Browser {
    type Node = BrowserNode;

    fn node(&self, guest: usize) -> Result<BrowserNode, Abort> {
        let guest = Rc::clone(&self.guests[guest]);
        let idle = guest.idle.borrow_mut().pop();
        let instance = match idle {
            Some(instance) => instance,
            None => Instance::new(&guest)?,
        };
        let mut node = BrowserNode { guest, instance: Some(instance) };
        if node.guest.initial_image.borrow().is_none() {
            let image = node.save();
            *node.guest.initial_image.borrow_mut() = Some(image);
        }
        Ok(node)
    }
}

/// An instance of a guest.
struct Instance {
    memory: Memory,
    /// The image that was last saved or restored. The next one shares its unchanged pages.
    last_image: Option<Image>,
    /// Whether it still has its initial state.
    is_fresh: bool,
}

impl Instance {
    fn new(guest: &Guest) -> Result<Self, Abort> {
        let instance = js::Instance::new(&guest.compiled, guest.admitted.globals.clone());
        let instance = Rc::new(instance.map_err(|thrown| abort("the browser cannot make a node", &thrown))?);
        let refused = |fallback: String| {
            let reason = match take_stop() {
                Some(Stop::Forbidden(reason)) => reason,
                _ => budget::exceeded(&instance.budget_left()).unwrap_or(fallback),
            };
            Abort(format!("the browser cannot make a node: {reason}"))
        };

        if instance.initialize() != RETURNED {
            return Err(refused(js::last_error()));
        }
        let version = instance.version().ok_or_else(|| refused(js::last_error()))?;
        if version != raftbox_abi::VERSION {
            let expected = raftbox_abi::VERSION;
            return Err(refused(format!(
                "the guest speaks version {version} of the boundary, this host speaks {expected}; rebuild the guest"
            )));
        }

        let size = instance.size();
        Ok(Self { memory: Memory { instance, size }, last_image: None, is_fresh: true })
    }

    fn js(&self) -> &js::Instance {
        &self.memory.instance
    }

    /// Asks the guest for a buffer, and copies an argument into it. Returns its length, or else the result of the turn.
    fn write_argument(&self, bytes: &[u8]) -> Result<u32, Result<Ended, Abort>> {
        let len = length(bytes);
        assert!(len <= TRANSFER_BYTES_MAX, "no argument is larger than a transfer");
        let at = self.js().buffer(len);
        if !self.memory.contains(at, len) {
            return Err(match self.js().failure() {
                RETURNED => Ok(Ended::Trapped("the guest's buffer lies outside its memory".into())),
                status => abnormal_end(self.js(), status),
            });
        }
        self.memory.write(at, bytes);
        Ok(len)
    }

    /// Calls the guest, whose buffer has an argument of `len` bytes. Returns the status.
    fn enter(&self, call: Call<'_>, len: u32) -> u32 {
        let js = self.js();
        match call {
            Call::Boot(_) => js.boot(len),
            Call::Deliver(from, _) => js.deliver(from, len),
            Call::Wake => js.wake(),
            Call::Request(client, operation, _) => js.request(client, operation, len),
            Call::Synced(ticket, status) => js.synced(ticket, status),
        }
    }

    /// Reads a text from the guest. The high half of `packed` is its address, and the low half its length.
    fn read_text(&self, packed: u64) -> Option<String> {
        let at = u32::try_from(packed >> 32).ok()?;
        let len = u32::try_from(packed & u64::from(u32::MAX)).ok()?;
        if !self.memory.contains(at, len) {
            return None;
        }
        let mut bytes = vec![0; len as usize];
        self.memory.read(at, &mut bytes);
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// Returns and clears the reason why an import has ended the turn.
fn take_stop() -> Option<Stop> {
    let mut context = CONTEXT.take()?;
    let stop = context.stop.take();
    CONTEXT.set(Some(context));
    stop
}

/// Returns the result of a call that has thrown an exception.
fn abnormal_end(instance: &js::Instance, status: u32) -> Result<Ended, Abort> {
    let stop = take_stop();
    let exceeded_budget = budget::exceeded(&instance.budget_left());
    let reason = match (stop, exceeded_budget) {
        (Some(Stop::Down), _) => return Ok(Ended::Down),
        (Some(Stop::Forbidden(reason)), _) | (None, Some(reason)) => reason,
        (None, None) if status == TRAPPED => js::last_error(),
        (None, None) => return Err(Abort(format!("the browser gave up on a guest's turn: {}", js::last_error()))),
    };
    Ok(Ended::trapped(reason, js::last_stack().lines()))
}

/// The size of a page in an [`Image`]. It divides WebAssembly's own pages of 64 KiB.
const PAGE: u32 = 4096;
type Page = [u8; PAGE as usize];

/// A snapshot of an instance. Its clones share the data.
#[derive(Clone)]
pub struct Image(Rc<Saved>);

struct Saved {
    /// The pages that are not all zeros, by number.
    pages: BTreeMap<u32, Rc<Page>>,
    /// The mutable globals.
    globals: Vec<u64>,
}

/// A node of the simulation: an instance that is borrowed from the pool of its guest.
pub struct BrowserNode {
    guest: Rc<Guest>,
    /// `None` only while it is being dropped.
    instance: Option<Instance>,
}

impl Drop for BrowserNode {
    fn drop(&mut self) {
        if let Some(instance) = self.instance.take() {
            self.guest.idle.borrow_mut().push(instance);
        }
    }
}

impl BrowserNode {
    fn instance(&mut self) -> &mut Instance {
        self.instance.as_mut().expect("it is not being dropped")
    }
}

impl Memory {
    fn all_pages(&self) -> Range<u32> {
        0..self.size / PAGE
    }

    /// Returns the first of these pages that is not all zeros.
    fn first_used(&self, pages: Range<u32>) -> Option<u32> {
        let page = self.instance.used(pages.start * PAGE, pages.end * PAGE) / PAGE;
        (page < pages.end).then_some(page)
    }

    /// Fills these pages with zeros.
    fn clear(&self, mut pages: Range<u32>) {
        while let Some(page) = self.first_used(pages.clone()) {
            self.write(page * PAGE, &[0; PAGE as usize]);
            pages.start = page + 1;
        }
    }
}

impl Node<Turn> for BrowserNode {
    type Image = Image;

    fn call(&mut self, host: Box<Turn>, call: Call<'_>) -> (Box<Turn>, Result<Ended, Abort>) {
        let instance = self.instance();
        instance.is_fresh = false;
        let len = match call {
            Call::Boot(bytes) | Call::Deliver(_, bytes) | Call::Request(_, _, bytes) => {
                match instance.write_argument(bytes) {
                    Ok(len) => len,
                    Err(ended) => return (host, ended),
                }
            }
            Call::Wake | Call::Synced(..) => 0,
        };

        // Lend the host to the imports.
        let mut context = CONTEXT.take().unwrap_or_default();
        context.turn = Some((host, instance.memory.clone()));
        context.stop = None;
        CONTEXT.set(Some(context));

        let status = instance.enter(call, len);

        // Take the host back, unless an exception inside an import has lost it.
        let Some(mut context) = CONTEXT.take() else {
            CONTEXT.set(Some(Box::default()));
            let abort = Abort(format!("the browser gave up within an import: {}", js::last_error()));
            return (placeholder_host(), Err(abort));
        };
        let (host, _) = context.turn.take().expect("nobody else takes it");
        CONTEXT.set(Some(context));
        (host, if status == RETURNED { Ok(Ended::Returned) } else { abnormal_end(instance.js(), status) })
    }

    fn reset(&mut self) {
        if !self.instance().is_fresh {
            let image = self.guest.initial_image.borrow().clone().expect("it was saved when the first node was made");
            self.restore(&image);
        }
    }

    fn save(&mut self) -> Image {
        let instance = self.instance();
        let previous_pages = instance.last_image.as_ref().map(|image| &image.0.pages);

        let mut pages = BTreeMap::new();
        let mut content = [0; PAGE as usize];
        let mut remaining = instance.memory.all_pages();
        while let Some(number) = instance.memory.first_used(remaining.clone()) {
            instance.memory.read(number * PAGE, &mut content);
            let page = match previous_pages.and_then(|pages| pages.get(&number)) {
                Some(previous) if **previous == content => Rc::clone(previous),
                _ => Rc::new(content),
            };
            pages.insert(number, page);
            remaining.start = number + 1;
        }

        let image = Image(Rc::new(Saved { pages, globals: instance.js().state() }));
        instance.last_image = Some(image.clone());
        image
    }

    fn restore(&mut self, image: &Image) {
        let instance = self.instance();

        // Write the saved pages, and clear the gaps between them.
        let mut remaining = instance.memory.all_pages();
        for (number, page) in &image.0.pages {
            instance.memory.clear(remaining.start..*number);
            instance.memory.write(number * PAGE, page.as_ref());
            remaining.start = number + 1;
        }
        instance.memory.clear(remaining);

        instance.js().set_state(&image.0.globals);
        instance.last_image = Some(image.clone());
        instance.is_fresh = false;
    }

    fn inspect(&mut self) -> Option<String> {
        if !self.guest.admitted.has_inspect {
            return None;
        }

        // The call must not change the run, so undo whatever it does.
        let before = self.save();
        let instance = self.instance();
        let text = instance.js().inspect().and_then(|packed| instance.read_text(packed));
        take_stop();
        self.restore(&before);
        text
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        if !self.guest.admitted.has_describe {
            return None;
        }
        let instance = self.instance();
        instance.is_fresh = false;
        let len = instance.write_argument(datagram).ok()?;
        let text = instance.js().describe(len).and_then(|packed| instance.read_text(packed));
        take_stop();
        text
    }
}

/// Returns a host to replace one that an exception has lost, because `call` must return one. The run is aborted.
fn placeholder_host() -> Box<Turn> {
    use raftbox_sim::world::{injector::Injector, turn::NodeContext};
    let mut turn = Turn::new(Injector::default());
    turn.begin(Box::new(NodeContext::new(0, 0)), 0);
    Box::new(turn)
}

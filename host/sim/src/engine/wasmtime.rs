//! wasmtime as an [`Engine`].
//!
//! [`Compiled`] holds the compiled modules, and threads may share it. A [`Wasmtime`] is one thread's engine for these modules, with a
//! pool of instances. A dropped node returns its instance to the pool, and the next node reuses it, reset in place. The memory is
//! already resident, so a fork costs a copy and no page faults.
//!
//! Nothing here may depend on the machine: features that differ between processors are off, and the
//! [gate](raftbox_gate) has refused or rewritten everything else that could differ. Guests of users count their loops and
//! the depth of their recursion, and trap when the [budget] of a turn is used up. A native stack overflow, or a turn
//! that is too long for the watchdog, depends on the machine, so it aborts the run.

mod compile;
mod counters;
mod probes;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod watchdog_tests;
mod witness;

pub use compile::{Compiled, Options};
#[doc(hidden)]
pub use {
    probes::{GuestProbe, PROBE_IMPORT, TakeProbe},
    witness::{GO_REGISTERS, Paused, Unwinder, Witness, current_frames},
};

use super::{Abort, Call, Ended, Engine, Host, Node, Stop};
use crate::stacks::{CallKind, Found, Stacks, Wanted};
use crate::world::turn::Turn;
use counters::Counters;
use raftbox_abi::boundary::{BUFFER_STAYS, MEMORY, MODULE, TRANSFER_BYTES_MAX};
use raftbox_gate::{Admitted, budget, script};
use std::cell::RefCell;
use std::ptr::NonNull;
use std::rc::Rc;
use wasmtime::{Caller, Global, InstancePre, Linker, Memory, Store, Trap, TypedFunc, Val, WasmBacktrace};

/// The data of a store.
struct State<H> {
    host: Option<Box<H>>,
    /// The bytes of the guest's memory. A lookup in the store would cost more than most imports.
    memory: Option<NonNull<[u8]>>,
    /// Whether imports may be called now: not during `buffer`, `inspect` and `describe`.
    serving: bool,
    /// Why an import ended the turn.
    stop: Option<Stop>,
    witness: Option<Witness>,
}

impl<H> State<H> {
    /// The guest's memory, and the host if imports may be called now.
    #[inline]
    #[allow(unsafe_code, reason = "the memory never moves")]
    fn parts(&mut self) -> (&mut [u8], Option<&mut H>) {
        // SAFETY: the store that owns this state owns the memory, which `Instance::new` has checked to have a fixed size. So the
        // memory neither moves nor ends. This borrow of the state borrows the whole store, so nobody else uses the memory.
        let memory = self.memory.map_or(&mut [][..], |mut memory| unsafe { memory.as_mut() });
        (memory, self.host.as_deref_mut().filter(|_| self.serving))
    }

    /// Ends the turn from within an import.
    #[cold]
    #[inline(never)]
    fn end_turn(&mut self, stop: Option<Stop>) -> wasmtime::Error {
        self.stop = stop.or_else(|| Some(Stop::Forbidden("an import was called outside a turn".into())));
        wasmtime::Error::msg("the host ended the turn")
    }
}

type Serve<'a, H> = Caller<'a, State<H>>;

/// Defines further imports for the guest with an index.
type Extend<'a, H> = &'a dyn Fn(usize, &mut Linker<State<H>>) -> wasmtime::Result<()>;

/// A hook that runs at the start of an import. `Wasmtime::stacks` uses it to record the guest's call stack.
trait See<H: 'static>: Fn(&mut Serve<'_, H>) + Copy + Send + Sync + 'static {}
impl<H: 'static, F: Fn(&mut Serve<'_, H>) + Copy + Send + Sync + 'static> See<H> for F {}

/// Runs an import with the host and the guest's memory. It traps outside a turn.
#[inline]
fn import<H: Host, R>(
    caller: &mut Serve<'_, H>,
    serve: impl FnOnce(&mut H, &mut [u8]) -> Result<R, Stop>,
) -> wasmtime::Result<R> {
    let state = caller.data_mut();
    let (memory, Some(host)) = state.parts() else { return Err(state.end_turn(None)) };
    serve(host, memory).map_err(|stop| state.end_turn(Some(stop)))
}

/// The `len` bytes of guest memory that start at `at`.
#[inline]
fn slice(memory: &[u8], at: u32, len: u32) -> Result<&[u8], Stop> {
    let (start, end) = (at as usize, at as usize + len as usize);
    memory.get(start..end).ok_or_else(|| outside(at, len))
}

#[cold]
fn outside(at: u32, len: u32) -> Stop {
    Stop::Forbidden(format!("{len} bytes at {at} lie outside the guest's memory"))
}

/// Defines every import of the boundary; each is one line, so that the list can be compared at a glance.
/// `see` runs before each import whose call stack the explanation of a failure can show.
fn link<H: Host>(linker: &mut Linker<State<H>>, see: impl See<H>) -> wasmtime::Result<()> {
    type C<'a, H> = Serve<'a, H>;
    linker
        .func_wrap(MODULE, "now", |mut c: C<'_, H>| import(&mut c, |host, _| Ok(host.now())))?
        .func_wrap(MODULE, "random", |mut c: C<'_, H>| import(&mut c, |host, _| Ok(host.random())))?
        .func_wrap(MODULE, "send", move |mut c: C<'_, H>, to: u32, at: u32, len: u32| {
            see(&mut c);
            import(&mut c, |host, memory| host.send(to, slice(memory, at, len)?))
        })?
        .func_wrap(MODULE, "wake_at", |mut c: C<'_, H>, at: u64| import(&mut c, |host, _| host.wake_at(at)))?
        .func_wrap(MODULE, "disk_len", |mut c: C<'_, H>, file: u32| import(&mut c, |host, _| host.disk_len(file)))?
        .func_wrap(MODULE, "disk_read", |mut c: C<'_, H>, file: u32, offset: u64, at: u32, len: u32| {
            import(&mut c, |host, memory| {
                let room = memory.get_mut(at as usize..at as usize + len as usize);
                host.disk_read(file, offset, room.ok_or_else(|| outside(at, len))?)
            })
        })?
        .func_wrap(MODULE, "disk_write", move |mut c: C<'_, H>, file: u32, offset: u64, at: u32, len: u32| {
            see(&mut c);
            import(&mut c, |host, memory| host.disk_write(file, offset, slice(memory, at, len)?))
        })?
        .func_wrap(MODULE, "disk_truncate", move |mut c: C<'_, H>, file: u32, len: u64| {
            see(&mut c);
            import(&mut c, |host, _| host.disk_truncate(file, len))
        })?
        .func_wrap(MODULE, "disk_sync", move |mut c: C<'_, H>, ticket: u64| {
            see(&mut c);
            import(&mut c, |host, _| host.disk_sync(ticket))
        })?
        .func_wrap(MODULE, "reply", move |mut c: C<'_, H>, client: u32, operation: u64, at: u32, len: u32| {
            see(&mut c);
            import(&mut c, |host, memory| host.reply(client, operation, slice(memory, at, len)?))
        })?
        .func_wrap(MODULE, "note", move |mut c: C<'_, H>, kind: u32, at: u32, len: u32| {
            see(&mut c);
            import(&mut c, |host, memory| host.note(kind, slice(memory, at, len)?))
        })?
        .func_wrap(MODULE, "chance", |mut c: C<'_, H>, site: u32| {
            import(&mut c, |host, _| Ok(u32::from(host.chance(site))))
        })?
        .func_wrap(MODULE, "halt", move |mut c: C<'_, H>, code: u32, at: u32, len: u32| -> wasmtime::Result<()> {
            see(&mut c);
            import(&mut c, |host, memory| Err(host.halt(code, slice(memory, at, len)?)))
        })?
        .func_wrap(MODULE, "log", |mut c: C<'_, H>, level: u32, at: u32, len: u32| {
            import(&mut c, |host, memory| host.log(level, slice(memory, at, len)?))
        })?;
    Ok(())
}

/// A module that is ready to be instantiated, and its idle instances.
struct Guest<H: 'static> {
    pre: InstancePre<State<H>>,
    admitted: Admitted,
    witness: Option<Witness>,
    idle: RefCell<Vec<Instance<H>>>,
    /// The state of an instance before its boot. The first instance sets it.
    first: RefCell<Option<Image>>,
    /// Buffers of dropped images, for reuse. The page faults of a new buffer cost more than the copy itself.
    room: Room,
}

/// One thread's engine.
pub struct Wasmtime<H: 'static> {
    engine: wasmtime::Engine,
    guests: Vec<Rc<Guest<H>>>,
    watchdog: Option<u64>,
}

impl<H: Host> Wasmtime<H> {
    /// An engine over compiled modules.
    ///
    /// # Errors
    /// If a module does not match the boundary. The gate rejects such modules.
    #[inline(never)]
    pub fn new(compiled: &Compiled) -> Result<Self, Abort> {
        Self::link(compiled, &[], |_: &mut Serve<'_, H>| (), &|_, _| Ok(()))
    }

    fn link(
        compiled: &Compiled,
        witnesses: &[Option<Witness>],
        see: impl See<H>,
        extend: Extend<'_, H>,
    ) -> Result<Self, Abort> {
        let abort = |error: wasmtime::Error| Abort(format!("wasmtime: {error:#}"));
        let mut linker = Linker::new(&compiled.engine);
        link(&mut linker, see).map_err(abort)?;
        let mut guests = Vec::new();
        for (module, admitted) in &compiled.guests {
            extend(guests.len(), &mut linker).map_err(abort)?;
            guests.push(Rc::new(Guest {
                pre: linker.instantiate_pre(module).map_err(abort)?,
                admitted: admitted.clone(),
                witness: witnesses.get(guests.len()).cloned().flatten(),
                idle: RefCell::default(),
                first: RefCell::default(),
                room: Room::default(),
            }));
        }
        Ok(Self { engine: compiled.engine.clone(), guests, watchdog: compiled.watchdog })
    }
}

impl Wasmtime<Turn> {
    /// Does the same as [`Stacks::find`], for guests. Only guests with an unwinder get stacks.
    ///
    /// # Errors
    /// If the engine failed.
    #[doc(hidden)]
    pub fn stacks(compiled: &Compiled, unwinders: &[Option<Unwinder>], wanted: &Wanted<'_>) -> Result<Found, Abort> {
        let stacks = Stacks::default();
        let witness =
            |unwinder: &Option<Unwinder>| Some(Witness { stacks: stacks.clone(), unwinder: unwinder.clone()? });
        let record_stack = |caller: &mut Serve<'_, Turn>| {
            let State { witness: Some(witness), host: Some(turn), .. } = caller.data() else { return };
            if witness.stacks.are_wanted() {
                let (witness, before) = (witness.clone(), turn.step.ends().len());
                witness.record(caller, before, CallKind::Direct);
            }
        };
        let engine = Self::link(compiled, &Vec::from_iter(unwinders.iter().map(witness)), record_stack, &|_, _| Ok(()));
        stacks.find(Rc::new(engine?), wanted)
    }
}

impl<H: Host> Engine<H> for Wasmtime<H> {
    type Node = WasmtimeNode<H>;

    fn node(&self, guest: usize) -> Result<Self::Node, Abort> {
        let guest = Rc::clone(&self.guests[guest]);
        let idle = guest.idle.borrow_mut().pop();
        let instance = match idle {
            Some(instance) => instance,
            None => Instance::new(&self.engine, &guest, self.watchdog)
                .map_err(|error| Abort(format!("wasmtime cannot create a node: {error:#}")))?,
        };
        let mut node = WasmtimeNode { guest, instance: Some(instance) };
        if node.guest.first.borrow().is_none() {
            let first = node.save();
            *node.guest.first.borrow_mut() = Some(first);
        }
        Ok(node)
    }
}

/// An instance with its functions looked up.
struct Instance<H: 'static> {
    store: Store<State<H>>,
    memory: Memory,
    globals: Vec<Global>,
    buffer: TypedFunc<u32, u32>,
    /// Whether the guest's buffer keeps its address until the host requests a larger one.
    buffer_stays: bool,
    /// Where the buffer is, and its size, if that is known.
    room: Option<(usize, u32)>,
    boot: TypedFunc<u32, ()>,
    deliver: TypedFunc<(u32, u32), ()>,
    wake: TypedFunc<(), ()>,
    request: TypedFunc<(u32, u64, u32), ()>,
    synced: TypedFunc<(u64, i32), ()>,
    inspect: Option<TypedFunc<(), u64>>,
    describe: Option<TypedFunc<u32, u64>>,
    watchdog: Option<u64>,
    counters: Option<Counters>,
    /// Whether the instance has had no call since it was created.
    fresh: bool,
}

impl<H: Host> Instance<H> {
    fn new(engine: &wasmtime::Engine, guest: &Guest<H>, watchdog: Option<u64>) -> wasmtime::Result<Self> {
        let witness = guest.witness.clone();
        let mut store = Store::new(engine, State { host: None, memory: None, serving: false, stop: None, witness });
        if let Some(ticks) = watchdog {
            store.set_epoch_deadline(ticks);
        }
        let instance = guest.pre.instantiate(&mut store)?;
        let missing = |name: &str| wasmtime::Error::msg(format!("the module has no export {name}"));
        let memory = instance.get_memory(&mut store, MEMORY).ok_or_else(|| missing(MEMORY))?;
        if memory.ty(&store).maximum() != Some(memory.size(&store)) {
            return Err(wasmtime::Error::msg("the module's memory has no fixed size"));
        }
        let bytes = std::ptr::slice_from_raw_parts_mut(memory.data_ptr(&store), memory.data_size(&store));
        store.data_mut().memory = NonNull::new(bytes);
        let mut globals = Vec::new();
        for global in &guest.admitted.globals {
            globals.push(instance.get_global(&mut store, &global.name).ok_or_else(|| missing(&global.name))?);
        }
        if let (_, Some(text)) = script::split(&guest.admitted.bytes) {
            let buffer = instance.get_typed_func::<u32, u32>(&mut store, script::BUFFER)?;
            let address = buffer.call(&mut store, text.len().try_into()?)?;
            memory.write(&mut store, address as usize, text.as_bytes())?;
        }
        let counters = Counters::of(&instance, &mut store);
        let version = begin(&instance, &mut store, guest.admitted.has_initialize).map_err(|error| {
            let exceeded = counters.and_then(|counters| counters.exceeded(&mut store));
            exceeded.map_or(error, |what| wasmtime::Error::msg(format!("the guest cannot start: {what}")))
        })?;
        if version != raftbox_abi::VERSION {
            let expected = raftbox_abi::VERSION;
            return Err(wasmtime::Error::msg(format!(
                "the guest speaks version {version} of the boundary, this host speaks {expected}; rebuild the guest"
            )));
        }
        let (has_inspect, has_describe) = (guest.admitted.has_inspect, guest.admitted.has_describe);
        Ok(Self {
            memory,
            globals,
            buffer: instance.get_typed_func(&mut store, "buffer")?,
            buffer_stays: instance.get_func(&mut store, BUFFER_STAYS).is_some(),
            room: None,
            boot: instance.get_typed_func(&mut store, "boot")?,
            deliver: instance.get_typed_func(&mut store, "deliver")?,
            wake: instance.get_typed_func(&mut store, "wake")?,
            request: instance.get_typed_func(&mut store, "request")?,
            synced: instance.get_typed_func(&mut store, "synced")?,
            inspect: if has_inspect { Some(instance.get_typed_func(&mut store, "inspect")?) } else { None },
            describe: if has_describe { Some(instance.get_typed_func(&mut store, "describe")?) } else { None },
            watchdog,
            counters,
            fresh: true,
            store,
        })
    }

    /// Puts an argument into the guest's buffer; returns its length.
    #[inline]
    fn give(&mut self, bytes: &[u8]) -> wasmtime::Result<u32> {
        let len = u32::try_from(bytes.len())?;
        assert!(len <= TRANSFER_BYTES_MAX, "no argument is larger than a transfer");
        let at = match self.room {
            Some((at, size)) if len <= size => at,
            _ => self.ask_for_room(len)?,
        };
        let room = self.store.data_mut().parts().0.get_mut(at..at + bytes.len());
        room.ok_or_else(|| wasmtime::Error::msg("the guest's buffer lies outside its memory"))?.copy_from_slice(bytes);
        Ok(len)
    }

    /// Asks the guest for a buffer, and returns its address.
    #[cold]
    fn ask_for_room(&mut self, len: u32) -> wasmtime::Result<usize> {
        self.fill(budget::LOOPS_MAX);
        let at = self.buffer.call(&mut self.store, len)? as usize;
        self.room = self.buffer_stays.then_some((at, len));
        Ok(at)
    }

    /// Marks the instance as used, and restarts the watchdog's time limit.
    fn begin(&mut self) {
        self.fresh = false;
        if let Some(ticks) = self.watchdog {
            self.store.set_epoch_deadline(ticks);
        }
    }

    /// Gives the guest its budget for a call, if it is metered.
    fn fill(&mut self, loops: i64) {
        if let Some(counters) = self.counters {
            counters.fill(&mut self.store, loops);
        }
    }

    #[inline]
    fn enter(&mut self, call: Call<'_>) -> wasmtime::Result<()> {
        self.begin();
        let len = match call {
            Call::Boot(bytes) | Call::Deliver(_, bytes) | Call::Request(_, _, bytes) => self.give(bytes)?,
            Call::Wake | Call::Synced(..) => 0,
        };
        self.fill(budget::LOOPS_MAX);
        self.store.data_mut().serving = true;
        let store = &mut self.store;
        match call {
            Call::Boot(_) => self.boot.call(store, len),
            Call::Deliver(from, _) => self.deliver.call(store, (from, len)),
            Call::Wake => self.wake.call(store, ()),
            Call::Request(client, operation, _) => self.request.call(store, (client, operation, len)),
            Call::Synced(ticket, status) => self.synced.call(store, (ticket, status)),
        }
    }

    /// Reads a text from the guest's memory. `place` packs its address and length.
    fn text(&self, place: u64) -> Option<String> {
        let at = usize::try_from(place >> 32).ok()?;
        let len = usize::try_from(place & u64::from(u32::MAX)).ok()?;
        let bytes = self.memory.data(&self.store).get(at..at + len)?;
        Some(String::from_utf8_lossy(bytes).into_owned())
    }
}

/// Runs `_initialize`, and returns the version of the boundary.
fn begin<H>(instance: &wasmtime::Instance, store: &mut Store<State<H>>, has_initialize: bool) -> wasmtime::Result<u32> {
    if has_initialize {
        instance.get_typed_func::<(), ()>(&mut *store, "_initialize")?.call(&mut *store, ())?;
    }
    instance.get_typed_func::<(), u32>(&mut *store, "abi_version")?.call(store, ())
}

/// Translates a failed call.
#[cold]
fn ended(error: &wasmtime::Error, stop: Option<Stop>, exceeded: Option<String>) -> Result<Ended, Abort> {
    let trapped = |what: String| {
        let frames = error.downcast_ref::<WasmBacktrace>().map_or(&[][..], WasmBacktrace::frames);
        Ok(Ended::trapped(what, frames.iter().filter_map(|frame| frame.func_name())))
    };
    if let (None, Some(what)) = (&stop, exceeded) {
        return trapped(what);
    }
    match (stop, error.downcast_ref::<Trap>()) {
        (Some(Stop::Down), _) => Ok(Ended::Down),
        (Some(Stop::Forbidden(what)), _) => trapped(what),
        (None, Some(Trap::StackOverflow)) => {
            Err(Abort("a guest's recursion overflowed the native stack, whose size is the machine's".into()))
        }
        (None, Some(Trap::Interrupt)) => Err(Abort("a turn of a guest did not end in time".into())),
        (None, Some(trap)) => trapped(trap.to_string()),
        (None, None) => trapped(error.root_cause().to_string()),
    }
}

/// The buffers of dropped images, for reuse.
type Room = Rc<RefCell<Vec<Vec<u8>>>>;

/// The most buffers that are kept.
const ROOM_MAX: usize = 64;

/// The state of an instance; shared, not copied, when it is cloned.
#[derive(Clone)]
pub struct Image(Rc<Saved>);

struct Saved {
    /// The memory without the zeros at its end.
    memory: Vec<u8>,
    /// The mutable globals.
    globals: Vec<u64>,
    room: Room,
}

impl Drop for Saved {
    fn drop(&mut self) {
        let mut room = self.room.borrow_mut();
        if room.len() < ROOM_MAX {
            room.push(std::mem::take(&mut self.memory));
        }
    }
}

/// A guest in wasmtime.
pub struct WasmtimeNode<H: Host> {
    guest: Rc<Guest<H>>,
    /// `None` only while it is being dropped.
    instance: Option<Instance<H>>,
}

impl<H: Host> Drop for WasmtimeNode<H> {
    fn drop(&mut self) {
        if let Some(instance) = self.instance.take() {
            self.guest.idle.borrow_mut().push(instance);
        }
    }
}

impl<H: Host> WasmtimeNode<H> {
    fn instance(&mut self) -> &mut Instance<H> {
        self.instance.as_mut().expect("it is not being dropped")
    }
}

const PAGE: usize = 4096;
const ZEROS: [u8; PAGE] = [0; PAGE];

/// The length of the memory without its trailing zeros, rounded up to whole pages of 4 KiB.
fn extent(memory: &[u8]) -> usize {
    memory.as_chunks().0.iter().rposition(|page: &[u8; PAGE]| page != &ZEROS).map_or(0, |page| (page + 1) * PAGE)
}

/// Copies `bytes` (whole pages) to the start of memory, and zeroes the rest. Pages that already match are only read. Most pages match
/// between consecutive images. Also, most of an arena is never touched, so the operating system need not allocate it.
fn overwrite(memory: &mut [u8], bytes: &[u8]) {
    let (head, tail) = memory.split_at_mut(bytes.len());
    for (page, wanted) in head.chunks_mut(PAGE).zip(bytes.chunks(PAGE)) {
        if page != wanted {
            page.copy_from_slice(wanted);
        }
    }
    for page in tail.chunks_mut(PAGE) {
        if *page != ZEROS[..page.len()] {
            page.fill(0);
        }
    }
}

impl<H: Host> Instance<H> {
    fn globals(&mut self) -> Vec<u64> {
        let values = self.globals.iter().map(|global| match global.get(&mut self.store) {
            Val::I32(value) => u64::from(value.cast_unsigned()),
            Val::I64(value) => value.cast_unsigned(),
            other => unreachable!("the gate admits integers only, not {other:?}"),
        });
        values.collect()
    }

    fn set_globals(&mut self, values: &[u64]) {
        for (global, value) in self.globals.iter().zip(values) {
            let value = match global.ty(&self.store).content() {
                wasmtime::ValType::I32 => Val::I32(u32::try_from(*value).expect("it was saved as one").cast_signed()),
                _ => Val::I64(value.cast_signed()),
            };
            global.set(&mut self.store, value).expect("the gate admits mutable integers only");
        }
    }
}

impl<H: Host> Node<H> for WasmtimeNode<H> {
    type Image = Image;

    fn call(&mut self, host: Box<H>, call: Call<'_>) -> (Box<H>, Result<Ended, Abort>) {
        let instance = self.instance();
        instance.store.data_mut().host = Some(host);
        let result = instance.enter(call);
        let exceeded = match (&result, instance.counters) {
            (Err(_), Some(counters)) => counters.exceeded(&mut instance.store),
            _ => None,
        };
        let state = instance.store.data_mut();
        state.serving = false;
        let host = state.host.take().expect("nobody else takes it");
        let ended = match result {
            Ok(()) => Ok(Ended::Returned),
            Err(error) => ended(&error, state.stop.take(), exceeded),
        };
        (host, ended)
    }

    fn reset(&mut self) {
        if !self.instance().fresh {
            let first = self.guest.first.borrow().clone().expect("it was saved when the first node was made");
            self.restore(&first);
        }
    }

    fn save(&mut self) -> Image {
        let room = Rc::clone(&self.guest.room);
        let mut memory = room.borrow_mut().pop().unwrap_or_default();
        let instance = self.instance();
        let now = instance.memory.data(&instance.store);
        memory.clear();
        memory.extend_from_slice(&now[..extent(now)]);
        Image(Rc::new(Saved { memory, globals: instance.globals(), room }))
    }

    fn fingerprint(&mut self) -> Option<u64> {
        let instance = self.instance();
        let globals = instance.globals();
        let memory = instance.memory.data(&instance.store);
        let memory = raftbox_abi::hash(&memory[..extent(memory)]);
        Some(globals.into_iter().fold(memory, |hash, global| hash.rotate_left(7) ^ global))
    }

    fn restore(&mut self, image: &Image) {
        let instance = self.instance();
        overwrite(instance.memory.data_mut(&mut instance.store), &image.0.memory);
        instance.set_globals(&image.0.globals);
        (instance.fresh, instance.room) = (false, None);
    }

    fn copy(&mut self, other: &mut Self) {
        let (instance, other) = (self.instance(), other.instance());
        let memory = other.memory.data(&other.store);
        overwrite(instance.memory.data_mut(&mut instance.store), &memory[..extent(memory)]);
        instance.set_globals(&other.globals());
        (instance.fresh, instance.room) = (false, None);
    }

    fn inspect(&mut self) -> Option<String> {
        let function = self.instance().inspect.clone()?;
        let before = self.save();
        let instance = self.instance();
        instance.begin();
        instance.fill(budget::TEXT_LOOPS_MAX);
        let text = function.call(&mut instance.store, ()).ok().and_then(|place| instance.text(place));
        instance.store.data_mut().stop = None;
        self.restore(&before);
        text
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        let instance = self.instance();
        let function = instance.describe.clone()?;
        instance.begin();
        let len = instance.give(datagram).ok()?;
        instance.fill(budget::TEXT_LOOPS_MAX);
        let text = function.call(&mut instance.store, len).ok().and_then(|place| instance.text(place));
        instance.store.data_mut().stop = None;
        text
    }
}

//! Runs the nodes in wasmtime: an [`Engine`] for *guests*, the WebAssembly modules of Raft nodes.
//!
//! A *turn* is one call into a guest, for example to deliver a message. Meanwhile the guest calls its imports, which a
//! [`Host`] serves. An [`Image`] is a copy of a guest's memory and globals between two turns. With images, a node is
//! reset after a crash, and a whole run is forked.
//!
//! [`Compiled`] holds the compiled modules, and threads may share it. A [`Wasmtime`] is one thread's engine for these
//! modules, with a pool of instances. A dropped node returns its instance to the pool, and the next node reuses it,
//! reset in place. The memory is already resident, so a fork costs a copy and no page faults.
//!
//! Nothing here may depend on the machine. Features that differ between processors are off, and the
//! [gate](raftbox_gate), which validates each module, has refused or rewritten everything else that could differ.
//! Guests of users are *metered*: they count their loops and the depth of their recursion, and trap when the [budget]
//! of a turn is used up. A native stack overflow, or a turn that is too long for the watchdog, depends on the machine,
//! so it aborts the run.
//!
//! | file | content |
//! |---|---|
//! | `compile` | wasmtime's settings, compilation, and the watchdog |
//! | `counters` | the budget of a metered guest |
//! | `probes` | the import for the debugger |
//! | `witness` | records the call stacks of a guest |

mod compile;
mod counters;
mod probes;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod watchdog_tests;
mod witness;

pub use compile::{Compiled, Options};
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
    is_in_turn: bool,
    /// Why an import ended the turn.
    stop: Option<Stop>,
    witness: Option<Witness>,
}

impl<H> State<H> {
    /// The guest's memory, and the host if imports may be called now.
    #[inline]
    #[allow(unsafe_code, reason = "the memory never moves")]
    fn memory_and_host(&mut self) -> (&mut [u8], Option<&mut H>) {
        // SAFETY: the store that owns this state owns the memory, which `Instance::new` has checked to have a fixed
        // size. So the memory neither moves nor ends. This borrow of the state borrows the whole store, so nobody else
        // uses the memory.
        let memory = self.memory.map_or(&mut [][..], |mut memory| unsafe { memory.as_mut() });
        (memory, self.host.as_deref_mut().filter(|_| self.is_in_turn))
    }

    /// Ends the turn from within an import. `None` means that the import was called outside a turn.
    #[cold]
    #[inline(never)]
    fn end_turn(&mut self, stop: Option<Stop>) -> wasmtime::Error {
        self.stop = stop.or_else(|| Some(Stop::Forbidden("an import was called outside a turn".into())));
        wasmtime::Error::msg("the host ended the turn")
    }
}

type ImportCaller<'a, H> = Caller<'a, State<H>>;

/// Defines further imports for the guest with an index.
type ExtraImports<'a, H> = &'a dyn Fn(usize, &mut Linker<State<H>>) -> wasmtime::Result<()>;

/// A hook that runs at the start of an import. `Wasmtime::stacks` uses it to record the guest's call stack.
trait ImportHook<H: 'static>: Fn(&mut ImportCaller<'_, H>) + Copy + Send + Sync + 'static {}
impl<H: 'static, F: Fn(&mut ImportCaller<'_, H>) + Copy + Send + Sync + 'static> ImportHook<H> for F {}

/// Runs an import with the host and the guest's memory. It traps outside a turn.
#[inline]
fn import<H: Host, R>(
    caller: &mut ImportCaller<'_, H>,
    serve: impl FnOnce(&mut H, &mut [u8]) -> Result<R, Stop>,
) -> wasmtime::Result<R> {
    let state = caller.data_mut();
    let (memory, Some(host)) = state.memory_and_host() else { return Err(state.end_turn(None)) };
    serve(host, memory).map_err(|stop| state.end_turn(Some(stop)))
}

/// The `len` bytes of guest memory that start at `address`.
#[inline]
fn guest_bytes(memory: &[u8], address: u32, len: u32) -> Result<&[u8], Stop> {
    let start = address as usize;
    memory.get(start..start + len as usize).ok_or_else(|| out_of_bounds(address, len))
}

#[cold]
fn out_of_bounds(address: u32, len: u32) -> Stop {
    Stop::Forbidden(format!("{len} bytes at {address} lie outside the guest's memory"))
}

/// Defines all imports of a guest. `hook` runs before each import whose call stack the explanation of a failure can
/// show.
fn link<H: Host>(linker: &mut Linker<State<H>>, hook: impl ImportHook<H>) -> wasmtime::Result<()> {
    type C<'a, H> = ImportCaller<'a, H>;
    linker
        .func_wrap(MODULE, "now", |mut c: C<'_, H>| import(&mut c, |host, _| Ok(host.now())))?
        .func_wrap(MODULE, "random", |mut c: C<'_, H>| import(&mut c, |host, _| Ok(host.random())))?
        .func_wrap(MODULE, "send", move |mut c: C<'_, H>, to: u32, address: u32, len: u32| {
            hook(&mut c);
            import(&mut c, |host, memory| host.send(to, guest_bytes(memory, address, len)?))
        })?
        .func_wrap(MODULE, "wake_at", |mut c: C<'_, H>, time: u64| import(&mut c, |host, _| host.wake_at(time)))?
        .func_wrap(MODULE, "disk_len", |mut c: C<'_, H>, file: u32| import(&mut c, |host, _| host.disk_len(file)))?
        .func_wrap(MODULE, "disk_read", |mut c: C<'_, H>, file: u32, offset: u64, address: u32, len: u32| {
            import(&mut c, |host, memory| {
                let target = memory.get_mut(address as usize..address as usize + len as usize);
                host.disk_read(file, offset, target.ok_or_else(|| out_of_bounds(address, len))?)
            })
        })?
        .func_wrap(MODULE, "disk_write", move |mut c: C<'_, H>, file: u32, offset: u64, address: u32, len: u32| {
            hook(&mut c);
            import(&mut c, |host, memory| host.disk_write(file, offset, guest_bytes(memory, address, len)?))
        })?
        .func_wrap(MODULE, "disk_truncate", move |mut c: C<'_, H>, file: u32, len: u64| {
            hook(&mut c);
            import(&mut c, |host, _| host.disk_truncate(file, len))
        })?
        .func_wrap(MODULE, "disk_sync", move |mut c: C<'_, H>, ticket: u64| {
            hook(&mut c);
            import(&mut c, |host, _| host.disk_sync(ticket))
        })?
        .func_wrap(MODULE, "reply", move |mut c: C<'_, H>, client: u32, operation: u64, address: u32, len: u32| {
            hook(&mut c);
            import(&mut c, |host, memory| host.reply(client, operation, guest_bytes(memory, address, len)?))
        })?
        .func_wrap(MODULE, "note", move |mut c: C<'_, H>, kind: u32, address: u32, len: u32| {
            hook(&mut c);
            import(&mut c, |host, memory| host.note(kind, guest_bytes(memory, address, len)?))
        })?
        .func_wrap(MODULE, "chance", |mut c: C<'_, H>, site: u32| {
            import(&mut c, |host, _| Ok(u32::from(host.chance(site))))
        })?
        .func_wrap(MODULE, "halt", move |mut c: C<'_, H>, code: u32, address: u32, len: u32| -> wasmtime::Result<()> {
            hook(&mut c);
            import(&mut c, |host, memory| Err(host.halt(code, guest_bytes(memory, address, len)?)))
        })?
        .func_wrap(MODULE, "log", |mut c: C<'_, H>, level: u32, address: u32, len: u32| {
            import(&mut c, |host, memory| host.log(level, guest_bytes(memory, address, len)?))
        })?;
    Ok(())
}

/// A module that is ready to be instantiated, and its idle instances.
struct Guest<H: 'static> {
    linked: InstancePre<State<H>>,
    admitted: Admitted,
    witness: Option<Witness>,
    idle: RefCell<Vec<Instance<H>>>,
    /// The state of an instance before its boot. The first instance sets it.
    initial_image: RefCell<Option<Image>>,
    /// Buffers of dropped images, for reuse. The page faults of a new buffer cost more than the copy itself.
    buffer_pool: BufferPool,
}

/// One thread's engine.
pub struct Wasmtime<H: 'static> {
    engine: wasmtime::Engine,
    guests: Vec<Rc<Guest<H>>>,
    /// The time limit of a turn, in ticks of the engine's epoch.
    watchdog: Option<u64>,
}

impl<H: Host> Wasmtime<H> {
    /// An engine over compiled modules.
    ///
    /// # Errors
    /// If the imports of a module do not match those of the host. The gate rejects such modules.
    #[inline(never)]
    pub fn new(compiled: &Compiled) -> Result<Self, Abort> {
        // This engine has no witnesses, no hook and no further imports.
        Self::link(compiled, &[], |_: &mut ImportCaller<'_, H>| (), &|_, _| Ok(()))
    }

    /// Links all modules. `witnesses` is indexed by guest, and can be shorter than the list of guests.
    fn link(
        compiled: &Compiled,
        witnesses: &[Option<Witness>],
        hook: impl ImportHook<H>,
        extra_imports: ExtraImports<'_, H>,
    ) -> Result<Self, Abort> {
        let abort = |error: wasmtime::Error| Abort(format!("wasmtime: {error:#}"));
        let mut linker = Linker::new(&compiled.engine);
        link(&mut linker, hook).map_err(abort)?;

        let mut guests = Vec::new();
        for (module, admitted) in &compiled.guests {
            extra_imports(guests.len(), &mut linker).map_err(abort)?;
            guests.push(Rc::new(Guest {
                linked: linker.instantiate_pre(module).map_err(abort)?,
                admitted: admitted.clone(),
                witness: witnesses.get(guests.len()).cloned().flatten(),
                idle: RefCell::default(),
                initial_image: RefCell::default(),
                buffer_pool: BufferPool::default(),
            }));
        }
        Ok(Self { engine: compiled.engine.clone(), guests, watchdog: compiled.watchdog })
    }
}

impl Wasmtime<Turn> {
    /// Repeats a run of guests to record the wanted call stacks, with [`Stacks::find`]. Only guests with an unwinder
    /// get stacks.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn stacks(compiled: &Compiled, unwinders: &[Option<Unwinder>], wanted: &Wanted<'_>) -> Result<Found, Abort> {
        let stacks = Stacks::default();
        let witness =
            |unwinder: &Option<Unwinder>| Some(Witness { stacks: stacks.clone(), unwinder: unwinder.clone()? });
        let record_stack = |caller: &mut ImportCaller<'_, Turn>| {
            let State { witness: Some(witness), host: Some(turn), .. } = caller.data() else { return };
            if witness.stacks.are_wanted() {
                let witness = witness.clone();
                let events_before = turn.step.ends().len();
                witness.record(caller, events_before, CallKind::Direct);
            }
        };

        let witnesses = Vec::from_iter(unwinders.iter().map(witness));
        let engine = Self::link(compiled, &witnesses, record_stack, &|_, _| Ok(()))?;
        stacks.find(Rc::new(engine), wanted)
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
        if node.guest.initial_image.borrow().is_none() {
            let initial_image = node.save();
            *node.guest.initial_image.borrow_mut() = Some(initial_image);
        }
        Ok(node)
    }
}

/// The place in a guest's memory to which the host copies the argument of a call, such as a message.
#[derive(Clone, Copy)]
struct ArgumentBuffer {
    address: usize,
    size: u32,
}

/// An instance with its functions looked up.
struct Instance<H: 'static> {
    store: Store<State<H>>,
    memory: Memory,
    globals: Vec<Global>,
    /// The export that takes a size, and returns the address for the argument of the next call.
    buffer: TypedFunc<u32, u32>,
    /// Whether the guest's buffer keeps its address until the host requests a larger one.
    buffer_stays: bool,
    /// The last result of `buffer`, while it is valid.
    known_buffer: Option<ArgumentBuffer>,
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
    is_unused: bool,
}

impl<H: Host> Instance<H> {
    fn new(engine: &wasmtime::Engine, guest: &Guest<H>, watchdog: Option<u64>) -> wasmtime::Result<Self> {
        let witness = guest.witness.clone();
        let mut store = Store::new(engine, State { host: None, memory: None, is_in_turn: false, stop: None, witness });
        if let Some(ticks) = watchdog {
            store.set_epoch_deadline(ticks);
        }
        let instance = guest.linked.instantiate(&mut store)?;

        // The state keeps a pointer to the memory, which therefore must never move.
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

        // A guest in JavaScript is an interpreter with a source text. Copy that text into its memory before it starts.
        if let (_, Some(text)) = script::split(&guest.admitted.bytes) {
            let buffer = instance.get_typed_func::<u32, u32>(&mut store, script::BUFFER)?;
            let address = buffer.call(&mut store, text.len().try_into()?)?;
            memory.write(&mut store, address as usize, text.as_bytes())?;
        }

        let counters = Counters::find(&instance, &mut store);
        let version = initialize(&instance, &mut store, guest.admitted.has_initialize).map_err(|error| {
            let exceeded = counters.and_then(|counters| counters.exceeded(&mut store));
            match exceeded {
                Some(what) => wasmtime::Error::msg(format!("the guest cannot start: {what}")),
                None => error,
            }
        })?;
        if version != raftbox_abi::VERSION {
            let expected = raftbox_abi::VERSION;
            return Err(wasmtime::Error::msg(format!(
                "the guest speaks version {version} of the boundary, this host speaks {expected}; rebuild the guest"
            )));
        }

        let Admitted { has_inspect, has_describe, .. } = guest.admitted;
        Ok(Self {
            memory,
            globals,
            buffer: instance.get_typed_func(&mut store, "buffer")?,
            buffer_stays: instance.get_func(&mut store, BUFFER_STAYS).is_some(),
            known_buffer: None,
            boot: instance.get_typed_func(&mut store, "boot")?,
            deliver: instance.get_typed_func(&mut store, "deliver")?,
            wake: instance.get_typed_func(&mut store, "wake")?,
            request: instance.get_typed_func(&mut store, "request")?,
            synced: instance.get_typed_func(&mut store, "synced")?,
            inspect: if has_inspect { Some(instance.get_typed_func(&mut store, "inspect")?) } else { None },
            describe: if has_describe { Some(instance.get_typed_func(&mut store, "describe")?) } else { None },
            watchdog,
            counters,
            is_unused: true,
            store,
        })
    }

    /// Puts an argument into the guest's buffer; returns its length.
    #[inline]
    fn write_argument(&mut self, bytes: &[u8]) -> wasmtime::Result<u32> {
        let len = u32::try_from(bytes.len())?;
        assert!(len <= TRANSFER_BYTES_MAX, "no argument is larger than a transfer");
        let address = match self.known_buffer {
            Some(buffer) if len <= buffer.size => buffer.address,
            _ => self.request_buffer(len)?,
        };

        let (memory, _) = self.store.data_mut().memory_and_host();
        let Some(target) = memory.get_mut(address..address + bytes.len()) else {
            return Err(wasmtime::Error::msg("the guest's buffer lies outside its memory"));
        };
        target.copy_from_slice(bytes);
        Ok(len)
    }

    /// Asks the guest for a buffer, and returns its address.
    #[cold]
    fn request_buffer(&mut self, len: u32) -> wasmtime::Result<usize> {
        self.set_budget(budget::LOOPS_MAX);
        let address = self.buffer.call(&mut self.store, len)? as usize;
        self.known_buffer = if self.buffer_stays { Some(ArgumentBuffer { address, size: len }) } else { None };
        Ok(address)
    }

    /// Marks the instance as used, and restarts the watchdog's time limit.
    fn begin_call(&mut self) {
        self.is_unused = false;
        if let Some(ticks) = self.watchdog {
            self.store.set_epoch_deadline(ticks);
        }
    }

    /// Gives the guest its budget for a call, if it is metered.
    fn set_budget(&mut self, loops: i64) {
        if let Some(counters) = self.counters {
            counters.fill(&mut self.store, loops);
        }
    }

    #[inline]
    fn enter(&mut self, call: Call<'_>) -> wasmtime::Result<()> {
        self.begin_call();
        let len = match call {
            Call::Boot(bytes) | Call::Deliver(_, bytes) | Call::Request(_, _, bytes) => self.write_argument(bytes)?,
            Call::Wake | Call::Synced(..) => 0,
        };
        self.set_budget(budget::LOOPS_MAX);

        self.store.data_mut().is_in_turn = true;
        let store = &mut self.store;
        match call {
            Call::Boot(_) => self.boot.call(store, len),
            Call::Deliver(from, _) => self.deliver.call(store, (from, len)),
            Call::Wake => self.wake.call(store, ()),
            Call::Request(client, operation, _) => self.request.call(store, (client, operation, len)),
            Call::Synced(ticket, status) => self.synced.call(store, (ticket, status)),
        }
    }

    /// Reads a text from the guest's memory. `packed` has its address in the high 32 bits, and its length in the low
    /// ones.
    fn read_text(&self, packed: u64) -> Option<String> {
        let address = usize::try_from(packed >> 32).ok()?;
        let len = usize::try_from(packed & u64::from(u32::MAX)).ok()?;
        let bytes = self.memory.data(&self.store).get(address..address + len)?;
        Some(String::from_utf8_lossy(bytes).into_owned())
    }
}

/// Runs `_initialize`, and returns the version of the interface that the guest was built for.
fn initialize<H>(
    instance: &wasmtime::Instance,
    store: &mut Store<State<H>>,
    has_initialize: bool,
) -> wasmtime::Result<u32> {
    if has_initialize {
        instance.get_typed_func::<(), ()>(&mut *store, "_initialize")?.call(&mut *store, ())?;
    }
    instance.get_typed_func::<(), u32>(&mut *store, "abi_version")?.call(store, ())
}

/// Returns how a failed call has ended. `stop` is the reason of an import that has ended the turn, and `exceeded`
/// describes a budget that is used up.
#[cold]
fn classify_error(error: &wasmtime::Error, stop: Option<Stop>, exceeded: Option<String>) -> Result<Ended, Abort> {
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
type BufferPool = Rc<RefCell<Vec<Vec<u8>>>>;

/// The most buffers that are kept.
const POOLED_BUFFERS_MAX: usize = 64;

/// The state of an instance; shared, not copied, when it is cloned.
#[derive(Clone)]
pub struct Image(Rc<Saved>);

struct Saved {
    /// The memory without the zeros at its end.
    memory: Vec<u8>,
    /// The mutable globals.
    globals: Vec<u64>,
    buffer_pool: BufferPool,
}

impl Drop for Saved {
    fn drop(&mut self) {
        let mut buffer_pool = self.buffer_pool.borrow_mut();
        if buffer_pool.len() < POOLED_BUFFERS_MAX {
            buffer_pool.push(std::mem::take(&mut self.memory));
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
fn used_len(memory: &[u8]) -> usize {
    let (pages, _) = memory.as_chunks::<PAGE>();
    match pages.iter().rposition(|page| page != &ZEROS) {
        Some(last_used_page) => (last_used_page + 1) * PAGE,
        None => 0,
    }
}

/// Copies `bytes` (whole pages) to the start of memory, and zeroes the rest. Pages that already match are only read.
/// Most pages match between consecutive images. Also, most of a guest's memory is never touched, so the operating
/// system need not allocate it.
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
        state.is_in_turn = false;
        let host = state.host.take().expect("nobody else takes it");
        let ended = match result {
            Ok(()) => Ok(Ended::Returned),
            Err(error) => classify_error(&error, state.stop.take(), exceeded),
        };
        (host, ended)
    }

    fn reset(&mut self) {
        if !self.instance().is_unused {
            let initial_image =
                self.guest.initial_image.borrow().clone().expect("it was saved when the first node was made");
            self.restore(&initial_image);
        }
    }

    fn save(&mut self) -> Image {
        let buffer_pool = Rc::clone(&self.guest.buffer_pool);
        let mut memory = buffer_pool.borrow_mut().pop().unwrap_or_default();
        let instance = self.instance();
        let current = instance.memory.data(&instance.store);
        memory.clear();
        memory.extend_from_slice(&current[..used_len(current)]);
        Image(Rc::new(Saved { memory, globals: instance.globals(), buffer_pool }))
    }

    fn fingerprint(&mut self) -> Option<u64> {
        let instance = self.instance();
        let globals = instance.globals();
        let memory = instance.memory.data(&instance.store);
        let memory = raftbox_abi::hash(&memory[..used_len(memory)]);
        Some(globals.into_iter().fold(memory, |hash, global| hash.rotate_left(7) ^ global))
    }

    fn restore(&mut self, image: &Image) {
        let instance = self.instance();
        overwrite(instance.memory.data_mut(&mut instance.store), &image.0.memory);
        instance.set_globals(&image.0.globals);
        instance.is_unused = false;
        instance.known_buffer = None;
    }

    fn copy(&mut self, other: &mut Self) {
        let instance = self.instance();
        let other = other.instance();
        let memory = other.memory.data(&other.store);
        overwrite(instance.memory.data_mut(&mut instance.store), &memory[..used_len(memory)]);
        instance.set_globals(&other.globals());
        instance.is_unused = false;
        instance.known_buffer = None;
    }

    fn inspect(&mut self) -> Option<String> {
        let function = self.instance().inspect.clone()?;
        let before = self.save();
        let instance = self.instance();
        instance.begin_call();
        instance.set_budget(budget::TEXT_LOOPS_MAX);
        let text = function.call(&mut instance.store, ()).ok().and_then(|packed| instance.read_text(packed));
        instance.store.data_mut().stop = None;
        self.restore(&before);
        text
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        let instance = self.instance();
        let function = instance.describe.clone()?;
        instance.begin_call();
        let len = instance.write_argument(datagram).ok()?;
        instance.set_budget(budget::TEXT_LOOPS_MAX);
        let text = function.call(&mut instance.store, len).ok().and_then(|packed| instance.read_text(packed));
        instance.store.data_mut().stop = None;
        text
    }
}

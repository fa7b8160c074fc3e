//! Walks the stack of a goroutine, with the tables of Go's runtime (`runtime/symtab.go`, Go 1.25 to 1.27).
//!
//! An address of code has the number of its function above its 16 lowest bits. All reads are checked, because the program owns the memory.

use super::Found;
use memchr::memmem;
use raftbox_observe::source::{Frame, Waiter};

/// The first bytes of `pcHeader`.
const MAGIC: [u8; 8] = [0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8];
/// The most calls that are read, and the most that are inlined in one of them.
const DEPTH_MAX: usize = 200;
/// The offsets of `m`, `sched.sp` and `sched.pc` in a goroutine.
const THREAD: u64 = 48;
const SAVED_POINTER: u64 = 56;
const SAVED_ADDRESS: u64 = 64;
/// Those of `sched.g`, of `goid`, and of the word with `trackingSeq`, which counts how often it has stopped running.
const ITSELF: u64 = 72;
const ID: u64 = 152;
const SWITCHES: u64 = 184;
/// The offsets of fields in `_func`. Its lists follow the last one.
const NAME: u64 = 4;
const FRAME_SIZES: u64 = 16;
const FILES: u64 = 20;
const LINES: u64 = 24;
const TABLE_COUNT: u64 = 28;
const UNIT: u64 = 32;
const DATA_COUNT: u64 = 43;
const LISTS: u64 = 44;
/// The places of the inlined calls in these lists.
const INLINE_TABLE: u64 = 2;
const INLINE_TREE: u64 = 3;
/// The first parts of the paths of the standard library.
const STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt \
    go hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime slices sort strconv strings \
    structs sync syscall testing text time unicode unique uuid vendor weak";

/// Whether a function belongs to the standard library, by its full name.
pub(crate) fn is_standard(name: &str) -> bool {
    let (path, _) = name.split_at(name.find(['[', '(']).unwrap_or(name.len()));
    STANDARD.split(' ').any(|known| known == first_part(path)) || !path.contains('.')
}

/// Returns the first part of the path of a function's package.
fn first_part(path: &str) -> &str {
    path.split(if path.contains('/') { '/' } else { '.' }).next().unwrap_or(path)
}

/// Returns the start of the last name in a path. A major version belongs to the name before it, as in `raft/v3`.
fn name_start(path: &str) -> usize {
    let is_version =
        |part: &str| part.split('.').next().and_then(|it| it.strip_prefix('v')?.parse::<u32>().ok()).is_some();
    match path.rsplit_once('/') {
        Some((before, last)) if is_version(last) && !last.ends_with(".go") => name_start(before),
        Some((before, _)) => before.len() + 1,
        None => 0,
    }
}

/// The libraries for logs and assertions. Stacks omit their calls, because the caller is the interesting line.
const LOGGERS: [&str; 6] = ["antithesis-sdk-go", "glog", "go-hclog", "logrus", "zap", "zerolog"];
const NO_VERSION: &str = "@v0.0.0-00010101000000-000000000000";

#[derive(Clone, Copy)]
struct Memory<'a>(&'a [u8]);

impl<'a> Memory<'a> {
    fn from(self, at: u64) -> Option<&'a [u8]> {
        self.0.get(usize::try_from(at).ok()?..)
    }

    fn word(self, at: u64) -> Option<u64> {
        Some(u64::from_le_bytes(*self.from(at)?.first_chunk()?))
    }

    fn half(self, at: u64) -> Option<u64> {
        Some(u32::from_le_bytes(*self.from(at)?.first_chunk()?).into())
    }

    /// Reads a word that is an address in memory.
    fn pointer(self, at: u64) -> Option<u64> {
        self.word(at).filter(|address| self.from(*address).is_some())
    }

    fn text(self, at: u64) -> Option<&'a str> {
        std::ffi::CStr::from_bytes_until_nul(self.from(at)?).ok()?.to_str().ok()
    }
}

/// The addresses of the tables, as `moduledata` has them.
pub(super) struct Tables {
    names: u64,
    units: u64,
    files: u64,
    values: u64,
    functions: u64,
    function_count: u64,
    /// The number of the first function.
    first: u64,
    /// The start of the data of functions.
    data: u64,
    /// The path of the main module.
    module: String,
}

/// Reads a number with seven bits in each byte.
fn varint(bytes: &mut &[u8]) -> Option<u32> {
    let mut reader = wasmparser::BinaryReader::new(bytes, 0);
    let number = reader.read_var_u32().ok()?;
    *bytes = &bytes[reader.current_position()..];
    Some(number)
}

impl Tables {
    pub(super) fn find(bytes: &[u8]) -> Option<Self> {
        let memory = Memory(bytes);
        let module_data = memmem::find_iter(bytes, &MAGIC).find_map(|header| {
            let header = header as u64;
            let start = [header, header.checked_add(memory.word(header + 32)?)?].map(u64::to_le_bytes).concat();
            memmem::find(bytes, &start)
        })? as u64;
        let field = |place: u64| memory.word(module_data + 8 * place).filter(|word| *word <= u32::MAX.into());
        // Go 1.27 has a length there, and two more fields.
        let data = if field(38)? < field(37)? { field(43)? } else { field(40)? };
        let line = memmem::find_iter(bytes, b"\nmod\t").find_map(|at| {
            let path = bytes[at + 5..].split(|byte| *byte == b'\t').next()?;
            str::from_utf8(path).ok().filter(|path| path.bytes().all(|byte| byte.is_ascii_graphic()))
        });
        Some(Self {
            names: field(1)?,
            units: field(4)?,
            files: field(7)?,
            values: field(10)?,
            functions: field(13)?,
            function_count: field(17)?.checked_sub(1)?,
            first: field(22)?,
            data,
            module: line.unwrap_or_default().into(),
        })
    }

    /// Returns the `_func` of an address.
    fn function(&self, memory: Memory<'_>, address: u64) -> Option<u64> {
        let place = (address >> 16 & u64::from(u32::MAX)).checked_sub(self.first)?;
        let (mut low, mut high) = (0, self.function_count);
        while high - low > 1 {
            let middle = low.midpoint(high);
            if memory.half(self.functions + 8 * middle)? <= place { low = middle } else { high = middle }
        }
        let entry = self.functions + 8 * low;
        (memory.half(entry)? == place).then_some(self.functions + memory.half(entry + 4)?)
    }

    /// Returns the value at an offset in a function, from the table whose place is in `field`. Negative values are `None`.
    fn value(&self, memory: Memory<'_>, field: u64, offset: u64) -> Option<u64> {
        let mut bytes = memory.from(self.values + memory.half(field).filter(|place| *place > 0)?)?;
        let (mut value, mut end) = (-1_i64, 0);
        while end <= offset {
            let change = i64::from(varint(&mut bytes).filter(|change| *change > 0 || end == 0)?);
            value += -(change & 1) ^ change >> 1;
            end += u64::from(varint(&mut bytes)?);
        }
        value.try_into().ok()
    }

    /// Returns the entry in the tree of inlined calls for an offset in a function.
    fn inlined(&self, memory: Memory<'_>, function: u64, offset: u64) -> Option<u64> {
        let tables = memory.half(function + TABLE_COUNT).filter(|count| *count > INLINE_TABLE)?;
        memory.from(function + DATA_COUNT)?.first().filter(|count| u64::from(**count) > INLINE_TREE)?;
        let tree = self.data + memory.half(function + LISTS + 4 * (tables + INLINE_TREE))?;
        tree.checked_add(self.value(memory, function + LISTS + 4 * INLINE_TABLE, offset)?.checked_mul(16)?)
    }

    /// Adds the calls at an offset in a function, the inlined ones first.
    fn add_frames(&self, memory: Memory<'_>, function: u64, mut offset: u64, all: &mut Vec<Found>) -> Option<()> {
        for _ in 0..DEPTH_MAX {
            let inlined = self.inlined(memory, function, offset);
            let name = memory.text(self.names + memory.half(inlined.unwrap_or(function).checked_add(NAME)?)?)?;
            let file = memory.half(function + UNIT)?
                + u64::from(u32::try_from(self.value(memory, function + FILES, offset)?).ok()?);
            let file = memory.text(self.files + memory.half(self.units + 4 * file)?)?;
            all.extend(self.found(name, file, self.value(memory, function + LINES, offset)?.try_into().ok()?));
            let Some(inlined) = inlined else { break };
            offset = memory.half(inlined + 8)?;
        }
        Some(())
    }

    /// Shortens the names of a call, unless it is in the standard library or a tap, or was generated.
    fn found(&self, name: &str, file: &str, line: u32) -> Option<Found> {
        let is_below = |path: &str| path.strip_prefix(&self.module).is_some_and(|rest| rest.starts_with(['/', '.']));
        let (path, _) = name.split_at(name.find(['[', '(']).unwrap_or(name.len()));
        let is_own = !self.module.is_empty() && is_below(path) || path.starts_with("main.");
        if !file.ends_with(".go") || super::is_added(file) || !is_own && is_standard(path) {
            return None;
        }
        let file = match file.find('@') {
            Some(version) => &file[name_start(&file[..version])..],
            None if is_below(file) => &file[self.module.len() + 1..],
            None => &file[name_start(file)..],
        };
        // A module that is replaced by a folder has no version.
        let file = &*file.replace(NO_VERSION, "");
        let dependency =
            (!is_own).then(|| file.split_once(['@', '/']).map_or(first_part(path), |(name, _)| name).into());
        if dependency.as_deref().is_some_and(|name| LOGGERS.contains(&name)) {
            return None;
        }
        Some((
            dependency,
            Frame { function: name[name_start(path)..].into(), file: file.into(), line, in_dependency: !is_own },
        ))
    }

    /// Returns the stack pointer of the goroutine that has switched to the stack of the runtime, as each one does in a panic.
    fn switched(&self, memory: Memory<'_>, goroutine: u64) -> Option<u64> {
        let thread =
            memory.pointer(goroutine.checked_add(THREAD)?).filter(|thread| memory.word(*thread) == Some(goroutine))?;
        // The place of `curg` in a thread depends on the version.
        (1..64).filter_map(|place| memory.pointer(thread + 8 * place)).find_map(|other| {
            memory.word(other + THREAD).filter(|of| *of == thread)?;
            let function = self.function(memory, memory.word(other + SAVED_ADDRESS)?)?;
            let name = memory.text(self.names + memory.half(function + NAME)?)?;
            memory.pointer(other + SAVED_POINTER).filter(|pointer| *pointer > 0 && name == "runtime.systemstack_switch")
        })
    }

    /// Returns the callers of a function that has just begun.
    pub(super) fn stack(&self, memory: &[u8], [pointer, goroutine]: [u64; 2]) -> Vec<Found> {
        let memory = Memory(memory);
        let pointer = self.switched(memory, goroutine).unwrap_or(pointer);
        self.walk(memory, memory.word(pointer).unwrap_or(0), pointer).0
    }

    /// Returns the calls from a return address on, which belongs at `pointer`. Also returns the function that the first one calls.
    fn walk<'a>(&self, memory: Memory<'a>, mut address: u64, mut pointer: u64) -> (Vec<Found>, Option<&'a str>) {
        let (mut all, mut called) = (Vec::new(), None);
        let mut next = || {
            let (function, offset) = (self.function(memory, address)?, address & 0xffff);
            let name = memory.text(self.names + memory.half(function + NAME)?)?;
            // A stack ends with one of these.
            (!["runtime.goexit", "runtime.mstart", "runtime.mcall", "runtime.morestack"].contains(&name))
                .then_some(())?;
            self.add_frames(memory, function, offset.checked_sub(1)?, &mut all)?;
            if all.is_empty() {
                called = Some(name);
            }
            pointer = pointer.checked_add(self.value(memory, function + FRAME_SIZES, offset)?)?.checked_add(8)?;
            address = memory.word(pointer)?;
            Some(())
        };
        (0..DEPTH_MAX).try_for_each(|_| next());
        (all, called)
    }

    /// Returns the goroutines that wait. A goroutine has its own address in `sched.g`, so a scan finds them all.
    pub(super) fn parked(&self, bytes: &[u8]) -> Vec<Waiter> {
        let (memory, words) = (Memory(bytes), bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)));
        let goroutines = words.zip((0..).step_by(8)).filter(|(word, at)| word.wrapping_add(ITSELF) == *at);
        let waiter = |(goroutine, _): (u64, u64)| {
            let address = memory.word(goroutine + SAVED_ADDRESS)?;
            if memory.text(self.names + memory.half(self.function(memory, address)? + NAME)?)? != "runtime.gopark" {
                return None;
            }
            let (all, called) = self.walk(memory, address, memory.word(goroutine + SAVED_POINTER)?.checked_sub(8)?);
            let wait = [memory.word(goroutine + ID)?, memory.word(goroutine + SWITCHES)?];
            Some(Waiter { wait, call: called.map(|name| name[name_start(name)..].into()), frames: super::choose(&all) })
        };
        goroutines.filter_map(waiter).collect()
    }
}

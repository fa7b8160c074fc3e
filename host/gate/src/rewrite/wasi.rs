//! Serves WASI preview 1 within the module, so that modules for `wasm32-wasip1` can run as guests.
//!
//! The clock is the node's clock, randomness is the node's random stream, and lines on stdout and stderr are log lines.
//! There are no arguments, no environment, no files and no sockets. Time stands still during a turn, so a sleep returns at
//! once. A call of `exit` halts the node.
//!
//! Outside a turn (in `_initialize`, `buffer`, `inspect` and `describe`) the host answers no calls. There the clock shows the
//! time of the last turn that read it, random numbers come from a fixed sequence, and output is dropped.

use wasm_encoder::{BlockType, Function, Instruction as I, MemArg, ValType};
use wasmparser::{FuncType, Import};

/// The module name of WASI preview 1.
pub(crate) const MODULE: &str = "wasi_snapshot_preview1";
/// The export that the host calls once, before all others.
pub(super) const INITIALIZE: &str = "_initialize";
/// The exports that are turns.
pub(super) const TURNS: [&str; 5] = ["boot", "deliver", "wake", "request", "synced"];

/// The time at which a node's clock starts: 2000-01-01, in microseconds since 1970.
const EPOCH: i64 = 946_684_800_000_000;
/// The maximum length of a line of output. Longer lines are split.
const LINE: i32 = 16 << 10;

/// The imports from the host that this file calls.
pub(super) const HOST: [(&str, &[ValType], &[ValType]); 4] = [
    ("now", &[], &[ValType::I64]),
    ("random", &[], &[ValType::I64]),
    ("log", &[ValType::I32, ValType::I32, ValType::I32], &[]),
    ("halt", &[ValType::I32, ValType::I32, ValType::I32], &[]),
];
/// The globals that this file uses: whether it is a turn, the clock, the random state, and the length of each line.
pub(super) const GLOBALS: [(ValType, i64); 5] =
    [(ValType::I32, 0), (ValType::I64, 0), (ValType::I64, 1), (ValType::I32, 0), (ValType::I32, 0)];

/// An output stream of the program.
pub(super) struct Stream {
    /// Its place in the lists of globals and of buffers.
    place: u32,
    /// The level of its lines in the log.
    level: i32,
}

/// Stdout and stderr.
pub(super) const STREAMS: [Stream; 2] = [Stream { place: 0, level: 3 }, Stream { place: 1, level: 1 }];

/// The error numbers of WASI.
const BAD_DESCRIPTOR: i32 = 8;
const INVALID: i32 = 28;
const NO_SUCH_FUNCTION: i32 = 52;
const NOT_CAPABLE: i32 = 76;

/// All functions of WASI preview 1 with their parameters: `i` has 32 bits, `I` has 64. All but `proc_exit` return an error
/// number.
const FUNCTIONS: [(&str, &str); 46] = [
    ("args_get", "ii"),
    ("args_sizes_get", "ii"),
    ("clock_res_get", "ii"),
    ("clock_time_get", "iIi"),
    ("environ_get", "ii"),
    ("environ_sizes_get", "ii"),
    ("fd_advise", "iIIi"),
    ("fd_allocate", "iII"),
    ("fd_close", "i"),
    ("fd_datasync", "i"),
    ("fd_fdstat_get", "ii"),
    ("fd_fdstat_set_flags", "ii"),
    ("fd_fdstat_set_rights", "iII"),
    ("fd_filestat_get", "ii"),
    ("fd_filestat_set_size", "iI"),
    ("fd_filestat_set_times", "iIIi"),
    ("fd_pread", "iiiIi"),
    ("fd_prestat_dir_name", "iii"),
    ("fd_prestat_get", "ii"),
    ("fd_pwrite", "iiiIi"),
    ("fd_read", "iiii"),
    ("fd_readdir", "iiiIi"),
    ("fd_renumber", "ii"),
    ("fd_seek", "iIii"),
    ("fd_sync", "i"),
    ("fd_tell", "ii"),
    ("fd_write", "iiii"),
    ("path_create_directory", "iii"),
    ("path_filestat_get", "iiiii"),
    ("path_filestat_set_times", "iiiiIIi"),
    ("path_link", "iiiiiii"),
    ("path_open", "iiiiiIIii"),
    ("path_readlink", "iiiiii"),
    ("path_remove_directory", "iii"),
    ("path_rename", "iiiiii"),
    ("path_symlink", "iiiii"),
    ("path_unlink_file", "iii"),
    ("poll_oneoff", "iiii"),
    ("proc_exit", "i"),
    ("proc_raise", "i"),
    ("random_get", "ii"),
    ("sched_yield", ""),
    ("sock_accept", "iii"),
    ("sock_recv", "iiiiii"),
    ("sock_send", "iiiii"),
    ("sock_shutdown", "ii"),
];

/// Whether this file serves an import.
pub(super) fn serves(import: &Import<'_>) -> bool {
    import.module == MODULE
}

/// Returns whether a function of WASI has this type. Returns `None` if there is no such function.
pub(crate) fn fits(name: &str, kind: &FuncType) -> Option<bool> {
    let (_, parameters) = FUNCTIONS.iter().find(|(known, _)| *known == name)?;
    let wanted = parameters.chars().map(|parameter| match parameter {
        'i' => wasmparser::ValType::I32,
        _ => wasmparser::ValType::I64,
    });
    let results: &[_] = if name == "proc_exit" { &[] } else { &[wasmparser::ValType::I32] };
    Some(kind.params().iter().copied().eq(wanted) && kind.results() == results)
}

/// Returns how an access to memory is encoded. Addresses from programs need no alignment.
fn at(offset: u64) -> MemArg {
    MemArg { offset, align: 0, memory_index: 0 }
}

/// The globals and the memory that the added WASI functions use.
pub(super) struct Served {
    /// The first of [`GLOBALS`].
    first: u32,
    /// The address of the page that holds the lines of output. It lies behind the arena.
    page: i32,
}

/// The numbers of the functions in [`HOST`].
type Host = [u32; HOST.len()];

impl Served {
    pub(super) fn new(first: u32, page: u64) -> Self {
        Self { first, page: super::number(page).cast_signed() }
    }

    fn is_turn(&self) -> u32 {
        self.first
    }

    /// Returns a function that takes a turn: it marks the turn, and calls the module's own function.
    pub(super) fn turn(&self, function: u32, parameters: u32) -> Function {
        let mut body = Function::new([]);
        body.instruction(&I::I32Const(1)).instruction(&I::GlobalSet(self.is_turn()));
        (0..parameters).for_each(|parameter| _ = body.instruction(&I::LocalGet(parameter)));
        body.instruction(&I::Call(function));
        body.instruction(&I::I32Const(0)).instruction(&I::GlobalSet(self.is_turn())).instruction(&I::End);
        body
    }

    /// Logs the line of a stream, and begins the next one.
    fn flush(&self, [.., log, _]: Host, stream: &Stream) -> Vec<I<'static>> {
        let (length, line) = (self.first + 3 + stream.place, self.page + LINE * stream.place.cast_signed());
        vec![
            I::GlobalGet(self.is_turn()),
            I::GlobalGet(length),
            I::I32Const(0),
            I::I32Ne,
            I::I32And,
            I::If(BlockType::Empty),
            I::I32Const(stream.level),
            I::I32Const(line),
            I::GlobalGet(length),
            I::Call(log),
            I::End,
            I::I32Const(0),
            I::GlobalSet(length),
        ]
    }

    /// Returns a function that writes to a stream. It takes the vectors and their number, and returns the number of bytes.
    pub(super) fn stream(&self, host: Host, stream: &Stream) -> Function {
        let (vector, vectors, total, from, end, byte) = (0, 1, 2, 3, 4, 5);
        let mut body = vec![
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(vectors),
            I::I32Eqz,
            I::BrIf(1),
            I::LocalGet(vector),
            I::I32Load(at(0)),
            I::LocalTee(from),
            I::LocalGet(vector),
            I::I32Load(at(4)),
            I::LocalTee(end),
            I::I32Add,
            I::LocalGet(total),
            I::LocalGet(end),
            I::I32Add,
            I::LocalSet(total),
            I::LocalSet(end),
        ];
        body.extend(self.copy(host, stream, [from, end, byte]));
        body.extend([
            // The next vector.
            I::LocalGet(vector),
            I::I32Const(8),
            I::I32Add,
            I::LocalSet(vector),
            I::LocalGet(vectors),
            I::I32Const(1),
            I::I32Sub,
            I::LocalSet(vectors),
            I::Br(0),
            I::End,
            I::End,
            I::LocalGet(total),
            I::End,
        ]);
        function([(4, ValType::I32)], &body)
    }

    /// Adds bytes to the line of a stream, and logs each complete line. The locals are the addresses of the first byte and of the
    /// end, and room for a byte.
    fn copy(&self, host: Host, stream: &Stream, [from, end, byte]: [u32; 3]) -> Vec<I<'static>> {
        let (length, line) = (self.first + 3 + stream.place, self.page + LINE * stream.place.cast_signed());
        let mut body = vec![
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(from),
            I::LocalGet(end),
            I::I32Eq,
            I::BrIf(1),
            I::LocalGet(from),
            I::I32Load8U(at(0)),
            I::LocalSet(byte),
            I::LocalGet(from),
            I::I32Const(1),
            I::I32Add,
            I::LocalSet(from),
            I::LocalGet(byte),
            I::I32Const(i32::from(b'\n')),
            I::I32Eq,
            I::GlobalGet(length),
            I::I32Const(LINE),
            I::I32Eq,
            I::I32Or,
            I::If(BlockType::Empty),
        ];
        body.extend(self.flush(host, stream));
        body.extend([
            I::End,
            I::LocalGet(byte),
            I::I32Const(i32::from(b'\n')),
            I::I32Eq,
            I::BrIf(0),
            I::GlobalGet(length),
            I::I32Const(line),
            I::I32Add,
            I::LocalGet(byte),
            I::I32Store8(at(0)),
            I::GlobalGet(length),
            I::I32Const(1),
            I::I32Add,
            I::GlobalSet(length),
            I::Br(0),
            I::End,
            I::End,
        ]);
        body
    }

    /// Returns a function of WASI. `streams` is the first function that writes to a stream.
    pub(super) fn function(&self, name: &str, host: Host, streams: u32) -> Function {
        let parameters = FUNCTIONS.iter().find(|(known, _)| *known == name).map_or(0, |(_, list)| list.len());
        let mut body = match name {
            "clock_time_get" => self.clock(host),
            "random_get" => self.random(host, super::number(parameters)),
            "proc_exit" => self.exit(host),
            "fd_write" => write(streams),
            "poll_oneoff" => poll(),
            "fd_fdstat_get" => describe_stream(),
            "clock_res_get" => vec![I::LocalGet(1), I::I64Const(1000), I::I64Store(at(0)), I::I32Const(0)],
            // The end of the input.
            "fd_read" => {
                let found = [I::LocalGet(3), I::I32Const(0), I::I32Store(at(0)), I::I32Const(0)];
                if_descriptor(I::I32Eqz, &found)
            }
            "args_sizes_get" | "environ_sizes_get" => {
                let zero = |local| [I::LocalGet(local), I::I32Const(0), I::I32Store(at(0))];
                [zero(0).as_slice(), &zero(1), &[I::I32Const(0)]].concat()
            }
            "args_get" | "environ_get" | "sched_yield" => vec![I::I32Const(0)],
            name if name.starts_with("path_") => vec![I::I32Const(NOT_CAPABLE)],
            name if name.starts_with("fd_") || name.starts_with("sock_") => vec![I::I32Const(BAD_DESCRIPTOR)],
            _ => vec![I::I32Const(NO_SUCH_FUNCTION)],
        };
        body.push(I::End);
        function([(1, ValType::I32), (1, ValType::I64)], &body)
    }

    /// The time in nanoseconds since 1970, for every clock.
    fn clock(&self, [now, ..]: Host) -> Vec<I<'static>> {
        let clock = self.first + 1;
        vec![
            I::GlobalGet(self.is_turn()),
            I::If(BlockType::Empty),
            I::Call(now),
            I::GlobalSet(clock),
            I::End,
            I::LocalGet(2),
            I::GlobalGet(clock),
            I::I64Const(EPOCH),
            I::I64Add,
            I::I64Const(1000),
            I::I64Mul,
            I::I64Store(at(0)),
            I::I32Const(0),
        ]
    }

    /// Random bytes: eight from each number.
    fn random(&self, [_, random, ..]: Host, locals: u32) -> Vec<I<'static>> {
        let (state, place, number) = (self.first + 2, locals, locals + 1);
        vec![
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(place),
            I::LocalGet(1),
            I::I32GeU,
            I::BrIf(1),
            I::LocalGet(place),
            I::I32Const(7),
            I::I32And,
            I::I32Eqz,
            I::If(BlockType::Empty),
            I::GlobalGet(self.is_turn()),
            I::If(BlockType::Result(ValType::I64)),
            I::Call(random),
            I::Else,
            I::GlobalGet(state),
            I::I64Const(6_364_136_223_846_793_005),
            I::I64Mul,
            I::I64Const(1_442_695_040_888_963_407),
            I::I64Add,
            I::GlobalSet(state),
            // The low bits of this generator are weak, so mix the high ones into them.
            I::GlobalGet(state),
            I::GlobalGet(state),
            I::I64Const(32),
            I::I64ShrU,
            I::I64Xor,
            I::End,
            I::LocalSet(number),
            I::End,
            I::LocalGet(0),
            I::LocalGet(place),
            I::I32Add,
            I::LocalGet(number),
            I::I64Store8(at(0)),
            I::LocalGet(number),
            I::I64Const(8),
            I::I64ShrU,
            I::LocalSet(number),
            I::LocalGet(place),
            I::I32Const(1),
            I::I32Add,
            I::LocalSet(place),
            I::Br(0),
            I::End,
            I::End,
            I::I32Const(0),
        ]
    }

    /// The program ends: its last lines are logged, and the node halts.
    fn exit(&self, host: Host) -> Vec<I<'static>> {
        let [.., halt] = host;
        let mut body: Vec<_> = STREAMS.iter().flat_map(|stream| self.flush(host, stream)).collect();
        body.extend([
            I::GlobalGet(self.is_turn()),
            I::If(BlockType::Empty),
            I::LocalGet(0),
            I::I32Const(0),
            I::I32Const(0),
            I::Call(halt),
            I::End,
            I::Unreachable,
        ]);
        body
    }
}

fn function<const N: usize>(locals: [(u32, ValType); N], body: &[I<'_>]) -> Function {
    let mut function = Function::new(locals);
    body.iter().for_each(|instruction| _ = function.instruction(instruction));
    function
}

/// Does something if `test` holds for the descriptor in the first parameter. Otherwise there is no such descriptor.
fn if_descriptor(test: I<'static>, found: &[I<'static>]) -> Vec<I<'static>> {
    let mut body = vec![I::LocalGet(0), test, I::If(BlockType::Result(ValType::I32))];
    body.extend_from_slice(found);
    body.extend([I::Else, I::I32Const(BAD_DESCRIPTOR), I::End]);
    body
}

/// Writes to stdout or stderr.
fn write(streams: u32) -> Vec<I<'static>> {
    let to =
        |stream| [I::LocalGet(3), I::LocalGet(1), I::LocalGet(2), I::Call(stream), I::I32Store(at(0)), I::I32Const(0)];
    let mut body = vec![I::LocalGet(0), I::I32Const(1), I::I32Eq, I::If(BlockType::Result(ValType::I32))];
    body.extend(to(streams));
    body.extend([I::Else, I::LocalGet(0), I::I32Const(2), I::I32Eq, I::If(BlockType::Result(ValType::I32))]);
    body.extend(to(streams + 1));
    body.extend([I::Else, I::I32Const(BAD_DESCRIPTOR), I::End, I::End]);
    body
}

/// Answers the first subscription at once, because time stands still during a turn.
fn poll() -> Vec<I<'static>> {
    vec![
        I::LocalGet(2),
        I::If(BlockType::Result(ValType::I32)),
        // The event: the caller's number, no error, the kind of the subscription.
        I::LocalGet(1),
        I::LocalGet(0),
        I::I64Load(at(0)),
        I::I64Store(at(0)),
        I::LocalGet(1),
        I::I64Const(0),
        I::I64Store(at(8)),
        I::LocalGet(1),
        I::LocalGet(0),
        I::I32Load8U(at(8)),
        I::I32Store8(at(10)),
        I::LocalGet(1),
        I::I64Const(0),
        I::I64Store(at(16)),
        I::LocalGet(3),
        I::I32Const(1),
        I::I32Store(at(0)),
        I::I32Const(0),
        I::Else,
        I::I32Const(INVALID),
        I::End,
    ]
}

/// Describes stdin, stdout and stderr as a terminal, so that C programs write each line at once.
fn describe_stream() -> Vec<I<'static>> {
    const CHARACTER_DEVICE: i64 = 2;
    const MAY_READ_AND_WRITE: i64 = 1 << 1 | 1 << 6;
    let store = |offset, value| [I::LocalGet(1), I::I64Const(value), I::I64Store(at(offset))];
    let found = [store(0, CHARACTER_DEVICE), store(8, MAY_READ_AND_WRITE), store(16, 0)].concat();
    let mut body = vec![I::LocalGet(0), I::I32Const(3), I::I32LtU, I::If(BlockType::Result(ValType::I32))];
    body.extend(found);
    body.extend([I::I32Const(0), I::Else, I::I32Const(BAD_DESCRIPTOR), I::End]);
    body
}

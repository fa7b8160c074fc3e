//! Generates WebAssembly functions that implement WASI preview 1 inside a module. They replace its imports of WASI, so
//! that a module for `wasm32-wasip1` can run as a Raft node, although raftbox's host has only a few imports of its own.
//!
//! A *turn* is one call in which the host lets the node handle an input, such as a message or a timer.
//!
//! The clock is the node's clock, randomness is the node's random stream, and lines on stdout and stderr are log lines.
//! There are no arguments, no environment, no files and no sockets. Time stands still during a turn, so a sleep returns
//! at once. A call of `exit` halts the node.
//!
//! Outside a turn (in `_initialize`, `buffer`, `inspect` and `describe`) the host answers no calls. There the clock
//! shows the time of the last turn that read it, random numbers come from a fixed sequence, and output is dropped.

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
const LINE_BYTES_MAX: i32 = 16 << 10;

/// The imports from the host that the generated code calls: name, parameters and results.
pub(super) const HOST_IMPORTS: [(&str, &[ValType], &[ValType]); 4] = [
    ("now", &[], &[ValType::I64]),
    ("random", &[], &[ValType::I64]),
    ("log", &[ValType::I32, ValType::I32, ValType::I32], &[]),
    ("halt", &[ValType::I32, ValType::I32, ValType::I32], &[]),
];
/// The globals that the generated code uses, each with its initial value. The methods of [`Shim`] give their indexes.
pub(super) const GLOBALS: [(ValType, i64); 5] = [
    (ValType::I32, 0), // 1 during a turn
    (ValType::I64, 0), // the last time that the host has reported
    (ValType::I64, 1), // the state of the random generator outside turns
    (ValType::I32, 0), // the length of the unfinished line of stdout
    (ValType::I32, 0), // the same for stderr
];

/// An output stream of the program.
pub(super) struct Stream {
    /// Selects its global and its line buffer.
    index: u32,
    /// The level that its lines get in calls of the host's `log`, from 1 (error) to 5 (trace).
    level: i32,
}

/// Stdout and stderr.
pub(super) const STREAMS: [Stream; 2] = [Stream { index: 0, level: 3 }, Stream { index: 1, level: 1 }];

/// The error numbers of WASI.
const SUCCESS: i32 = 0;
const BAD_DESCRIPTOR: i32 = 8;
const INVALID: i32 = 28;
const NO_SUCH_FUNCTION: i32 = 52;
const NOT_CAPABLE: i32 = 76;

/// All functions of WASI preview 1 with their parameters: `i` has 32 bits, `I` has 64. All but `proc_exit` return an
/// error number.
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

pub(super) fn is_wasi(import: &Import<'_>) -> bool {
    import.module == MODULE
}

/// Returns whether a function of WASI has this type. Returns `None` if there is no such function.
pub(crate) fn has_right_type(name: &str, ty: &FuncType) -> Option<bool> {
    let (_, parameters) = FUNCTIONS.iter().find(|(known, _)| *known == name)?;
    let wanted = parameters.chars().map(|parameter| match parameter {
        'i' => wasmparser::ValType::I32,
        _ => wasmparser::ValType::I64,
    });
    let results: &[_] = if name == "proc_exit" { &[] } else { &[wasmparser::ValType::I32] };
    Some(ty.params().iter().copied().eq(wanted) && ty.results() == results)
}

/// Returns the operand of a load or a store at `offset` bytes after its address. It demands no alignment.
fn at_offset(offset: u64) -> MemArg {
    MemArg { offset, align: 0, memory_index: 0 }
}

/// Generates the functions. It knows where their globals and their buffers are.
pub(super) struct Shim {
    /// The index of the first of [`GLOBALS`].
    first_global: u32,
    /// The address of the line buffers. They are in an added page, after the memory that the module can use.
    buffers_address: i32,
}

/// The function indexes of [`HOST_IMPORTS`].
#[derive(Clone, Copy)]
pub(super) struct HostImports {
    pub(super) now: u32,
    pub(super) random: u32,
    pub(super) log: u32,
    pub(super) halt: u32,
}

impl Shim {
    pub(super) fn new(first_global: u32, buffers_address: u64) -> Self {
        Self { first_global, buffers_address: super::to_u32(buffers_address).cast_signed() }
    }

    fn in_turn_global(&self) -> u32 {
        self.first_global
    }

    fn clock_global(&self) -> u32 {
        self.first_global + 1
    }

    fn random_state_global(&self) -> u32 {
        self.first_global + 2
    }

    fn line_length_global(&self, stream: &Stream) -> u32 {
        self.first_global + 3 + stream.index
    }

    fn line_address(&self, stream: &Stream) -> i32 {
        self.buffers_address + LINE_BYTES_MAX * stream.index.cast_signed()
    }

    /// Returns a function that does `in_turn = 1; function(parameters); in_turn = 0`.
    pub(super) fn turn_wrapper(&self, function: u32, parameter_count: u32) -> Function {
        let mut body = Function::new([]);
        body.instruction(&I::I32Const(1)).instruction(&I::GlobalSet(self.in_turn_global()));
        for parameter in 0..parameter_count {
            body.instruction(&I::LocalGet(parameter));
        }
        body.instruction(&I::Call(function));
        body.instruction(&I::I32Const(0)).instruction(&I::GlobalSet(self.in_turn_global())).instruction(&I::End);
        body
    }

    /// Returns the code of `if in_turn && length != 0 { log(level, line, length) }; length = 0`.
    fn flush_line(&self, host: HostImports, stream: &Stream) -> Vec<I<'static>> {
        let length = self.line_length_global(stream);
        let line = self.line_address(stream);
        vec![
            I::GlobalGet(self.in_turn_global()),
            I::GlobalGet(length),
            I::I32Const(0),
            I::I32Ne,
            I::I32And,
            I::If(BlockType::Empty),
            I::I32Const(stream.level),
            I::I32Const(line),
            I::GlobalGet(length),
            I::Call(host.log),
            I::End,
            I::I32Const(0),
            I::GlobalSet(length),
        ]
    }

    /// Returns a function `(iovec, iovec_count) -> total` that writes to a stream. An iovec is an address and a length.
    pub(super) fn stream_writer(&self, host: HostImports, stream: &Stream) -> Function {
        // The indexes of its two parameters and its four locals.
        let [iovec, iovec_count, total, from, end, byte] = [0, 1, 2, 3, 4, 5];
        let mut body = vec![
            // while iovec_count != 0 { from = iovec.address; total += iovec.length; end = from + iovec.length; ...
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(iovec_count),
            I::I32Eqz,
            I::BrIf(1),
            I::LocalGet(iovec),
            I::I32Load(at_offset(0)),
            I::LocalTee(from),
            I::LocalGet(iovec),
            I::I32Load(at_offset(4)),
            I::LocalTee(end),
            I::I32Add,
            I::LocalGet(total),
            I::LocalGet(end),
            I::I32Add,
            I::LocalSet(total),
            I::LocalSet(end),
        ];
        body.extend(self.append_to_line(host, stream, [from, end, byte]));
        body.extend([
            // ... iovec += 8; iovec_count -= 1 }
            I::LocalGet(iovec),
            I::I32Const(8),
            I::I32Add,
            I::LocalSet(iovec),
            I::LocalGet(iovec_count),
            I::I32Const(1),
            I::I32Sub,
            I::LocalSet(iovec_count),
            I::Br(0),
            I::End,
            I::End,
            I::LocalGet(total),
            I::End,
        ]);
        function([(4, ValType::I32)], &body)
    }

    /// Returns code that appends bytes to the line of a stream. `from`, `end` and `byte` are the indexes of locals.
    ///
    /// ```text
    /// while from != end {
    ///     byte = *from++
    ///     if byte == '\n' || length == LINE_BYTES_MAX { flush the line }
    ///     if byte != '\n' { line[length++] = byte }
    /// }
    /// ```
    fn append_to_line(&self, host: HostImports, stream: &Stream, [from, end, byte]: [u32; 3]) -> Vec<I<'static>> {
        let length = self.line_length_global(stream);
        let line = self.line_address(stream);
        let mut body = vec![
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(from),
            I::LocalGet(end),
            I::I32Eq,
            I::BrIf(1),
            I::LocalGet(from),
            I::I32Load8U(at_offset(0)),
            I::LocalSet(byte),
            I::LocalGet(from),
            I::I32Const(1),
            I::I32Add,
            I::LocalSet(from),
            I::LocalGet(byte),
            I::I32Const(i32::from(b'\n')),
            I::I32Eq,
            I::GlobalGet(length),
            I::I32Const(LINE_BYTES_MAX),
            I::I32Eq,
            I::I32Or,
            I::If(BlockType::Empty),
        ];
        body.extend(self.flush_line(host, stream));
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
            I::I32Store8(at_offset(0)),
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

    /// Returns the WASI function with this name. `stdout_writer` is a function index, and the writer of stderr follows.
    pub(super) fn wasi_function(&self, name: &str, host: HostImports, stdout_writer: u32) -> Function {
        let parameter_count = FUNCTIONS.iter().find(|(known, _)| *known == name).map_or(0, |(_, types)| types.len());
        let store_zero_at = |pointer| [I::LocalGet(pointer), I::I32Const(0), I::I32Store(at_offset(0))];
        let mut body = match name {
            "clock_time_get" => self.clock_time_get(host),
            "random_get" => self.random_get(host, super::to_u32(parameter_count)),
            "proc_exit" => self.proc_exit(host),
            "fd_write" => fd_write(stdout_writer),
            "poll_oneoff" => poll_oneoff(),
            "fd_fdstat_get" => fd_fdstat_get(),
            "fd_read" => fd_read(),
            // Each clock has a resolution of 1000 ns. Parameter 1 points to the result.
            "clock_res_get" => vec![I::LocalGet(1), I::I64Const(1000), I::I64Store(at_offset(0)), I::I32Const(SUCCESS)],
            // The two parameters point to the number of strings and to their total size.
            "args_sizes_get" | "environ_sizes_get" => {
                [store_zero_at(0).as_slice(), &store_zero_at(1), &[I::I32Const(SUCCESS)]].concat()
            }
            "args_get" | "environ_get" | "sched_yield" => vec![I::I32Const(SUCCESS)],
            name if name.starts_with("path_") => vec![I::I32Const(NOT_CAPABLE)],
            name if name.starts_with("fd_") || name.starts_with("sock_") => vec![I::I32Const(BAD_DESCRIPTOR)],
            _ => vec![I::I32Const(NO_SUCH_FUNCTION)],
        };
        body.push(I::End);

        // Only `random_get` uses these locals.
        function([(1, ValType::I32), (1, ValType::I64)], &body)
    }

    /// Returns the code of `if in_turn { clock = now() }; *time_ptr = (clock + EPOCH) * 1000`, for every kind of clock.
    fn clock_time_get(&self, host: HostImports) -> Vec<I<'static>> {
        let clock = self.clock_global();
        let time_ptr = 2;
        vec![
            I::GlobalGet(self.in_turn_global()),
            I::If(BlockType::Empty),
            I::Call(host.now),
            I::GlobalSet(clock),
            I::End,
            I::LocalGet(time_ptr),
            I::GlobalGet(clock),
            I::I64Const(EPOCH),
            I::I64Add,
            I::I64Const(1000),
            I::I64Mul,
            I::I64Store(at_offset(0)),
            I::I32Const(SUCCESS),
        ]
    }

    /// Returns code that fills a buffer with random bytes.
    ///
    /// ```text
    /// for index in 0..buffer_len {
    ///     if index % 8 == 0 { number = if in_turn { random() } else { the next of a linear congruential generator } }
    ///     buffer[index] = number as u8; number >>= 8
    /// }
    /// ```
    fn random_get(&self, host: HostImports, first_local: u32) -> Vec<I<'static>> {
        let state = self.random_state_global();
        let [buffer, buffer_len] = [0, 1];
        let [index, number] = [first_local, first_local + 1];
        vec![
            I::Block(BlockType::Empty),
            I::Loop(BlockType::Empty),
            I::LocalGet(index),
            I::LocalGet(buffer_len),
            I::I32GeU,
            I::BrIf(1),
            I::LocalGet(index),
            I::I32Const(7),
            I::I32And,
            I::I32Eqz,
            I::If(BlockType::Empty),
            I::GlobalGet(self.in_turn_global()),
            I::If(BlockType::Result(ValType::I64)),
            I::Call(host.random),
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
            I::LocalGet(buffer),
            I::LocalGet(index),
            I::I32Add,
            I::LocalGet(number),
            I::I64Store8(at_offset(0)),
            I::LocalGet(number),
            I::I64Const(8),
            I::I64ShrU,
            I::LocalSet(number),
            I::LocalGet(index),
            I::I32Const(1),
            I::I32Add,
            I::LocalSet(index),
            I::Br(0),
            I::End,
            I::End,
            I::I32Const(SUCCESS),
        ]
    }

    /// Returns code that logs the unfinished lines, and halts the node with the exit code and an empty reason.
    fn proc_exit(&self, host: HostImports) -> Vec<I<'static>> {
        let exit_code = 0;
        let mut body: Vec<_> = STREAMS.iter().flat_map(|stream| self.flush_line(host, stream)).collect();
        body.extend([
            I::GlobalGet(self.in_turn_global()),
            I::If(BlockType::Empty),
            I::LocalGet(exit_code),
            I::I32Const(0),
            I::I32Const(0),
            I::Call(host.halt),
            I::End,
            I::Unreachable,
        ]);
        body
    }
}

fn function<const N: usize>(locals: [(u32, ValType); N], body: &[I<'_>]) -> Function {
    let mut function = Function::new(locals);
    for instruction in body {
        function.instruction(instruction);
    }
    function
}

/// Returns code that reports the end of the input for stdin. Other descriptors cannot be read.
fn fd_read() -> Vec<I<'static>> {
    let [fd, nread_ptr] = [0, 3];
    vec![
        I::LocalGet(fd),
        I::I32Eqz,
        I::If(BlockType::Result(ValType::I32)),
        I::LocalGet(nread_ptr),
        I::I32Const(0),
        I::I32Store(at_offset(0)),
        I::I32Const(SUCCESS),
        I::Else,
        I::I32Const(BAD_DESCRIPTOR),
        I::End,
    ]
}

/// Returns code that passes the data for descriptor 1 or 2 to the writer of that stream.
fn fd_write(stdout_writer: u32) -> Vec<I<'static>> {
    let [fd, iovecs, iovec_count, nwritten_ptr] = [0, 1, 2, 3];
    let if_fd_is = |wanted| [I::LocalGet(fd), I::I32Const(wanted), I::I32Eq, I::If(BlockType::Result(ValType::I32))];
    let call_writer = |writer| {
        [
            I::LocalGet(nwritten_ptr),
            I::LocalGet(iovecs),
            I::LocalGet(iovec_count),
            I::Call(writer),
            I::I32Store(at_offset(0)),
            I::I32Const(SUCCESS),
        ]
    };

    let mut body = Vec::from(if_fd_is(1));
    body.extend(call_writer(stdout_writer));
    body.push(I::Else);
    body.extend(if_fd_is(2));
    body.extend(call_writer(stdout_writer + 1));
    body.extend([I::Else, I::I32Const(BAD_DESCRIPTOR), I::End, I::End]);
    body
}

/// Returns code that reports an event for the first subscription at once, because time stands still during a turn.
fn poll_oneoff() -> Vec<I<'static>> {
    let [subscription, event, subscription_count, event_count_ptr] = [0, 1, 2, 3];
    vec![
        I::LocalGet(subscription_count),
        I::If(BlockType::Result(ValType::I32)),
        // event.userdata = subscription.userdata
        I::LocalGet(event),
        I::LocalGet(subscription),
        I::I64Load(at_offset(0)),
        I::I64Store(at_offset(0)),
        // event.error = 0
        I::LocalGet(event),
        I::I64Const(0),
        I::I64Store(at_offset(8)),
        // event.type = subscription.type
        I::LocalGet(event),
        I::LocalGet(subscription),
        I::I32Load8U(at_offset(8)),
        I::I32Store8(at_offset(10)),
        // event.nbytes = 0
        I::LocalGet(event),
        I::I64Const(0),
        I::I64Store(at_offset(16)),
        // *event_count_ptr = 1
        I::LocalGet(event_count_ptr),
        I::I32Const(1),
        I::I32Store(at_offset(0)),
        I::I32Const(SUCCESS),
        I::Else,
        I::I32Const(INVALID),
        I::End,
    ]
}

/// Returns code that describes stdin, stdout and stderr as a terminal, so that C programs write each line at once.
fn fd_fdstat_get() -> Vec<I<'static>> {
    const CHARACTER_DEVICE: i64 = 2;
    const MAY_READ_AND_WRITE: i64 = 1 << 1 | 1 << 6;
    let [fd, fdstat_ptr] = [0, 1];

    // The fields are the type of the file, its rights, and the rights that it passes on.
    let store = |offset, value| [I::LocalGet(fdstat_ptr), I::I64Const(value), I::I64Store(at_offset(offset))];
    let fill_fdstat = [store(0, CHARACTER_DEVICE), store(8, MAY_READ_AND_WRITE), store(16, 0)].concat();

    let mut body = vec![I::LocalGet(fd), I::I32Const(3), I::I32LtU, I::If(BlockType::Result(ValType::I32))];
    body.extend(fill_fdstat);
    body.extend([I::I32Const(SUCCESS), I::Else, I::I32Const(BAD_DESCRIPTOR), I::End]);
    body
}

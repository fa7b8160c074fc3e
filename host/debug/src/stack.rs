//! Reads the call stacks of a process that the debugger has paused, with the variables of each call.
//!
//! Go keeps its stacks in memory, so all its calls are known. Each frame has a fixed size, and ends with the return
//! address into its caller:
//!
//! ```text
//! stack pointer ─▶ variables of f | return address | variables of its caller | return address | ...
//!                                                  ^ the frame base of f, and the stack pointer of its caller
//! ```
//!
//! Go's standard library usually has no DWARF. The tables of the runtime give its calls, without their variables.
//!
//! Rust's return addresses are inside the WebAssembly engine, where the debugger cannot read them. But the user's
//! functions have *probes*: inserted calls to the debugger, at their start and end and before each statement. From
//! those, the debugger keeps a shadow stack, with an [`Activation`] for each call. A waiting task of tokio has no
//! stack, and its frames are the futures that await each other.
//!
//! With inlining, one physical frame holds several calls of the source, and each of them becomes a [`Frame`]. Only the
//! innermost physical frame has its *locals*, the registers of WebAssembly, because its probe passes them. Its callers
//! show only the variables that are in memory.

use crate::answer;
use crate::code::Language;
use crate::declarations;
use crate::dwarf::EntryId;
use crate::dwarf::lines::Line;
use crate::dwarf::location::{Location, Registers};
use crate::dwarf::scopes::Variable;
use crate::dwarf::types::Layout;
use crate::image::Image;
use crate::lifetime::Lifetime;
use crate::tracker::{Activation, Paused, read_word};
use crate::value::text::short_function_name;
use crate::value::{Missing, Place, ReadResult, Reader, Shape, is_added_by_raftbox};
use raftbox_programs::unwind::GoCall;

/// The most frames of a stack, and the most futures that wait for each other.
const FRAMES_MAX: usize = 100;
const GO_WORD_BYTES: u64 = 8;

/// A call as the source has it.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    /// The DWARF entry of its function. The frames of a waiting task of tokio have none.
    pub(crate) function: Option<EntryId>,
    /// The name of its function, if that is one of Go without DWARF.
    name_without_dwarf: Option<String>,
    /// The function of the physical frame. It differs from `function` if the call is inlined.
    pub(crate) outer_function: Option<EntryId>,
    pub(crate) line: Line,
    /// Its variables, those of the innermost block last.
    pub(crate) variables: Vec<FrameVariable>,
}

#[derive(Clone, Debug)]
pub(crate) struct FrameVariable {
    pub(crate) name: String,
    /// Its type and location, or the reason why it cannot be read.
    pub(crate) place: ReadResult<Place>,
    /// Whether it lies on the heap, and so can outlive the call.
    pub(crate) is_on_heap: bool,
}

/// A goroutine, a thread or a task of tokio, with its calls.
pub(crate) struct TaskStack {
    pub(crate) id: u64,
    pub(crate) is_async: bool,
    /// The thing that it waits for, if its runtime says so.
    pub(crate) reason: Option<String>,
    pub(crate) frames: Vec<Frame>,
}

impl Frame {
    fn at_line(line: Line) -> Self {
        Self { function: None, name_without_dwarf: None, outer_function: None, line, variables: Vec::new() }
    }

    fn without_dwarf(call: &GoCall<'_>) -> Self {
        let line = Line { file: call.file.into(), number: call.line };
        Self { name_without_dwarf: Some(short_function_name(call.function)), ..Self::at_line(line) }
    }

    /// Returns its function and its line, as an answer shows them.
    pub(crate) fn location(&self, image: &Image) -> answer::Location {
        let mut location = image.location(&self.line, self.function);
        if let Some(name) = &self.name_without_dwarf {
            location.function.clone_from(name);
        }
        location
    }

    /// Returns the variable that a name means. In `a := a + 1`, the new one hides the old one only afterwards.
    pub(crate) fn variable(&self, name: &str) -> Option<&FrameVariable> {
        let mut named = self.variables.iter().rev().filter(|variable| variable.name == name);
        named.clone().find(|variable| !matches!(variable.place, Err(Missing::NotYetSet))).or_else(|| named.next())
    }

    /// Returns the variables that no other one hides.
    pub(crate) fn visible_variables(&self) -> impl Iterator<Item = &FrameVariable> {
        self.variables
            .iter()
            .filter(|variable| self.variable(&variable.name).is_some_and(|meant| std::ptr::eq(meant, *variable)))
    }
}

impl<'a> Paused<'a> {
    pub(crate) fn reader(&self) -> Reader<'a> {
        Reader::new(self.image, self.memory, &self.state.heap)
    }

    /// Returns a variable of a frame, or else a global one.
    pub(crate) fn lookup(&self, frame: &Frame, name: &str) -> Option<ReadResult<Place>> {
        frame.variable(name).map(|variable| variable.place.clone()).or_else(|| self.global(frame, name).map(Ok))
    }

    /// Returns a global of Rust, or one in the package of a frame in Go.
    pub(crate) fn global(&self, frame: &Frame, name: &str) -> Option<Place> {
        if self.image.language() == Language::Rust {
            return self.reader().global(name);
        }

        // The package of `example.org/raft.(*Node).step` is `example.org/raft`.
        let function = self.image.dwarf.function_name(frame.function?);
        let path = function.split(['(', '[']).next()?;
        let last_part = path.rfind('/').unwrap_or(0);
        let package = &path[..last_part + path[last_part..].find('.')?];
        self.reader().global(&format!("{package}.{name}"))
    }

    /// Returns the calls of the running task, the innermost first. It can stop after the first `frames_needed` of them.
    pub(crate) fn frames(&self, frames_needed: usize) -> Vec<Frame> {
        // The task is paused in the probe of a statement, which is the latest one of its innermost call.
        let calls = self.state.calls.get(&self.state.task).map_or(&[][..], Vec::as_slice);
        let Some((innermost, callers)) = calls.split_last() else { return Vec::new() };
        let Some((_, site)) = innermost.latest else { return Vec::new() };
        let statement = self.image.statement(site);

        // The first operand of that probe is the stack pointer in Go. In Rust, it is the frame base, or 0 for none.
        let [stack_pointer, ..] = self.state.operands;
        let frame_base = match self.image.language() {
            Language::Go => self.go_frame_base(statement.address, stack_pointer),
            Language::Rust => Some(stack_pointer).filter(|base| *base != 0),
        };
        let locals = statement.locals.iter().copied().zip(self.state.locals.iter().copied()).collect();
        let mut frames =
            self.frames_at(statement.function, statement.address, &Registers { frame_base, locals }, Some(innermost));

        // Hide the calls that are inlined into the statement from files without probes.
        let hidden_count = frames.len().saturating_sub(statement.inline_depth + 1);
        frames.drain(..hidden_count);

        match (self.image.language(), frame_base) {
            _ if frames.len() >= frames_needed => {}
            (Language::Go, Some(base)) => {
                let return_address = read_word(self.memory, base - GO_WORD_BYTES);
                self.add_go_frames(return_address, base, &mut frames);
            }
            _ => frames.extend(self.rust_frames(callers)),
        }
        frames
    }

    /// Returns the calls in one physical frame, the innermost first.
    ///
    /// `activation` is its entry in the shadow stack. In Rust, that helps to decide whether a variable is still alive.
    fn frames_at(
        &self,
        function: EntryId,
        address: u64,
        registers: &Registers,
        activation: Option<&Activation>,
    ) -> Vec<Frame> {
        let Some(function) = self.image.dwarf.function(function) else { return Vec::new() };
        let mut frames = Vec::new();
        for mut call in self.image.dwarf.calls_at(&function, address).into_iter().rev() {
            // Go lists variables by their offsets in the frame. Put the arguments first, and the others by their lines.
            if self.image.language() == Language::Go {
                call.variables.sort_by_key(|variable| variable.declared_in.filter(|_| !variable.is_argument));
            }
            let variables = call.variables.iter().filter_map(|variable| {
                let mut found = self.variable(variable, &call.line, address, registers)?;
                if let (Language::Rust, Some(activation)) = (self.image.language(), activation) {
                    let lifetime = Lifetime { image: self.image, function: &function, activation, variable };
                    found.place = found.place.and_then(|place| lifetime.check(place, &call.line));
                }
                Some(found)
            });
            frames.push(Frame {
                function: Some(call.instance),
                name_without_dwarf: None,
                outer_function: Some(function.id),
                variables: variables.collect(),
                line: call.line.clone(),
            });
        }
        frames
    }

    /// Finds a variable at a line. Returns `None` if it is declared later, or is one of the compiler's own.
    fn variable(&self, variable: &Variable, line: &Line, address: u64, registers: &Registers) -> Option<FrameVariable> {
        // Go has moved a variable `&a` to the heap, and keeps its address.
        let name = variable.name.trim_start_matches('&');
        let is_on_heap = name != variable.name;
        if is_internal(name) {
            return None;
        }

        // In Go's DWARF, the scope of a variable begins before its declaration, so compare the lines. The variable has
        // a value only after the last line of that declaration. In Rust, the scope begins after it anyway.
        let mut is_set = true;
        if self.image.language() == Language::Go
            && !variable.is_argument
            && let Some(first_line) = variable.declared_in
        {
            if first_line > line.number {
                return None;
            }
            let sources = &self.image.tables.sources;
            let source_lines = sources.lines(&sources.file(&line.file));
            is_set = declarations::last_line(&source_lines, first_line, line.number) < line.number;
        }

        let reader = self.reader();
        let location = self.image.dwarf.locate(&variable.locations, address, registers, self.memory);
        let place = match &location {
            _ if !is_set => Err(Missing::NotYetSet),
            Location::Bytes(bytes) if bytes.iter().all(Option::is_none) => Err(Missing::OptimisedOut),
            _ => reader.type_of(variable.type_id).map(|of_type| Place::new(of_type, location)),
        };
        let place = if is_on_heap { place.and_then(|pointer| reader.target(&pointer)) } else { place };
        Some(FrameVariable { name: name.into(), place, is_on_heap })
    }

    /// Returns the address behind the return address of a frame in Go, from which its variables count. `pc` is any
    /// address in its function.
    fn go_frame_base(&self, pc: u64, stack_pointer: u64) -> Option<u64> {
        stack_pointer.checked_add(self.image.code.frame_size(self.image.code.function_at(pc)?) + GO_WORD_BYTES)
    }

    /// Unwinds a stack of Go: adds the frame that continues at `pc` with this stack pointer, and then its callers.
    ///
    /// The outermost function of each goroutine returns to `runtime.goexit`.
    fn add_go_frames(&self, mut pc: u64, mut stack_pointer: u64, frames: &mut Vec<Frame>) {
        let Some(symbols) = self.image.go_symbols(self.memory) else { return };
        while frames.len() < FRAMES_MAX
            && symbols.function_name(self.memory, pc).is_some_and(|name| name != "runtime.goexit")
            && let Some(base) = self.go_frame_base(pc, stack_pointer)
        {
            let call_address = self.image.call_address(pc);
            match (self.image.go_function(pc), call_address) {
                (Some(function), Some(address)) => {
                    let registers = Registers { frame_base: Some(base), locals: Vec::new() };
                    frames.extend(self.frames_at(function, address, &registers, None));
                }
                (Some(function), None) => {
                    let start = self.frames_at(function, pc, &Registers::default(), None);
                    frames.extend(start.into_iter().map(|frame| Frame { variables: Vec::new(), ..frame }));
                }
                (None, _) => frames.extend(symbols.calls(self.memory, pc).iter().flatten().map(Frame::without_dwarf)),
            }

            // A goroutine that has not started has no frame.
            if call_address.is_none() {
                return;
            }
            pc = read_word(self.memory, base - GO_WORD_BYTES);
            stack_pointer = base;
        }
    }

    /// Returns the frames of a shadow stack, the innermost first. Each call is at the statement of its latest probe.
    fn rust_frames(&self, calls: &[Activation]) -> Vec<Frame> {
        let mut frames = Vec::new();
        for call in calls.iter().rev().take(FRAMES_MAX) {
            let Some((_, site)) = call.latest else { continue };
            let statement = self.image.statement(site);
            let frame_base = if call.frame.is_empty() { None } else { Some(call.frame.start) };
            let registers = Registers { frame_base, locals: Vec::new() };
            let own_frames = self.frames_at(statement.function, statement.address, &registers, Some(call));
            let hidden_count = own_frames.len().saturating_sub(statement.inline_depth + 1);
            frames.extend(own_frames.into_iter().skip(hidden_count));
        }
        frames
    }

    /// Returns the other tasks of the process.
    pub(crate) fn waiting_tasks(&self) -> Vec<TaskStack> {
        if self.image.language() == Language::Go {
            return self.goroutines().unwrap_or_default();
        }

        let mut waiting = Vec::new();
        for (thread, calls) in self.state.calls.iter().filter(|(thread, _)| **thread != self.state.task) {
            waiting.push(TaskStack { id: *thread, is_async: false, reason: None, frames: self.rust_frames(calls) });
        }

        // A task that a thread polls is on the stack of that thread.
        let is_polled = |address: &u64| self.state.polled.values().any(|polled| polled == address);
        for (address, cell) in self.state.async_tasks.iter().filter(|(address, _)| !is_polled(address)) {
            waiting.extend(self.async_task(*address, *cell).ok());
        }
        waiting
    }

    /// Returns the goroutines that are ready or waiting, from the list `allgs` of Go's runtime.
    fn goroutines(&self) -> ReadResult<Vec<TaskStack>> {
        /// The values of `atomicstatus` for a goroutine that is ready to run, and for one that waits.
        const RUNNABLE: u64 = 1;
        const WAITING: u64 = 4;

        let reader = self.reader();
        let list_of = |name: &str| match reader.shape(&reader.global(name).ok_or(Missing::Unreadable)?)? {
            Shape::List(list) => Ok(list),
            _ => Err(Missing::Unreadable),
        };
        let all = list_of("runtime.allgs")?;
        let reasons = list_of("runtime.waitReasonStrings")?;

        let mut waiting = Vec::new();
        for index in 0..all.len {
            let goroutine = reader.target(&all.get(index)?)?;
            let reason = match reader.raw_word(&goroutine, "atomicstatus")? {
                RUNNABLE => "ready to run".into(),
                WAITING => reader.text(&reasons.get(reader.raw_word(&goroutine, "waitreason")?)?, 0)?.replace('"', ""),
                _ => continue,
            };

            // The runtime has saved these registers when the goroutine stopped running.
            let pc = reader.raw_word(&goroutine, "sched.pc")?;
            let stack_pointer = reader.raw_word(&goroutine, "sched.sp")?;
            let mut frames = Vec::new();
            self.add_go_frames(pc, stack_pointer, &mut frames);

            let id = reader.raw_word(&goroutine, "goid")?;
            waiting.push(TaskStack { id, is_async: false, reason: Some(reason), frames });
        }
        Ok(waiting)
    }

    /// Follows the future of a task through the futures that it awaits. Each `async` function is a frame.
    ///
    /// `cell` is the type of tokio's allocation at `address`. The compiler turns an `async` function into an enum with
    /// a variant for each `.await`. The fields are the live variables, and `__awaitee` is the awaited future:
    ///
    /// ```text
    /// cell.core.stage ─▶ async fn serve ─__awaitee─▶ async fn tick ─__awaitee─▶ Sleep
    ///                    the second frame            the first frame            the reason
    /// ```
    fn async_task(&self, address: u64, cell: EntryId) -> ReadResult<TaskStack> {
        let reader = self.reader();
        let core = reader.raw_field(&reader.at(address, cell)?, "core")?;
        let mut future = match reader.content(&reader.raw_field(&core, "stage.stage")?)?.1 {
            Shape::Record { variant: Some("Running"), mut fields } => fields.pop().ok_or(Missing::Unreadable)?.1,
            _ => return Err(Missing::Nil),
        };

        let mut frames = Vec::new();
        let mut reason = None;
        while frames.len() < FRAMES_MAX {
            let (state, shape) = reader.content(&future)?;
            let is_async_function =
                state.of_type.name.starts_with("{async_") && matches!(state.of_type.layout, Layout::Variants { .. });
            let (true, Shape::Record { fields, .. }) = (is_async_function, shape) else {
                reason = state.of_type.name.split('<').next().map(str::to_owned);
                break;
            };

            // The arguments come last. After the start, they have moved into variables of the same names.
            let variables = fields.iter().rev().filter(|(name, _)| !is_internal(name));
            let variables = variables.map(|(name, place)| FrameVariable {
                name: name.clone(),
                place: Ok(place.clone()),
                is_on_heap: true,
            });
            let line = reader.active_variant(&state)?.line.ok_or(Missing::Unreadable)?;
            frames.insert(0, Frame { variables: variables.collect(), ..Frame::at_line(line) });

            let Some((_, awaited)) = fields.into_iter().find(|(name, _)| name == "__awaitee") else { break };
            future = awaited;
        }
        Ok(TaskStack { id: reader.raw_word(&core, "task_id")?, is_async: true, reason, frames })
    }
}

/// Whether the compiler or raftbox has made a variable.
fn is_internal(name: &str) -> bool {
    let is_name = name.starts_with(|letter: char| letter.is_alphabetic() || letter == '_');
    !is_name || name.starts_with("__") || ["_", "_task_context"].contains(&name) || is_added_by_raftbox(name)
}

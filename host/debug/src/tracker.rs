//! Follows the probes of a replay: counts its moments, and keeps the call stack of each task.
//!
//! A *probe* is a call of the debugger that `placement` has inserted into a program. Its number selects its [`Site`],
//! which says what it means, and it passes three operands, such as the stack pointer. A *task* is a goroutine or a
//! thread. A *moment* is one execution of a statement's probe, counted over the whole run:
//!
//! ```text
//! probe                 calls of the task    moment
//! Entry of step         step
//! Statement step:10     step                 @1
//! Entry of send         step, send
//! Statement send:30     step, send           @2
//! Exit of send          step                       in Go, only the next probe shows that `send` has returned
//! ```
//!
//! The tracker passes each moment to an [`Observer`], which can stop there to read variables. Some of those are in
//! *locals*, the registers of WebAssembly. The probe then calls again, with three locals each time.

use crate::code::Language;
use crate::dwarf::EntryId;
use crate::dwarf::location::little_endian;
use crate::heap::Heap;
use crate::hooks::Hook;
use crate::image::Image;
use crate::moment::Moment;
use crate::placement::Site;
use raftbox_event::{Cause, NodeId};
use raftbox_programs::probes::{MORE_LOCALS, ProbeCall, Reply};
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::stacks::SocketWrite;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The offset of `stack.hi` in `runtime.g`. Go's assembler depends on it, so it never moves.
pub(crate) const GO_STACK_TOP: u64 = 8;
/// The offset of the result behind the arguments of `runtime.mallocgc`. The first one is the size.
const GO_MALLOC_RESULT: u64 = 24;

/// A call of a function with probes that has not returned.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activation {
    /// In Rust, its frame. In Go, whose stacks move, the distances of that frame from the top of the stack.
    pub(crate) frame: Range<u64>,
    /// Its first moment.
    pub(crate) first: Option<Moment>,
    /// Its latest moment, with the number of that moment's site.
    pub(crate) latest: Option<(Moment, u32)>,
    /// The latest site at each depth of inlining.
    sites_by_depth: Vec<Option<u32>>,
    /// In Rust, the latest moment of each site that it has reached.
    pub(crate) visits: BTreeMap<u32, Moment>,
}

/// The state of a process at its latest probe.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProcessState {
    /// The index of its program.
    pub(crate) image: usize,
    /// The running task.
    pub(crate) task: u64,
    /// The calls of each task that has some, the outermost first.
    pub(crate) calls: BTreeMap<u64, Vec<Activation>>,
    /// The operands of the latest statement, and its locals if an observer has asked for them.
    pub(crate) operands: [u64; 3],
    pub(crate) locals: Vec<u64>,
    /// The type of each live task of tokio, by its address.
    pub(crate) async_tasks: BTreeMap<u64, EntryId>,
    /// The task of tokio that each thread polls.
    pub(crate) polled: BTreeMap<u64, u64>,
    /// It stays empty in Go, whose pointers never outlive their targets.
    pub(crate) heap: Heap,
}

impl ProcessState {
    /// Returns the moments of the statements that a task is in, the innermost first.
    pub(crate) fn current_moments(&self, task: u64) -> impl Iterator<Item = Moment> {
        self.calls.get(&task).into_iter().flatten().rev().filter_map(|call| call.latest).map(|(moment, _)| moment)
    }
}

/// A moment, as the tracker has seen it.
pub(crate) struct Visit {
    pub(crate) moment: Moment,
    pub(crate) language: Language,
    pub(crate) site: u32,
    /// The number of calls with probes in its task, without inlined ones.
    pub(crate) depth: usize,
    /// Whether its line begins here. A line can have several statements, with calls between them.
    pub(crate) begins_line: bool,
    /// Whether it is the first moment of its call.
    pub(crate) begins_call: bool,
}

/// A process that waits in a probe.
#[derive(Clone, Copy)]
pub(crate) struct Paused<'a> {
    pub(crate) image: &'a Image,
    pub(crate) state: &'a ProcessState,
    pub(crate) memory: &'a [u8],
}

/// Watches a replay. The replay ends when it [is done](Self::is_done).
pub(crate) trait Observer: Send + 'static {
    /// Takes a moment. Returns whether it wants to [`stop`](Self::stop) there.
    fn visit(&mut self, visit: &Visit, call: &ProbeCall<'_>, state: &ProcessState) -> bool;

    /// Looks at the process. Its locals are known now.
    fn stop(&mut self, _moment: Moment, _paused: Paused<'_>) {}

    /// Looks at a process before the tracker handles a probe. `task` is the task that has called the probe, or `None`
    /// if a goroutine only pauses.
    fn before_probe(&mut self, _process: u32, _task: Option<u64>, _paused: Paused<'_>) {}

    /// Notes that a process has got these bytes from its allocator.
    fn allocated(&mut self, _process: u32, _bytes: Range<u64>) {}

    /// Notes that a test fails or a thread panics in the statement of this moment.
    fn failed(&mut self, _moment: Moment) {}

    /// Notes that a thread of a process writes to a socket.
    fn sent(&mut self, _process: u32, _thread: u32, _write: SocketWrite, _state: &ProcessState) {}

    /// Notes a new call of a function with a hook.
    fn hook(&mut self, _hook: Hook, _call: &ProbeCall<'_>, _image: &Image, _state: &ProcessState) {}

    /// Notes that tokio frees the task with this address.
    fn dropped_task(&mut self, _process: u32, _address: u64) {}

    /// Notes that a step of a cluster begins, or that it has ended.
    fn begin_step(&mut self, _step: &RecordedStep<'_>) {}
    fn end_step(&mut self, _step: &RecordedStep<'_>) {}

    fn is_done(&self) -> bool;
}

pub(crate) struct Tracker<O> {
    images: Arc<Vec<Image>>,
    pub(crate) processes: Vec<ProcessState>,
    latest: Moment,
    /// The number of locals that the latest probe has still to pass.
    missing_locals: usize,
    /// The node that handles the current input of the cluster.
    running_node: Option<NodeId>,
    /// The process of each guest since its last boot.
    guest_processes: BTreeMap<Option<NodeId>, u32>,
    pub(crate) observer: O,
}

impl<O: Observer> Tracker<O> {
    pub(crate) fn new(images: Arc<Vec<Image>>, observer: O) -> Self {
        Self {
            images,
            processes: Vec::new(),
            latest: Moment(0),
            missing_locals: 0,
            running_node: None,
            guest_processes: BTreeMap::new(),
            observer,
        }
    }

    /// Returns the number of a new process of a program.
    pub(crate) fn start_process(&mut self, image: usize) -> u32 {
        self.processes.push(ProcessState { image, ..ProcessState::default() });
        u32::try_from(self.processes.len() - 1).expect("each process takes memory")
    }

    pub(crate) fn begin_step(&mut self, step: &RecordedStep<'_>) {
        self.running_node = step.machine();
        if matches!(step.cause, Cause::Boot { .. }) {
            self.guest_processes.remove(&self.running_node);
        }
        self.observer.begin_step(step);
    }

    /// Returns the process of the *guest*, a Raft written for raftbox, that runs now. Other programs announce their
    /// processes through `start_process` instead.
    pub(crate) fn process_of_guest(&mut self, image: usize) -> u32 {
        if let Some(process) = self.guest_processes.get(&self.running_node) {
            return *process;
        }
        let process = self.start_process(image);
        self.guest_processes.insert(self.running_node, process);
        process
    }

    pub(crate) fn note_send(&mut self, process: u32, thread: u32, write: SocketWrite) {
        self.observer.sent(process, thread, write, &self.processes[process as usize]);
    }

    pub(crate) fn take_probe(&mut self, call: &ProbeCall<'_>) -> Reply {
        let Self { images, processes, latest, missing_locals, observer, .. } = self;
        let state = &mut processes[call.process as usize];
        let image = &images[state.image];
        if observer.is_done() {
            return Reply::End;
        }

        if call.number == MORE_LOCALS {
            state.locals.extend(call.operands.into_iter().take(*missing_locals));
            *missing_locals = missing_locals.saturating_sub(call.operands.len());
        } else {
            let site = &image.tables.sites.all[call.number as usize];
            let Some(visit) = track_probe(site, call, image, state, latest, observer) else { return Reply::Continue };
            if !observer.visit(&visit, call, state) {
                return Reply::Continue;
            }
            state.operands = call.operands;
            state.locals.clear();
            *missing_locals = image.statement(visit.site).locals.len();
        }

        if *missing_locals > 0 {
            return Reply::PassLocals;
        }
        observer.stop(*latest, Paused { image, state, memory: call.memory });
        Reply::Continue
    }
}

/// Reads a word of Go's runtime.
pub(crate) fn read_word(memory: &[u8], address: u64) -> u64 {
    little_endian(usize::try_from(address).ok().and_then(|start| memory.get(start..)).unwrap_or_default())
}

/// Updates the state of a process for a probe. Returns its moment, if it is one.
fn track_probe(
    site: &Site,
    call: &ProbeCall<'_>,
    image: &Image,
    state: &mut ProcessState,
    latest: &mut Moment,
    observer: &mut impl Observer,
) -> Option<Visit> {
    let is_go = image.language() == Language::Go;
    let thread = u64::from(call.thread);
    match site {
        Site::Allocation if is_go => {
            let [stack_pointer, _, is_pausing] = call.operands;
            if is_pausing == 0 {
                let size = read_word(call.memory, stack_pointer);
                let address = read_word(call.memory, stack_pointer + GO_MALLOC_RESULT);
                observer.allocated(call.process, address..address.saturating_add(size));
            }
        }
        Site::Allocation => {
            let [address, size, _] = call.operands;
            state.heap.allocate(address..address + size, *latest);
            observer.allocated(call.process, address..address + size);
        }
        Site::Deallocation => state.heap.free(call.operands[0]),
        Site::Failure => {
            let task = if is_go { state.task } else { thread };
            if let Some(moment) = state.current_moments(task).next() {
                observer.failed(moment);
            }
        }

        Site::TaskPoll(task_type) => {
            let [address, ..] = call.operands;
            state.async_tasks.insert(address, *task_type);
            state.polled.insert(thread, address);
        }
        Site::TaskPause => _ = state.polled.remove(&thread),
        Site::TaskDrop => {
            let [address, ..] = call.operands;
            state.async_tasks.remove(&address);
            observer.dropped_task(call.process, address);
        }
        Site::Hook(hook) => {
            let [_, _, resume_point] = call.operands;
            if resume_point == 0 {
                observer.hook(*hook, call, image, state);
            }
        }

        // A goroutine that only pauses leaves its functions too, with the registers of the scheduler.
        Site::Exit if matches!(call.operands, [_, _, is_pausing] if is_pausing != 0) => {
            observer.before_probe(call.process, None, Paused { image, state, memory: call.memory });
        }
        Site::Entry | Site::Exit | Site::Statement(_) => {
            let [stack_pointer, goroutine, _] = call.operands;
            let task = if is_go { read_word(call.memory, goroutine + image.goid_offset) } else { thread };
            observer.before_probe(call.process, Some(task), Paused { image, state, memory: call.memory });
            state.task = task;

            let position = if is_go {
                read_word(call.memory, goroutine + GO_STACK_TOP).wrapping_sub(stack_pointer)
            } else {
                stack_pointer
            };
            return track_calls(site, call, position, image, state, latest);
        }
    }
    None
}

/// Updates the calls of the running task. `position` is its stack pointer, as [`Activation::frame`] counts.
fn track_calls(
    site: &Site,
    call: &ProbeCall<'_>,
    position: u64,
    image: &Image,
    state: &mut ProcessState,
    latest: &mut Moment,
) -> Option<Visit> {
    let is_go = image.language() == Language::Go;
    let calls = state.calls.entry(state.task).or_default();

    // A goroutine that resumes enters its functions again, with a resume point other than 0.
    let [_, _, resume_point] = call.operands;
    let is_new_call = matches!(site, Site::Entry) && resume_point == 0;

    // A panic in Go leaves functions without their exits, and a function whose stack must grow starts twice. So the
    // stack pointer decides which calls have ended.
    if is_go {
        let has_ended =
            |last: &mut Activation| last.frame.start > position || (is_new_call && last.frame.start == position);
        while calls.pop_if(has_ended).is_some() {}
    }

    match site {
        Site::Entry if is_new_call => {
            calls.push(Activation { frame: position..position, ..Activation::default() });
        }
        Site::Exit if !is_go => _ = calls.pop(),
        Site::Statement(_) => {
            latest.0 += 1;
            let depth = calls.len();
            let begins_call = calls.last().is_none_or(|own| own.first.is_none());
            let begins_line =
                calls.last_mut().is_none_or(|own| own.record_statement(*latest, call.number, position, image));
            return Some(Visit {
                moment: *latest,
                language: image.language(),
                site: call.number,
                depth,
                begins_line,
                begins_call,
            });
        }
        _ => {}
    }

    if calls.is_empty() {
        state.calls.remove(&state.task);
    }
    None
}

impl Activation {
    /// Notes a statement of this call. Returns whether its line begins there.
    fn record_statement(&mut self, moment: Moment, site: u32, position: u64, image: &Image) -> bool {
        self.first.get_or_insert(moment);
        self.latest = Some((moment, site));
        match image.language() {
            Language::Go => self.frame.end = position,
            Language::Rust => {
                self.visits.insert(site, moment);
                // A function without a frame passes 0.
                if position != 0 {
                    self.frame.start = position;
                }
            }
        }

        let statement = image.statement(site);
        if statement.is_late_store {
            return false;
        }

        // Sites are numbered in the order of their instructions. So a jump back to the same line is a new visit.
        self.sites_by_depth.resize(statement.inline_depth + 1, None);
        let previous_site = self.sites_by_depth[statement.inline_depth].replace(site);
        previous_site.is_none_or(|previous_site| {
            let previous = image.statement(previous_site);
            previous_site >= site || (previous.instance, previous.line) != (statement.instance, statement.line)
        })
    }
}

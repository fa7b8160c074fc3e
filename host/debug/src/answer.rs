//! The answers of the debugger. Their fields are those of its JSON.
//!
//! The user's code and its Raft library get a *probe*, a call of the debugger, before each statement. Each such call is
//! a [`Moment`] of the run. A *turn* is the work of a server between one input, its *cause*, and its next wait.

use crate::code::Language;
use crate::moment::Moment;
use raftbox_event::Micros;
use serde::Serialize;
use std::path::PathBuf;

/// A line of a source file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Location {
    /// The end of the file's path, as `print` takes it.
    pub file: String,
    /// Its whole path, if it is known.
    pub path: Option<PathBuf>,
    /// The number of the line.
    pub line: u32,
    /// The function. It is empty for a task of tokio.
    pub function: String,
    /// The text of the line, without its indentation.
    pub source: String,
    /// Whether the file has probes.
    pub has_probes: bool,
}

/// A moment, with its place in the run and in the code.
#[derive(Clone, Debug, Serialize)]
pub struct Position {
    /// Its number. `@` and that number name it in a question.
    pub moment: Moment,
    /// The time of the run, in microseconds.
    pub time_us: Micros,
    /// The server or the client, in a cluster.
    pub node: Option<String>,
    /// The number of the latest event before it, in a cluster.
    pub event: Option<u64>,
    /// The language of the program.
    pub language: Language,
    /// The number of the goroutine or of the thread.
    pub task: u64,
    /// The line that is about to run.
    pub location: Location,
}

/// The value of a variable or of an expression.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NamedValue {
    /// The variable or the expression.
    pub name: String,
    /// Its type, if it is stored in the program.
    pub type_name: Option<String>,
    /// Its text, as the source would have it.
    pub value: Option<String>,
    /// The reason why there is no value, such as `optimised out`.
    pub missing: Option<String>,
}

/// The answer of `print`.
#[derive(Clone, Debug, Serialize)]
pub struct Visits {
    /// The line.
    pub location: Location,
    /// The number of its visits on the chosen servers, in the chosen time.
    pub visit_count: usize,
    /// The number of those at which the condition was true. Without a condition, that is all.
    pub match_count: usize,
    /// The number of those at which the condition had no value.
    pub unknown_count: usize,
    /// The reason for the last of those.
    pub unknown_reason: Option<String>,
    /// The last visits that match, in the order of the run.
    pub visits: Vec<Visit>,
}

/// One execution of a line.
#[derive(Clone, Debug, Serialize)]
pub struct Visit {
    /// Its moment.
    pub position: Position,
    /// The values before the line runs.
    pub values: Vec<NamedValue>,
}

/// The answer of `why`.
#[derive(Clone, Debug, Serialize)]
pub struct History {
    /// The moment of the question.
    pub position: Position,
    /// The value at that moment.
    pub value: NamedValue,
    /// The number of all its changes.
    pub change_count: usize,
    /// The last changes, the latest first.
    pub changes: Vec<Change>,
    /// The start of the history.
    pub origin: Origin,
    /// The first value, with the line that has allocated or passed it.
    pub first: Change,
}

/// The way in which a value has come into being.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// It was there when its process started.
    Process,
    /// The object that holds it was allocated.
    Allocation,
    /// It lies in a frame, and its call has begun or resumed.
    Call,
}

/// A new value.
#[derive(Clone, Debug, Serialize)]
pub struct Change {
    /// The value.
    pub value: NamedValue,
    /// The line that has written it, or has called the code that did. `None` if its task was in no code with probes.
    pub writer: Option<Position>,
    /// The lines of the calls with probes around the writer, the innermost first.
    pub callers: Vec<Location>,
    /// The line of another thread, which may have written it instead.
    pub other_writer: Option<Position>,
    /// The last moment before the change was seen.
    pub seen_after: Moment,
}

/// The answer of `at` and of `sender`.
#[derive(Clone, Debug, Serialize)]
pub struct State {
    /// The moment.
    pub position: Position,
    /// The chosen task, which by default is the running one.
    pub task: Task,
    /// The values of the expressions in the question.
    pub values: Vec<NamedValue>,
    /// The other tasks of the process. Their frames have no variables.
    pub other_tasks: Vec<Task>,
}

/// A goroutine, a thread, or a task of tokio.
#[derive(Clone, Debug, Serialize)]
pub struct Task {
    /// Its number.
    pub id: u64,
    /// Whether it is a task of tokio.
    pub is_async: bool,
    /// The thing that it waits for, if its runtime says so.
    pub waits_for: Option<String>,
    /// Its calls, the innermost first.
    pub frames: Vec<StackFrame>,
}

/// A call.
#[derive(Clone, Debug, Serialize)]
pub struct StackFrame {
    /// The line that it is at.
    pub location: Location,
    /// Its variables. A frame without probes lists none.
    pub variables: Vec<NamedValue>,
}

/// The answer of `turn`.
#[derive(Clone, Debug, Serialize)]
pub struct Turn {
    /// Its first moment.
    pub position: Position,
    /// The number of its cause, in a cluster.
    pub cause: Option<u64>,
    /// The lines that ran, in the order of their first visits.
    pub lines: Vec<TurnLine>,
    /// The number of further lines, which are in deeper calls.
    pub hidden_count: usize,
}

/// A line that a task has run in a turn.
#[derive(Clone, Debug, Serialize)]
pub struct TurnLine {
    /// Its first visit.
    pub position: Position,
    /// The number of calls around it that have lines in this turn.
    pub depth: usize,
    /// The number of its visits.
    pub count: usize,
}

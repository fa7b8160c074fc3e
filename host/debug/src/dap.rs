//! Serves an editor through the [Debug Adapter Protocol](https://microsoft.github.io/debug-adapter-protocol/).
//!
//! The run has ended before the editor connects. So nothing runs here: each request moves to another *moment*, the
//! execution of one statement in that run, and reports a stop at once. The session begins at the failure.
//!
//! | file | contents |
//! |---|---|
//! | `wire` | the messages on the two streams |
//! | `conventions` | the editor's way to write lines and paths |
//! | `view` | the threads, frames and variables of one moment |

mod conventions;
mod view;
mod wire;

use crate::error::{Error, Result};
use crate::expression::Expression;
use crate::moment::Moment;
use crate::moments::{MomentName, Resolved};
use crate::questions::{Focus, SourceLine, VisitFilter};
use crate::session::Session;
use crate::stepping::{Direction, Motion};
use conventions::Conventions;
use raftbox_event::units::seconds;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};
use std::iter;
use view::{RUNNING_THREAD, View};
use wire::{Connection, Request};

/// Opens the run when the editor asks for it. It gets the editor's `cwd`, and returns the session and a text to show to
/// the user.
pub type Open<'a> = &'a mut dyn FnMut(Option<&str>) -> std::result::Result<(Session, String), String>;

/// Answers the requests of an editor until it disconnects.
///
/// # Errors
/// If a stream fails, or a message does not follow the protocol.
pub fn serve(open: Open<'_>, input: &mut dyn BufRead, output: &mut dyn Write) -> io::Result<()> {
    let mut connection = Connection::new(input, output);
    let mut debugger: Option<Debugger> = None;
    let mut conventions = Conventions::default();

    while let Some(request) = connection.receive()? {
        let mut events = Vec::new();
        let result = match (request.command.as_str(), &mut debugger) {
            ("initialize", _) => {
                conventions = Conventions::of(&request.arguments);
                Ok(capabilities())
            }
            ("disconnect" | "terminate", _) => {
                connection.respond(&request, Ok(Value::Null))?;
                return connection.send_event("terminated", &json!({}));
            }
            ("launch" | "attach", _) => launch(open, &request, conventions.clone(), &mut events).map(|launched| {
                debugger = Some(launched);
                Value::Null
            }),
            (_, Some(debugger)) => debugger.answer(&request, &mut events).map_err(|error| error.to_string()),
            (_, None) => Err("no run is open; send `launch` first".into()),
        };

        connection.respond(&request, result)?;
        for (name, body) in events {
            connection.send_event(name, &body)?;
        }
    }
    Ok(())
}

/// Opens the run at its failure.
fn launch(
    open: Open<'_>,
    request: &Request,
    mut conventions: Conventions,
    events: &mut Vec<Event>,
) -> std::result::Result<Debugger, String> {
    let folder = request.arguments["cwd"].as_str().map(|text| conventions.path_from_editor(text));
    if let Some(folder) = &folder {
        conventions.set_folder(folder);
    }

    let (session, mut notes) = open(folder.as_deref())?;
    let Resolved { moment, note } = session.resolve(MomentName::Failure).map_err(|error| error.to_string())?;
    notes.extend(note.map(|note| format!("note: {note}\n")));
    events.extend([("output", json!({ "output": notes })), ("initialized", json!({}))]);
    Ok(Debugger { session, conventions, moment, view: None, line_stops: BTreeMap::new(), data_stops: Vec::new() })
}

fn capabilities() -> Value {
    json!({
        "supportsConfigurationDoneRequest": true,
        "supportsConditionalBreakpoints": true,
        "supportsDataBreakpoints": true,
        "supportsEvaluateForHovers": true,
        "supportsStepBack": true,
    })
}

/// The name and the body of an event of the protocol.
type Event = (&'static str, Value);

/// The value that a data breakpoint watches. The editor keeps it as a text, and sends it back.
#[derive(Serialize, Deserialize)]
struct WatchedValue {
    expression: String,
    moment: Moment,
    task: u64,
    frame: usize,
}

struct Debugger {
    session: Session,
    conventions: Conventions,
    moment: Moment,
    /// The state at that moment, once the editor has asked for it.
    view: Option<View>,
    /// The moments at which the breakpoints of each file stop, in the order of the run.
    line_stops: BTreeMap<String, Vec<Moment>>,
    /// The same for all data breakpoints.
    data_stops: Vec<Moment>,
}

impl Debugger {
    fn answer(&mut self, request: &Request, events: &mut Vec<Event>) -> Result<Value> {
        let arguments = &request.arguments;
        let number = |name: &str| arguments[name].as_u64().and_then(|number| usize::try_from(number).ok());
        let text = |name: &str| arguments[name].as_str().unwrap_or_default();
        let thread = number("threadId").unwrap_or(RUNNING_THREAD);

        let (moment, reason) = match request.command.as_str() {
            "setBreakpoints" => return Ok(self.set_breakpoints(arguments)),
            "setDataBreakpoints" => return Ok(self.set_data_breakpoints(arguments)),
            "setExceptionBreakpoints" => return Ok(json!({})),
            "threads" => return Ok(self.view()?.threads()),
            "stackTrace" => {
                let conventions = self.conventions.clone();
                return self.view()?.stack_trace(thread, &conventions);
            }
            "scopes" => return self.view()?.scopes(number("frameId").unwrap_or(0)),
            "variables" => return self.view()?.variables(number("variablesReference").unwrap_or(0)),
            "evaluate" => return self.view()?.evaluate(text("expression"), number("frameId")),
            "dataBreakpointInfo" => {
                let watched = self.view()?.watched_value(text("name"), number("variablesReference"), number("frameId"));
                return Ok(describe_watched_value(watched));
            }

            "configurationDone" => (self.moment, "entry"),
            "pause" => (self.moment, "pause"),
            "next" => (self.step(thread, Motion::Over, Direction::Forward)?, "step"),
            "stepIn" => (self.step(thread, Motion::Into, Direction::Forward)?, "step"),
            "stepOut" => (self.step(thread, Motion::Out, Direction::Forward)?, "step"),
            "stepBack" => (self.step(thread, Motion::Over, Direction::Backward)?, "step"),
            "continue" => self.next_stop(Direction::Forward),
            "reverseContinue" => self.next_stop(Direction::Backward),
            other => return Err(Error::Question(format!("raftbox does not support the request `{other}`"))),
        };

        if moment != self.moment {
            self.moment = moment;
            self.view = None;
        }
        events.push(("stopped", self.stopped_event(reason)));
        Ok(json!({ "allThreadsContinued": true }))
    }

    fn view(&mut self) -> Result<&mut View> {
        let view = match self.view.take() {
            Some(view) => view,
            None => View::at(&self.session, self.moment)?,
        };
        Ok(self.view.insert(view))
    }

    fn stopped_event(&self, reason: &str) -> Value {
        let position = self.session.position(self.moment);
        let description =
            format!("{} {} {}", seconds(position.time_us), position.node.unwrap_or_default(), self.moment);
        json!({ "reason": reason, "description": description, "threadId": RUNNING_THREAD, "allThreadsStopped": true })
    }

    /// Returns the moment after a step of a goroutine or thread. Without a further line, the moment stays the same.
    fn step(&mut self, thread: usize, motion: Motion, direction: Direction) -> Result<Moment> {
        let from = if thread == RUNNING_THREAD { self.moment } else { self.view()?.moment_of_thread(thread)? };

        // The line at which a thread waits has begun earlier, and some of its calls can have returned since.
        let step = |from: &Moment| self.session.step(*from, motion, direction);
        let is_ahead = |stop: &Moment| direction == Direction::Backward || *stop > self.moment;
        Ok(iter::successors(step(&from), step).find(is_ahead).unwrap_or(self.moment))
    }

    /// Returns the nearest moment at which a breakpoint stops, or else an end of the run, with the reason for that
    /// stop.
    fn next_stop(&self, direction: Direction) -> (Moment, &'static str) {
        let breakpoints = self.line_stops.values().map(|stops| (stops, "breakpoint"));
        let data_breakpoints = [(&self.data_stops, "data breakpoint")];
        let candidates = breakpoints.chain(data_breakpoints).filter_map(|(stops, reason)| {
            let nearest = direction.nearest(self.moment, stops.iter().copied())?;
            Some((nearest, reason))
        });
        match direction {
            Direction::Forward => candidates.min().unwrap_or((self.session.last_moment(), "end of the run")),
            Direction::Backward => candidates.max().unwrap_or((Moment(1), "entry")),
        }
    }

    fn set_breakpoints(&mut self, arguments: &Value) -> Value {
        // The debugger usually knows a file by its real path, and the editor by the one that the user has opened.
        let path = self.conventions.path_from_editor(arguments["source"]["path"].as_str().unwrap_or_default());
        let file = match std::fs::canonicalize(&path) {
            Ok(real_path) if self.session.find_file(&path).is_err() => real_path.to_string_lossy().into_owned(),
            _ => path,
        };

        let find_stops = |breakpoint: &Value| {
            let line = breakpoint["line"].as_u64().and_then(|line| line.try_into().ok()).unwrap_or(0);
            let line = self.conventions.line_from_editor(line);
            let condition = breakpoint["condition"].as_str().filter(|text| !text.trim().is_empty());
            let filter =
                VisitFilter { condition: condition.map(Expression::parse).transpose()?, ..VisitFilter::default() };
            self.session.breakpoint_moments(&SourceLine { file: file.clone(), line }, &filter)
        };
        let (stops, body) = resolve_breakpoints(arguments, &find_stops);
        self.line_stops.insert(file, stops);
        body
    }

    fn set_data_breakpoints(&mut self, arguments: &Value) -> Value {
        let find_stops = |breakpoint: &Value| {
            let watched: WatchedValue = serde_json::from_str(breakpoint["dataId"].as_str().unwrap_or_default())
                .map_err(|_| Error::Question("this data breakpoint is from another debugger".into()))?;
            let moment = self.session.resolve(MomentName::Position(watched.moment))?.moment;
            let focus = Focus { task: Some(watched.task), frame: Some(watched.frame), ..Focus::default() };
            self.session.change_moments(moment, &Expression::parse(&watched.expression)?, focus)
        };
        let (stops, body) = resolve_breakpoints(arguments, &find_stops);
        self.data_stops = stops;
        body
    }
}

/// Returns the body of the response to `dataBreakpointInfo`. A value that cannot be watched gets no ID, but a reason.
fn describe_watched_value(watched: Result<WatchedValue>) -> Value {
    match watched {
        Ok(watched) => {
            let id = json!(watched).to_string();
            json!({ "dataId": id, "description": watched.expression, "accessTypes": ["write"] })
        }
        Err(reason) => json!({ "dataId": null, "description": reason.to_string() }),
    }
}

/// Returns the stops of all breakpoints in a request, and the body of its response.
fn resolve_breakpoints(arguments: &Value, find_stops: &dyn Fn(&Value) -> Result<Vec<Moment>>) -> (Vec<Moment>, Value) {
    let mut all_stops = Vec::new();
    let mut results = Vec::new();
    for breakpoint in arguments["breakpoints"].as_array().into_iter().flatten() {
        let mut result = match find_stops(breakpoint) {
            Ok(stops) => {
                all_stops.extend_from_slice(&stops);
                json!({ "verified": true, "message": format!("stops in the run: {}", stops.len()) })
            }
            Err(error) => json!({ "verified": false, "message": error.to_string() }),
        };
        if let Some(line) = breakpoint.get("line") {
            result["line"] = line.clone();
        }
        results.push(result);
    }
    all_stops.sort_unstable();
    (all_stops, json!({ "breakpoints": results }))
}

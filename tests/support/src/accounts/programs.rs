//! Checks that an account, the explanation that raftbox prints for a failure, is true for a run of real servers.
//!
//! The evidence is the list of events that `raftbox run --events --format json` prints. Each line of an account names
//! one event, and has clauses that are separated by `; `. Each clause must match a pattern in this file, in which `*`
//! is any text, and the events must confirm it. For example:
//!
//! ```text
//! S1 writes to wal, but no sync saves that; its turn began with a timer
//! ```
//!
//! Here the line's event must be `writes`, by S1, with `wal` in its detail. And the last of the [`INPUTS`] before it
//! must be S1's `wakes`. The checks return `None` for a clause that matches no pattern, which also fails the test.

use super::patterns::{check_sources, fits, millis};
use serde_json::Value;
use std::ops::Range;
use std::path::Path;

struct Event<'a> {
    at_us: u64,
    /// A machine such as `S1`, or the two ends of a message such as `C1→S1`.
    who: &'a str,
    /// A verb such as `writes` or `arrives`.
    what: &'a str,
    detail: &'a str,
}

/// The events that begin a turn, which is the work of a machine on one input.
const INPUTS: [&str; 4] = ["boots", "arrives", "wakes", "synced"];
/// The patterns of sentences about faults and roles, each with a word that its event must contain.
const STORY: [(&str, &str); 17] = [
    ("S* crashes*", "crash"),
    ("S* restarts", "boots"),
    ("S* starts", "boots"),
    ("* ends with exit code *", "exit"),
    ("S* ends in this way for the * time", "exit"),
    ("S* gets SIG*", "SIG"),
    ("S* pauses*", "pause"),
    ("S* resumes", "goes on"),
    ("S*'s sync of * fails", "sync"),
    ("S* finds its disk full", "disk"),
    ("S* learns that a disk write failed*", "disk"),
    ("S*'s disk *", "disk"),
    ("S*'s clock *", "clock"),
    ("the network *", "link"),
    ("link*", "link"),
    ("S* leads *", "prints"),
    ("S* follows *", "prints"),
];
/// The patterns of sentences that end an operation, each with a word that the client's history line must contain.
const OPERATION_ENDS: [(&str, &str); 4] = [
    ("* acknowledges *", "\"ok\""),
    ("* answers *", "\"type\""),
    ("* rejects *", "\"fail\""),
    ("* leaves *", "\"info\""),
];

struct Run<'a> {
    events: Vec<Event<'a>>,
}

/// The client operation that a line is about.
struct Operation {
    /// The events from its invocation to its end.
    events: Range<usize>,
    /// The machines that its reply has passed, from the server to the client.
    hops: Vec<String>,
}

impl Run<'_> {
    /// Returns the first event in a range that matches the pattern `who`, has the verb `what`, and contains `detail`.
    fn find(&self, events: Range<usize>, who: &str, what: &str, detail: &str) -> Option<usize> {
        let is_match =
            |event: &Event<'_>| event.what == what && event.detail.contains(detail) && fits(event.who, who).is_some();
        events.into_iter().find(|index| is_match(&self.events[*index]))
    }

    /// Whether the event at this index matches, in the sense of [`Self::find`].
    fn matches(&self, index: usize, who: &str, what: &str, detail: &str) -> bool {
        self.find(index..index + 1, who, what, detail).is_some()
    }

    /// Returns the operation that ends in the event `end`, if `description` is true of it.
    ///
    /// `route` names the machines that are said to have replied, such as `S1, through S2`.
    fn operation(&self, end: usize, route: &str, description: &str) -> Option<Operation> {
        // The client prints a history line at both ends of an operation.
        let history_line = |index: usize| serde_json::from_str::<Value>(self.events[index].detail).ok();
        let result = history_line(end)?;
        let start =
            (0..end).rfind(|index| history_line(*index).is_some_and(|line| line["process"] == result["process"]))?;

        let values = result["value"].as_array().cloned().unwrap_or_else(|| vec![result["value"].clone()]);
        let has_process = description.contains(&format!("P{}'s ", result["process"]));
        let has_values = values.iter().all(|value| !value.is_number() || description.contains(&format!("\"{value}")));
        let has_key = result["key"].as_str().is_none_or(|key| description.contains(key));
        let has_right_time = fits(description, "*(sent at *)*")
            .is_none_or(|captures| millis(captures[1]) == Some(self.events[start].at_us / 1_000));

        let servers = route.trim_end_matches(',').split(", through ").filter(|hop| !hop.is_empty());
        let hops = Vec::from_iter(servers.chain([self.events[end].who]).map(str::to_owned));
        let has_replied =
            hops.windows(2).all(|pair| self.find(start..end, &pair.join("→"), "arrives", "bytes").is_some());

        let is_true = has_process && has_values && has_key && has_right_time && has_replied;
        is_true.then_some(Operation { events: start..end, hops })
    }

    /// Whether the first clause of a line is true. Sets the operation that it is about.
    fn is_main_clause_true(&self, index: usize, text: &str, operation: &mut Option<Operation>) -> Option<bool> {
        let event = &self.events[index];
        let text =
            text.strip_prefix("the last success: ").or(text.strip_prefix("the last operation: ")).unwrap_or(text);
        let event_is = |who: &str, what: &str, detail: &str| self.matches(index, who, what, detail);

        // Only the guards matter in this `match`: the first pattern that fits the text decides. `[..2]` cuts out the
        // name of a machine, such as `S1`.
        Some(match () {
            // A quoted log line, such as `S1: disk full`.
            () if let Some(captures) = fits(text, "*: *").filter(|captures| captures[0].len() == 2) => {
                captures[1].split('…').all(|piece| event_is(captures[0], "prints", piece))
            }
            () if let Some(captures) = fits(text, "* gets the request of * from *") => {
                event_is(&format!("{}→{}", &captures[2][..2], captures[0]), "arrives", "bytes")
            }
            () if let Some(captures) = fits(text, "* gets a message from *, and answers at once: *") => {
                event_is(&format!("{}→{}", captures[1], captures[0]), "arrives", captures[2])
            }
            () if let Some(captures) =
                fits(text, "* gets a message that * sent * earlier, *, and answers at once: *") =>
            {
                event_is(&format!("{}→{}", captures[1], captures[0]), "arrives", captures[4])
            }
            () if let Some(captures) = fits(text, "* begins a sync, and its disk stalls*") => {
                event_is(captures[0], "syncs", "")
            }
            () if let Some(captures) = fits(text, "* gets *, and replies *") => {
                let request = self.find(0..index, &format!("*→{}", captures[0]), "arrives", captures[1]);
                event_is(&format!("{}→*", captures[0]), "sent", captures[2]) && request.is_some()
            }
            () if let Some((captures, kind)) =
                OPERATION_ENDS.iter().find_map(|(pattern, kind)| Some((fits(text, pattern)?, kind))) =>
            {
                *operation = self.operation(index, captures[0], captures[1]);
                operation.is_some() && event.detail.contains(kind)
            }
            () if text.starts_with('P') => {
                *operation = self.operation(index, "", text);
                operation.is_some()
            }
            () if let Some(captures) = fits(text, "* sends a message to *") => event_is(
                &format!("{}→{}", captures[0], &captures[1][..2]),
                "sent",
                captures[1][2..].strip_prefix(": ").unwrap_or("bytes"),
            ),
            () if let Some(captures) = fits(text, "* writes to *, but no sync saves that") => {
                event_is(captures[0], "writes", captures[1])
            }
            () if let Some(captures) = fits(text, "* truncates *, but no sync saves the new content") => {
                event_is(captures[0], "cuts", captures[1])
            }
            () if let Some(captures) = fits(text, "* creates *, but no sync of the folder saves that") => {
                event_is(captures[0], "notes", &format!("a file at {},", captures[1]))
            }
            () if let Some(captures) = fits(text, "* renames a file to *, but no sync of the folder saves that") => {
                event_is(captures[0], "notes", &format!("a file at {},", captures[1]))
                    && self.events[index - 1].detail.contains("no longer has")
            }
            () => {
                let (_, word) = STORY.iter().find(|(pattern, _)| fits(text, pattern).is_some())?;
                let is_own = !text.starts_with(['S', 'C']) || text.starts_with(event.who);
                is_own && format!("{} {}", event.what, event.detail).contains(word)
            }
        })
    }

    /// Whether a clause about the work of a server for an operation is true.
    fn is_work_clause_true(&self, Operation { events, hops }: &Operation, text: &str) -> Option<bool> {
        let server = &hops[0];
        let written = |path: &str| self.find(events.clone(), server, "writes", &format!("of {path}"));
        let sync_start = |path: &str| self.find(written(path)?..events.end, server, "syncs", path);
        let data = |who: String, what: &str| self.find(events.clone(), &who, what, "bytes");

        // Its reply is the last one before the end of the operation.
        let reply =
            events.clone().rfind(|index| self.matches(*index, &hops[..hops.len().min(2)].join("→"), "sent", "bytes"));
        let request = events.clone().rfind(|index| {
            Some(*index) < reply && self.events[*index].what == "arrives" && self.events[*index].who.ends_with(server)
        });
        let request_to_reply = || Some(request?..reply?);

        Some(match () {
            () if let Some(captures) = fits(text, "it had written and synced *") => {
                sync_start(captures[0]).and_then(|start| self.find(start..events.end, server, "synced", "")).is_some()
            }
            () if let Some(captures) = fits(text, "it had written *, and no sync of that had succeeded yet") => {
                sync_start(captures[0]).is_some()
            }
            () if let Some(captures) = fits(text, "it had written *, and begun no sync of that") => {
                written(captures[0]).is_some() && sync_start(captures[0]).is_none()
            }
            () if text == "it had written nothing since the request" => {
                self.find(request_to_reply()?, server, "writes", "").is_none()
            }
            () if let Some(captures) = fits(text, "* had sent to *, and got no data back in *") => {
                self.find(events.clone(), &format!("{}→{}", captures[0], &captures[1][..2]), "sent", "").is_some()
            }
            () if let Some(captures) = fits(text, "* consulted no other server") => {
                captures[0] == server
                    && self.find(request_to_reply()?, &format!("S*→{server}"), "arrives", "bytes").is_none()
            }
            () if let Some(captures) = fits(text, "* got no data from another server meanwhile") => {
                data(format!("S*→{}", captures[0]), "arrives").is_none()
            }
            () if let Some(captures) = fits(text, "* was down") => data(format!("{}→*", captures[0]), "sent").is_none(),
            () => return None,
        })
    }

    /// Whether a further clause of a line is true.
    fn is_later_clause_true(&self, index: usize, text: &str, operation: Option<&Operation>) -> Option<bool> {
        let machine = self.events[index].who.split('→').next()?;
        let input = self.events[..=index].iter().rposition(|event| INPUTS.contains(&event.what))?;
        let input_is = |who: &str, what: &str, detail: &str| self.matches(input, who, what, detail);

        Some(match text {
            "it leads" => self.events[..index]
                .iter()
                .any(|event| event.who == machine && event.what == "prints" && event.detail.contains("lead")),
            "it has just started" => input_is(machine, "boots", ""),
            "its turn began with a timer" => input_is(machine, "wakes", ""),
            "its turn began with the end of a sync" => input_is(machine, "synced", ""),
            "its turn began with a failed sync" => input_is(machine, "synced", "fail"),
            _ if let Some(captures) = fits(text, "its turn began with a message from *") => input_is(
                &format!("{}→{machine}", &captures[0][..2]),
                "arrives",
                captures[0][2..].strip_prefix(": ").unwrap_or("bytes"),
            ),
            _ if let Some(captures) = fits(text, "in the end it has got no data from * since its last message") => {
                let peer = &captures[0][..2];
                let last = |who: String| (0..self.events.len()).rfind(|at| self.matches(*at, &who, "arrives", "bytes"));
                last(format!("{peer}→{machine}")) < last(format!("{machine}→{peer}"))
            }
            _ => self.is_work_clause_true(operation?, text)?,
        })
    }

    fn check(&self, line: &Value) -> Result<(), String> {
        let index = line["event"].to_string().parse().unwrap_or(usize::MAX);
        let text = line["text"].as_str().unwrap_or_default();
        self.events.get(index).filter(|event| line["at_us"] == event.at_us).ok_or("its event has another time")?;

        let mut clauses = text.split("; ");
        let main = clauses.next().unwrap_or_default();
        let mut operation = None;
        let judge = |clause: &str, is_true: Option<bool>| match is_true {
            Some(true) => Ok(()),
            Some(false) => {
                Err(format!("{clause:?} is false at \"{} {}\"", self.events[index].what, self.events[index].detail))
            }
            None => Err(format!("the test does not know {clause:?}")),
        };
        judge(main, self.is_main_clause_true(index, main, &mut operation))?;

        // Skip most clauses after a fault. They list the losses in a crash, which have their own tests.
        let is_story = STORY.iter().any(|(pattern, _)| fits(main, pattern).is_some());
        let needs_check = |clause: &&str| {
            !is_story || ["its turn ", "in the end ", "it has just"].iter().any(|start| clause.starts_with(start))
        };
        clauses
            .filter(needs_check)
            .try_for_each(|clause| judge(clause, self.is_later_clause_true(index, clause, operation.as_ref())))
    }
}

/// Checks an account in JSON against the `output` with the events of its run. `folder` has the source of its servers.
///
/// # Errors
/// If a line is not true, or the picture is not legible.
pub fn check_program_account(account: &Value, output: &str, folder: &Path) -> Result<(), String> {
    let output: Value = serde_json::from_str(output).map_err(|_| output)?;
    // An operation of the account can end after the violation.
    let lines = account["chain"].as_array().into_iter().flatten();
    let last = lines.chain([account]).filter_map(|line| line["event"].as_u64()).max();
    let events = output["event_list"].as_array().into_iter().flatten().filter(|event| event["event"].as_u64() <= last);
    let events = events.map(|event| {
        let [who, what, detail] = ["who", "what", "detail"].map(|key| event[key].as_str().unwrap_or_default());
        Event { at_us: event["at_us"].as_u64().unwrap_or_default(), who, what, detail }
    });

    let run = Run { events: events.collect() };
    for line in account["chain"].as_array().filter(|chain| !chain.is_empty()).ok_or("the run has no account")? {
        run.check(line).and_then(|()| check_sources(line, folder)).map_err(|why| format!("{why}: {line}"))?;
    }
    super::check_pictures(&serde_json::from_value(account.clone()).map_err(|error| error.to_string())?)
}

//! Checks the account of programs against the events that `raftbox run --events --format json` prints.
//!
//! A line must be a sentence of the story, or fit a pattern here. So must each of its clauses.

use super::patterns::{check_sources, fits, millis};
use serde_json::Value;
use std::ops::Range;
use std::path::Path;

struct Event<'a> {
    at_us: u64,
    who: &'a str,
    what: &'a str,
    detail: &'a str,
}

/// The events that begin a turn.
const INPUTS: [&str; 4] = ["boots", "arrives", "wakes", "synced"];
/// The sentences about faults and roles, each with a word of the event at its place.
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
/// The ends of operations, each with the words of its line in the history.
const ENDS: [(&str, &str); 4] = [
    ("* acknowledges *", "\"ok\""),
    ("* answers *", "\"type\""),
    ("* rejects *", "\"fail\""),
    ("* leaves *", "\"info\""),
];

struct Run<'a> {
    events: Vec<Event<'a>>,
}

/// The operation of a line, and the machines that its answer has passed.
struct Operation {
    events: Range<usize>,
    hops: Vec<String>,
}

impl Run<'_> {
    fn find(&self, events: Range<usize>, who: &str, what: &str, detail: &str) -> Option<usize> {
        let is_it =
            |event: &Event<'_>| event.what == what && event.detail.contains(detail) && fits(event.who, who).is_some();
        events.into_iter().find(|place| is_it(&self.events[*place]))
    }

    /// Returns the operation that ends in an event, if its line has these words.
    fn operation(&self, place: usize, server: &str, words: &str) -> Option<Operation> {
        let entry = |place: usize| serde_json::from_str::<Value>(self.events[place].detail).ok();
        let own = entry(place)?;
        let start = (0..place).rfind(|other| entry(*other).is_some_and(|other| other["process"] == own["process"]))?;
        let values = own["value"].as_array().cloned().unwrap_or_else(|| vec![own["value"].clone()]);
        let is_shown = |value: &Value| !value.is_number() || words.contains(&format!("\"{value}"));
        let has_key = own["key"].as_str().is_none_or(|key| words.contains(key));
        let is_sent =
            fits(words, "*(sent at *)*").is_none_or(|parts| millis(parts[1]) == Some(self.events[start].at_us / 1_000));
        let hops = server.trim_end_matches(',').split(", through ").filter(|hop| !hop.is_empty());
        let hops = Vec::from_iter(hops.chain([self.events[place].who]).map(str::to_owned));
        let has_replied =
            hops.windows(2).all(|pair| self.find(start..place, &pair.join("→"), "arrives", "bytes").is_some());
        (words.contains(&format!("P{}'s ", own["process"]))
            && values.iter().all(is_shown)
            && has_key
            && is_sent
            && has_replied)
            .then_some(Operation { events: start..place, hops })
    }

    /// Whether the first clause of a line is true. Sets the operation that it is about.
    fn is_main(&self, place: usize, text: &str, operation: &mut Option<Operation>) -> Option<bool> {
        let event = &self.events[place];
        let text =
            text.strip_prefix("the last success: ").or(text.strip_prefix("the last operation: ")).unwrap_or(text);
        let is = |who: &str, what: &str, detail: &str| self.find(place..place + 1, who, what, detail).is_some();
        Some(match () {
            () if let Some(parts) = fits(text, "*: *").filter(|parts| parts[0].len() == 2) => {
                parts[1].split('…').all(|piece| is(parts[0], "prints", piece))
            }
            () if let Some(parts) = fits(text, "* gets the request of * from *") => {
                is(&format!("{}→{}", &parts[2][..2], parts[0]), "arrives", "bytes")
            }
            () if let Some(parts) = fits(text, "* gets a message from *, and answers at once: *") => {
                is(&format!("{}→{}", parts[1], parts[0]), "arrives", parts[2])
            }
            () if let Some(parts) = fits(text, "* gets a message that * sent * earlier, *, and answers at once: *") => {
                is(&format!("{}→{}", parts[1], parts[0]), "arrives", parts[4])
            }
            () if let Some(parts) = fits(text, "* begins a sync, and its disk stalls*") => is(parts[0], "syncs", ""),
            () if let Some(parts) = fits(text, "* gets *, and replies *") => {
                let request = self.find(0..place, &format!("*→{}", parts[0]), "arrives", parts[1]);
                is(&format!("{}→*", parts[0]), "sent", parts[2]) && request.is_some()
            }
            () if let Some((parts, kind)) =
                ENDS.iter().find_map(|(pattern, kind)| Some((fits(text, pattern)?, kind))) =>
            {
                *operation = self.operation(place, parts[0], parts[1]);
                operation.is_some() && event.detail.contains(kind)
            }
            () if text.starts_with('P') => {
                *operation = self.operation(place, "", text);
                operation.is_some()
            }
            () if let Some(parts) = fits(text, "* sends a message to *") => is(
                &format!("{}→{}", parts[0], &parts[1][..2]),
                "sent",
                parts[1][2..].strip_prefix(": ").unwrap_or("bytes"),
            ),
            () if let Some(parts) = fits(text, "* writes to *, but no sync saves that") => {
                is(parts[0], "writes", parts[1])
            }
            () if let Some(parts) = fits(text, "* truncates *, but no sync saves the new content") => {
                is(parts[0], "cuts", parts[1])
            }
            () if let Some(parts) = fits(text, "* creates *, but no sync of the folder saves that") => {
                is(parts[0], "notes", &format!("a file at {},", parts[1]))
            }
            () if let Some(parts) = fits(text, "* renames a file to *, but no sync of the folder saves that") => {
                is(parts[0], "notes", &format!("a file at {},", parts[1]))
                    && self.events[place - 1].detail.contains("no longer has")
            }
            () => {
                let (_, word) = STORY.iter().find(|(pattern, _)| fits(text, pattern).is_some())?;
                let is_own = !text.starts_with(['S', 'C']) || text.starts_with(event.who);
                is_own && format!("{} {}", event.what, event.detail).contains(word)
            }
        })
    }

    /// Whether a clause about the work of a server for an operation is true.
    fn is_work(&self, Operation { events, hops }: &Operation, text: &str) -> Option<bool> {
        let server = &hops[0];
        let written = |path: &str| self.find(events.clone(), server, "writes", &format!("of {path}"));
        let began = |path: &str| self.find(written(path)?..events.end, server, "syncs", path);
        let data = |who: String, what: &str| self.find(events.clone(), &who, what, "bytes");
        // Its reply is the last one before the end of the operation.
        let reply = events.clone().rfind(|place| {
            self.find(*place..place + 1, &hops[..hops.len().min(2)].join("→"), "sent", "bytes").is_some()
        });
        let request = events.clone().rfind(|place| {
            Some(*place) < reply && self.events[*place].what == "arrives" && self.events[*place].who.ends_with(server)
        });
        let work = || Some(request?..reply?);
        Some(match () {
            () if let Some(parts) = fits(text, "it had written and synced *") => {
                began(parts[0]).and_then(|began| self.find(began..events.end, server, "synced", "")).is_some()
            }
            () if let Some(parts) = fits(text, "it had written *, and no sync of that had succeeded yet") => {
                began(parts[0]).is_some()
            }
            () if let Some(parts) = fits(text, "it had written *, and begun no sync of that") => {
                written(parts[0]).is_some() && began(parts[0]).is_none()
            }
            () if text == "it had written nothing since the request" => {
                self.find(work()?, server, "writes", "").is_none()
            }
            () if let Some(parts) = fits(text, "* had sent to *, and got no data back in *") => {
                self.find(events.clone(), &format!("{}→{}", parts[0], &parts[1][..2]), "sent", "").is_some()
            }
            () if let Some(parts) = fits(text, "* consulted no other server") => {
                parts[0] == server && self.find(work()?, &format!("S*→{server}"), "arrives", "bytes").is_none()
            }
            () if let Some(parts) = fits(text, "* got no data from another server meanwhile") => {
                data(format!("S*→{}", parts[0]), "arrives").is_none()
            }
            () if let Some(parts) = fits(text, "* was down") => data(format!("{}→*", parts[0]), "sent").is_none(),
            () => return None,
        })
    }

    /// Whether a further clause of a line is true.
    fn is_clause(&self, place: usize, text: &str, operation: Option<&Operation>) -> Option<bool> {
        let own = self.events[place].who.split('→').next()?;
        let input = self.events[..=place].iter().rposition(|event| INPUTS.contains(&event.what))?;
        let began = |who: &str, what: &str, detail: &str| self.find(input..input + 1, who, what, detail).is_some();
        Some(match text {
            "it leads" => self.events[..place]
                .iter()
                .any(|event| event.who == own && event.what == "prints" && event.detail.contains("lead")),
            "it has just started" => began(own, "boots", ""),
            "its turn began with a timer" => began(own, "wakes", ""),
            "its turn began with the end of a sync" => began(own, "synced", ""),
            "its turn began with a failed sync" => began(own, "synced", "fail"),
            _ if let Some(parts) = fits(text, "its turn began with a message from *") => began(
                &format!("{}→{own}", &parts[0][..2]),
                "arrives",
                parts[0][2..].strip_prefix(": ").unwrap_or("bytes"),
            ),
            _ if let Some(parts) = fits(text, "in the end it has got no data from * since its last message") => {
                let peer = &parts[0][..2];
                let last = |who: String| {
                    (0..self.events.len()).rfind(|at| self.find(*at..at + 1, &who, "arrives", "bytes").is_some())
                };
                last(format!("{peer}→{own}")) < last(format!("{own}→{peer}"))
            }
            _ => self.is_work(operation?, text)?,
        })
    }

    fn check(&self, line: &Value) -> Result<(), String> {
        let (place, text) =
            (line["event"].to_string().parse().unwrap_or(usize::MAX), line["text"].as_str().unwrap_or_default());
        self.events.get(place).filter(|event| line["at_us"] == event.at_us).ok_or("its event has another time")?;
        let (mut clauses, mut operation) = (text.split("; "), None);
        let main = clauses.next().unwrap_or_default();
        let judge = |clause: &str, is_true: Option<bool>| match is_true {
            Some(true) => Ok(()),
            Some(false) => {
                Err(format!("{clause:?} is false at \"{} {}\"", self.events[place].what, self.events[place].detail))
            }
            None => Err(format!("the test does not know {clause:?}")),
        };
        judge(main, self.is_main(place, main, &mut operation))?;
        // The story has tests of its own for the losses in a crash.
        let is_story = STORY.iter().any(|(pattern, _)| fits(main, pattern).is_some());
        let is_own = |clause: &&str| {
            !is_story || ["its turn ", "in the end ", "it has just"].iter().any(|own| clause.starts_with(own))
        };
        clauses.filter(is_own).try_for_each(|clause| judge(clause, self.is_clause(place, clause, operation.as_ref())))
    }
}

/// Checks an account in JSON against the `output` with the events of its run. `folder` has the source of its servers.
///
/// # Errors
/// If a line is not true, or the picture is not legible.
pub fn check_program_account(account: &Value, output: &str, folder: &Path) -> Result<(), String> {
    let output: Value = serde_json::from_str(output).map_err(|_| output)?;
    // An operation of the account can end after the breach.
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

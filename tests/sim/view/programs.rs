//! A small run of programs by hand: two servers and a client, which writes a value and then reads an old one.

use raftbox::check::{LINEARIZABILITY, Verdict};
use raftbox::event::trace::{Keep, Trace};
use raftbox::event::{
    Cause, Connection, DATAGRAM, Effect, Encoder, Endpoint, Event, MessageName, Micros, SERVERS_MAX, datagram,
};
use raftbox::explain::account::Account;
use raftbox::explain::view::diagram::{Line, Window};
use raftbox::explain::view::film::script::Weight;
use raftbox::explain::view::film::{Film, Speed};
use raftbox::explain::view::message::Shape;
use raftbox::explain::view::picture::Picture;
use raftbox::explain::view::{Recording, diff, program};
use raftbox::scenario::plan::Plan;
use raftbox::scenario::{Program, Scenario};

const CLIENT: u32 = SERVERS_MAX + 1;

fn scenario() -> Scenario {
    let program = Some(Program { wasm: Some("program.wasm".into()), ..Program::default() });
    Scenario { nodes: 2, program: program.clone(), client: program, ..Scenario::default() }
}

/// A datagram with these flags and bytes.
fn segment(flags: u8, bytes: &[u8]) -> Vec<u8> {
    let mut datagram = vec![6, flags, 0, 9, 0, 80];
    datagram.resize(42, 0);
    [&datagram, bytes].concat()
}

/// A line of the history.
fn entry(kind: &str, f: &str, value: u32) -> Vec<u8> {
    format!(r#"{{"process": 0, "type": "{kind}", "f": "{f}", "value": {value}}}"#).into_bytes()
}

fn run() -> Recording {
    let mut trace = Trace::new(b"by hand", Keep::All);
    let mut event = |at: Micros, event: Event<'_>| {
        let mut step = Encoder::default();
        match &event {
            Event::Cause(cause) => step.cause(at - trace.at(), cause),
            Event::Effect(effect) => step.effect(effect),
        }
        trace.append(at, &step);
    };
    let message = |n| MessageName { from: Endpoint::Client(1), to: Endpoint::Node(1), n };
    for node in [1, 2, CLIENT] {
        event(0, Event::Cause(Cause::Boot { node, survivors: Vec::new() }));
    }
    let print = |at, line: &[u8], event: &mut dyn FnMut(Micros, Event<'_>)| {
        event(at, Event::Effect(Effect::Printed { node: CLIENT, line }));
    };
    print(0, &entry("invoke", "write", 7), &mut event);
    for (n, segment) in (0..).zip([segment(1, b""), segment(2, b""), segment(2, b"seven")]) {
        event(0, Event::Effect(Effect::Sent { message: message(n), operation: DATAGRAM, bytes: &segment }));
    }
    let deliver =
        |n| Event::Cause(Cause::Deliver { message: message(n), copy: 0, keep: false, alterations: Vec::new() });
    event(900, deliver(0));
    event(900, Event::Effect(Effect::Printed { node: 1, line: b"listening" }));
    event(900, Event::Effect(Effect::Write { node: 1, file: 1, offset: 0, len: 5, hash: 0 }));
    event(1_000, deliver(2));
    let change = Connection::Made;
    event(1_000, Event::Effect(Effect::Connection { node: CLIENT, peer: 1, port: 80, change }));
    print(1_000, &entry("ok", "write", 7), &mut event);
    event(2_000, Event::Cause(Cause::Crash { node: 1 }));
    print(2_000, &entry("invoke", "read", 0), &mut event);
    print(2_000, &entry("ok", "read", 3), &mut event);
    event(3_000, Event::Cause(Cause::Boot { node: 1, survivors: Vec::new() }));
    event(3_000, Event::Effect(Effect::Exited { node: 2, code: 3 }));
    event(3_000, Event::Effect(Effect::Exited { node: CLIENT, code: 0 }));
    let mut recording = Recording::new(&scenario());
    recording.follow(&trace, datagram::describe);
    recording.finish();
    let account = Account::of(&plan(), trace.iter());
    recording.add_account(&Account::read(&account.write()));
    recording
}

/// The state of each node in a picture after an event, and the client.
fn drawn(recording: &Recording, event: u64) -> String {
    let picture = Picture::new(recording, &recording.view(event), 0);
    assert!(picture.programs && picture.nodes.iter().all(|node| node.log.is_empty() && node.role.is_none()));
    let node = |node: &raftbox::explain::view::picture::Node| format!("S{} {} {:?}", node.id, node.status, node.more);
    let nodes: Vec<String> = picture.nodes.iter().map(node).collect();
    let clients: Vec<String> =
        picture.clients.iter().map(|client| format!("C{} {}", client.id, client.words)).collect();
    [nodes, clients].concat().join("; ")
}

fn plan() -> Plan {
    Plan { scenario: scenario(), seed: 0, interventions: Vec::new() }
}

#[test]
fn programs_are_shown_with_their_ends_their_output_and_their_disks() {
    let recording = run();
    let at = |what: &str| {
        let sentences = recording.sentences(0, usize::MAX);
        sentences.iter().rfind(|entry| entry.text.contains(what)).unwrap_or_else(|| panic!("{what}")).event
    };
    assert_eq!(drawn(&recording, 2), r#"S1 running []; S2 running []; C1 P0"#);
    let written = at("S1 writes 5 bytes");
    assert_eq!(drawn(&recording, written), r#"S1 running ["1 write not synced", "listening"]; S2 running []; C1 P0"#);
    assert!(drawn(&recording, at("S1 crashes")).starts_with("S1 crashed "));
    let last = recording.events() - 1;
    assert_eq!(drawn(&recording, last), r#"S1 running ["started 2 times"]; S2 exit code 3 []; C1 ended"#);
    assert_eq!(program::line(&recording, written - 1), "listening");
    let fields = diff::node_fields(recording.last().node(1).unwrap());
    assert!(fields.contains(&("starts".into(), "2".into())) && fields.iter().all(|(field, _)| field != "term"));
}

#[test]
fn data_stands_out_from_acknowledgements() {
    let recording = run();
    let picture = Picture::new(&recording, &recording.view(6), 0);
    let labels: Vec<&str> = picture.flights.iter().map(|flight| flight.text.as_str()).collect();
    assert_eq!(labels, ["", "5 B"], "the acknowledgement is left out");
    let diagram = recording.diagram(&Window { from: 0, to: recording.view(6).at(), most: 9, clients: true });
    let shape = |line: &Line| recording.tables().messages.shape(recording.tables().messages.get(line.message).unwrap());
    assert_eq!(
        Vec::from_iter(diagram.lines.iter().map(shape)),
        [Shape::Data],
        "a diagram also leaves out the connection"
    );
    let sentence = |event| recording.sentence(event).unwrap().text;
    assert_eq!(sentence(2), "C1 starts");
    assert_eq!(sentence(6), "C1 sends to S1: 5 bytes: \"seven\" (#2)");
    assert_eq!(sentence(7), "S1 gets a message from C1: connect :80 (#0, after 0.9 ms)");
}

#[test]
fn the_film_stops_where_an_old_value_is_read() {
    let recording = run();
    let tables = recording.tables();
    let (client, operations) = tables.operations.clients().next().unwrap();
    let words: Vec<&str> = operations.iter().map(|operation| &*operation.words).collect();
    assert_eq!((client, words), (0, vec![r#"put "7""#, "get"]));
    let account = Account::of(&plan(), recording.iter(0).map(|(moment, event)| (moment.at, event)));
    let found = account.contradiction.as_ref().unwrap();
    assert_eq!(found.culprit, operations[1].asked.event);
    let (_, verdict) = account.verdicts.iter().find(|(property, _)| *property == LINEARIZABILITY).unwrap();
    assert!(
        matches!(verdict, Verdict::Violated { event, .. } if *event == operations[1].ended.as_ref().unwrap().0.event)
    );
    let film = Film::new(&recording, Speed::Detail(0), Vec::new());
    let told: Vec<String> = film.script.iter().map(|told| format!("{} {}", told.text, told.more)).collect();
    assert_eq!(told[0], "Two servers start. A client uses them.");
    assert!(told.iter().any(|told| told.starts_with("S1 crashes. ")), "{told:?}");
    let back = film.script.iter().find(|told| told.text == "S1 restarts.").map(|told| told.weight);
    assert_eq!(back, Some(Weight::Now), "it is said while it is seen: {told:?}");
    assert!(
        told.contains(&r#"Wrong answer: P0's get → "3". No order of the operations explains it."#.into()),
        "{told:?}"
    );
}

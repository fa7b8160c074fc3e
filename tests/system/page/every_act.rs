//! Tests each action that the sandbox offers, by mouse, touch or keyboard. A button must add exactly the intervention
//! (`Act`) that it names. So the page's run must have the same *digest*, the hash of all events, as a run in wasmtime
//! with that intervention.
//!
//! A row such as `case(s3, "Pause", Act::Pause(target))` selects S3, presses "Pause", and expects that act.

use super::by_hand::way;
use super::stage::{Page, with_browser};
use super::{digest, with_steps};
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{Endpoint, MessageName};
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Ask, Jump, Later, Mail, Message, Name, Question, ReadMode, Survive, Syncs, Target};
use raftbox_test_support::{header, run};
use raftbox_tools::share_link::ShareLink;
use serde_json::json;

/// The input device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum By {
    Mouse,
    Touch,
    Key,
}

/// The object of an action, which the user selects first.
#[derive(Clone, Copy, Debug)]
enum Of {
    Cluster,
    Node(u32),
    Link(u32, u32),
    Message,
}

/// One input of the user.
enum Hand {
    /// Presses the button with this text or CSS selector.
    Press(&'static str),
    /// Sets the field with this label or CSS selector to a value.
    Set(&'static str, &'static str),
}

use Hand::{Press, Set};

/// One action to test.
struct Case {
    of: Of,
    /// The actions that prepare it. Each has its object, its button, and the intervention that it adds.
    before: Vec<(Of, &'static str, Act)>,
    /// The inputs, in order.
    hands: Vec<Hand>,
    /// The intervention that they must add.
    act: Act,
}

fn case(of: Of, button: &'static str, act: Act) -> Case {
    Case { of, before: Vec::new(), hands: vec![Press(button)], act }
}

/// Returns a case whose button is pressed after another one, such as "Restart" after "Crash".
fn after(of: Of, (first, first_act): (&'static str, Act), button: &'static str, act: Act) -> Case {
    Case { before: vec![(of, first, first_act)], ..case(of, button, act) }
}

/// Returns a case that enters a number in a field, and then presses a button. `field` is the start of the label.
fn number(of: Of, field: &'static str, value: &'static str, button: &'static str, act: Act) -> Case {
    Case { hands: vec![Set(field, value), Press(button)], ..case(of, button, act) }
}

/// A short run in which nothing goes wrong.
fn quiet() -> Header {
    header("calm", 3, |scenario| scenario.duration = Span(1_500_000))
}

fn names(nodes: impl IntoIterator<Item = u32>) -> Vec<Name> {
    nodes.into_iter().map(|node| Name(Endpoint::Node(node))).collect()
}

impl Page<'_> {
    fn press(&self, by: By, what: &str) {
        match by {
            By::Mouse => self.click(what),
            By::Touch => self.tap(what),
            By::Key => {
                self.middle(what);
                self.js("found(args).focus()", &json!(what));
                for kind in ["keyDown", "keyUp"] {
                    let text = if kind == "keyDown" { "\r" } else { "" };
                    let params = json!({ "type": kind, "key": "Enter", "text": text, "windowsVirtualKeyCode": 13 });
                    self.devtools("Input.dispatchKeyEvent", &params);
                }
            }
        }
    }

    /// Selects an object, so that the page lists all its actions.
    fn select(&self, by: By, of: Of) {
        let name = match of {
            Of::Cluster => "The cluster".to_owned(),
            Of::Node(node) => format!("S{node}"),
            Of::Link(a, b) => format!("Link S{a} – S{b}"),
            Of::Message => format!("Message {}", self.first_message()),
        };
        if let (Of::Node(node), By::Mouse | By::Touch) = (of, by) {
            self.eval("if ($('#more')) $('#close-more').click(); await turn()");
            self.press(by, &format!("[data-node='{node}']"));
            self.eval("await until('opened the menu', () => $('#node-menu :last-child'))");
            self.press(by, "#node-menu :last-child");
        } else if let (Of::Message, By::Mouse | By::Touch) = (of, by) {
            self.first_message();
            let way = way(self);
            self.click_at(&way[1], &way[2]);
        } else if !matches!(of, Of::Message) {
            self.eval("if (!$('#more')) $('#open-more').click(); await turn()");
            self.set("#target", &name, "change");
        }
        self.js("await until('selected it', () => $('#target')?.value === args)", &json!(name));
    }

    /// Selects the oldest message in flight, and returns its name.
    fn first_message(&self) -> String {
        let script = "
            if (!$('#more')) $('#open-more').click();
            await turn();
            // What was selected is forgotten, so that it begins with the first.
            $('#target').value = 'The cluster';
            $('#target').dispatchEvent(new Event('change'));
            key('m');
            await turn();
            return $('#target').value.replace('Message ', '')";
        self.eval(script).as_str().unwrap().to_owned()
    }

    /// Goes to the moment at which all cases act: the first one from 0.7 s on with a message in flight. A leader exists
    /// by then. Returns the number of events so far.
    fn at_work(&self) -> u64 {
        let script = "
            await over();
            await go(0.7);
            if ($('#more')) $('#close-more').click();
            for (let left = 40; left; left--) {
                $('#problem button')?.click();
                key('m');
                await turn();
                if (!$('#problem').textContent) return;
                key('ArrowRight');
                await turn();
            }
            throw new Error('no message is on its way')";
        self.eval(script);
        self.events()
    }

    /// Performs a case on the run with the digest `first`. Returns the page's new digest, and the expected one.
    fn does(&self, by: By, first: &str, case: &Case) -> (String, String) {
        let mut steps = Vec::new();
        let mut shown = first.to_owned();
        let mut cursor = self.at_work();
        for (of, button, act) in &case.before {
            self.select(By::Key, *of);
            self.press(By::Mouse, button);
            steps.push((cursor, act.clone()));
            shown = self.other_digest(&shown);
            cursor = self.events();
        }
        self.select(by, case.of);
        for hand in &case.hands {
            match hand {
                Press(what) => self.press(by, what),
                Set(field, value) => self.set(field, value, if field.starts_with('#') { "change" } else { "input" }),
            }
        }
        steps.push((cursor, case.act.clone()));
        (self.other_digest(&shown), digest(&with_steps(quiet(), &steps)))
    }
}

/// The moment at which all cases act.
struct Moment {
    /// The oldest message in flight.
    first: MessageName,
    /// The time, in microseconds.
    at: u64,
}

fn try_all(cases: impl FnOnce(&Moment) -> Vec<Case>) {
    with_browser(|page| {
        let link = ShareLink::new(quiet().plan, &quiet().guests[0]).encode();
        page.open(&link);
        page.at_work();
        let Message(first) = page.first_message().parse().unwrap();
        let shown = usize::try_from(page.events()).unwrap() - 1;
        let at =
            run(raftbox_test_support::wasmtime(), &quiet(), Keep::All).unwrap().0.trace.iter().nth(shown).unwrap().0;
        let whole = page.text("#digest");
        for (number, case) in cases(&Moment { first, at }).iter().enumerate() {
            // Buttons share their handling of input, so the first one is pressed in each way, and the others in turn.
            let ways = [By::Mouse, By::Touch, By::Key];
            for by in if number == 0 { &ways[..] } else { &ways[number % 3..=number % 3] } {
                let (found, expected) = page.does(*by, &whole, case);
                assert_eq!(found, expected, "{by:?}: {:?}", case.act);
                page.eval("for (let left = 5; left && $('#undo'); left--) { $('#undo').click(); await over(); }");
                assert_eq!(page.text("#digest"), whole, "what was there is as it was");
            }
        }
    });
}

fn members(voters: Vec<u32>, learners: Vec<u32>, gone: Vec<u32>) -> Act {
    Act::Request(1, Ask::new("", Question::Members { voters, learners, gone }), None)
}

#[test]
fn to_a_node() {
    let (s3, target) = (Of::Node(3), Target::Node(3));
    let (one, others) = (|| names([3]), || names([1, 2, 4, 5]));
    let crash = || ("Crash", Act::Crash(target, None));
    try_all(|_| {
        vec![
            case(s3, "Crash", Act::Crash(target, None)),
            number(
                s3,
                "Crash in its next turn, after effect",
                "2",
                "#more .number .act",
                // The form counts effects from 1, and the act from 0.
                Act::Crash(target, Some("1".parse().unwrap())),
            ),
            after(s3, crash(), "Restart", Act::Restart(target, None)),
            after(s3, crash(), "Restart, unsaved writes lost", Act::Restart(target, Some(Survive::None))),
            after(s3, crash(), "Restart, last write torn", Act::Restart(target, Some(Survive::Torn))),
            after(s3, crash(), "Restart, only the last write kept", Act::Restart(target, Some(Survive::Last))),
            case(s3, "Time out now", Act::Timeout(target)),
            case(s3, "Elect", Act::Elect(target)),
            case(s3, "Transfer leadership here", Act::Request(1, Ask::new("", Question::Transfer(3)), None)),
            case(s3, "Take a snapshot", Act::Request(1, Ask::new("", Question::Compact), Some(target))),
            case(s3, "Make learner", members(vec![], vec![3], vec![])),
            after(
                s3,
                ("Remove from cluster", members(vec![], vec![], vec![3])),
                "Make voter",
                members(vec![3], vec![], vec![]),
            ),
            case(s3, "Pause", Act::Pause(target)),
            after(s3, ("Pause", Act::Pause(target)), "Wake up", Act::Resume(target)),
            case(s3, "Disconnect", Act::Isolate(target, 0)),
            case(s3, "Cut incoming links", Act::Cut(others(), one())),
            case(s3, "Cut outgoing links", Act::Cut(one(), others())),
            after(
                s3,
                ("Cut incoming links", Act::Cut(others(), one())),
                "Reconnect",
                Act::Heal(Vec::new(), Vec::new()),
            ),
            case(s3, "Stall the disk", Act::Stall(Syncs::Of(target))),
            after(
                s3,
                ("Stall the disk", Act::Stall(Syncs::Of(target))),
                "Let the disk answer",
                Act::Complete(Syncs::Of(target)),
            ),
            case(s3, "Fail the next sync", Act::Fail(Syncs::Of(target))),
            number(s3, "Set ahead by", "-250", "Set", Act::Clock(target, Jump(-250_000), 0)),
            number(s3, "Run faster by", "-20000", "Apply", Act::Clock(target, Jump(0), -20_000)),
        ]
    });
}

#[test]
fn to_a_link() {
    let link = Of::Link(1, 3);
    let (a, b, both) = (|| names([1]), || names([3]), || names([1, 3]));
    let cut = || ("Cut both ways", Act::Cut(both(), both()));
    let hold = || Act::Hold(Mail::Links(both(), both()));
    let slower = Act::Delay(Mail::Links(both(), both()), Later::By(Span(70_000)));
    try_all(|_| {
        vec![
            case(link, "Cut both ways", Act::Cut(both(), both())),
            case(link, "Cut S1 → S3", Act::Cut(a(), b())),
            case(link, "Cut S3 → S1", Act::Cut(b(), a())),
            after(link, cut(), "Heal both ways", Act::Heal(both(), both())),
            after(link, cut(), "Heal S1 → S3", Act::Heal(a(), b())),
            after(link, cut(), "Heal S3 → S1", Act::Heal(b(), a())),
            case(link, "Hold all messages", hold()),
            after(link, ("Hold all messages", hold()), "Deliver held messages", Act::Release(both(), both())),
            number(link, "Slow down by", "70", "Apply", slower),
        ]
    });
}

/// The leader at the moment at which all cases act.
const LEADER: u32 = 2;

/// Divides the five nodes into groups of these sizes, in circular order from the leader on.
fn groups(sizes: &[u32]) -> Vec<Vec<Name>> {
    let mut first = LEADER - 1;
    let mut group = |size: &u32| {
        let mut members: Vec<u32> = (first..first + size).map(|node| node % 5 + 1).collect();
        members.sort_unstable();
        first += size;
        names(members)
    };
    sizes.iter().map(&mut group).collect()
}

#[test]
fn to_the_cluster() {
    let all = Of::Cluster;
    let ask = |what: Question| Act::Request(1, Ask::new("k", what), None);
    let asks = |question: &'static str, value: Option<&'static str>, what: Question| {
        let (set, press) = (value.map(|value| Set("value", value)), Press("Send"));
        Case {
            hands: [Set("#question", question)].into_iter().chain(set).chain([press]).collect(),
            ..case(all, "", ask(what))
        }
    };
    let way = |button: &'static str, sizes: &[u32]| Case {
        hands: vec![Press(button), Press("Split")],
        ..case(all, button, Act::Partition(groups(sizes)))
    };
    let bridge = Case {
        // The third node, counted from the leader, is in no group, and so reaches all others.
        act: Act::Partition(vec![groups(&[2])[0].clone(), groups(&[3, 2])[1].clone()]),
        ..way("Two halves, one node reaches both", &[])
    };
    let others: Vec<Target> = (1..=5).filter(|node| *node != LEADER).map(Target::Node).take(2).collect();
    let hold = Act::Hold(Mail::Links(names([1, 2]), names([1, 2])));
    try_all(|_| {
        vec![
            case(all, "Split", Act::Partition(groups(&[2, 3]))),
            way("Leader in the minority", &[2, 3]),
            way("No majority anywhere", &[2, 2, 1]),
            Case { act: Act::Partition((1..=5).map(|node| names([node])).collect()), ..way("Each node alone", &[]) },
            bridge,
            after(all, ("Split", Act::Partition(groups(&[2, 3]))), "Heal all links", Act::Heal(vec![], vec![])),
            Case {
                before: vec![(Of::Link(1, 2), "Hold all messages", hold)],
                ..case(all, "Deliver all held messages", Act::Release(vec![], vec![]))
            },
            case(all, "Split the vote", Act::SplitVote(others.clone())),
            Case {
                hands: vec![Press("#campaign [aria-pressed=true]"), Press("#campaign .go")],
                ..case(all, "", Act::Elect(others[1]))
            },
            asks("get", None, Question::Get(ReadMode::Log)),
            asks("get by read index", None, Question::Get(ReadMode::Index)),
            asks("get by lease", None, Question::Get(ReadMode::Lease)),
            asks("get local value", None, Question::Get(ReadMode::Local)),
            asks("put", Some("7"), Question::Put("7".into())),
            asks("delete", None, Question::Delete),
            asks("append", Some("x"), Question::Append("x".into())),
            asks("increment", Some("-3"), Question::Increment(-3)),
            asks("compare-and-set", Some("7"), Question::CompareAndSet(None, "7".into())),
        ]
    });
}

#[test]
fn to_a_message() {
    let of = Of::Message;
    try_all(|Moment { first, at }| {
        vec![
            case(of, "Deliver now", Act::Deliver(*first)),
            case(of, "Drop", Act::Drop(*first)),
            case(of, "Hold", Act::Hold(Mail::One(*first))),
            case(of, "Duplicate", Act::Duplicate(*first, Later::By(Span(5_000)))),
            number(of, "Arrive in", "30", "Apply", Act::Delay(Mail::One(*first), Later::Until(Span(at + 30_000)))),
        ]
    });
}

//! The three buttons below the cluster: what makes sense now. The large one is the most telling.

use crate::page::inspector::failed;
use crate::page::stage::split;
use crate::page::state::{Page, branches, is_untouched, page};
use leptos::prelude::*;
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_explain::view::picture::{Node, Picture};
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Ask, Question, Target};

/// What a button does: its words, the step, and the nodes that it would part from the others.
#[derive(Clone, Debug, PartialEq)]
struct Offer {
    words: String,
    act: Option<Act>,
    parts: Vec<NodeId>,
}

impl Offer {
    fn new(words: impl Into<String>, act: Option<Act>) -> Self {
        Self { words: words.into(), act, parts: Vec::new() }
    }
}

/// The node that leads the newest term.
fn leader(picture: &Picture) -> Option<NodeId> {
    picture.nodes.iter().filter(|node| node.leads()).max_by_key(|node| node.term).map(|node| node.id)
}

/// The next value that somebody writes by hand.
pub(crate) fn write(page: Page) -> Act {
    page.run.track();
    let written = branches::changes().len();
    Act::Request(1, Ask::new("w", Question::Put(((written + 1) % 10).to_string())), None)
}

/// Does what one of the buttons does.
pub(crate) fn take(page: Page, place: usize) {
    if let Some(act) = untrack(|| offers(page))[place].act.clone() {
        branches::act(page, act);
    }
}

fn offers(page: Page) -> [Offer; 3] {
    let picture = page.picture.read();
    // At the time 0, the nodes are about to start.
    let has_begun = !picture.programs || page.time.get() > 0;
    let is_down = |node: &&Node| !node.state.is_up() && has_begun;
    let down: Vec<NodeId> = picture.nodes.iter().filter(is_down).map(|node| node.id).collect();
    let frozen = picture.nodes.iter().find(|node| node.state == State::Paused).map(|node| node.id);
    let asks = |node: &&Node| matches!(node.role, Some(Role::Candidate | Role::PreCandidate)) && node.state.is_up();
    let (leader, candidate) = (leader(&picture), picture.nodes.iter().find(asks).map(|node| node.id));
    let restart = match down[..] {
        [only] => Offer::new(format!("Restart S{only}"), Some(Act::Restart(Target::Node(only), None))),
        // One after the other: each is a step of its own.
        [.., last] => {
            Offer::new(format!("Restart S{last}, one of {}", down.len()), Some(Act::Restart(Target::Node(last), None)))
        }
        [] => Offer::new("Restart", None),
    };
    let crash = |words: &str, node| Offer::new(words, Some(Act::Crash(Target::Node(node), None)));
    let stuck = picture.nodes.len() - down.len() <= picture.nodes.len() / 2 && !down.is_empty();
    let first = match (stuck, leader, candidate) {
        (true, ..) => restart.clone(),
        (_, Some(leader), _) => crash("Crash the leader", leader),
        (_, None, Some(candidate)) => crash("Crash the candidate", candidate),
        _ if picture.programs => {
            let up = picture.nodes.iter().find(|node| node.state.is_up()).map_or(1, |node| node.id);
            crash(&format!("Crash S{up}"), up)
        }
        _ => Offer::new("No leader yet", None),
    };
    let second = if picture.cuts.is_empty() {
        let nodes = picture.nodes.len() as NodeId;
        let victim = leader.or(candidate).unwrap_or(1);
        let off: Vec<NodeId> =
            if nodes > 3 { vec![victim, (victim + nodes - 2) % nodes.max(1) + 1] } else { vec![victim] };
        let act = (nodes > 1).then(|| split(page, &off));
        Offer { words: "Split the network".into(), act, parts: off }
    } else {
        Offer::new("Heal the network", Some(Act::Heal(Vec::new(), Vec::new())))
    };
    let third = match frozen {
        Some(node) => Offer::new(format!("Wake S{node}"), Some(Act::Resume(Target::Node(node)))),
        None if !down.is_empty() && !stuck => restart,
        None if picture.programs => {
            Offer::new("Pause S2", (picture.nodes.len() > 1).then_some(Act::Pause(Target::Node(2))))
        }
        None => Offer::new("Write a value", Some(write(page))),
    };
    [first, second, third]
}

#[component]
pub(crate) fn Offers() -> impl IntoView {
    let page = page();
    let offers = Memo::new(move |_| offers(page));
    let untouched = Memo::new(move |_| {
        page.run.track();
        is_untouched()
    });
    let failed = failed();
    let button = move |place: usize, id: &'static str| {
        let offer = Memo::new(move |_| offers.read()[place].clone());
        let go = move |_| {
            if let Some(act) = offer.get_untracked().act {
                page.parted.set(Vec::new());
                branches::act(page, act);
            }
        };
        let class = move || match offer.read().act {
            // In a failing run of programs, the failure is the subject.
            _ if place > 0 || page.has_programs.get() && failed.get().is_some() => "act",
            Some(Act::Restart(..)) => "act primary go",
            _ if untouched.get() => "act primary inviting",
            _ => "act primary",
        };
        view! {
            <button type="button" class=class id=id disabled=move || offer.read().act.is_none() on:click=go
                on:pointerenter=move |_| page.parted.set(offer.read_untracked().parts.clone())
                on:pointerleave=move |_| page.parted.set(Vec::new())>{move || offer.get().words}</button>
        }
    };
    view! {
        <div class="offers">
            {button(0, "first-offer")}
            {button(1, "second-offer")}
            {button(2, "third-offer")}
            <button type="button" class="act" id="open-more" aria-expanded=move || page.more.get().to_string()
                on:click=move |_| page.more.update(|more| *more = !*more)>"More…"</button>
        </div>
    }
}

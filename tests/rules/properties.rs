//! Generates the references of docs/reference/properties.md from comments in the source of the checkers.
//!
//! A *property* is a promise that each run must keep, such as `election-safety`. It applies to *guests*, the Raft nodes
//! written for raftbox, or to *servers*, which are ordinary programs, or to both.
//!
//! A property of guests is described by the `//!` header of its checker's file. Any other property is described by the
//! doc comment of the constant with its name. The first paragraph says what must hold. List items fill the other
//! columns:
//!
//! - `- Inconclusive without: a commit` names what a run must contain for a verdict.
//! - `- Servers need: ...` says what a server must supply, and puts the property into the table for servers.
//! - `- For servers: ...` replaces the first paragraph in that table.

use crate::docs::read;
use crate::generated::{has_entry, page_with};
use crate::reference::Reference;
use crate::tidy::sources;
use raftbox_check::assumptions::{ASSUMPTIONS, NUMBERS};
use raftbox_check::duties::Duty;
use raftbox_check::needs::NEEDS;
use raftbox_check::{CLAIMS, Checkers, is_step_rule};
use raftbox_teaching::workshop::Rule;

struct Property {
    name: String,
    is_of_guests: bool,
    /// Its comment, with one line for each paragraph or item.
    text: String,
}

impl Property {
    fn new<'a>(definition: &str, is_of_guests: bool, comment: impl Iterator<Item = &'a str>) -> Self {
        let mut text = String::new();
        for line in comment.map(|line| line["///".len()..].trim()) {
            text += if line.is_empty() || line.starts_with("- ") { "\n" } else { " " };
            text += line;
        }
        Self { name: definition.split('"').nth(1).unwrap().into(), is_of_guests, text: text.trim().into() }
    }

    fn rule(&self) -> String {
        self.text.lines().next().unwrap_or_default().into()
    }

    fn item(&self, label: &str) -> Option<String> {
        self.text.lines().find_map(|line| line.strip_prefix(&format!("- {label}: "))).map(String::from)
    }
}

/// Returns the described properties: first those that only servers have, and each kind in the order of the results.
fn described() -> Vec<Property> {
    let mut all = Vec::new();
    for (_, source) in [sources("host/check/src"), sources("host/observe/src")].concat() {
        let mut comment = Vec::new();
        for line in source.lines().filter(|line| !line.starts_with("#[")) {
            if line.starts_with("///") {
                comment.push(line);
                continue;
            }
            if comment.iter().any(|line| line.contains("- Servers need: ")) {
                all.push(Property::new(line, false, comment.iter().copied()));
            } else if line.contains("const NAME: ") && source.contains("const CLAIM: ") {
                all.push(Property::new(line, true, source.lines().take_while(|line| line.starts_with("//!"))));
            }
            comment.clear();
        }
    }
    let place = |name: &str| CLAIMS.into_iter().flatten().take_while(|(other, _)| *other != name).count();
    all.sort_by_key(|property| (property.is_of_guests, place(&property.name)));
    all
}

fn names<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    Vec::from_iter(names.into_iter().map(|name| format!("`{name}`"))).join(", ")
}

/// Returns a table of properties of guests: those that check each single step of a node if `step_rules`, or else all
/// others.
pub(crate) fn of_guests(step_rules: bool) -> Reference {
    let all = described().into_iter().filter(|one| one.is_of_guests && is_step_rule(&one.name) == step_rules);
    let rows = all.map(|one| [names([&*one.name]), one.item("Inconclusive without").unwrap_or_default(), one.rule()]);
    Reference::new(["property", "inconclusive without", "what must hold"], rows)
}

pub(crate) fn of_servers() -> Reference {
    let rows = described().into_iter().filter_map(|one| {
        Some([names([&*one.name]), one.item("Servers need")?, one.item("For servers").unwrap_or_else(|| one.rule())])
    });
    Reference::new(["property", "needs", "what must hold"], rows)
}

/// Returns the table of the properties that need each kind of note. A note is a guest's report of its own state.
pub(crate) fn notes() -> Reference {
    let judged = raftbox_test_support::verdicts(&Checkers::new(3, 1)).into_iter().map(|(name, _)| name);
    let without = judged.filter(|name| NEEDS.iter().all(|need| !need.properties.contains(name)));
    let rows = NEEDS.map(|need| [names([need.note]), names(need.properties.iter().copied())]);
    Reference::new(["notes, in this order", "properties"], [["none".into(), names(without)]].into_iter().chain(rows))
}

/// Returns the table of the duties: steps that a node should take, such as a reply. Each must have a lesson.
pub(crate) fn duties() -> Reference {
    for duty in Duty::ALL {
        assert!(!read(&format!("host/scenarios/lessons/{}.toml", duty.lesson())).is_empty());
    }
    Reference::new(["duty", "rule"], Duty::ALL.iter().map(|duty| [names([duty.name()]), format!("{}.", duty.rule())]))
}

pub(crate) fn workshop_rules() -> Reference {
    Reference::new(["rule", "demand"], Rule::ALL.map(|rule| [names([rule.name()]), format!("{}.", rule.text())]))
}

pub(crate) fn assumptions() -> Reference {
    let rows = ASSUMPTIONS.into_iter().map(|one| {
        let [steps, faults, properties] = [one.steps, one.faults, one.properties].map(|all| names(all.iter().copied()));
        let properties = if one.properties == NUMBERS.properties { "almost all".into() } else { properties };
        [one.needs.into(), steps, faults, properties, if one.counts { "violated" } else { "inconclusive" }.into()]
    });
    Reference::new(["assumption", "steps that can break it", "random faults", "properties", "result"], rows)
}

#[test]
fn every_property_has_a_row() {
    let pages = read("docs/reference/properties.md") + &read(&page_with("lab-rules"));
    let others = [
        raftbox_check::programs::LOG_RULES,
        raftbox_scenario::judgement::EXPECTATION,
        raftbox_tools::hunt::DETERMINISM,
    ];
    let all = CLAIMS.into_iter().flatten().map(|(name, _)| *name).chain(others);
    let missing = Vec::from_iter(all.filter(|name| !has_entry(&pages, name)));
    assert!(
        missing.is_empty(),
        "the manual lacks {missing:?}; the header of this file says how to describe a property"
    );
}

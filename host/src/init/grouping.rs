//! Joins the servers that differ only in their number, so that one table of a new cluster file describes them.
//!
//! A [`Launch`] has the arguments, variables and files of one server. A *pattern* is a launch or a text with the
//! placeholder `{node}`, which counts from 1, or `{node0}`, which counts from 0:
//!
//! ```text
//! S1  -id=node1 -bootstrap       ─▶  S1       -id=node1 -bootstrap
//! S2  -id=node2 -join=node1:80   ─┬▶ S2, S3   -id=node{node} -join=node1:80
//! S3  -id=node3 -join=node1:80   ─┘
//! ```
//!
//! A cluster has at most nine servers, so each number is one digit, also within `8001`.

use super::launch::Launch;
use raftbox_scenario::Hosts;
use raftbox_scenario::placeholder::{escape, fill_node};
use std::cmp::Reverse;

/// Servers with one table.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Group {
    pub(super) nodes: Vec<u32>,
    /// Its texts have placeholders.
    pub(super) launch: Launch,
}

/// Returns the groups of the servers from S1 on, the largest first.
pub(super) fn groups(launches: &[Launch]) -> Vec<Group> {
    let mut remaining = Vec::from_iter((1..).zip(launches));
    let mut groups = Vec::new();
    while !remaining.is_empty() {
        // No pattern gives a text with a backslash before a placeholder, so such a server keeps its texts.
        let group = find_largest_group(&remaining).unwrap_or_else(|| {
            let (node, launch) = remaining[0];
            Group { nodes: vec![node], launch: launch.clone() }
        });
        remaining.retain(|(node, _)| !group.nodes.contains(node));
        groups.push(group);
    }
    groups.sort_by_key(|group| Reverse(group.nodes.len()));
    groups
}

/// Derives a pattern from each pair of servers, and returns the one that fits the most servers.
///
/// A server also pairs with itself. Of equal groups the later one wins, because the first server is often special.
fn find_largest_group(servers: &[(u32, &Launch)]) -> Option<Group> {
    let mut largest: Option<Group> = None;
    for &one in servers {
        for &other in servers {
            let Some(pattern) = launch_pattern(one, other) else { continue };
            let fitting = servers.iter().filter(|(node, launch)| fill_in(&pattern, *node) == **launch);
            let nodes = Vec::from_iter(fitting.map(|(node, _)| *node));

            let size_to_reach = largest.as_ref().map_or(1, |group| group.nodes.len());
            if nodes.len() >= size_to_reach {
                largest = Some(Group { nodes, launch: pattern });
            }
        }
    }
    largest
}

/// Returns the key `hosts` for the names of each server, unless they are the usual `s1`, `s2` and so on.
pub(super) fn hosts(names: Vec<String>) -> Option<Hosts> {
    let numbered = Vec::from_iter((1..).zip(names.iter().map(String::as_str)));
    let pattern = text_pattern(*numbered.first()?, *numbered.last()?);
    match pattern.filter(|pattern| numbered.iter().all(|(node, names)| fill_node(pattern, *node) == *names)) {
        Some(pattern) if pattern == "s{node}" => None,
        Some(pattern) if names.len() > 1 => Some(Hosts::Pattern(pattern)),
        _ => Some(Hosts::List(names)),
    }
}

/// Returns the pattern for the texts of two servers, if there is one: `n2` of S2 and `n3` of S3 give `n{node}`.
fn text_pattern((node, text): (u32, &str), (other_node, other_text): (u32, &str)) -> Option<String> {
    let text = escape(text);
    let other_text = escape(other_text);
    if text.len() != other_text.len() {
        return None;
    }

    let mut pattern = String::new();
    for (letter, other_letter) in text.chars().zip(other_text.chars()) {
        let digits = letter.to_digit(10).zip(other_letter.to_digit(10));
        if letter == other_letter {
            pattern.push(letter);
        } else if digits == Some((node, other_node)) {
            pattern += "{node}";
        } else if digits == Some((node - 1, other_node - 1)) {
            pattern += "{node0}";
        } else {
            return None;
        }
    }
    Some(pattern)
}

/// Returns a launch with the patterns for the texts of two servers. The caller checks that it fits them.
fn launch_pattern((node, launch): (u32, &Launch), (other_node, other): (u32, &Launch)) -> Option<Launch> {
    let mut pattern = launch.clone();
    let mut other = other.clone();
    for (text, other_text) in pattern.texts_mut().zip(other.texts_mut()) {
        *text = text_pattern((node, text), (other_node, other_text))?;
    }
    Some(pattern)
}

/// Returns the launch that a pattern gives for one server.
fn fill_in(pattern: &Launch, node: u32) -> Launch {
    let mut launch = pattern.clone();
    for text in launch.texts_mut() {
        *text = fill_node(text, node);
    }
    launch
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tables(lines: &[&str]) -> Vec<String> {
        let launch = |line: &&str| Launch { args: line.split(' ').map(str::to_owned).collect(), ..Launch::default() };
        let groups = groups(&Vec::from_iter(lines.iter().map(launch)));
        groups.iter().map(|group| format!("{:?} {}", group.nodes, group.launch.args.join(" "))).collect()
    }

    #[test]
    fn servers_share_a_table_only_if_it_gives_each_its_own_texts() {
        assert_eq!(
            tables(&["n1 :8000 n1,n2", "n2 :8001 n1,n2", "n3 :8002 n1,n2"]),
            ["[1, 2, 3] n{node} :800{node0} n1,n2"]
        );
        assert_eq!(tables(&["n1 -boot", "n2 -join n1", "n3 -join n1"]), ["[2, 3] n{node} -join n1", "[1] n1 -boot"]);
        assert_eq!(tables(&["n1 n2,n3", "n2 n1,n3", "n3 n1,n2"]), ["[3] n3 n1,n2", "[2] n2 n1,n3", "[1] n1 n2,n3"]);
        assert_eq!(tables(&["{node} {a}", "{node} {a}"]), [r"[1, 2] \{node} \{a}"]);
    }

    #[test]
    fn names_get_a_pattern_or_a_list() {
        let hosts_of = |names: [&str; 3]| hosts(names.map(str::to_owned).into());
        assert_eq!(hosts_of(["kv-0 k1", "kv-1 k2", "kv-2 k3"]), Some(Hosts::Pattern("kv-{node0} k{node}".into())));
        assert_eq!(hosts_of(["n1", "x2", "n3"]), Some(Hosts::List(vec!["n1".into(), "x2".into(), "n3".into()])));
        assert_eq!(hosts_of(["s1", "s2", "s3"]), None);
    }
}

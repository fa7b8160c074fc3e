//! Says in one sentence what a plot shows.
//!
//! A *series* has the runs of one scenario, and is one curve of the plot. The sentence compares their medians. Of more
//! than three series, it names the best, the worst, and the last one, which the user has just added.
//!
//! ```text
//! In the median run, the cluster lacks a leader for 380 ms with 5 servers, but over 9.6 s with 3 servers.
//! ```

use super::{Distribution, Point, Quantity, Series};
use raftbox_event::sorted::SharedSort as _;
use serde::Serialize;

/// A piece of the sentence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Part {
    /// Its words.
    pub text: String,
    /// The index of a series, if these words are its value.
    pub series: Option<usize>,
}

impl Part {
    fn words(text: impl Into<String>) -> Self {
        Self { text: text.into(), series: None }
    }

    fn value(point: Point, series: usize, quantity: Quantity) -> Self {
        let prefix = if point.is_open { "over " } else { "" };
        let unit = if quantity == Quantity::Messages { " messages" } else { "" };
        Self { text: format!("{prefix}{}{unit}", quantity.format(point.value)), series: Some(series) }
    }
}

/// Returns the sentence, or nothing if there are no runs. Each series has a phrase such as "with 3 servers".
#[must_use]
pub fn sentence(all_series: &[Series], phrases: &[String], quantity: Quantity) -> Vec<Part> {
    let mut distributions = Vec::new();
    for (index, series) in all_series.iter().enumerate() {
        distributions.extend(Distribution::new(series, quantity).map(|distribution| (index, distribution)));
    }

    let mut parts = vec![Part::words(format!("In the median run, {} ", predicate(quantity)))];
    match distributions.as_slice() {
        [] if all_series.iter().all(|series| series.runs.is_empty()) => return Vec::new(),
        [] => return vec![Part::words(format!("No run has such a value, because {}.", quantity.why_missing()))],
        [(index, only)] => {
            let median = only.statistic_at(only.median());
            let worst = only.statistic_at(only.worst());
            parts.push(Part::value(median, *index, quantity));
            parts.push(Part::words(format!(" {}, and ", phrases[*index])));
            parts.push(Part::value(worst, *index, quantity));
            parts.push(Part::words(" in the worst run"));
        }
        several => parts.extend(compare(several, phrases, quantity)),
    }
    parts.push(Part::words("."));
    parts
}

/// Returns the words before the first value.
fn predicate(quantity: Quantity) -> &'static str {
    match quantity {
        Quantity::Leaderless => "the cluster lacks a leader for",
        Quantity::WriteGap => "writes stop for",
        Quantity::Latency => "a typical write takes",
        Quantity::LatencyP99 => "99% of the writes take at most",
        Quantity::Elections => "the number of elections won is",
        Quantity::Terms => "the highest term is",
        Quantity::Messages => "a commit costs",
        Quantity::Recovery => "a recovery takes",
    }
}

/// Returns the medians of two or three series, from the best to the worst. Each distribution has the index of its
/// series.
fn compare(distributions: &[(usize, Distribution)], phrases: &[String], quantity: Quantity) -> Vec<Part> {
    let mut medians = Vec::new();
    for (index, distribution) in distributions {
        medians.push((distribution.statistic_at(distribution.median()), *index));
    }
    let (_, last_index) = medians[medians.len() - 1];
    medians.shared_sort();

    let (best, best_index) = medians[0];
    let (worst, worst_index) = medians[medians.len() - 1];
    if best.format(quantity) == worst.format(quantity) && distributions.len() == phrases.len() {
        let value = Part { series: None, ..Part::value(best, best_index, quantity) };
        return vec![value, Part::words(" with each of these settings")];
    }

    if medians.len() > 3 {
        medians.retain(|(_, index)| [best_index, worst_index, last_index].contains(index));
    }
    // "But" would overstate a small difference.
    let is_contrast = worst.value - best.value > best.value / 4;
    let mut parts = Vec::new();
    for (median, index) in medians {
        if index == worst_index {
            parts.push(Part::words(if is_contrast { ", but " } else { ", and " }));
        } else if index != best_index {
            parts.push(Part::words(", "));
        }
        parts.push(Part::value(median, index, quantity));
        parts.push(Part::words(format!(" {}", phrases[index])));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::Measurement;

    /// Returns the sentence without its start. `outages` has a list for each series, named A, B and so on, with the
    /// outage of each run in ms. The value 9,000 stands for an outage that has not ended.
    fn text(outages: &[&[u64]], quantity: Quantity) -> String {
        let run = |millis: &u64| Measurement {
            leaderless: Some(millis * 1_000),
            ends_without_leader: *millis == 9_000,
            ..Measurement::default()
        };
        let series = |runs: &&[u64]| Series { runs: (0..).zip(runs.iter().map(run)).collect(), ..Series::default() };
        let phrases = Vec::from_iter(('A'..).take(outages.len()).map(|name| format!("with {name}")));
        let parts = sentence(&Vec::from_iter(outages.iter().map(series)), &phrases, quantity);
        let text = String::from_iter(parts.into_iter().map(|part| part.text));
        text.replace("In the median run, the cluster lacks a leader for ", "")
    }

    #[test]
    fn the_sentence_names_the_best_the_worst_and_the_last_series() {
        let leaderless = |outages| text(outages, Quantity::Leaderless);
        assert_eq!(leaderless(&[&[300, 100, 200]]), "200 ms with A, and 300 ms in the worst run.");
        assert_eq!(leaderless(&[&[110], &[100]]), "100 ms with B, and 110 ms with A.");
        assert_eq!(leaderless(&[&[100], &[100]]), "100 ms with each of these settings.");
        assert_eq!(leaderless(&[&[900], &[200], &[100]]), "100 ms with C, 200 ms with B, but 900 ms with A.");
        assert_eq!(
            leaderless(&[&[9_000], &[100], &[200], &[300]]),
            "100 ms with B, 300 ms with D, but over 9 s with A."
        );
    }

    #[test]
    fn a_series_without_the_quantity_is_left_out() {
        assert_eq!(text(&[&[], &[100]], Quantity::Leaderless), "100 ms with B, and 100 ms in the worst run.");
        assert_eq!(text(&[&[100]], Quantity::Latency), "No run has such a value, because no write succeeded.");
        assert_eq!(text(&[&[]], Quantity::Leaderless), "");
    }
}

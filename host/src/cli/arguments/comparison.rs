//! The flag `--compare`, such as `--compare nodes=3,5,7`. `commands/search/comparison.rs` runs a search for each value.

use std::str::FromStr;

/// The most values of one comparison. A plot has no more styles of lines.
const VALUES_MAX: usize = 12;

/// A setting with the values to compare.
#[derive(Clone, Debug)]
pub(crate) struct Comparison {
    pub(crate) name: String,
    pub(crate) values: Vec<String>,
}

#[derive(clap::Args, Clone, Debug)]
pub(crate) struct ComparisonFlag {
    /// Measure the same seeds once for each value, such as nodes=3,5,7. NAME is nodes, variant, or a name as in --set
    #[arg(long, value_name = "NAME=A,B", value_parser = str::parse::<Comparison>, help_heading = "Run options")]
    #[arg(conflicts_with_all = ["shrink", "out", "history", "html", "perfetto", "report", "pack", "budget", "fail_fast"])]
    pub(crate) compare: Option<Comparison>,
}

impl FromStr for Comparison {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, list) = text.split_once('=').unwrap_or((text, ""));
        let values = Vec::from_iter(list.split(',').map(|value| value.trim().to_owned()));
        if !(2..=VALUES_MAX).contains(&values.len()) {
            return Err(format!("expected a name with 2 to {VALUES_MAX} values, for example election_max=200ms,300ms"));
        }
        if let Some((_, value)) = values.iter().enumerate().find(|(index, value)| values[..*index].contains(value)) {
            return Err(format!("{value:?} is in the list twice"));
        }
        Ok(Self { name: name.trim().to_owned(), values })
    }
}

impl Comparison {
    pub(crate) fn label(&self, value: &str) -> String {
        if value.is_empty() { format!("no {}", self.name) } else { format!("{}={value}", self.name) }
    }
}

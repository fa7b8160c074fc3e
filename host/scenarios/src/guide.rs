//! The guide to the scenario format.

/// The guide in Markdown: every key, step and fact. Its tables are generated, and stand between HTML comments.
pub const GUIDE: &str = include_str!("../guide.md");

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fact::Fact;
    use crate::{Scenario, variants};

    /// The TOML examples in the guide.
    fn examples() -> Vec<&'static str> {
        let blocks = GUIDE.split("```toml\n").skip(1);
        blocks.map(|rest| rest.split_once("```").expect("a block ends").0).collect()
    }

    #[test]
    fn every_example_is_read() {
        for example in examples() {
            let whole = example.contains("nodes = 5") || example.contains("name = ");
            let text = if whole { example.to_owned() } else { format!("nodes = 5\n{example}") };
            Scenario::read("guide.toml", &text, None).unwrap_or_else(|mistake| panic!("{mistake}\n{example}"));
            for variant in variants("guide", &text) {
                Scenario::read_variant("guide.toml", &text, Some(&variant.name), None).unwrap();
            }
        }
        assert!(examples().len() >= 10);
    }

    #[test]
    fn every_row_of_facts_is_read() {
        let section = GUIDE.split("\n## ").find(|section| section.starts_with("Facts")).unwrap();
        for row in section.split("\n| `").skip(1) {
            let (start, _) = row.split_once('`').unwrap();
            let read = |rest: &str| format!("{start}{rest}").parse::<Fact>().is_ok();
            assert!(["", " = 3", " = S1", " = leader", " = voter", " = 1s"].into_iter().any(read), "{start}");
        }
    }
}

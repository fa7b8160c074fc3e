//! A *kept file*: a failure in the form of a regression test, which `raftbox keep` writes for the user's repository.
//!
//! ```toml
//! [kept]
//! property = "linearizability"
//! seeds = 3
//! cluster = "../cluster.toml"
//!
//! [kept.situation]
//! moves = ["lagging-leader"]
//! ```
//!
//! The kept file refers to the user's cluster file, so later changes of that file apply to the test too. The exception
//! is a shrunk *walk*, a sequence of random steps. Its scenario is written into the kept file, above `[kept]`. The
//! manual is generated from the comments of the fields.

use crate::compat::schedule_flag::without_schedule;
use crate::mistake::{Checked, Mistake, WrongKey, describe_unknown, find, wrong_key};
use crate::situation::Situation;
use crate::{Pace, reader, schedule};
use raftbox_event::units::{Size, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;
use toml::Table;

/// The name of the table.
const TABLE: &str = "kept";

/// The table `[kept]`. Its paths are relative to its file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Kept {
    /// The property or the test that has failed.
    pub property: String,
    /// The number of seeds that `raftbox test` runs, from seed 0 on.
    pub seeds: u64,
    /// Whether `keep` ended before it had measured the file. Its seeds can then miss the bug, and a pass says so.
    #[serde(skip_serializing_if = "Not::not")]
    pub unmeasured: bool,
    /// The cluster file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// For guests: A built-in scenario, or a scenario file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scenario: Option<String>,
    /// For Go and Rust tests: The words of their command, such as `["go", "test", "./queue"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub test: Vec<String>,
    /// The folder in which that command runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// For Go tests: The subtests that must run; without this key, no subtest may be skipped.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub must_run: Vec<String>,
    /// For tests: The variables of the shell that the failure needs. If one is unset or empty, a pass is no result.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs_env: Vec<String>,
    /// For tests: The hidden or ignored files that the failure needs. If one is missing, a pass is no result.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs_files: Vec<String>,
    /// The value of `--guest`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
    /// The value of `--old`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old: Option<String>,
    /// The value of `--arena`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub arena: Option<Size>,
    /// The value of `--nodes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<u32>,
    /// The value of `--profile`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<String>,
    /// The value of `--for`.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub duration: Option<Span>,
    /// The value of `faults.pace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pace: Option<Pace>,
    /// The value of `--without`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The values of `--set`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub set: BTreeMap<String, String>,
    /// For tests: The pinned parts of the schedule, by the names of their flags.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub schedule: BTreeMap<String, String>,
    /// For clusters: The faults that replace those of the scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub situation: Option<Situation>,
}

/// The part of a file from `[kept]` on.
#[derive(Serialize, Deserialize)]
struct KeptTables {
    kept: Kept,
}

impl Kept {
    /// Whether a text is that of a kept file.
    #[must_use]
    pub fn is_one(text: &str) -> bool {
        text.parse::<Table>().is_ok_and(|table| table.contains_key(TABLE))
    }

    /// Reads a kept file. Returns its table, and the text of its own scenario if it has one.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn read<'a>(file: &str, text: &'a str) -> Result<(Self, Option<&'a str>), Mistake> {
        let mistake = |key: &str, what| Mistake::at(file, text, find(text, key).or(find(text, TABLE)), what);
        let mut other_keys = reader::parse(file, text)?;
        let Some(table) = other_keys.remove(TABLE) else {
            return Err(mistake(TABLE, "there is no table [kept]; `raftbox keep` writes such a file".into()));
        };
        let KeptTables { mut kept } = reader::read_table(file, text, Table::from_iter([(TABLE.into(), table)]))?;
        if kept.test.first().is_some_and(|tool| tool == "go") {
            kept.test = without_schedule(&kept.test);
        }

        // The scenario is a prefix of the text, so its mistakes get the right lines.
        let mut own_scenario = None;
        if !other_keys.is_empty() {
            let table_offset = find(text, TABLE).unwrap_or_default();
            let prefix = &text[..text[..table_offset].rfind('\n').unwrap_or_default()];
            let prefix = prefix.trim_end_matches('\r');
            if prefix.parse::<Table>().ok() != Some(other_keys) {
                return Err(mistake(TABLE, "[kept] must follow all other keys and tables".into()));
            }
            own_scenario = Some(prefix);
        }

        kept.check(own_scenario.is_some())
            .map_err(|WrongKey { key, what }| mistake(&format!("{TABLE}.{key}"), what))?;
        Ok((kept, own_scenario))
    }

    /// Returns the text of its tables.
    ///
    /// # Panics
    /// Never: every field has a TOML form.
    #[must_use]
    pub fn to_toml(&self) -> String {
        toml::to_string(&KeptTables { kept: self.clone() }).expect("every field has a TOML form")
    }

    /// Whether it runs a Go or Rust test, and no cluster.
    #[must_use]
    pub fn is_of_test(&self) -> bool {
        !self.test.is_empty()
    }

    fn check(&self, has_own_scenario: bool) -> Checked {
        if self.property.is_empty() {
            return wrong_key("property", "expected the property or the test that has failed, as `property`");
        }
        if self.seeds == 0 {
            return wrong_key("seeds", "expected at least 1 seed, for example seeds = 20");
        }

        let subjects = [self.cluster.is_some(), self.scenario.is_some(), self.is_of_test(), has_own_scenario];
        if subjects.into_iter().filter(|is_given| *is_given).count() != 1 {
            let what = "expected exactly one of `cluster`, `scenario`, `test`, and a scenario above [kept]";
            return wrong_key("cluster", what);
        }

        if self.is_of_test() { self.check_test() } else { self.check_cluster() }
    }

    fn check_test(&self) -> Checked {
        if !matches!(self.test.as_slice(), [tool, verb, ..] if (tool == "go" || tool == "cargo") && verb == "test") {
            return wrong_key("test", r#"expected a command that begins with "go", "test" or with "cargo", "test""#);
        }

        if !self.must_run.is_empty() && self.test[0] != "go" {
            return wrong_key("must_run", "only a Go test has subtests");
        }
        if let Some(name) = self.must_run.iter().find(|name| name.split('/').next() != Some(&self.property)) {
            let what = format!("{name:?} is no subtest of {0}; expected a name such as \"{0}/case\"", self.property);
            return wrong_key("must_run", what);
        }

        let flags = schedule::KEYS.map(|key| key.replace('_', "-"));
        if let Some(key) = self.schedule.keys().find(|key| !flags.contains(key)) {
            let what = describe_unknown("part of the schedule", key, &flags.each_ref().map(String::as_str));
            return wrong_key(format!("schedule.{key}"), what);
        }

        let keys_of_tests = Self {
            property: self.property.clone(),
            seeds: self.seeds,
            unmeasured: self.unmeasured,
            test: self.test.clone(),
            folder: self.folder.clone(),
            must_run: self.must_run.clone(),
            needs_env: self.needs_env.clone(),
            needs_files: self.needs_files.clone(),
            schedule: self.schedule.clone(),
            ..Self::default()
        };
        if *self != keys_of_tests {
            let what = "a test has only the keys `property`, `seeds`, `unmeasured`, `test`, `folder`, `must_run`, \
                `needs_env`, `needs_files` and `schedule`";
            return wrong_key("test", what);
        }
        Ok(())
    }

    fn check_cluster(&self) -> Checked {
        if self.folder.is_some() {
            return wrong_key("folder", "only a test has a `folder`");
        }
        if !self.must_run.is_empty() {
            return wrong_key("must_run", "only a Go test has subtests");
        }
        if !self.needs_env.is_empty() {
            return wrong_key("needs_env", "only a test has `needs_env`; a cluster file names variables in `pass_env`");
        }
        if !self.needs_files.is_empty() {
            return wrong_key("needs_files", "only a test has `needs_files`; a cluster file names files in `files`");
        }
        if !self.schedule.is_empty() {
            return wrong_key("schedule", "only a test has a `schedule`; a cluster takes these keys in `set`");
        }
        match &self.situation {
            Some(situation) => situation.check().map_err(|mistake| mistake.in_table("situation")),
            None => wrong_key("situation", "there is no table [kept.situation], which names the faults"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str =
        "[kept]\nproperty = 'p'\nseeds = 3\ncluster = 'c.toml'\n[kept.situation]\nmoves = ['catch-up']\n";

    #[test]
    fn a_written_file_is_read_again_with_any_line_ends() {
        let (kept, own_scenario) = Kept::read("a", FILE).unwrap();
        assert_eq!(own_scenario, None);
        assert_eq!(Kept::read("a", &kept.to_toml().replace('\n', "\r\n")).unwrap().0, kept);

        let with_steps = format!("nodes = 3\n\n{}", FILE.replace("cluster = 'c.toml'\n", "")).replace('\n', "\r\n");
        assert_eq!(Kept::read("a", &with_steps).unwrap().1.map(str::trim), Some("nodes = 3"));
    }

    #[test]
    fn a_mistake_is_reported_with_its_line() {
        // Each row replaces `old` by `new` in `FILE`, and has the line and a part of the expected error.
        for (old, new, line, why) in [
            ("seeds = 3", "seeds = 0", 3, "at least 1"),
            ("seeds = 3", "seds = 3", 3, "did you mean seeds?"),
            ("catch-up", "cach-up", 6, "catch-up"),
            ("moves = ['catch-up']", "faults = ['crsh']", 6, "did you mean crash?"),
            ("cluster = 'c.toml'", "test = ['rm', '-r']", 4, "begins with"),
            ("cluster = 'c.toml'", "test = ['go', 'test']", 4, "only the keys"),
            ("cluster = 'c.toml'", "test = ['go', 'test']\nschedule.interupt = '1/2'", 5, "available: interrupt"),
            ("cluster = 'c.toml'", "test = ['go', 'test']\nmust_run = ['q/a']", 5, "no subtest of p"),
            ("seeds = 3", "seeds = 3\nmust_run = ['p/a']", 4, "only a Go test"),
            ("seeds = 3", "seeds = 3\nneeds_env = ['A']", 4, "only a test"),
            ("seeds = 3", "seeds = 3\nneeds_files = ['.env']", 4, "only a test"),
            ("[kept]", "nodes = 3\n[kept]", 5, "exactly one"),
            ("[kept.situation]", "[disk]\n[kept.situation]", 1, "must follow"),
        ] {
            let mistake = Kept::read("a", &FILE.replace(old, new)).unwrap_err().to_string();
            assert!(mistake.starts_with(&format!("a:{line}:")) && mistake.contains(why), "{mistake}");
        }
    }
}

//! The result of `--cover`: the lines and the functions that ran, summed over programs.
//!
//! It can be written in two formats. For a function `step` whose line 3 has run, and whose line 4 has not:
//!
//! ```text
//! lcov                              profile of Go
//! SF:/src/raft.go                   mode: set
//! FN:3,step                         example.org/raft/raft.go:3.1,3.14 1 1
//! FNDA:1,step                       example.org/raft/raft.go:4.1,4.9 1 0
//! ...
//! DA:3,1
//! DA:4,0
//! ```

use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

/// The user's files, by their paths.
#[derive(Debug, Default)]
pub struct Coverage(pub(super) BTreeMap<PathBuf, CoveredFile>);

#[derive(Debug)]
pub(super) struct CoveredFile {
    /// The name of its package, followed by its path in there.
    name: String,
    text: Arc<Vec<String>>,
    /// Whether each line with code has run.
    probed_lines: BTreeMap<u32, bool>,
    functions: Vec<Function>,
}

/// A function in the source.
#[derive(Debug)]
pub(super) struct Function {
    /// Its name, with its type if it is a method.
    pub(super) name: String,
    /// The numbers of its lines that have more than comments and brackets, in order.
    pub(super) lines: Vec<u32>,
    /// Whether a build can leave it out, as with `#[cfg]`. Without code, it then does not count.
    pub(super) is_conditional: bool,
}

/// A function of which no line has run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct UnreachedFunction {
    /// Its name, with its type if it is a method.
    pub function: String,
    /// Its file.
    pub path: PathBuf,
    /// Its first line.
    pub line: u32,
    /// Whether a program has code for it. If not, nothing calls it, or the compiler has reduced it to nothing.
    pub has_code: bool,
}

impl Function {
    fn first_line(&self) -> u32 {
        self.lines.first().copied().unwrap_or(0)
    }
}

impl CoveredFile {
    pub(super) fn new(name: &str, text: Arc<Vec<String>>, functions: Vec<Function>) -> Self {
        Self { name: name.into(), text, probed_lines: BTreeMap::new(), functions }
    }

    pub(super) fn add_line(&mut self, number: u32, has_run: bool) {
        *self.probed_lines.entry(number).or_default() |= has_run;
    }

    /// Returns whether a function has run, or `None` if it has no code.
    fn has_run(&self, function: &Function) -> Option<bool> {
        function.lines.iter().filter_map(|number| self.probed_lines.get(number).copied()).max()
    }

    /// Returns whether each line has run. The lines of a function without code have not.
    fn lines(&self) -> BTreeMap<u32, bool> {
        let without_code = self.functions().filter(|function| self.has_run(function).is_none());
        let mut lines = self.probed_lines.clone();
        lines.extend(without_code.flat_map(|function| &function.lines).map(|number| (*number, false)));
        lines
    }

    /// Returns the functions that belong to a build.
    fn functions(&self) -> impl Iterator<Item = &Function> {
        self.functions.iter().filter(|function| !function.is_conditional || self.has_run(function).is_some())
    }
}

impl Coverage {
    /// The start of each text of [`to_lcov`](Self::to_lcov).
    pub const LCOV_MARK: &str = "TN:raftbox\n";
    /// The first line of each text of [`to_go_profile`](Self::to_go_profile).
    const GO_MODE: &str = "mode: set\n";

    /// Whether [`to_go_profile`](Self::to_go_profile) has written a text.
    ///
    /// Go's format has no room for a mark. But the blocks of `go test` are never all whole single lines.
    #[must_use]
    pub fn is_own_go_profile(text: &str) -> bool {
        let is_whole_line = |block: &str| {
            let span = block.rsplit_once(':').and_then(|(_file, span)| span.split_once(".1,"));
            span.is_some_and(|(line, end)| end.starts_with(&format!("{line}.")))
        };
        text.strip_prefix(Self::GO_MODE).is_some_and(|blocks| blocks.lines().all(is_whole_line))
    }

    /// Returns the number of lines that have run, and that of all lines.
    #[must_use]
    pub fn line_counts(&self) -> [usize; 2] {
        let lines = Vec::from_iter(self.0.values().flat_map(|file| file.lines().into_values()));
        [lines.iter().filter(|has_run| **has_run).count(), lines.len()]
    }

    /// Returns the number of all functions.
    #[must_use]
    pub fn function_count(&self) -> usize {
        self.0.values().map(|file| file.functions().count()).sum()
    }

    /// Returns the functions that have never run, in the order of the source.
    #[must_use]
    pub fn unreached_functions(&self) -> Vec<UnreachedFunction> {
        let mut unreached = Vec::new();
        for (path, file) in &self.0 {
            for function in file.functions() {
                let has_run = file.has_run(function);
                if has_run != Some(true) {
                    unreached.push(UnreachedFunction {
                        function: function.name.clone(),
                        path: path.clone(),
                        line: function.first_line(),
                        has_code: has_run.is_some(),
                    });
                }
            }
        }
        unreached
    }

    /// Returns a tracefile of lcov. Each count is 0 or 1.
    #[must_use]
    pub fn to_lcov(&self) -> String {
        let mut text = Self::LCOV_MARK.to_owned();
        for (path, file) in &self.0 {
            text += &format!("SF:{}\n", path.display());

            // Two functions of a file can have the same short name, and lcov needs different ones.
            let mut names = BTreeSet::new();
            let mut reached_count = 0;
            for function in file.functions() {
                let line = function.first_line();
                let suffix = if names.insert(&function.name) { String::new() } else { format!("@{line}") };
                let count = usize::from(file.has_run(function) == Some(true));
                text += &format!("FN:{line},{0}{suffix}\nFNDA:{count},{0}{suffix}\n", function.name);
                reached_count += count;
            }
            text += &format!("FNF:{}\nFNH:{reached_count}\n", file.functions().count());

            let lines = file.lines();
            for (number, has_run) in &lines {
                text += &format!("DA:{number},{}\n", u8::from(*has_run));
            }
            let run_count = lines.values().filter(|has_run| **has_run).count();
            text += &format!("LF:{}\nLH:{run_count}\nend_of_record\n", lines.len());
        }
        text
    }

    /// Returns a profile for `go tool cover`. Each line is a block with one statement.
    #[must_use]
    pub fn to_go_profile(&self) -> String {
        let mut text = Self::GO_MODE.to_owned();
        for file in self.0.values() {
            for (number, has_run) in file.lines() {
                let end = file.text.get(number as usize - 1).map_or(0, String::len) + 1;
                text += &format!("{}:{number}.1,{number}.{end} 1 {}\n", file.name, u8::from(has_run));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a file with a function that ran in part, one that never ran, and one without code.
    fn example() -> Coverage {
        let function = |name: &str, lines: &[u32]| Function {
            name: name.into(),
            lines: lines.into(),
            is_conditional: name == "of_tests",
        };
        let functions = vec![
            function("put", &[1, 2, 3]),
            function("get", &[4]),
            function("unused", &[5]),
            function("of_tests", &[6]),
        ];
        let mut file = CoveredFile::new("kv/a.go", Arc::new(vec!["line".into(); 6]), functions);
        for (number, has_run) in [(1, true), (1, false), (2, false), (4, false)] {
            file.add_line(number, has_run);
        }
        Coverage([("/kv/a.go".into(), file)].into())
    }

    #[test]
    fn a_function_without_code_is_told_apart() {
        let unreached = example().unreached_functions();
        let unreached = Vec::from_iter(unreached.iter().map(|one| (one.function.as_str(), one.line, one.has_code)));
        assert_eq!(unreached, [("get", 4, true), ("unused", 5, false)]);
        assert_eq!(example().line_counts(), [1, 4]);
    }

    #[test]
    fn both_formats_have_the_same_lines() {
        let functions = "FN:1,put\nFNDA:1,put\nFN:4,get\nFNDA:0,get\nFN:5,unused\nFNDA:0,unused\nFNF:3\nFNH:1\n";
        let lines = "DA:1,1\nDA:2,0\nDA:4,0\nDA:5,0\nLF:4\nLH:1\n";
        assert!(Coverage::is_own_go_profile(&example().to_go_profile()));
        assert_eq!(example().to_lcov(), format!("TN:raftbox\nSF:/kv/a.go\n{functions}{lines}end_of_record\n"));
        assert_eq!(
            example().to_go_profile(),
            "mode: set\nkv/a.go:1.1,1.5 1 1\nkv/a.go:2.1,2.5 1 0\nkv/a.go:4.1,4.5 1 0\nkv/a.go:5.1,5.5 1 0\n"
        );
    }
}

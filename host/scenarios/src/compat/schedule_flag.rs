//! Drops `--schedule N`, which releases up to 0.1.7 had for Go. It selected the random choices of an earlier release.
//!
//! Kept files and ledgers have the flag in their commands. Cluster files, packs and run files can have it in `flags`.

use crate::Scenario;

/// Each of these words passes the rest of a command to the test program, which can have a flag of the same name.
const ARGUMENT_MARKS: [&str; 3] = ["--", "-args", "--args"];

/// Returns the words of a command without `--schedule N` and `--schedule=N`.
#[must_use]
pub fn without_schedule<S: AsRef<str>>(words: &[S]) -> Vec<String> {
    let is_version = |text: &str| text.parse::<u8>().is_ok();

    let mut others = Vec::new();
    let mut words = words.iter().map(S::as_ref).peekable();
    while let Some(word) = words.next() {
        let is_flag = match word.strip_prefix("--schedule=") {
            Some(value) => is_version(value),
            None => word == "--schedule" && words.next_if(|value| is_version(value)).is_some(),
        };
        if !is_flag {
            others.push(word.to_owned());
        }
        if ARGUMENT_MARKS.contains(&word) {
            others.extend(words.by_ref().map(str::to_owned));
        }
    }
    others
}

impl Scenario {
    /// Drops the flag from the `flags` of all programs.
    pub fn drop_schedule_flags(&mut self) {
        for program in [&mut self.program, &mut self.client, &mut self.setup].into_iter().flatten() {
            program.flags = without_schedule(&program.flags);
            for other in &mut program.other {
                other.flags = without_schedule(&other.flags);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kept::Kept;

    #[test]
    fn only_the_flag_of_raftbox_is_dropped() {
        for (words, expected) in [
            ("./q --schedule 7 -run Pop", "./q -run Pop"),
            ("--schedule=3 -tags=a", "-tags=a"),
            ("--schedule 7 -args --schedule 2", "-args --schedule 2"),
            ("--schedule daily --schedules=3", "--schedule daily --schedules=3"),
        ] {
            assert_eq!(without_schedule(&Vec::from_iter(words.split(' '))).join(" "), expected);
        }
    }

    #[test]
    fn kept_files_and_cluster_files_lose_the_flag() {
        let kept_file = "[kept]\nproperty = 'TestA'\nseeds = 3\ntest = ['go', 'test', './a', '--schedule', '7', '-v']";
        assert_eq!(Kept::read("a", kept_file).unwrap().0.test, ["go", "test", "./a", "-v"]);

        let cluster = |flags: &str| Scenario::read("a", &format!("[program]\ngo = '.'\nflags = [{flags}]"), None);
        assert_eq!(cluster("'--schedule=3', '-tags=a'").unwrap(), cluster("'-tags=a'").unwrap());
    }
}

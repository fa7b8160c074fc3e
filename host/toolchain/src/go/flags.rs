//! Splits the arguments of `go test`: packages, flags for the build, and flags for the test.

use std::path::PathBuf;

/// The flags of the build that take a value.
const BUILD_VALUES: [&str; 15] = [
    "asmflags",
    "buildmode",
    "compiler",
    "gccgoflags",
    "gcflags",
    "installsuffix",
    "ldflags",
    "mod",
    "modfile",
    "p",
    "pgo",
    "pkgdir",
    "tags",
    "toolexec",
    "vet",
];
/// The flags with a value that raftbox handles itself.
const VALUES: [&str; 4] = ["C", "count", "overlay", "timeout"];
/// The flags of the build without a value.
const BUILD_SWITCHES: [&str; 6] = ["a", "buildvcs", "modcacherw", "trimpath", "work", "x"];
/// The flags of the test that take a value.
const TEST_VALUES: [&str; 13] = [
    "bench",
    "benchtime",
    "blockprofilerate",
    "cpu",
    "fuzzminimizetime",
    "fuzztime",
    "list",
    "memprofilerate",
    "mutexprofilefraction",
    "parallel",
    "run",
    "shuffle",
    "skip",
];
/// The flags of the test without a value.
const TEST_SWITCHES: [&str; 5] = ["benchmem", "failfast", "fullpath", "short", "v"];
/// The flags that cannot work here, with the reason.
const REFUSED: [(&str, &str); 19] = [
    ("artifacts", "files that a test writes stay in memory; run `go test -artifacts` for them"),
    ("outputdir", "files that a test writes stay in memory; run `go test` for profiles"),
    ("race", "there is one thread, so data races cannot happen; run `go test -race` for them"),
    ("msan", "it needs cgo"),
    ("asan", "it needs cgo"),
    ("fuzz", "run `go test -fuzz` for it"),
    ("exec", "raftbox runs the test itself"),
    ("json", "use --format json"),
    ("c", "use `go test -c`"),
    ("o", "use `go test -c`"),
    ("cover", "run `go test -cover` for it"),
    ("covermode", "run `go test -cover` for it"),
    ("coverpkg", "run `go test -cover` for it"),
    ("coverprofile", "run `go test -cover` for it"),
    ("cpuprofile", "time is virtual here; run `go test` for profiles"),
    ("memprofile", "run `go test` for profiles"),
    ("blockprofile", "time is virtual here; run `go test` for profiles"),
    ("mutexprofile", "time is virtual here; run `go test` for profiles"),
    ("trace", "time is virtual here; run `go test` for traces"),
];

/// Those among them that are harmless if they are false, and the ways to write that.
const REFUSED_SWITCHES: [&str; 7] = ["artifacts", "asan", "c", "cover", "json", "msan", "race"];
const FALSE: [&str; 6] = ["0", "f", "F", "false", "False", "FALSE"];

/// The arguments of `go test`, split.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    /// The patterns of packages.
    pub packages: Vec<String>,
    /// The folder in which Go runs.
    pub folder: Option<PathBuf>,
    /// The flags for the build.
    pub build: Vec<String>,
    /// An overlay of the user.
    pub overlay: Option<PathBuf>,
    /// The arguments of the test.
    pub test: Vec<String>,
    /// Whether the output of passing tests is wanted.
    pub is_verbose: bool,
    /// All flags as they were given, without the packages and `-count`.
    pub words: Vec<String>,
    /// The number of runs that `-count` asks for.
    pub count: Option<u64>,
    /// Whether benchmarks run.
    pub has_benchmarks: bool,
    /// The version of the schedule for which the program is built, if it is not the newest one.
    pub schedule: Option<u8>,
    /// Whether the program runs in a cluster.
    pub is_for_cluster: bool,
    /// Whether the lab of a course is built without the watcher.
    pub is_unwatched: bool,
    /// The user's choice on taps in Raft libraries. They are on by default.
    pub tap: Option<bool>,
}

/// Returns the name of a flag, and its value.
fn name_of(flag: &str) -> (&str, Option<&str>) {
    let flag = flag.strip_prefix('-').map_or(flag, |flag| flag.strip_prefix('-').unwrap_or(flag));
    let (name, value) = flag.split_once('=').map_or((flag, None), |(name, value)| (name, Some(value)));
    (name.strip_prefix("test.").unwrap_or(name), value)
}

/// Whether Go does not know this flag, so that the test must define it itself.
fn is_own(name: &str) -> bool {
    let known = [&VALUES[..], &BUILD_VALUES, &BUILD_SWITCHES, &TEST_VALUES, &TEST_SWITCHES].concat();
    !known.contains(&name) && REFUSED.iter().all(|(refused, _)| *refused != name)
}

/// Whether a flag is for the build alone.
pub(super) fn is_for_build(flag: &str) -> bool {
    let (name, _) = name_of(flag);
    let is_ours = |names: &[&str]| names.contains(&name);
    !is_ours(&VALUES)
        && !is_ours(&TEST_VALUES)
        && !is_ours(&TEST_SWITCHES)
        && !REFUSED.iter().any(|(refused, _)| *refused == name)
}

impl Flags {
    /// Whether the program is built for schedule 3 or a later one. These are *steady*: printing does not change a run.
    #[must_use]
    pub fn is_steady(&self) -> bool {
        self.schedule.is_none_or(|version| version > 2)
    }

    /// Whether Raft libraries are built with their taps, which need the runtime of schedule 3.
    #[must_use]
    pub fn has_taps(&self) -> bool {
        self.is_steady() && self.tap != Some(false)
    }

    /// Whether the tests overlap and share a process as in `go test`, which begins with schedule 4.
    #[must_use]
    pub fn has_overlap(&self) -> bool {
        self.schedule.is_none_or(|version| version > 3)
    }

    /// Whether the program gets the times and choices of schedule 5. A cluster always does: there, `schedule` selects only Go's library.
    #[must_use]
    pub fn has_schedule_5(&self) -> bool {
        self.is_for_cluster || self.schedule.is_none_or(|version| version > 4)
    }

    /// Whether seed 0 also runs the tests twice in one process.
    #[must_use]
    pub fn repeats(&self) -> bool {
        self.has_schedule_5() && self.count.is_some_and(|count| count > 1)
    }

    /// Splits the arguments of `go test`.
    ///
    /// # Errors
    /// A flag that cannot work here, or that lacks its value.
    pub fn split(args: &[String]) -> Result<Self, String> {
        let mut flags = Self { test: vec!["-test.paniconexit0".to_owned()], ..Self::default() };
        let mut timeout = "-test.timeout=10m0s".to_owned();
        let mut rest = args;
        while let [arg, after @ ..] = rest {
            if !arg.starts_with('-') {
                flags.packages.push(arg.clone());
                rest = after;
                continue;
            }
            let (name, given) = name_of(arg);
            if name == "args" {
                break;
            }
            let has_value = VALUES.iter().chain(&BUILD_VALUES).chain(&TEST_VALUES).any(|one| *one == name);
            let (value, after) = match (given, after) {
                // As in Go, the word after a flag that the test defines is its value, not a package.
                (None, [value, after @ ..]) if is_own(name) && !value.starts_with('-') => {
                    flags.test.extend([arg, value].map(Clone::clone));
                    flags.words.extend([arg, value].map(Clone::clone));
                    rest = after;
                    continue;
                }
                (None, [value, after @ ..]) if has_value => (Some(value.as_str()), after),
                (None, _) if has_value => return Err(format!("-{name} needs a value")),
                _ => (given, after),
            };
            match name {
                "timeout" => timeout = format!("-test.timeout={}", value.unwrap_or_default()),
                _ => flags.take(arg, name, value)?,
            }
            if name != "count" {
                flags.words.extend_from_slice(&rest[..rest.len() - after.len()]);
            }
            rest = after;
        }
        if flags.has_benchmarks && !flags.test.iter().any(|flag| is_counted(flag)) {
            // Go would repeat a benchmark until it has lasted a second, but no time passes while a program works.
            flags.test.push("-test.benchtime=1x".into());
        }
        flags.test.push(timeout);
        flags.words.extend_from_slice(rest);
        flags.test.extend(rest.iter().skip(1).cloned());
        Ok(flags)
    }

    /// Adds a flag to those for the build or for the test.
    fn take(&mut self, arg: &str, name: &str, value: Option<&str>) -> Result<(), String> {
        if REFUSED_SWITCHES.contains(&name) && value.is_some_and(|value| FALSE.contains(&value)) {
            return Ok(());
        }
        if let Some((_, why)) = REFUSED.iter().find(|(refused, _)| *refused == name) {
            return Err(format!("-{name} does not work here: {why}"));
        }
        match (name, value) {
            ("count", Some(count)) => {
                self.count = Some(count.parse().map_err(|_| "-count needs a whole number")?);
            }
            ("C", Some(folder)) => self.folder = Some(folder.into()),
            ("overlay", Some(file)) => self.overlay = Some(file.into()),
            (_, Some(value)) if BUILD_VALUES.contains(&name) => self.build.push(format!("-{name}={value}")),
            _ if BUILD_SWITCHES.contains(&name) => self.build.push(arg.to_owned()),
            ("bench", Some(pattern)) => {
                self.has_benchmarks = true;
                self.test.push(format!("-test.bench={pattern}"));
            }
            (_, Some(value)) if TEST_VALUES.contains(&name) => self.test.push(format!("-test.{name}={value}")),
            _ if TEST_SWITCHES.contains(&name) => {
                let value = value.unwrap_or("true");
                self.is_verbose |= name == "v" && value != "false";
                self.test.push(format!("-test.{name}={value}"));
            }
            // The test defines this flag itself.
            _ => self.test.push(arg.to_owned()),
        }
        Ok(())
    }
}

/// Whether a flag says how often benchmarks run, and not how long.
fn is_counted(flag: &str) -> bool {
    flag.strip_prefix("-test.benchtime=").is_some_and(|value| value.ends_with('x'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: &str) -> Result<Flags, String> {
        Flags::split(&text.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn flags_go_to_the_build_or_to_the_test() {
        let flags = split("-tags synctest ./a -run=TestX -v --count 3 ./b -mine=1 -args -v x").unwrap();
        assert_eq!(flags.packages, ["./a", "./b"]);
        assert_eq!(flags.build, ["-tags=synctest"]);
        let test =
            ["-test.paniconexit0", "-test.run=TestX", "-test.v=true", "-mine=1", "-test.timeout=10m0s", "-v", "x"];
        assert_eq!(flags.test, test);
        assert_eq!((flags.is_verbose, flags.count), (true, Some(3)));
        assert_eq!(flags.words.join(" "), "-tags synctest -run=TestX -v -mine=1 -args -v x");
    }

    #[test]
    fn a_flag_of_the_test_keeps_its_value() {
        let flags = split(". -addr here -debug -v ./b").unwrap();
        assert_eq!([flags.packages.join(" "), flags.words.join(" ")], [". ./b", "-addr here -debug -v"]);
        assert_eq!(flags.test[1..4], ["-addr", "here", "-debug"]);
    }

    #[test]
    fn a_flag_that_cannot_work_is_refused_with_a_reason() {
        assert!(split("-race ./...").unwrap_err().contains("go test -race"));
        assert_eq!(split("-run").unwrap_err(), "-run needs a value");
        assert!(split("-race=true").is_err() && split("-o=false").is_err());
        let flags = split("-race=false -cover=0 -buildvcs ./sub -buildvcs=auto").unwrap();
        assert_eq!([flags.packages.join(" "), flags.build.join(" ")], ["./sub", "-buildvcs -buildvcs=auto"]);
    }

    #[test]
    fn benchmarks_run_once_unless_the_user_counts() {
        let time = |text: &str| split(text).unwrap().test.into_iter().rfind(|flag| flag.contains("benchtime"));
        assert_eq!(time("-bench ."), Some("-test.benchtime=1x".into()));
        assert_eq!(time("-bench . -benchtime 5s"), Some("-test.benchtime=1x".into()));
        assert_eq!(time("-bench . -benchtime=50x"), Some("-test.benchtime=50x".into()));
        assert_eq!(time("-v"), None);
    }

    #[test]
    fn flags_of_the_build_are_told_from_the_others() {
        let is_build = ["-tags=a", "--mod=vendor", "-short", "-timeout=3s", "-race", "-v"].map(is_for_build);
        assert_eq!(is_build, [true, true, false, false, false, false]);
    }
}

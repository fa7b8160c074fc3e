//! Splits the arguments of `go test` into packages, flags for the build, and arguments for the test binary.
//!
//! Plain `go test` builds a test binary and runs it. raftbox lets Go only build it, and runs it in the simulator, once
//! for each seed. So [`Flags::split`] must sort the arguments as Go does, and give the binary's flags the prefix
//! `test.`:
//!
//! ```text
//! given      -tags slow ./raft -run Vote -count 3 -addr here -args x
//!
//! packages   ./raft
//! build      -tags=slow
//! count      3
//! test       -test.paniconexit0 -test.run=Vote -addr here -test.timeout=10m0s x
//! ```
//!
//! Go does not know `-addr`. The test must define such a custom flag.

use std::path::PathBuf;

/// The flags of the build that take a value.
const BUILD_VALUE_FLAGS: [&str; 15] = [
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
/// The boolean flags of the build.
const BUILD_BOOL_FLAGS: [&str; 6] = ["a", "buildvcs", "modcacherw", "trimpath", "work", "x"];

/// The flags of the test binary that take a value.
const TEST_VALUE_FLAGS: [&str; 13] = [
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
/// The boolean flags of the test binary.
const TEST_BOOL_FLAGS: [&str; 5] = ["benchmem", "failfast", "fullpath", "short", "v"];

/// The flags that raftbox handles itself. Each takes a value.
const INTERCEPTED_FLAGS: [&str; 6] = ["C", "count", "covermode", "coverprofile", "overlay", "timeout"];
/// The flags that change no run, or that raftbox turns into seeds. A command that repeats a seed leaves them out.
const UNREPEATED_FLAGS: [&str; 4] = ["count", "cover", "covermode", "coverprofile"];

/// The flags that cannot work in the simulator, each with the reason.
const REFUSED_FLAGS: [(&str, &str); 16] = [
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
    ("coverpkg", "`--cover FILE` counts the lines of all your packages"),
    ("cpuprofile", "time is virtual here; run `go test` for profiles"),
    ("memprofile", "run `go test` for profiles"),
    ("blockprofile", "time is virtual here; run `go test` for profiles"),
    ("mutexprofile", "time is virtual here; run `go test` for profiles"),
    ("trace", "time is virtual here; run `go test` for traces"),
];
/// The refused flags that are harmless if they are off, as in `-race=false`.
const REFUSED_BOOL_FLAGS: [&str; 6] = ["artifacts", "asan", "c", "json", "msan", "race"];
/// The values that turn a boolean flag off.
const FALSE_SPELLINGS: [&str; 6] = ["0", "f", "F", "false", "False", "FALSE"];

/// The timeout of plain `go test`.
const DEFAULT_TIMEOUT: &str = "10m0s";

/// The options of a Go build. [`Flags::split`] fills in those of `go test`. The caller sets the last five fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    /// The patterns of packages, such as `./...`.
    pub packages: Vec<String>,
    /// The folder in which Go runs, from `-C`.
    pub folder: Option<PathBuf>,
    /// The flags for the build, each as one word.
    pub build: Vec<String>,
    /// The file of the user's `-overlay`, which raftbox merges with its own replacements of source files.
    pub overlay: Option<PathBuf>,
    /// The arguments of the test binary.
    pub test: Vec<String>,
    /// Whether `-v` asks for the output of passing tests.
    pub is_verbose: bool,
    /// The arguments as they were given, without the packages, `-count` and coverage, for the command that reproduces a
    /// run.
    pub words: Vec<String>,
    /// The number of runs that `-count` asks for.
    pub count: Option<u64>,
    /// Whether `-bench` is given.
    pub has_benchmarks: bool,
    /// Whether `-cover`, or a flag that implies it, asks for the lines of the tested packages.
    pub wants_coverage: bool,
    /// The file of `-coverprofile`.
    pub cover_profile: Option<PathBuf>,
    /// Whether the package is an [adapter](crate::adapter), which gets its `main` from raftbox.
    pub is_adapter: bool,
    /// Whether the Raft lab of a university course is built without the hooks that report its RPCs to raftbox.
    pub is_unwatched: bool,
    /// The user's choice on *taps*: code added to Raft libraries, which reports what each node does. The default is on.
    pub tap: Option<bool>,
}

impl Flags {
    /// Splits the arguments of `go test`.
    ///
    /// # Errors
    /// If a flag cannot work in the simulator, or lacks its value, or if `-count` is no number.
    pub fn split(args: &[String]) -> Result<Self, String> {
        // As in plain `go test`, a test that calls `os.Exit(0)` must not pass.
        let mut flags = Self { test: vec!["-test.paniconexit0".to_owned()], ..Self::default() };
        let mut timeout = DEFAULT_TIMEOUT;

        let mut remaining = args;
        while let [arg, following @ ..] = remaining {
            if !arg.starts_with('-') {
                flags.packages.push(arg.clone());
                remaining = following;
                continue;
            }

            let flag = ParsedFlag::parse_first(remaining)?;
            match flag.name {
                "args" => break,
                "timeout" => timeout = flag.value.unwrap_or_default(),
                _ => flags.add_flag(&flag)?,
            }
            if !UNREPEATED_FLAGS.contains(&flag.name) {
                flags.words.extend_from_slice(flag.words);
            }
            remaining = &remaining[flag.words.len()..];
        }

        // Go would repeat a benchmark until it has lasted a second, but no time passes while a program works.
        // The last `-test.benchtime` wins, so this also overrides a duration that the user has given.
        if flags.has_benchmarks && !flags.test.iter().any(|flag| sets_benchmark_iterations(flag)) {
            flags.test.push("-test.benchtime=1x".into());
        }
        flags.test.push(format!("-test.timeout={timeout}"));

        // Everything after `-args` goes to the test binary unchanged.
        if let [_args_flag, test_args @ ..] = remaining {
            flags.words.extend_from_slice(remaining);
            flags.test.extend_from_slice(test_args);
        }
        Ok(flags)
    }

    /// Stores a flag in the field to which it belongs, or refuses it.
    fn add_flag(&mut self, flag: &ParsedFlag<'_>) -> Result<(), String> {
        let ParsedFlag { name, value, words } = *flag;
        let is_off = value.is_some_and(|value| FALSE_SPELLINGS.contains(&value));
        if is_off && REFUSED_BOOL_FLAGS.contains(&name) {
            return Ok(());
        }
        if let Some(reason) = refusal_reason(name) {
            return Err(format!("-{name} does not work here: {reason}"));
        }

        match (name, value) {
            ("count", Some(count)) => self.count = Some(count.parse().map_err(|_| "-count needs a whole number")?),
            ("C", Some(folder)) => self.folder = Some(folder.into()),
            ("overlay", Some(file)) => self.overlay = Some(file.into()),
            ("cover", _) => self.wants_coverage = !is_off,
            ("covermode", Some("set")) => self.wants_coverage = true,
            ("covermode", _) => {
                return Err("-covermode must be `set` here: raftbox notes whether a line ran, not how often".into());
            }
            ("coverprofile", Some(file)) => {
                self.wants_coverage = true;
                self.cover_profile = Some(file.into());
            }

            (_, Some(value)) if BUILD_VALUE_FLAGS.contains(&name) => self.build.push(format!("-{name}={value}")),
            _ if BUILD_BOOL_FLAGS.contains(&name) => self.build.extend_from_slice(words),

            (_, Some(value)) if TEST_VALUE_FLAGS.contains(&name) => {
                self.has_benchmarks |= name == "bench";
                self.test.push(format!("-test.{name}={value}"));
            }
            _ if TEST_BOOL_FLAGS.contains(&name) => {
                let value = value.unwrap_or("true");
                self.is_verbose |= name == "v" && value != "false";
                self.test.push(format!("-test.{name}={value}"));
            }

            // Only custom flags remain.
            _ => self.test.extend_from_slice(words),
        }
        Ok(())
    }

    /// Returns the flags for `go build` and `go list`, which do not know the `-vet` of `go test`.
    pub(super) fn build_flags_without_vet(&self) -> Vec<String> {
        self.build.iter().filter(|flag| !flag.starts_with("-vet=")).cloned().collect()
    }

    /// Whether Raft libraries are built with their taps.
    #[must_use]
    pub fn has_taps(&self) -> bool {
        self.tap != Some(false)
    }

    /// Whether seed 0 also runs the tests twice in one process, as plain `go test -count=2` does.
    #[must_use]
    pub fn repeats_tests(&self) -> bool {
        self.count.is_some_and(|count| count > 1)
    }
}

/// One flag of the command line, with its value.
struct ParsedFlag<'a> {
    name: &'a str,
    value: Option<&'a str>,
    /// The arguments that it consists of: one for `-run=Vote`, two for `-run Vote`.
    words: &'a [String],
}

impl<'a> ParsedFlag<'a> {
    /// Parses the flag with which `args` begins.
    fn parse_first(args: &'a [String]) -> Result<Self, String> {
        let (name, value) = split_name_and_value(&args[0]);

        // As in Go, the word after a custom flag is its value, not a package.
        let has_custom_value = is_custom(name) && args.get(1).is_some_and(|next| !next.starts_with('-'));
        if value.is_none() && (needs_value(name) || has_custom_value) {
            let next_word = args.get(1).ok_or_else(|| format!("-{name} needs a value"))?;
            return Ok(Self { name, value: Some(next_word), words: &args[..2] });
        }
        Ok(Self { name, value, words: &args[..1] })
    }
}

/// Splits a flag at its `=`. The spellings `-run`, `--run` and `-test.run` all have the name `run`.
fn split_name_and_value(flag: &str) -> (&str, Option<&str>) {
    let flag = flag.strip_prefix("--").or(flag.strip_prefix('-')).unwrap_or(flag);
    let flag = flag.strip_prefix("test.").unwrap_or(flag);
    match flag.split_once('=') {
        Some((name, value)) => (name, Some(value)),
        None => (flag, None),
    }
}

fn needs_value(name: &str) -> bool {
    INTERCEPTED_FLAGS.contains(&name) || BUILD_VALUE_FLAGS.contains(&name) || TEST_VALUE_FLAGS.contains(&name)
}

fn refusal_reason(name: &str) -> Option<&'static str> {
    REFUSED_FLAGS.iter().find(|(refused, _)| *refused == name).map(|(_, reason)| *reason)
}

fn is_custom(name: &str) -> bool {
    let is_bool_flag = name == "cover" || BUILD_BOOL_FLAGS.contains(&name) || TEST_BOOL_FLAGS.contains(&name);
    !is_bool_flag && !needs_value(name) && refusal_reason(name).is_none()
}

/// Whether raftbox can leave a flag in `GOFLAGS` to Go's build. That includes each flag that raftbox does not know.
pub(super) fn is_for_build(flag: &str) -> bool {
    let (name, _) = split_name_and_value(flag);
    let is_for_test = TEST_VALUE_FLAGS.contains(&name) || TEST_BOOL_FLAGS.contains(&name);
    !is_for_test && !INTERCEPTED_FLAGS.contains(&name) && refusal_reason(name).is_none()
}

/// Whether a flag says how often benchmarks run (`50x`), and not how long (`5s`).
fn sets_benchmark_iterations(flag: &str) -> bool {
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

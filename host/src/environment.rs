//! The host on which raftbox runs: its terminal, its cache folder and its shell.
//!
//! The command and the library each create one [`Environment`], and pass it to everything that builds or prints. None
//! of it affects a run. In a checkout of raftbox's repository, the command can build its web page.

use crate::Error;
use crate::progress::Wait;
use raftbox_programs::{Compiler, Program};
use raftbox_tools::error::wrong;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

/// Whether running seeds must end now. Only a signal to the command sets it.
pub(crate) static ENDS_SEEDS: AtomicBool = AtomicBool::new(false);

/// The variable that overrides the choice of the compiler for programs.
const COMPILER_VARIABLE: &str = "RAFTBOX_COMPILER";

/// The environment in which the command runs.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    /// The number of columns of the terminal. `None` if the output is not a terminal; then lines can have any length.
    pub width: Option<usize>,
    /// The folder for compiled modules.
    pub cache: Option<PathBuf>,
    /// The checkout that contains the page to serve.
    pub checkout: Option<PathBuf>,
    /// Whether the command may show a progress bar on the error output.
    pub progress: bool,
}

impl Environment {
    /// Returns the terminal and the cache folder of this process, and the checkout in which it was started or built.
    #[must_use]
    pub fn of_this_process() -> Self {
        use etcetera::BaseStrategy as _;
        let width = terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| usize::from(width.0));
        let cache = etcetera::choose_base_strategy().ok().map(|user| user.cache_dir().join("raftbox"));
        let folders = [std::env::current_dir(), std::env::current_exe()];
        let checkout = folders.iter().flatten().find_map(|folder| find_checkout(folder));
        let progress = io::IsTerminal::is_terminal(&io::stderr());
        Self { width, cache, checkout, progress }
    }

    /// Returns the environment of the library, which shows no progress.
    pub(crate) fn of_library() -> Self {
        Self { progress: false, ..Self::of_this_process() }
    }

    /// Returns the folder for builds: the cache, or a temporary folder if there is none.
    pub(crate) fn builds(&self) -> PathBuf {
        self.cache.clone().unwrap_or_else(|| std::env::temp_dir().join("raftbox"))
    }

    /// Shows a phase of the work, such as "explaining seed 7", until the result is dropped.
    pub(crate) fn show_progress(&self, phase: &str) -> Wait {
        if self.progress { Wait::with_spinner(phase) } else { Wait::with_lines(phase) }
    }

    /// Like [`Self::show_progress`], for a build. Its time counts against no budget.
    pub(crate) fn show_build(&self, phase: &str) -> Wait {
        self.show_progress(phase).of_build()
    }

    /// Like [`Self::show_build`], but draws no spinner. This is for cargo, which shows its own on a terminal.
    pub(crate) fn log_progress(&self, phase: &str) -> Wait {
        if self.progress { Wait::without_lines() } else { Wait::with_lines(phase) }.of_build()
    }

    /// Compiles a module to machine code, or loads it from the cache. `name` is its name in messages.
    pub(crate) fn compile(&self, name: &str, module: &[u8]) -> Result<Program, Error> {
        let _progress =
            self.show_build(&format!("compiling {name} to machine code, {} MB", module.len().div_ceil(1_000_000)));
        let cache = self.cache.as_deref();
        let compiler = match &*std::env::var_os(COMPILER_VARIABLE).unwrap_or_default().to_string_lossy() {
            "" => None,
            "optimizing" => Some(Compiler::Optimizing),
            "baseline" => Some(Compiler::Baseline),
            other => return Err(wrong(format!("{COMPILER_VARIABLE} is {other:?}; expected baseline or optimizing"))),
        };

        let compile = |module: &[u8]| match compiler {
            Some(compiler) => Program::with_compiler(module, cache, compiler),
            None => Program::new(module, cache),
        };
        // The "module" of the built-in client is its configuration, which may be followed by a real module.
        let compiled = raftbox_client::load(module, &compile).unwrap_or_else(|| compile(module));
        compiled.map_err(|failure| wrong(format!("{name}: {failure}")))
    }

    /// Does the same for several modules with their names. Equal ones share their machine code, so they do not compete
    /// for the processor's cache, and their instructions count together in the choice of the compiler.
    pub(crate) fn compile_all(&self, named_modules: &[(&str, &[u8])]) -> Result<Vec<Program>, Error> {
        let mut programs = Vec::<Program>::new();
        for (index, (name, module)) in named_modules.iter().enumerate() {
            let program = match named_modules[..index].iter().position(|(_, earlier)| earlier == module) {
                Some(earlier) => programs[earlier].clone(),
                None => self.compile(name, module)?,
            };
            programs.push(program);
        }
        Ok(programs)
    }
}

/// Returns the checkout that contains a folder.
fn find_checkout(folder: &Path) -> Option<PathBuf> {
    folder.ancestors().find(|folder| folder.join("web/bundler/Cargo.toml").is_file()).map(Path::to_owned)
}

/// Returns the environment variables of this process.
pub(crate) fn variables() -> Vec<(String, String)> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.to_string_lossy().into_owned())))
        .collect()
}

/// Returns a word for a shell command, in quotes if it needs them.
pub(crate) fn quoted(word: &str) -> String {
    let quote = |text: &str| {
        shlex::Quoter::new().allow_nul(true).quote(text).expect("only a zero byte cannot be quoted").into_owned()
    };

    // shlex also quotes these three characters, as in `--set nodes=3`. In an argument, they need no quotes.
    let stand_in = word.replace(['=', ',', '%'], "_");
    if quote(&stand_in) == stand_in { word.into() } else { quote(word) }
}

/// Returns words for a shell command, each with a leading space.
pub(crate) fn spaced(words: &[String]) -> String {
    words.iter().map(|word| format!(" {}", quoted(word))).collect()
}

#[cfg(test)]
mod tests {
    use super::Environment;
    use raftbox_programs::{Schedule, Settings};

    #[test]
    fn only_equal_modules_share_their_machine_code() {
        let module = |pages| {
            let start = r#"(func (export "_start") i32.const 1 drop)"#;
            wat::parse_str(format!(r#"(module (memory (export "memory") {pages}) {start})"#)).unwrap()
        };
        let named_modules: [(&str, &[u8]); 3] = [("a", &module(1)), ("b", &module(2)), ("c", &module(1))];
        let programs = Environment::default().compile_all(&named_modules).unwrap();

        programs[0].run(&Settings::new("a".into()), 0, Schedule::USUAL).unwrap();
        let has_run = Vec::from_iter(programs.iter().map(|program| program.usage().unwrap().instructions > 0));
        assert_eq!(has_run, [true, false, true]);
    }

    #[test]
    fn words_are_quoted_for_shells() {
        let words = ["a.run", "loss=1%,2%", "a={b,c}", "^TestPop$", "it's", ""];
        assert_eq!(words.map(super::quoted), ["a.run", "loss=1%,2%", "'a={b,c}'", "'^TestPop$'", "\"it's\"", "''"]);
    }
}

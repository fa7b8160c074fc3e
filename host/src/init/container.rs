//! Works out how a service of a compose file starts its program, for `raftbox init`.
//!
//! The result is a [`Launch`]: the arguments, variables and files that the container would have. A service overrides
//! its image, as in Docker. If the command is a shell script, its last command is the program:
//!
//! ```text
//! command:  sh -c 'sleep 2 && mkdir -p /data && exec kv -id $HOSTNAME'     on the host n1
//! launch:   start = 2 s,  folders = [/data],  args = [-id, n1]              of the program kv
//! ```
//!
//! Each thing that raftbox does not understand, such as another command in that script, becomes a [`Question`].

use super::compose::Service;
use super::dockerfile::Image;
use super::ignored_files::Withheld;
use super::launch::Launch;
use super::project_files::base_name;
use super::question::Question;
use super::{secrets, shell, toml_syntax};
use crate::private_files::is_private;
use raftbox_event::units::Span;
use std::path::{Component, Path};

/// The variables of an image that describe its system or its compiler, and not the server.
const SYSTEM_VARIABLES: [&str; 10] = [
    "CARGO_HOME",
    "CGO_ENABLED",
    "DEBIAN_FRONTEND",
    "GO111MODULE",
    "GOARCH",
    "GOFLAGS",
    "GOOS",
    "GOPATH",
    "GOPROXY",
    "PATH",
];

/// A service with its image.
#[derive(Clone, Debug)]
pub(super) struct Container {
    pub(super) service: Service,
    pub(super) image: Image,
    /// The name of its executable, if that is known.
    pub(super) program: Option<String>,
    pub(super) launch: Launch,
    pub(super) questions: Vec<Question>,
}

impl Container {
    /// `programs` are the names of the project's executables.
    pub(super) fn new(service: Service, image: Option<Image>, programs: &[String]) -> Self {
        let launch = Launch { restarts: service.restarts, ..Launch::default() };
        let has_image = image.is_some();
        let mut container =
            Self { service, image: image.unwrap_or_default(), program: None, launch, questions: Vec::new() };

        // The variables come first, because a script can use them.
        container.launch.env.clone_from(&container.image.env);
        container.launch.env.retain(|name, _| !SYSTEM_VARIABLES.contains(&name.as_str()));
        container.launch.env.extend(container.service.env.clone());

        let words = container.command_line();
        container.find_program(&words, programs, has_image);
        if !has_image && container.service.entrypoint.is_none() {
            container.ask("raftbox has found no Dockerfile. Add the arguments and files that the image has.");
        }
        container.add_files(programs);
        container.hide_secrets();
        container.ask_for_variables();
        container
    }

    fn ask(&mut self, text: impl Into<String>) {
        self.questions.push(Question::new(text));
    }

    fn ask_with_example(&mut self, text: impl Into<String>, example: impl Into<String>) {
        self.questions.push(Question::with_example(text, example));
    }

    /// Returns the words that start the program, without a shell around them.
    fn command_line(&mut self) -> Vec<String> {
        // A new entry point also cancels the command of the image.
        let Self { service, image, .. } = self;
        let entrypoint = service.entrypoint.as_ref().unwrap_or(&image.entrypoint);
        let command: &[String] = match (&service.command, &service.entrypoint) {
            (Some(command), _) => command,
            (None, Some(_)) => &[],
            (None, None) => &image.command,
        };
        let words = [entrypoint, command].concat();

        match &words[..] {
            [shell, flag, script, ..] if is_shell(shell) && flag.starts_with('-') && flag.ends_with('c') => {
                self.read_script(script)
            }
            _ => words,
        }
    }

    /// Notes the effects of the first commands of a script, and returns its last one.
    fn read_script(&mut self, script: &str) -> Vec<String> {
        let host_name = self.service.host_names.first().cloned();
        let lookup = |name: &str| match self.launch.env.get(name) {
            Some(value) => Some(value.clone()),
            None if name == "HOSTNAME" => host_name.clone(),
            None => None,
        };
        let script = shell::expand(script, &lookup).replace("$(hostname)", host_name.as_deref().unwrap_or_default());
        let mut commands = shell::commands(&script).unwrap_or_default();
        let last = commands.pop().unwrap_or_default();

        let has_substitution = script.contains("$(") || script.contains('`');
        let mut is_understood = !last.is_empty() && !has_substitution;
        for command in &commands {
            is_understood &= self.apply_command(&Vec::from_iter(command.iter().map(String::as_str)));
        }
        if !is_understood {
            self.ask(
                "The containers start through a script. raftbox has taken only its last command, so check `args`.",
            );
        }

        // The last command can look like `A=1 B=2 exec kv -v`.
        let assignments = Vec::from_iter(last.iter().map_while(|word| shell::assignment(word)));
        self.launch.env.extend(assignments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        last.iter().skip(assignments.len()).skip_while(|word| *word == "exec").cloned().collect()
    }

    /// Applies a command that comes before the program to the launch. Returns whether raftbox understands it.
    fn apply_command(&mut self, words: &[&str]) -> bool {
        match words {
            ["sleep", time] if let Ok(Span(pause)) = format!("{}s", time.trim_end_matches('s')).parse() => {
                self.launch.start = self.launch.start.saturating_add(pause);
            }
            ["mkdir", args @ ..] if args.iter().all(|arg| arg.starts_with(['-', '/'])) => {
                let folders = args.iter().filter(|arg| arg.starts_with('/'));
                self.launch.folders.extend(folders.map(|folder| (*folder).to_owned()));
            }
            ["echo" | "set", ..] => {}
            _ => return false,
        }
        true
    }

    /// Splits a command line into the program and its arguments.
    ///
    /// ```text
    /// words                       program   arguments
    /// /bin/kv -a                  kv        -a
    /// go run ./cmd/kv -a          kv        -a
    /// cargo run --bin kv -- -a    kv        -a
    /// tini -- kv -a               kv        -a
    /// /start.sh -a                unknown   -a, and a question
    /// ```
    fn find_program(&mut self, words: &[String], programs: &[String], has_image: bool) {
        let names = Vec::from_iter(words.iter().map(|word| base_name(word)));
        let built = self.image.builds.iter().filter_map(|build| build.name.as_ref());
        let known = Vec::from_iter(programs.iter().chain(built).cloned());
        let is_known = |name: &&str| known.iter().any(|known| known == *name);

        // A wrapper such as tini has the real command after `--`, and `cargo run` has the arguments there.
        let after_dashes = words.iter().position(|word| word == "--").map_or(words.len(), |index| index + 1);
        let (program, first_arg) = match names[..] {
            [first, ..] if is_known(&first) => (Some(first), 1),
            ["go", "run", package, ..] => (Some(package), 3),
            ["cargo", "run", ..] => (names[..after_dashes].iter().copied().find(is_known), after_dashes),
            _ if names.get(after_dashes).is_some_and(is_known) => (Some(names[after_dashes]), after_dashes + 1),
            [first, ..] if first.ends_with(".sh") || is_shell(first) => {
                // This is `start.sh ...` or `sh start.sh ...`.
                let script_index = usize::from(is_shell(first) && words.len() > 1);
                let script = &words[script_index];
                self.ask(format!(
                    "The containers start through {script}, which raftbox does not run. \
                     Add the arguments that it passes."
                ));
                match names.get(script_index + 1) {
                    Some(name) if is_known(name) => (Some(*name), script_index + 2),
                    _ => (None, script_index + 1),
                }
            }
            // Otherwise the first word is the program. Without a Dockerfile it must look like a path: the entry point
            // is unknown then, and the words could be its arguments.
            [first, ..] if !words[0].starts_with('-') && (has_image || words[0].contains('/')) => (Some(first), 1),
            _ => (None, 0),
        };
        self.program = program.map(str::to_owned);
        self.launch.args = words[first_arg..].to_vec();
    }

    /// Adds the files that the image copies, and then the service's mounts, which hide those below them.
    fn add_files(&mut self, programs: &[String]) {
        let Self { service, image, launch, .. } = self;

        // The image's copies of executables and scripts are of no use here.
        let is_data = |source: &Path| {
            let name = source.file_name().unwrap_or_default().to_string_lossy();
            source.is_dir() || !(name.ends_with(".sh") || programs.contains(&name.into_owned()))
        };
        let copies = image.files.iter().filter(|(target, source)| is_data(source) && *target != "/");
        launch.files.extend(copies.map(|(target, source)| (target.clone(), source.to_string_lossy().into_owned())));
        launch.folders.extend(image.folders.iter().cloned());

        let mut mounts_outside_project = Vec::new();
        let mut writable_mounts = Vec::new();
        for (target, source) in &service.mounts {
            launch.files.retain(|path, _| !Path::new(path).starts_with(target));
            match source {
                Some(source) if !is_in_project(source) => mounts_outside_project.push(target.clone()),
                Some(source) if source.exists() => {
                    launch.files.insert(target.clone(), source.to_string_lossy().into_owned());
                    if source.is_dir() && !service.read_only_mounts.contains(target) {
                        writable_mounts.push(target.clone());
                    }
                }
                // Docker creates a missing source as an empty folder.
                _ => launch.folders.push(target.clone()),
            }
        }

        // A relative path needs the container's working folder. Otherwise the program starts in its package.
        let working_folder = service.working_folder.as_deref().or(image.working_folder.as_deref()).unwrap_or("/");
        let needs_working_folder = match working_folder {
            "/" => launch.files.keys().any(|path| !path.starts_with("/etc/")),
            _ => launch.files.keys().chain(&launch.folders).any(|path| Path::new(path).starts_with(working_folder)),
        };
        if needs_working_folder {
            launch.env.insert("PWD".into(), working_folder.into());
        }

        self.ask_for_private_files();
        let launch = &mut self.launch;
        writable_mounts.retain(|target| launch.files.contains_key(target));
        launch.folders.retain(|folder| !launch.files.contains_key(folder) && !folder.contains('$'));
        launch.folders.sort();
        launch.folders.dedup();

        for target in writable_mounts {
            let advice = "If that has the data of an earlier run, list the path in `folders` instead of `files`.";
            self.ask(format!("The servers start with a copy of your folder in {target}. {advice}"));
        }
        for target in mounts_outside_project {
            let example = format!("files.{} = \"path/in/project\"", toml_syntax::key(&target));
            self.ask_with_example(
                format!(
                    "The containers mount {target} from outside the project. Give it a source if the server needs it."
                ),
                example,
            );
        }
    }

    /// Turns each hidden or ignored source in `files` into a question, because packs and run files would contain it.
    fn ask_for_private_files(&mut self) {
        let project = Path::new(".");
        for (target, source) in std::mem::take(&mut self.launch.files) {
            let path = project.join(&source);
            let reason = match is_private(project, &path) {
                Ok(false) => {
                    self.launch.files.insert(target, source);
                    continue;
                }
                Ok(true) => "is hidden or ignored".to_owned(),
                Err(error) => format!("may be ignored ({error})"),
            };
            self.ask_with_example(
                format!(
                    "{source} {reason}, so the servers do not get it. With this line, packs and run files have it."
                ),
                format!("files.{} = {}", toml_syntax::key(&target), toml_syntax::quoted(&source)),
            );
            if path.is_dir() {
                self.launch.folders.push(target);
            }
        }
    }

    /// Replaces each password in the variables and the arguments, and asks for the secrets that are files.
    fn hide_secrets(&mut self) {
        for name in secrets::hide(&mut self.launch) {
            self.ask(format!(
                "{name} looks like a secret, so it has another value here. Check that the server accepts it."
            ));
        }
        for name in self.service.secrets.clone() {
            let example = format!("files.{} = \"testdata/secret\"", toml_syntax::key(&format!("/run/secrets/{name}")));
            self.ask_with_example(
                format!("raftbox does not copy the secret {name}. Give the servers a file for tests."),
                example,
            );
        }
    }

    /// Asks for the values that come from an ignored file, from `.env` or from the user's shell.
    fn ask_for_variables(&mut self) {
        let withheld = self.image.withheld.iter().chain(&self.service.withheld);
        self.questions.extend(withheld.flat_map(Withheld::questions));

        for file in self.service.env_files.clone() {
            self.ask_with_example(
                format!("raftbox does not read {file}. Add the variables from it that the server needs."),
                "env.NAME = \"value\"",
            );
        }

        let env = std::mem::take(&mut self.launch.env);
        for (name, value) in env {
            let Some(variable) = shell::unknown_variables(&value).next() else {
                self.launch.env.insert(name, value);
                continue;
            };
            let example = format!("env.{} = \"value\"", toml_syntax::key(&name));
            self.ask_with_example(
                format!("{variable} comes from .env or your shell. Write a value for tests."),
                example,
            );
        }

        let unknown =
            Vec::from_iter(self.launch.args.iter().flat_map(|word| shell::unknown_variables(word)).map(str::to_owned));
        for variable in unknown {
            self.ask(format!("{variable} comes from .env or your shell. In `args`, replace it by a value for tests."));
        }
    }
}

fn is_shell(program: &str) -> bool {
    matches!(base_name(program), "sh" | "ash" | "bash" | "dash")
}

/// Whether a path is relative, and has no `..`, `~` or variable.
fn is_in_project(path: &Path) -> bool {
    let is_plain = |part: Component<'_>| match part {
        Component::Normal(name) => !name.to_string_lossy().contains(['~', '$']),
        other => other == Component::CurDir,
    };
    path.components().all(is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn container(line: &str) -> Container {
        let env = BTreeMap::from([("ID".to_owned(), "7".to_owned())]);
        let service = Service { command: shlex::split(line), env, host_names: vec!["n1".into()], ..Service::default() };
        Container::new(service, Some(Image::default()), &["kv".into()])
    }

    #[test]
    fn a_hidden_source_becomes_a_question() {
        let mut image = Image::default();
        image.files.extend([("/etc/env".into(), ".env".into()), ("/etc/kv".into(), "Cargo.toml".into())]);
        let Container { launch, questions, .. } = Container::new(Service::default(), Some(image), &[]);
        assert_eq!(Vec::from_iter(launch.files.keys()), ["/etc/kv"]);
        assert_eq!(Vec::from_iter(questions.iter().map(|it| &it.example)), ["files.\"/etc/env\" = \".env\""]);
    }

    #[test]
    fn the_program_is_found_behind_shells_and_wrappers() {
        // The last three lines raise a question: about `rm`, about the script, and about the unknown variable.
        for (line, program, args, question_count) in [
            ("/bin/kv -a -- b", Some("kv"), "-a -- b", 0),
            ("./renamed serve", Some("renamed"), "serve", 0),
            ("tini -- kv -a", Some("kv"), "-a", 0),
            ("go run ./cmd/kv -a", Some("kv"), "-a", 0),
            ("cargo run --bin kv -- -a", Some("kv"), "-a", 0),
            ("sh -c 'echo a; A=1 exec kv $ID $HOSTNAME'", Some("kv"), "7 n1", 0),
            ("sh -ec 'rm -r /data && kv -a'", Some("kv"), "-a", 1),
            ("/start.sh -a", None, "-a", 1),
            ("kv --join ${PEER}", Some("kv"), "--join ${PEER}", 1),
        ] {
            let Container { program: found, launch, questions, .. } = container(line);
            assert_eq!(
                (found.as_deref(), &*launch.args.join(" "), questions.len()),
                (program, args, question_count),
                "{line}"
            );
        }

        let launch = container("sh -c 'sleep 2 && mkdir -p /data && kv'").launch;
        assert_eq!((launch.start, launch.folders), (2_000_000, vec!["/data".into()]));
    }
}

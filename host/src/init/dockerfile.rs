//! Reads a Dockerfile for `raftbox init`: the program that it builds, and the command, variables and files of its
//! image.
//!
//! Nothing is run. A [`StageReader`] follows the instructions of each stage, and notes their effects in an [`Image`]:
//!
//! ```text
//! FROM golang AS build
//! COPY . /src                                  files: /src comes from the project's root
//! RUN cd /src && go build -o /kv ./cmd/kv      builds: the package cmd/kv, as the executable kv
//! FROM alpine                                  a new image, which keeps only the list of builds
//! COPY --from=build /src/kv.conf /etc/         files: /etc/kv.conf comes from the project's kv.conf
//! CMD ["/kv", "-v"]                            command
//! ```

use super::ignored_files::{Withheld, is_ignored};
use super::project_files::{base_name, normalize};
use super::shell;
use crate::Error;
use parse_dockerfile::{
    self as parser, Command, Dockerfile, HealthcheckArguments, Instruction, JsonOrStringArray, Stage,
};
use raftbox_scenario::Source;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(super) const USUAL_NAME: &str = "Dockerfile";

/// The key `build` of a service in a compose file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct BuildSettings {
    /// The folder from which the Dockerfile copies.
    pub(super) context: PathBuf,
    pub(super) dockerfile: PathBuf,
    /// The stage that becomes the image, if that is not the last one.
    pub(super) target: Option<String>,
    pub(super) args: BTreeMap<String, String>,
}

/// A command that compiles Go or Rust.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Build {
    pub(super) language: Source,
    /// The folder of the Go package that it names.
    pub(super) folder: Option<PathBuf>,
    /// The executable that it writes, or the crate that it names.
    pub(super) name: Option<String>,
    /// Its tags or features. Other flags suit only the container's platform.
    pub(super) flags: Vec<String>,
}

/// The result of a stage of a Dockerfile.
#[derive(Clone, Debug, Default)]
pub(super) struct Image {
    pub(super) entrypoint: Vec<String>,
    pub(super) command: Vec<String>,
    pub(super) env: BTreeMap<String, String>,
    pub(super) working_folder: Option<String>,
    /// The source in the project of each path that the image has copied.
    pub(super) files: BTreeMap<String, PathBuf>,
    /// Its volumes, and the folders that it creates.
    pub(super) folders: Vec<String>,
    pub(super) ports: Vec<u16>,
    pub(super) health_check: Vec<String>,
    /// The builds of this stage and of all earlier ones.
    pub(super) builds: Vec<Build>,
    /// Its settings, if git ignores its Dockerfile.
    pub(super) withheld: Option<Withheld>,
}

/// Follows the instructions of one stage.
struct StageReader<'a> {
    settings: &'a BuildSettings,
    /// The earlier stages, each with its name.
    earlier: &'a [(String, Image)],
    args: BTreeMap<String, String>,
    image: Image,
}

impl Image {
    /// Reads the Dockerfile in a folder of the project, if there is one. It copies from the project's root.
    pub(super) fn in_folder(folder: &Path) -> Result<Option<Self>, Error> {
        let dockerfile = normalize(&folder.join(USUAL_NAME));
        let settings = BuildSettings { context: ".".into(), dockerfile, ..BuildSettings::default() };
        if settings.dockerfile.is_file() { Self::read(&settings).map(Some) } else { Ok(None) }
    }

    pub(super) fn read(settings: &BuildSettings) -> Result<Self, Error> {
        let text = files::read_text(&settings.dockerfile, "Dockerfile")?;
        let file = &settings.dockerfile;
        let image = Self::parse(&text, settings).map_err(|what| wrong(format!("{}: {what}", file.display())))?;
        Ok(if is_ignored(file)? { image.without_values(file) } else { image })
    }

    /// Keeps only the names of the programs that an ignored Dockerfile builds, and those of its settings.
    fn without_values(self, file: &Path) -> Self {
        let is_set = [
            ("ENTRYPOINT", !self.entrypoint.is_empty()),
            ("CMD", !self.command.is_empty()),
            ("WORKDIR", self.working_folder.is_some()),
            ("COPY", !self.files.is_empty()),
            ("VOLUME", !self.folders.is_empty()),
            ("EXPOSE", !self.ports.is_empty()),
            ("RUN", self.builds.iter().any(|build| !build.flags.is_empty())),
        ];
        let keys = is_set.into_iter().filter(|(_, is_set)| *is_set).map(|(key, _)| key.to_owned()).collect();
        let withheld = Withheld { file: file.display().to_string(), keys, variables: self.env.into_keys().collect() };

        let builds = self.builds.into_iter().map(|build| Build { flags: Vec::new(), ..build }).collect();
        Self { builds, withheld: Some(withheld), ..Self::default() }
    }

    fn parse(text: &str, settings: &BuildSettings) -> Result<Self, String> {
        let text = text.replace("\r\n", "\n");
        let dockerfile: Dockerfile<'_> = parser::parse(&text).map_err(|error| error.to_string())?;

        // An `ARG` before the first stage holds for all stages.
        let mut global = StageReader { settings, earlier: &[], args: BTreeMap::new(), image: Self::default() };
        for arg in dockerfile.global_args() {
            global.declare_args(&arg.arguments.value);
        }

        let mut stages: Vec<(String, Self)> = Vec::new();
        for stage in dockerfile.stages() {
            let name = stage.from.as_.as_ref().map(|(_, name)| name.value.to_lowercase()).unwrap_or_default();
            let reader = StageReader { settings, earlier: &stages, args: global.args.clone(), image: Self::default() };
            let image = reader.read(&stage);
            if settings.target.as_ref().is_some_and(|target| target.to_lowercase() == name) {
                return Ok(image);
            }
            stages.push((name, image));
        }
        match &settings.target {
            Some(target) => Err(format!("there is no stage {target}, which the compose file names")),
            None => Ok(stages.pop().map(|(_, image)| image).unwrap_or_default()),
        }
    }

    /// Returns the absolute form of a path in the image.
    fn absolute(&self, path: &str) -> String {
        let folder = Path::new(self.working_folder.as_deref().unwrap_or("/"));
        normalize(&folder.join(path)).to_string_lossy().into_owned()
    }

    /// Returns the place in the project from which a path in the image was copied.
    fn source_of(&self, path: &str) -> Option<PathBuf> {
        let path = self.absolute(path);

        // In reverse order, a path comes before the folders that contain it.
        for (target, source) in self.files.iter().rev() {
            if let Ok(rest) = Path::new(&path).strip_prefix(target) {
                return Some(normalize(&source.join(rest)));
            }
        }
        None
    }
}

impl StageReader<'_> {
    fn read(mut self, stage: &Stage<'_, '_>) -> Image {
        self.image = self.earlier_stage(&self.expand(&stage.from.image.value)).cloned().unwrap_or_default();
        self.image.builds = self.earlier.last().map(|(_, image)| image.builds.clone()).unwrap_or_default();

        for instruction in stage.instructions {
            match instruction {
                Instruction::Arg(arg) => self.declare_args(&arg.arguments.value),
                Instruction::Env(env) => self.set_variables(&env.arguments.value),
                Instruction::Workdir(folder) => {
                    self.image.working_folder = Some(self.image.absolute(&self.expand(&folder.arguments.value)));
                }
                Instruction::Copy(copy) => self.copy(&copy.options, &copy.src, &copy.dest.value),
                Instruction::Add(add) => self.copy(&add.options, &add.src, &add.dest.value),
                Instruction::Run(run) => self.read_script(run),
                Instruction::Entrypoint(entrypoint) => self.image.entrypoint = words_of(&entrypoint.arguments),
                Instruction::Cmd(command) => self.image.command = words_of(&command.arguments),
                Instruction::Expose(expose) => {
                    for port in &expose.arguments {
                        if let Ok(port) = self.expand(&port.value).trim_end_matches("/tcp").parse() {
                            self.image.ports.push(port);
                        }
                    }
                }
                Instruction::Volume(volume) => {
                    let paths = match &volume.arguments {
                        JsonOrStringArray::Json(paths) => &paths.value,
                        JsonOrStringArray::String(paths) => paths,
                    };
                    let paths = Vec::from_iter(paths.iter().map(|path| self.image.absolute(&self.expand(&path.value))));
                    self.image.folders.extend(paths);
                }
                Instruction::Healthcheck(check) => {
                    if let HealthcheckArguments::Cmd { arguments, .. } = &check.arguments {
                        self.image.health_check = words_of(arguments);
                    }
                }
                _ => {}
            }
        }
        self.image
    }

    /// Returns the stage with a name or a number.
    fn earlier_stage(&self, name: &str) -> Option<&Image> {
        let named = self.earlier.iter().find(|(known, _)| *known == name.to_lowercase());
        named.or_else(|| self.earlier.get(name.parse::<usize>().ok()?)).map(|(_, image)| image)
    }

    /// Replaces the variables in a text. An `ENV` overrides an `ARG`.
    fn expand(&self, text: &str) -> String {
        shell::expand(text, &|name| self.image.env.get(name).or_else(|| self.args.get(name)).cloned())
    }

    /// Reads an `ARG`, such as `A B=2`. A value from the compose file overrides the default.
    fn declare_args(&mut self, text: &str) {
        for word in shlex::split(text).unwrap_or_default() {
            let (name, default) = match word.split_once('=') {
                Some((name, default)) => (name, Some(self.expand(default))),
                None => (word.as_str(), None),
            };
            if let Some(value) = self.settings.args.get(name).cloned().or(default) {
                self.args.insert(name.to_owned(), value);
            }
        }
    }

    /// Reads an `ENV`: `A=1 B=2`, or the old form `A 1`. Its values see only the variables of earlier instructions.
    fn set_variables(&mut self, text: &str) {
        let words = shlex::split(text).unwrap_or_default();
        let mut variables = Vec::new();
        if let Some((name, value)) = words.split_first()
            && !name.contains('=')
        {
            variables.push((name.clone(), self.expand(&value.join(" "))));
        } else {
            for (name, value) in words.iter().filter_map(|word| word.split_once('=')) {
                variables.push((name.to_owned(), self.expand(value)));
            }
        }
        self.image.env.extend(variables);
    }

    /// Reads a `COPY` or an `ADD`. A file from an earlier stage is traced back to the project.
    fn copy(&mut self, options: &[parser::Flag<'_>], sources: &[parser::Source<'_>], destination: &str) {
        let from = options.iter().find(|flag| flag.name.value == "from").and_then(|flag| flag.value.as_ref());
        let destination = self.expand(destination);
        let is_into_folder = destination.ends_with('/') || base_name(&destination) == "." || sources.len() > 1;

        for source in sources {
            let parser::Source::Path(path) = source else { continue };
            let path = self.expand(&path.value);
            let source = match from {
                Some(stage) => self.earlier_stage(&stage.value).and_then(|image| image.source_of(&format!("/{path}"))),
                None => Some(normalize(&self.settings.context.join(path.trim_start_matches('/')))),
            };

            // The result of a build does not exist in the project.
            let Some(source) = source.filter(|source| source.exists()) else { continue };
            let target = if is_into_folder && source.is_file() {
                format!("{destination}/{}", base_name(&path))
            } else {
                destination.clone()
            };
            self.image.files.insert(self.image.absolute(&target), source);
        }
    }

    /// Looks for builds and new folders in an instruction `RUN`.
    fn read_script(&mut self, run: &parser::RunInstruction<'_>) {
        let mut script = match &run.arguments {
            Command::Shell(script) => script.value.to_owned(),
            other => shlex::try_join(words_of(other).iter().map(String::as_str)).unwrap_or_default(),
        };
        for document in &run.here_docs {
            script += &format!("\n{}", document.value);
        }

        let mut folder = ".".to_owned();
        for command in shell::commands(&self.expand(&script)).unwrap_or_default() {
            let words =
                Vec::from_iter(command.iter().map(String::as_str).skip_while(|word| shell::assignment(word).is_some()));
            match words[..] {
                ["cd", path] => folder = Path::new(&folder).join(path).to_string_lossy().into_owned(),
                ["mkdir", ref arguments @ ..] => {
                    for path in arguments.iter().filter(|argument| !argument.starts_with('-')) {
                        let new_folder = self.image.absolute(&Path::new(&folder).join(path).to_string_lossy());
                        self.image.folders.push(new_folder);
                    }
                }
                ["go", "build" | "install", ref arguments @ ..] => {
                    self.image.builds.push(self.go_build(arguments, &folder));
                }
                ["cargo", "build" | "install" | "zigbuild", ref arguments @ ..] => {
                    self.image.builds.push(cargo_build(arguments));
                }
                _ => {}
            }
        }
    }

    /// Reads the arguments of `go build`. `folder` is the working folder of that command.
    fn go_build(&self, arguments: &[&str], folder: &str) -> Build {
        // Go takes its flags first, and then the package or its files. The value of a flag follows that flag.
        let takes_value = |word: &&str| word.starts_with('-') && !word.contains('=') && !GO_SWITCHES.contains(word);
        let package = match arguments {
            [.., flag, _] if takes_value(flag) => ".",
            [.., last] if !last.starts_with('-') => last,
            _ => ".",
        };
        let mut path = Path::new(folder).join(package);
        if package.ends_with(".go") {
            path.pop();
        }

        let path = path.to_string_lossy();
        let source = self.image.source_of(&path).unwrap_or_else(|| normalize(&self.settings.context.join(&*path)));
        let builds_all_packages = package.ends_with("...");
        let output_file = value_of(arguments, &["-o"]).filter(|output| !output.ends_with('/'));
        let tags_flag = value_of(arguments, &["-tags", "--tags"]).map(|tags| format!("-tags={tags}"));
        Build {
            language: Source::Go,
            folder: if builds_all_packages { None } else { Some(source) },
            name: output_file.map(|file| base_name(file).to_owned()),
            flags: Vec::from_iter(tags_flag),
        }
    }
}

/// The flags of `go build` without a value.
const GO_SWITCHES: [&str; 8] = ["-a", "-asan", "-buildvcs", "-cover", "-race", "-trimpath", "-v", "-x"];

/// Reads the arguments of `cargo build`.
fn cargo_build(arguments: &[&str]) -> Build {
    let switches = arguments.iter().filter(|word| matches!(**word, "--no-default-features" | "--all-features"));
    let features = value_of(arguments, &["--features", "-F"]).map(|features| format!("--features={features}"));
    let name = value_of(arguments, &["--bin", "--example"]).or_else(|| value_of(arguments, &["--package", "-p"]));
    Build {
        language: Source::Rust,
        folder: None,
        name: name.map(str::to_owned),
        flags: switches.map(|word| (*word).to_owned()).chain(features).collect(),
    }
}

/// Returns the value of the first of these flags, from `FLAG VALUE` or `FLAG=VALUE`.
fn value_of<'a>(arguments: &[&'a str], flags: &[&str]) -> Option<&'a str> {
    for (index, word) in arguments.iter().enumerate() {
        match word.split_once('=') {
            Some((flag, value)) if flags.contains(&flag) => return Some(value),
            None if flags.contains(word) => return arguments.get(index + 1).copied(),
            _ => {}
        }
    }
    None
}

/// Returns the words of a command as Docker starts it.
fn words_of(command: &Command<'_>) -> Vec<String> {
    match command {
        Command::Exec(words) => words.value.iter().map(|word| word.value.to_string()).collect(),
        Command::Shell(script) => vec!["/bin/sh".into(), "-c".into(), script.value.into()],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Image {
        Image::parse(text, &BuildSettings { context: ".".into(), ..BuildSettings::default() }).unwrap()
    }

    #[test]
    fn the_last_stage_has_the_builds_of_all_and_only_its_own_settings() {
        let image = parse(
            "ARG TAGS=a\nFROM golang AS build\nENV CGO_ENABLED 0\nWORKDIR /src\nCOPY . .\n\
             RUN cd cmd && GOOS=linux go build -tags $TAGS \\\n -ldflags '-s -w' -o /out/app kv/main.go\n\
             FROM alpine\nWORKDIR /app\nENV DATA=/data\nENV LOG=\"$DATA/a b\"\nCOPY --from=build /out/app .\n\
             COPY --from=build /src/Cargo.toml conf/\nRUN mkdir -p $DATA\nEXPOSE 80/tcp 53/udp\nCMD ./app -v\n",
        );

        let build = Build {
            language: Source::Go,
            folder: Some("cmd/kv".into()),
            name: Some("app".into()),
            flags: vec!["-tags=a".into()],
        };
        assert_eq!(image.builds, [build]);
        assert_eq!(Vec::from_iter(image.env.values()), ["/data", "/data/a b"]);
        assert_eq!(image.files, BTreeMap::from([("/app/conf/Cargo.toml".into(), "Cargo.toml".into())]));
        assert_eq!((image.folders, image.ports), (vec!["/data".into()], vec![80]));
        assert_eq!(image.command, ["/bin/sh", "-c", "./app -v"]);
    }

    #[test]
    fn a_build_names_its_package_or_builds_all() {
        for (command, folder, name, flags) in [
            ("go build -o kv", Some("."), Some("kv"), ""),
            ("go build -v ./cmd/kv", Some("cmd/kv"), None, ""),
            ("go install ./...", None, None, ""),
            (
                "cargo build --release -p store --bin kv --no-default-features -F a,b",
                None,
                Some("kv"),
                "--no-default-features --features=a,b",
            ),
        ] {
            let build = parse(&format!("FROM a\nRUN {command}")).builds.remove(0);
            assert_eq!(
                (build.folder, build.name.as_deref(), &*build.flags.join(" ")),
                (folder.map(PathBuf::from), name, flags)
            );
        }
    }
}

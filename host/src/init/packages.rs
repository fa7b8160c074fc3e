//! Finds the programs of a Go or Rust project, and chooses the one that is its server, for `raftbox init`.
//!
//! Go and cargo list the packages. Neither command builds anything, or changes a file of the project.
//!
//! The best evidence for a server is that the project's containers run it. The next best is that it uses a Raft
//! library. If several programs remain, their names decide, and the user is asked to check.

use super::build_command::Build;
use super::grpc::{self, GrpcApi};
use super::project_files::{base_name, find_files, normalize};
use super::stores;
use crate::Error;
use crate::paths::folder_of;
use raftbox_scenario::Source;
use raftbox_tools::error::wrong;
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A program of the project.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Package {
    pub(crate) language: Source,
    /// Its folder, relative to the current one.
    pub(crate) folder: PathBuf,
    /// The name of its executable.
    pub(crate) name: String,
    /// The flags with which its compiler builds only this program.
    pub(crate) flags: Vec<String>,
    /// The Raft libraries that it links, or else a part of the project. Only a run shows which of several it uses.
    pub(crate) libraries: Vec<String>,
    /// Its own gRPC service, if clients seem to use that.
    pub(super) grpc_api: Option<GrpcApi>,
    /// The name of its storage library, if that cannot notice damaged data.
    pub(super) store_without_checksums: Option<&'static str>,
}

/// The program that is taken for the server.
pub(crate) struct Choice {
    pub(crate) package: Package,
    /// The other programs that could be the server, if the choice is a guess.
    pub(crate) alternatives: Vec<Package>,
    /// The command that builds it for its containers, if that is known.
    pub(super) build: Option<Build>,
}

/// Whether a Go package or a crate is named after Raft. `draft` and `minecraft` are not.
fn is_named_after_raft(name: &str) -> bool {
    let mut words = name.split(|letter: char| !letter.is_ascii_alphanumeric());
    words.any(|word| matches!(word, "raft" | "openraft" | "dragonboat"))
}

/// Returns the Raft libraries among the names of packages, the shortest first.
fn raft_libraries<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut names = Vec::from_iter(names.filter(|name| is_named_after_raft(name)));
    names.sort_by_key(|name| (name.len(), *name));

    // After the first one, a name such as `raft-boltdb` is that of a helper.
    let is_library = |name: &str| matches!(executable_of_go(name), "raft" | "openraft" | "dragonboat");
    let mut libraries: Vec<String> = Vec::new();
    for name in names {
        let is_part = libraries.iter().any(|library| name.starts_with(library.as_str()));
        if libraries.is_empty() || (is_library(name) && !is_part) {
            libraries.push(name.to_owned());
        }
    }
    libraries
}

/// Returns the Raft library that the manifest or the lock file in a folder names. It runs no compiler, so it is quick.
pub(crate) fn required_raft_library(folder: &Path) -> Option<String> {
    let read = |name| fs::read_to_string(folder.join(name)).unwrap_or_default();

    // A requirement of Go is a module's path, followed by its version.
    let go_mod = read("go.mod");
    let modules = go_mod.lines().filter(|line| !line.contains("// indirect")).filter_map(|line| {
        let mut words = line.split_whitespace().skip_while(|word| *word == "require");
        let path = words.next()?;
        let version = words.next()?;
        version.starts_with('v').then_some(path)
    });

    // The lock file lists a workspace's members and their dependencies. Only the dependencies have a `source`.
    let read_table = |name| read(name).parse::<toml::Table>().unwrap_or_default();
    let manifest = read_table("Cargo.toml");
    let lock_file = read_table("Cargo.lock");
    let direct = manifest.get("dependencies").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::keys);
    let locked = lock_file.get("package").and_then(toml::Value::as_array).into_iter().flatten();
    let locked =
        locked.filter(|package| package.get("source").is_some()).filter_map(|package| package.get("name")?.as_str());

    raft_libraries(modules.chain(direct.map(String::as_str)).chain(locked)).into_iter().next()
}

impl Package {
    /// Returns the programs in the current folder and below it.
    ///
    /// It reads each manifest, because even a program with Raft in the folder's own one can be a benchmark.
    pub(super) fn find_all() -> Result<Vec<Self>, Error> {
        let root = std::env::current_dir()?.canonicalize()?;
        let mut packages = Vec::new();
        let mut first_error = None;
        let mut listed_members = BTreeSet::new();
        for manifest in find_files(&|name| matches!(name, "go.mod" | "Cargo.toml")) {
            let listed = if manifest.ends_with("go.mod") {
                list_go(&manifest)
            } else {
                list_rust(&root.join(normalize(&manifest)), &mut listed_members)
            };
            let listed = listed.unwrap_or_else(|error| {
                first_error.get_or_insert(error);
                Vec::new()
            });

            // A workspace can have members outside this folder.
            for package in listed {
                let folder = package.folder.canonicalize()?;
                let Ok(relative) = folder.strip_prefix(&root) else { continue };
                let package = Self { folder: normalize(relative), ..package };
                if !packages.contains(&package) {
                    packages.push(package);
                }
            }
        }

        // A broken manifest matters only if no other one has a program.
        match first_error {
            Some(error) if packages.is_empty() => Err(error),
            _ => Ok(packages),
        }
    }

    /// Whether a command of a Dockerfile builds this program.
    pub(super) fn is_built_by(&self, build: &Build) -> bool {
        if build.language != self.language {
            return false;
        }
        match (&build.folder, self.language) {
            (Some(folder), _) if build.is_recursive => folder == Path::new(".") || self.folder.starts_with(folder),
            // The command can name the package by its import path.
            (Some(folder), Source::Go) => {
                *folder == self.folder || (self.folder != Path::new(".") && folder.ends_with(&self.folder))
            }
            (Some(folder), _) if build.name.is_none() => *folder == self.folder,
            _ => build.name.as_ref().is_some_and(|name| *name == self.name || self.folder.ends_with(name)),
        }
    }

    /// The program with the lowest rank most resembles a server. This only chooses a default, which the file marks.
    fn rank(&self) -> impl Ord + use<> {
        let mentions = |words: &[&str]| words.iter().any(|word| self.name.contains(word));
        (
            self.libraries.is_empty(),
            mentions(&["bench", "cli", "ctl", "example", "test", "tool"]),
            self.flags.iter().any(|flag| flag == "--example"),
            Reverse(mentions(&["server", "node"])),
            self.folder.components().count(),
        )
    }
}

impl Choice {
    /// Chooses among at least one package. `program` is the executable that a container starts, and `builds` are the
    /// commands of its Dockerfile.
    pub(super) fn of(mut packages: Vec<Package>, program: Option<&str>, builds: &[Build]) -> Self {
        let has_program = |name: Option<&str>| name.is_some() && name == program;
        let builds_program = |package: &Package| {
            builds.iter().any(|build| has_program(build.name.as_deref()) && package.is_built_by(build))
        };

        let with_raft = Vec::from_iter(packages.iter().filter(|package| !package.libraries.is_empty()).cloned());

        // Each kind of evidence narrows the choice, unless no package has it.
        let evidence: [&dyn Fn(&Package) -> bool; 4] = [
            &builds_program,
            &|package| has_program(Some(&package.name)),
            &|package| builds.iter().any(|build| package.is_built_by(build)),
            &|package| !package.libraries.is_empty(),
        ];
        for fits in evidence {
            if packages.iter().any(fits) {
                packages.retain(fits);
            }
        }
        packages.sort_by_key(Package::rank);

        // Take the flags of the last command that writes the executable. One that names no program can build them all.
        let mut package = packages.remove(0);
        let builds_all = |build: &Build| {
            let is_whole_project =
                build.folder.as_ref().is_none_or(|it| build.language == Source::Rust && it == Path::new("."));
            build.language == package.language && is_whole_project && build.name.is_none()
        };
        let fitting = builds.iter().filter(|build| package.is_built_by(build) || builds_all(build));
        let build = fitting.max_by_key(|build| has_program(build.name.as_deref().or(Some(&package.name)))).cloned();
        for flag in build.iter().flat_map(|build| &build.flags) {
            if !package.flags.contains(flag) {
                package.flags.push(flag.clone());
            }
        }

        // Containers can also run a proxy or a client of the servers.
        let alternatives = if package.libraries.is_empty() && !with_raft.is_empty() { with_raft } else { packages };
        Self { package, alternatives, build }
    }
}

/// Runs Go or cargo for a manifest, and returns its output.
fn output_of(command: &mut Command, manifest: &Path) -> Result<Vec<u8>, Error> {
    let tool = command.get_program().to_string_lossy().into_owned();
    let output = command.output().map_err(|error| {
        wrong(format!(
            "{}: raftbox needs `{tool}` to read this project, and cannot run it: {error}",
            manifest.display()
        ))
    })?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        return Err(wrong(format!("{}: {tool} cannot list its packages\n{}", manifest.display(), message.trim_end())));
    }
    Ok(output.stdout)
}

/// One package in the output of `go list`.
#[derive(Deserialize, Default)]
#[serde(default, rename_all = "PascalCase")]
struct GoPackage {
    dir: PathBuf,
    import_path: String,
    name: String,
    go_files: Vec<String>,
    imports: Vec<String>,
    deps: Vec<String>,
    module: GoModule,
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "PascalCase")]
struct GoModule {
    path: String,
    dir: PathBuf,
}

/// Returns the main packages of a Go module.
fn list_go(manifest: &Path) -> Result<Vec<Package>, Error> {
    let mut command = Command::new("go");
    let fields = "-json=Dir,ImportPath,Name,GoFiles,Imports,Deps,Module";
    command.args(["list", "-e", fields, "./..."]).current_dir(folder_of(manifest));
    let json = output_of(command.env("GOOS", "linux").env("CGO_ENABLED", "0"), manifest)?;

    let all: Result<Vec<GoPackage>, _> = serde_json::Deserializer::from_slice(&json).into_iter().collect();
    let all = all.map_err(|error| wrong(format!("{}: `go list`: {error}", manifest.display())))?;

    let mut packages = Vec::new();
    for listed in all.iter().filter(|listed| listed.name == "main") {
        // If the module itself is named after Raft, only the rest of a path says something about its own packages.
        let (own, foreign): (Vec<&str>, _) =
            listed.deps.iter().map(String::as_str).partition(|path| Path::new(path).starts_with(&listed.module.path));
        let own = own.into_iter().filter(|path| is_named_after_raft(base_name(path)));
        let libraries = foreign_or_own_libraries(foreign, own.collect());

        let store_without_checksums =
            stores::without_checksums(&Vec::from_iter(listed.deps.iter().map(String::as_str)));
        let name = executable_of_go(&listed.import_path).to_owned();
        packages.push(Package {
            language: Source::Go,
            folder: listed.dir.clone(),
            name,
            flags: Vec::new(),
            libraries,
            grpc_api: grpc_api_of_go(listed, &all),
            store_without_checksums,
        });
    }
    Ok(packages)
}

fn foreign_or_own_libraries(foreign: Vec<&str>, own: Vec<&str>) -> Vec<String> {
    let libraries = raft_libraries(foreign.into_iter());
    if libraries.is_empty() { raft_libraries(own.into_iter()).into_iter().take(1).collect() } else { libraries }
}

/// Looks for a gRPC service in the packages of the module that a program links.
fn grpc_api_of_go(program: &GoPackage, all: &[GoPackage]) -> Option<GrpcApi> {
    let is_linked =
        |other: &&GoPackage| other.import_path == program.import_path || program.deps.contains(&other.import_path);
    let linked = Vec::from_iter(all.iter().filter(is_linked));
    let imports = |package: &GoPackage, path: &str| package.imports.iter().any(|import| import == path);

    // A package `main` cannot be imported.
    let mut services = Vec::new();
    for package in linked.iter().filter(|package| package.name != "main" && imports(package, "google.golang.org/grpc"))
    {
        for file in package.go_files.iter().filter(|file| file.ends_with(".pb.go")) {
            let source = fs::read_to_string(package.dir.join(file)).unwrap_or_default();
            services.extend(grpc::services_in_go(&source, &package.import_path, &package.dir, &package.module.dir));
        }
    }
    grpc::choose(services, linked.iter().any(|package| imports(package, "net/http")))
}

/// Returns the name that Go gives to the executable of a package: the last part of its path, unless that is a version.
fn executable_of_go(import_path: &str) -> &str {
    let is_version = |part: &&str| part.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok());
    import_path.rsplit('/').find(|part| !is_version(part)).unwrap_or(import_path)
}

/// The output of `cargo metadata`.
#[derive(Deserialize)]
struct Workspace {
    packages: Vec<Crate>,
}

#[derive(Deserialize)]
struct Crate {
    name: String,
    manifest_path: PathBuf,
    dependencies: Vec<Dependency>,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    /// The versions that it accepts, such as `^0.14`.
    req: String,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
    #[serde(default, rename = "required-features")]
    required_features: Vec<String>,
}

/// Returns the binaries and examples of a cargo workspace, and adds the manifests of its members to `listed_members`.
/// It returns nothing for one of those manifests, because each would give the whole workspace again.
fn list_rust(manifest: &Path, listed_members: &mut BTreeSet<PathBuf>) -> Result<Vec<Package>, Error> {
    if listed_members.contains(manifest) {
        return Ok(Vec::new());
    }

    // In another folder, rustup does not look for the toolchain that the project pins.
    let mut command = Command::new("cargo");
    command.args(["metadata", "--no-deps", "--format-version=1", "--manifest-path"]).arg(manifest);
    let json = output_of(command.current_dir(std::env::temp_dir()), manifest)?;
    let workspace: Workspace = serde_json::from_slice(&json)
        .map_err(|error| wrong(format!("{}: `cargo metadata`: {error}", manifest.display())))?;

    let mut packages = Vec::new();
    for member in &workspace.packages {
        listed_members.insert(member.manifest_path.clone());

        // A library from outside the workspace is preferred.
        let [foreign, own] = workspace.dependencies_of(member);
        let store_without_checksums = stores::without_checksums(&foreign);
        let grpc_api = workspace.grpc_api(&foreign);
        let libraries = foreign_or_own_libraries(foreign, own);
        let binary_count = member.targets.iter().filter(|target| target.kind == ["bin"]).count();
        for target in &member.targets {
            let mut flags = match target.kind.concat().as_str() {
                "bin" if binary_count == 1 => Vec::new(),
                "bin" => vec!["--bin".to_owned(), target.name.clone()],
                "example" => vec!["--example".to_owned(), target.name.clone()],
                _ => continue,
            };
            if !target.required_features.is_empty() {
                flags.push(format!("--features={}", target.required_features.join(",")));
            }
            let folder = folder_of(&member.manifest_path).to_owned();
            packages.push(Package {
                language: Source::Rust,
                folder,
                name: target.name.clone(),
                flags,
                libraries: libraries.clone(),
                grpc_api: grpc_api.clone(),
                store_without_checksums,
            });
        }
    }
    Ok(packages)
}

impl Workspace {
    /// Looks for a gRPC service in the project's `.proto` files, if tonic is among a member's crates.
    fn grpc_api(&self, used_crates: &[&str]) -> Option<GrpcApi> {
        let mut dependencies = self.packages.iter().flat_map(|member| &member.dependencies);
        let tonic = dependencies.find(|it| it.name == "tonic" && used_crates.contains(&"tonic"))?;
        let mut services = Vec::new();
        for file in find_files(&|name| Path::new(name).extension().is_some_and(|extension| extension == "proto")) {
            services.extend(grpc::services_in_proto(&fs::read_to_string(&file).unwrap_or_default(), &file, &tonic.req));
        }
        let http_servers = ["actix-web", "axum", "hyper", "poem", "rocket", "salvo", "tide", "warp"];
        grpc::choose(services, http_servers.iter().any(|name| used_crates.contains(name)))
    }

    /// Returns the crates that a member uses, also through other members: those from outside, and those members.
    fn dependencies_of<'a>(&'a self, member: &'a Crate) -> [Vec<&'a str>; 2] {
        // Search the members breadth first.
        let mut used_members = vec![member];
        let mut foreign = Vec::new();
        let mut next = 0;
        while let Some(user) = used_members.get(next).copied() {
            for dependency in &user.dependencies {
                match self.packages.iter().find(|other| other.name == dependency.name) {
                    Some(other) if used_members.iter().all(|used| used.name != other.name) => used_members.push(other),
                    Some(_) => {}
                    None => foreign.push(dependency.name.as_str()),
                }
            }
            next += 1;
        }
        [foreign, used_members[1..].iter().map(|used| used.name.as_str()).collect()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn library_in(name: &str, text: &str) -> Option<String> {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(name), text).unwrap();
        required_raft_library(folder.path())
    }

    #[test]
    fn only_a_library_of_raft_counts() {
        let go_mod = "module a/raft\nrequire (\n\tgithub.com/hashicorp/raft-boltdb/v2 v2.3.0\n\tgithub.com/hashicorp/raft v1.7.3\n)\n";
        assert_eq!(library_in("go.mod", go_mod).unwrap(), "github.com/hashicorp/raft");
        assert_eq!(
            library_in("go.mod", "module a/raft\nrequire a/draft v1.0.0\nrequire b/raft v1.0.0 // indirect\n"),
            None
        );
        assert_eq!(library_in("Cargo.toml", "[dependencies]\nopenraft = '0.9'").unwrap(), "openraft");
        assert_eq!(library_in("Cargo.lock", "[[package]]\nname = 'my-raft'"), None);
    }

    #[test]
    fn a_program_can_link_several_libraries() {
        let (etcd, hashicorp) = ("go.etcd.io/raft/v3", "github.com/hashicorp/raft");
        let names = [hashicorp, "github.com/hashicorp/raft-boltdb/v2", "go.etcd.io/raft/v3/raftpb", etcd];
        assert_eq!(raft_libraries(names.into_iter()), [etcd, hashicorp]);
    }

    #[test]
    fn a_dockerfile_decides_and_a_guess_has_alternatives() {
        let package = |name: &str| Package {
            language: Source::Go,
            folder: Path::new("cmd").join(name),
            name: name.into(),
            flags: Vec::new(),
            libraries: vec!["raft".into()],
            grpc_api: None,
            store_without_checksums: None,
        };
        let packages = || vec![package("kvctl"), package("kv")];

        let guess = Choice::of(packages(), None, &[]);
        assert_eq!((guess.package, guess.alternatives), (package("kv"), vec![package("kvctl")]));

        let proxy = Package { libraries: Vec::new(), ..package("proxy") };
        assert_eq!(Choice::of(vec![proxy, package("kv")], Some("proxy"), &[]).alternatives, [package("kv")]);

        let flags = vec!["-tags=a".to_owned()];
        let build = Build {
            language: Source::Go,
            folder: Some("cmd/kvctl".into()),
            is_recursive: false,
            name: Some("app".into()),
            flags: flags.clone(),
            lost_settings: Vec::new(),
        };
        let known = Choice::of(packages(), Some("app"), &[build]);
        assert_eq!((known.package, known.alternatives), (Package { flags, ..package("kvctl") }, Vec::new()));
    }
}

//! Decides which environment variables a simulated program gets, and under which path it sees its sources.
//!
//! Both are in the program's memory, so they can change a run even if the program never uses them. A seed should give
//! the same run in any shell and any folder. So a test gets only the variables whose names occur in its WebAssembly
//! module, and the programs of a cluster see their sources in `/src`.

use memchr::memmem;
use raftbox_programs::Settings;
use std::path::{Path, PathBuf};

/// The variable with the file to which Antithesis' SDK writes.
pub(crate) const ASSERTIONS: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// The variables that describe the user's session, and not the input of a program. Runs must not depend on them.
const SESSION_VARIABLES: [&str; 15] = [
    "COLUMNS", "DISPLAY", "GODEBUG", "HOME", "HOSTNAME", "LANG", "LINES", "LOGNAME", "PATH", "PWD", "SHELL", "TERM",
    "TMPDIR", "USER", "ZONEINFO",
];
/// The variables that name the folder of the package.
const FOLDER_VARIABLES: [&str; 2] = ["PWD", "CARGO_MANIFEST_DIR"];
/// The folder in which the programs of a cluster see their sources.
const SOURCES_PATH: &str = "/src";
/// A block of this size stays in the processor's cache while all names are searched in it.
const BLOCK_BYTES: usize = 512 << 10;

/// Gives a program the variables of `environment` whose names occur in the bytes of its module, because it may read
/// them. So the rest of the user's environment does not change a run.
pub fn pass_on(settings: &mut Settings, environment: &[(String, String)], module: &[u8]) {
    let mut unseen: Vec<&(String, String)> =
        environment.iter().filter(|(name, _)| name.len() > 1 && !SESSION_VARIABLES.contains(&name.as_str())).collect();

    // A name can cross the end of a block, so each search reads a little further.
    let mut wanted = Vec::new();
    for start in (0..module.len()).step_by(BLOCK_BYTES) {
        wanted.extend(unseen.extract_if(.., |(name, _)| {
            let end = module.len().min(start + BLOCK_BYTES + name.len());
            memmem::find(&module[start..end], name.as_bytes()).is_some()
        }));
    }

    wanted.sort();
    for (name, value) in wanted {
        settings.environment.retain(|(existing, _)| existing != name);
        settings.environment.push((name.clone(), value.clone()));
    }
}

/// Lets a program with the SDK of Antithesis print its assertions.
pub fn ask_for_assertions(settings: &mut Settings, module: &[u8]) {
    if memmem::find(module, ASSERTIONS.as_bytes()).is_some() {
        settings.environment.push((ASSERTIONS.into(), "/dev/stdout".into()));
    }
}

/// Returns the names of the variables that the program got from this environment.
pub fn passed_on<'a>(settings: &'a Settings, environment: &'a [(String, String)]) -> impl Iterator<Item = &'a str> {
    // raftbox adds a setting of its own to the user's `GODEBUG`.
    let has_debug = settings.environment.iter().any(|(name, _)| name == "GODEBUG");
    let is_passed = move |variable: &&(String, String)| match variable.0.as_str() {
        "GODEBUG" => has_debug,
        name => !SESSION_VARIABLES.contains(&name) && settings.environment.contains(variable),
    };
    environment.iter().filter(is_passed).map(|(name, _)| name.as_str())
}

/// Removes the values that a test has inherited from `shell`, so that a pack can store its settings.
///
/// Each variable keeps its place, and the part that raftbox has appended to the user's value.
pub fn remove_inherited_values(settings: &mut Settings, shell: &[(String, String)]) {
    for (name, value) in settings.environment.iter_mut().filter(|(name, _)| settings.inherited.contains(name)) {
        let appended = value.strip_prefix(value_in(shell, name).unwrap_or_default());
        *value = appended.unwrap_or_default().to_owned();
    }
}

/// Gives a test from a pack the values that it inherits from this `shell`. A variable that the shell lacks is unset.
pub fn restore_inherited_values(settings: &mut Settings, shell: &[(String, String)]) {
    for name in &settings.inherited {
        let index = settings.environment.iter().position(|(existing, _)| existing == name);
        let appended = index.map(|index| settings.environment.remove(index).1).unwrap_or_default();
        let value = match value_in(shell, name) {
            Some(value) => format!("{value}{appended}"),
            None if appended.is_empty() => continue,
            None => appended.trim_start_matches(',').to_owned(),
        };
        settings.environment.insert(index.unwrap_or(settings.environment.len()), (name.clone(), value));
    }
}

fn value_in<'a>(variables: &'a [(String, String)], name: &str) -> Option<&'a str> {
    variables.iter().find(|(existing, _)| existing == name).map(|(_, value)| value.as_str())
}

/// Mounts the user's sources in `/src`, so that a seed gives the same run in any folder.
///
/// A mount is a path on the simulated machine, and the user's folder that appears there. The sources are the mounts
/// where both are equal. Their common ancestor becomes `/src`: `/a/kv` and `/a/lib` move to `/src/kv` and `/src/lib`.
pub fn move_sources(settings: &mut Settings, module: &[u8]) {
    let source_mounts: Vec<(String, PathBuf)> =
        settings.mounts.iter().filter(|(path, folder)| folder == Path::new(path)).cloned().collect();
    let Some((_, first_folder)) = source_mounts.first() else { return };
    let is_common = |ancestor: &&Path| source_mounts.iter().all(|(_, folder)| folder.starts_with(ancestor));
    let Some(root) = first_folder.ancestors().find(is_common) else { return };

    let mentions_root = |text: &[u8]| memmem::find(text, root.as_os_str().as_encoded_bytes()).is_some();
    let mut is_root_mentioned = settings.args.iter().any(|arg| mentions_root(arg.as_bytes())) || mentions_root(module);
    for (name, value) in &mut settings.environment {
        if FOLDER_VARIABLES.contains(&name.as_str()) {
            move_path(value, root);
        } else if mentions_root(value.as_bytes()) {
            is_root_mentioned = true;
        }
    }
    for (path, _) in settings.mounts.iter_mut().filter(|mount| source_mounts.contains(mount)) {
        move_path(path, root);
    }

    // A program that knows the real path may look for its files there, so they appear under both paths.
    if is_root_mentioned {
        settings.mounts.extend(source_mounts);
    }
}

/// Replaces `root` at the start of a path with [`SOURCES_PATH`].
fn move_path(path: &mut String, root: &Path) {
    let Ok(relative_path) = Path::new(path).strip_prefix(root) else { return };
    let mut new_path = SOURCES_PATH.to_owned();
    for name in relative_path {
        new_path.push('/');
        new_path += &name.to_string_lossy();
    }
    *path = new_path;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_name_is_found_across_two_blocks() {
        let mut settings = Settings::new("a".into());
        let all = variables(&[("NAME", "1"), ("OTHER", "2")]);
        pass_on(&mut settings, &all, &[&vec![0; BLOCK_BYTES - 1][..], b"NAME"].concat());
        assert_eq!(Vec::from_iter(passed_on(&settings, &all)), ["NAME"]);
    }

    /// Returns `PWD` and the mounts of a program with these sources, after the move. The program has `argument` on its
    /// command line, and `module` as its bytes.
    fn moved(sources: &[&str], argument: &str, module: &str) -> (String, Vec<String>) {
        let mut settings = Settings::new(argument.into());
        settings.mounts = sources.iter().map(|path| ((*path).to_owned(), path.into())).collect();
        settings.mounts.push(("/zones".into(), "/go/zones".into()));
        settings.environment = variables(&[("PWD", &format!("{}/server", sources[0]))]);
        move_sources(&mut settings, module.as_bytes());
        (settings.environment.remove(0).1, settings.mounts.into_iter().map(|(path, _)| path).collect())
    }

    #[test]
    fn a_module_and_a_workspace_move_as_a_whole() {
        assert_eq!(moved(&["/a/kv"], "", ""), ("/src/server".into(), vec!["/src".into(), "/zones".into()]));
        let (folder, mounts) = moved(&["/a/kv/app", "/a/lib", "/a/kv/go.work"], "", "");
        assert_eq!([folder, mounts.join(" ")], ["/src/kv/app/server", "/src/kv/app /src/lib /src/kv/go.work /zones"]);
    }

    #[test]
    fn sources_also_stay_where_the_program_looks_for_them() {
        assert_eq!(moved(&["/a/kv"], "-config=/a/kv/app.toml", "").1, ["/src", "/zones", "/a/kv"]);
        assert_eq!(moved(&["/a/kv"], "", "\0/a/kv\0").1, ["/src", "/zones", "/a/kv"]);
    }

    #[test]
    fn a_program_gets_the_variables_that_it_names() {
        let shell = variables(&[("LEVEL", "2"), ("OTHER", "3"), ("HOME", Settings::HOME)]);
        let mut settings = Settings::new(String::new());
        pass_on(&mut settings, &shell, b"LEVEL HOME");
        assert_eq!(passed_on(&settings, &shell).collect::<Vec<_>>(), ["LEVEL"]);
        let debug = variables(&[("GODEBUG", "gctrace=1")]);
        assert_eq!(passed_on(&settings, &debug).count(), 0);
        settings.environment = variables(&[("GODEBUG", "gctrace=1,invalidptr=0")]);
        assert_eq!(passed_on(&settings, &debug).count(), 1);
    }

    #[test]
    fn a_stored_test_inherits_its_values_again() {
        let shell = variables(&[("GODEBUG", "gctrace=1"), ("TOKEN", "secret")]);
        let original = variables(&[("GODEBUG", "gctrace=1,invalidptr=0"), ("TOKEN", "secret"), ("PWD", "/a")]);
        let mut stored = Settings { environment: original.clone(), ..Settings::new(String::new()) };
        stored.inherited = passed_on(&stored, &shell).map(str::to_owned).collect();
        remove_inherited_values(&mut stored, &shell);
        assert_eq!(stored.environment, variables(&[("GODEBUG", ",invalidptr=0"), ("TOKEN", ""), ("PWD", "/a")]));

        let restored_in = |shell: &[(String, String)]| {
            let mut settings = stored.clone();
            restore_inherited_values(&mut settings, shell);
            settings.environment
        };
        assert_eq!(restored_in(&shell), original);
        assert_eq!(restored_in(&[]), variables(&[("GODEBUG", "invalidptr=0"), ("PWD", "/a")]));
    }
}

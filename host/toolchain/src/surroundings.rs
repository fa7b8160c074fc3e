//! Gives a program its shell variables and the path of its sources.
//!
//! Both are in the memory of the program, so they can change a run even if it never uses them.

use memchr::memmem;
use raftbox_programs::Settings;
use std::path::{Path, PathBuf};

/// The variable with the file to which Antithesis' SDK writes.
pub(crate) const ASSERTIONS: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// The variables that describe the user's session, and not the input of a program. Runs must not depend on them.
const SESSION: [&str; 15] = [
    "COLUMNS", "DISPLAY", "GODEBUG", "HOME", "HOSTNAME", "LANG", "LINES", "LOGNAME", "PATH", "PWD", "SHELL", "TERM",
    "TMPDIR", "USER", "ZONEINFO",
];
/// The variables that describe the user's machine, its network and its compilers. A `*` stands for any start or end.
const MACHINE: &str = "CI CI_* GITHUB_* RUNNER_* TZ LC_* LANGUAGE XDG_* COLORTERM EDITOR MAIL OLDPWD PAGER SHLVL SSH_* \
    *_PROXY *_proxy SSL_CERT_* *_CA_BUNDLE CGO_* GO111MODULE GOARCH GOBIN GOCACHE GOEXPERIMENT GOFLAGS GOMODCACHE GOOS GOPATH \
    GOPRIVATE GOPROXY GOROOT GOSUMDB GOTOOLCHAIN GOWORK CARGO* RUSTFLAGS RUSTUP_* RUST_BACKTRACE";
/// The variables that name the folder of the package.
const FOLDERS: [&str; 2] = ["PWD", "CARGO_MANIFEST_DIR"];
/// The folder in which the programs of a cluster see their sources.
const SOURCES: &str = "/src";
/// A block of this size stays in the processor's cache while all names are searched in it.
const BLOCK_BYTES: usize = 512 << 10;

/// Whether a variable describes the user's machine. The machines of a cluster do not get it.
#[must_use]
pub fn describes_machine(name: &str) -> bool {
    MACHINE.split(' ').any(|pattern| match pattern.split_once('*') {
        Some((start, end)) => name.starts_with(start) && name.ends_with(end),
        None => name == pattern,
    })
}

/// Gives a program the variables of `environment` whose names occur in the bytes of its module, because it may read them.
/// So the rest of the user's environment does not change a run.
pub fn pass_on(settings: &mut Settings, environment: &[(String, String)], module: &[u8]) {
    let mut unseen: Vec<&(String, String)> =
        environment.iter().filter(|(name, _)| name.len() > 1 && !SESSION.contains(&name.as_str())).collect();
    let mut wanted = Vec::new();
    for start in (0..module.len()).step_by(BLOCK_BYTES) {
        wanted.extend(unseen.extract_if(.., |(name, _)| {
            let end = module.len().min(start + BLOCK_BYTES + name.len());
            memmem::find(&module[start..end], name.as_bytes()).is_some()
        }));
    }
    wanted.sort();
    for (name, value) in wanted {
        settings.environment.retain(|(set, _)| set != name);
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
        name => !SESSION.contains(&name) && settings.environment.contains(variable),
    };
    environment.iter().filter(is_passed).map(|(name, _)| name.as_str())
}

/// Shows the sources in `/src`, so that a seed gives the same run in any folder. They also stay at their own path if the module,
/// an argument or a variable names it.
pub fn move_sources(settings: &mut Settings, module: &[u8]) {
    let own = settings.mounts.iter().filter(|(path, source)| source == Path::new(path));
    let own: Vec<(String, PathBuf)> = own.cloned().collect();
    let holds_all = |folder: &&Path| own.iter().all(|(_, source)| source.starts_with(folder));
    let Some(root) = own.first().and_then(|(_, source)| source.ancestors().find(holds_all)) else { return };
    let moved = |path: &mut String| {
        if let Ok(rest) = Path::new(path).strip_prefix(root) {
            *path = rest.iter().fold(SOURCES.into(), |path, name| format!("{path}/{}", name.display()));
        }
    };
    let (folders, others): (Vec<_>, Vec<_>) =
        settings.environment.iter_mut().partition(|(name, _)| FOLDERS.contains(&name.as_str()));
    let texts = others.iter().map(|(_, value)| value).chain(&settings.args).map(String::as_bytes);
    let is_named = texts.chain([module]).any(|text| memmem::find(text, root.as_os_str().as_encoded_bytes()).is_some());
    folders.into_iter().for_each(|(_, value)| moved(value));
    settings.mounts.iter_mut().filter(|mount| own.contains(mount)).for_each(|(path, _)| moved(path));
    if is_named {
        settings.mounts.extend(own);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_name_is_found_across_two_blocks() {
        let (mut settings, all) = (Settings::new("a".into()), variables(&[("NAME", "1"), ("OTHER", "2")]));
        pass_on(&mut settings, &all, &[&vec![0; BLOCK_BYTES - 1][..], b"NAME"].concat());
        assert_eq!(Vec::from_iter(passed_on(&settings, &all)), ["NAME"]);
    }

    /// Returns the first folder and the mounts of a program with these sources, after the move.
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
    fn the_settings_of_a_program_do_not_describe_the_machine() {
        assert!(["CI", "GITHUB_SHA", "https_proxy", "GOROOT", "CARGO_HOME"].into_iter().all(describes_machine));
        assert!(!["CITY", "GOGC", "RUST_LOG", "ETCD_NAME", "PROXY_PORT"].into_iter().any(describes_machine));
    }
}

//! Builds the command that runs a *kept file*, a regression test from `raftbox keep`.
//!
//! The file of a cluster is a scenario, so it runs as `cluster FILE --seeds 0..N` or `hunt FILE --seeds 0..N`. The file
//! of a Go or Rust test has the words of its command, and the flags of its schedule.
//!
//! Of the user's flags, a kept file gets only those that do not change what it tests, such as `--jobs`.

use crate::Error;
use crate::cli::words::Words;
use crate::kept::KeptFile;
use crate::paths::relative_path;
use raftbox_tools::error::wrong;
use raftbox_tools::search::shard;
use std::io;
use std::path::Path;

/// The flags that save the first failing run.
pub(crate) const RUN_FILE_FLAGS: [&str; 6] = ["--out", "--history", "--html", "--perfetto", "--report", "--width"];

/// Returns the command of a kept file, with more flags.
pub(crate) fn build(file: &KeptFile, flags: &Words) -> Result<Words, Error> {
    let mut command = if file.kept.is_of_test() {
        test_command(file, flags)?
    } else {
        let verb = if file.kept.cluster.is_some() { "cluster" } else { "hunt" };
        Words(vec![verb.into(), file.path.clone().into()])
    };

    // A kept file passes only if all its seeds have run. So drop `--budget` and `--shard`, and override the shard that
    // a job scheduler such as Slurm has assigned.
    let mut flags = flags.clone();
    if !flags.has_seeds() {
        command = command.with(&Words::new(&["--seeds", &format!("0..{}", file.kept.seeds)]));
        flags.take_flags(&["--budget", "--shard"]);
        if shard::of_this_process(&(0..file.kept.seeds), &mut io::sink()) != (1, 1) {
            command = command.with(&Words::new(&["--shard", "1/1"]));
        }
    }
    Ok(command.with(&flags))
}

fn test_command(file: &KeptFile, flags: &Words) -> Result<Words, Error> {
    let mut command = Words(file.kept.test.iter().map(Into::into).collect());
    for (key, value) in &file.kept.schedule {
        let flag = format!("--{key}");
        if !flags.has_flag(&flag) {
            command = command.with(&Words::new(&[&flag, value]));
        }
    }

    let folder = relative_path(Path::new("."), &file.resolve(file.kept.folder.as_deref().unwrap_or(".")));
    if folder == Path::new(".") {
        return Ok(command);
    }

    // The command has paths from its own folder, so its tool must change into that.
    let manifest = folder.join("Cargo.toml");
    let (flag, path) = if command.has_verb("go") { ("-C", &folder) } else { ("--manifest-path", &manifest) };
    if command.has_flag(flag) || !path.exists() {
        return Err(wrong(format!("{}: run this kept file in the folder {}", file.path.display(), folder.display())));
    }

    // The flag goes behind the two words `go test` or `cargo test`.
    command.0.splice(2..2, [flag.into(), path.into()]);
    Ok(command)
}

/// Returns those flags of a search that a kept file gets too. The others would change what it tests.
pub(crate) fn shared_flags(file: &KeptFile, flags: &Words) -> Words {
    let mut flags = flags.clone();
    let general = take_flags_of_all_files(&mut flags);
    if file.kept.is_of_test() { general } else { general.with(&take_flags_of_clusters(&mut flags)) }
}

/// Returns the flags that no kept file gets, as text.
pub(crate) fn unshared_flags(flags: &Words) -> String {
    let mut flags = flags.clone();
    take_flags_of_all_files(&mut flags);
    take_flags_of_clusters(&mut flags);
    flags.to_strings().join(" ")
}

/// Removes the flags that all kept files get too, and returns them.
fn take_flags_of_all_files(flags: &mut Words) -> Words {
    let switches = flags.take_switches(&["--verbose", "--twice", "--annotate"]);
    switches.with(&flags.take_flags(&["--jobs", "--format", "--junit", "--junit-by"]))
}

/// Removes the further flags that only the kept files of clusters get, and returns them.
fn take_flags_of_clusters(flags: &mut Words) -> Words {
    let switches = flags.take_switches(&["-v", "--quiet", "-q", "--no-source"]);
    switches.with(&flags.take_flags(&RUN_FILE_FLAGS))
}

//! `site`: writes the page for a static host.

use super::paint::FAINT;
use super::{EXIT_CODES, Environment, Error, code};
use crate::site::address::SiteAddress;
use crate::site::published::{Published, sources};
use crate::site::repository::Repository;
use clap::ValueHint;
use std::io::Write;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox site public
      write the page into the folder public
  raftbox site public my.toml my-raft
      add your own lesson, and your own node
  raftbox site public course
      add all lessons and nodes in the folder course
  raftbox site public --no-answers
      leave out the answers, for a class with homework
  raftbox run tour --share --site https://example.org/raft/
      print a link that opens a run in your site";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Folder of the site; raftbox replaces only the files that it has written there, and that nobody has changed
    #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
    folder: PathBuf,
    /// Your own lessons (.toml) and nodes (.wasm or a crate), or folders with them
    #[arg(value_name = "FILE", value_hint = ValueHint::AnyPath)]
    own: Vec<PathBuf>,
    /// Public address of the folder, for the printed links and for their previews
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    url: Option<SiteAddress>,
    /// Address of the repository of raftbox or of your fork; the pages link to it, and their install commands name it
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    repository: Option<Repository>,
    /// Leave out the answers of exercises, the solutions of tasks, and the hints of challenges
    #[arg(long)]
    no_answers: bool,
}

/// Writes the site, and prints the URLs of its pages.
pub(super) fn site(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let own = args.own.iter().map(|path| sources(path)).collect::<Result<Vec<_>, _>>()?;
    let mut site = Published::new(environment, out)?;
    own.iter().flatten().try_for_each(|source| site.add(source))?;
    if args.no_answers {
        site.remove_answers()?;
    }
    if let Some(repository) = &args.repository {
        site.link_to(repository)?;
    }
    site.write(&args.folder, args.url.as_ref())?;

    let megabytes = site.files.values().map(Vec::len).sum::<usize>().div_ceil(1_000_000);
    writeln!(out, "wrote {} files, {megabytes} MB, into {}", site.files.len(), args.folder.display())?;
    let pages = [
        ("start", "index.html"),
        ("lecture", "lesson.html"),
        ("handout", "handout.html"),
        ("sandbox", "sandbox.html"),
        ("manual", "manual/index.html"),
    ];
    for (kind, path) in pages.into_iter().chain(site.own.iter().map(|(kind, path)| (*kind, path.as_str()))) {
        writeln!(out, "{FAINT}{kind:<12}{FAINT:#}{}", SiteAddress::of(args.url.as_ref(), path))?;
    }
    writeln!(out, "Copy this folder to any static web host, under any path.")?;
    Ok(code::SUCCESS)
}

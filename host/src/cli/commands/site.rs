//! `site`: writes the page for a static host.

use crate::Error;
use crate::cli::arguments::site::Args;
use crate::cli::exit_code;
use crate::cli::output::paint::FAINT;
use crate::environment::Environment;
use crate::site::address::SiteAddress;
use crate::site::published::{Published, sources};
use std::io::Write;

/// Writes the site, and prints the URLs of its pages.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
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
    Ok(exit_code::SUCCESS)
}

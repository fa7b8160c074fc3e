//! `site`: writes raftbox's page into a folder for a static web host, with the user's own lessons and nodes.

use crate::Error;
use crate::cli::arguments::site::Args;
use crate::cli::exit_code;
use crate::cli::output::site;
use crate::environment::Environment;

use crate::site::published::{Published, sources};
use std::io::Write;

/// Writes the site, and prints the URLs of its pages.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    // A wrong path must not wait for the build of the page.
    let mut own_sources = Vec::new();
    for path in &args.own {
        own_sources.extend(sources(path)?);
    }

    let mut site = Published::new(environment, out)?;
    for source in &own_sources {
        site.add(source)?;
    }
    if args.no_answers {
        site.remove_answers()?;
    }
    if let Some(repository) = &args.repository {
        site.link_to(repository)?;
    }
    site.write(&args.folder, args.url.as_ref())?;

    site::print(&site, args, out)?;
    Ok(exit_code::SUCCESS)
}

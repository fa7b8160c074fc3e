//! Prints the result of `raftbox site`: the size of the written folder, and the address of each of its main pages.

use super::paint::FAINT;
use crate::cli::arguments::site::Args;
use crate::site::address::SiteAddress;
use crate::site::published::Published;
use std::io::{self, Write};

/// The label and the path of the pages that each site has.
const PAGES: [(&str, &str); 5] = [
    ("start", "index.html"),
    ("lecture", "lesson.html"),
    ("handout", "handout.html"),
    ("sandbox", "sandbox.html"),
    ("manual", "manual/index.html"),
];

pub(crate) fn print(site: &Published<'_>, args: &Args, out: &mut dyn Write) -> io::Result<()> {
    let megabytes = site.files.values().map(Vec::len).sum::<usize>().div_ceil(1_000_000);
    writeln!(out, "wrote {} files, {megabytes} MB, into {}", site.files.len(), args.folder.display())?;

    let own_pages = site.own.iter().map(|(label, path)| (*label, path.as_str()));
    for (label, path) in PAGES.into_iter().chain(own_pages) {
        writeln!(out, "{FAINT}{label:<12}{FAINT:#}{}", SiteAddress::of(args.url.as_ref(), path))?;
    }
    writeln!(out, "Copy this folder to any static web host, under any path.")
}

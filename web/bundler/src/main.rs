//! `cargo web`: builds raftbox's web application, the *page*, into `web/dist`, and prints how large it is.
//!
//! | command | result |
//! |---|---|
//! | `cargo web` | the page, in `web/dist` |
//! | `cargo web --quick` | only the files that the command needs, if there is no page yet |
//! | `cargo web keep VERSION` | a release's scenarios and Raft nodes, in `host/scenarios/releases/VERSION` |
//! | `cargo dist` | an archive with the command, which embeds the page, and the packages of all crates |
//! | `cargo dist --quick` | the same without further optimisation, to test the installation |

use raftbox_web_bundler::release::Optimisation;
use raftbox_web_bundler::{
    Result, build, build_for_command, check_budget, dist_folder, format_size_table, profile, release,
};
use std::io::Write as _;
use std::process::ExitCode;

fn run(args: &[String]) -> Result<()> {
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args.as_slice() {
        [] => {
            let files = build(&dist_folder())?;
            write!(std::io::stdout().lock(), "{}", format_size_table(&files))?;
            check_budget(&files)
        }
        ["--quick"] => build_for_command(&dist_folder()),
        ["keep", version] => release::keep(version),
        ["dist"] => release::dist(Optimisation::Full),
        ["dist", "--quick"] => release::dist(Optimisation::Quick),
        _ => Err(raftbox_web_bundler::Error::msg(
            "expected no argument, `--quick`, `keep VERSION`, `dist` or `dist --quick`",
        )),
    }
}

fn main() -> ExitCode {
    // During `cargo dist`, cargo also runs this program as a wrapper of rustc.
    if let Some(status) = profile::run_as_rustc_wrapper(&std::env::args_os().skip(1).collect::<Vec<_>>()) {
        let code = status.ok().and_then(|status| u8::try_from(status.code()?).ok());
        return code.map_or(ExitCode::FAILURE, ExitCode::from);
    }

    let args: Vec<String> = std::env::args().skip(1).collect();
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

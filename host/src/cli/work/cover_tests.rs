//! Sums the lines that ran in all test programs of one command, for `--cover`, and for `-cover` of Go.
//!
//! To count its lines, a program is built again with line tables. It then gets a *probe*, a call of the host, before
//! each statement.

use crate::Error;
use crate::cli::batch::Batch;
use crate::cli::output::cover::{self, CoverFile};
use crate::debug::convert;
use crate::environment::Environment;
use crate::test::Runner;
use raftbox_debug::cover::{Coverage, LineCounter};
use raftbox_toolchain::debug::DebugBuild;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::Write;

/// Takes the name of a test program, and builds that program again with its line tables.
pub(crate) type BuildAgain<'a> = Box<dyn Fn(&str) -> Result<DebugBuild, Error> + 'a>;

#[derive(Default)]
pub(crate) struct TestCoverage<'a> {
    pub(crate) is_wanted: bool,
    files: Vec<CoverFile>,
    /// `None` if there are no sources: for a compiled module, or for a pack (a file of built programs).
    pub(crate) build_again: Option<BuildAgain<'a>>,
    sum: Coverage,
}

impl TestCoverage<'_> {
    pub(crate) fn add_file(&mut self, file: CoverFile) {
        self.is_wanted = true;
        self.files.push(file);
    }

    /// Gives a program its probes, if the user wants coverage.
    pub(crate) fn begin(
        &self,
        runner: &mut Runner,
        first_seed: u64,
        environment: &Environment,
    ) -> Result<Option<LineCounter>, Error> {
        if !self.is_wanted {
            return Ok(None);
        }
        let Some(build_again) = &self.build_again else {
            return Err(wrong("--cover needs your sources; use it with `raftbox go test` or `raftbox cargo test`"));
        };

        let counter = LineCounter::new(build_again(&runner.binary.name)?).map_err(convert)?;
        runner.count_lines(&counter, first_seed, environment)?;
        Ok(Some(counter))
    }

    pub(crate) fn add(&mut self, counter: &LineCounter, batch: &Batch) {
        counter.add_to(&mut batch.coverage());
        counter.add_to(&mut self.sum);
    }

    /// Prints the sum, and writes the files, which also have the earlier searches of the batch.
    pub(crate) fn report(
        &self,
        batch: &Batch,
        is_text: bool,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        if self.is_wanted {
            cover::print(&self.sum, None, is_text, environment, out)?;
        }
        files::all_written(self.files.iter().map(|file| file.write(&batch.coverage())).collect::<Vec<_>>())
    }
}

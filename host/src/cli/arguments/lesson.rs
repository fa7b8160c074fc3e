//! The arguments of `raftbox lesson`, which `commands/lesson.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::help_texts::EXIT_CODES;
use super::output_options::Format;
use clap::ValueHint;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox lesson
      list all lessons
  raftbox lesson split-vote
      print a lesson: a sentence and a figure for each beat
  raftbox lesson pre-vote
      list the lessons about a topic
  raftbox lesson my.toml
      check a lesson of your own, and print it
  raftbox lesson my.toml --html my.html
      write it as one file for a browser
  raftbox lesson --check links.txt
      say which of your students' links solve their challenge
  raftbox lesson two-truths --check links.txt
      the same, but only this challenge counts
  raftbox serve
      step through the lessons in a browser

With --check, the exit code is 1 if any line is no solution.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
#[command(mut_arg("format", |format| format.requires("check")))]
pub(crate) struct Args {
    /// Lesson, topic, or the file of your own lesson; with --check, the only challenge that counts [default: list all
    /// lessons]
    pub(crate) name: Option<String>,
    /// Write a web page with the lesson to this file, instead of printing it
    #[arg(long, value_name = "HTML", value_hint = ValueHint::FilePath, requires = "name")]
    pub(crate) html: Option<PathBuf>,
    /// Run these links again, and print which ones solve their challenge; a text file has one in each line, with or
    /// without a name
    #[arg(long, value_name = "LINK|FILE", num_args = 1.., value_hint = ValueHint::FilePath, conflicts_with = "html")]
    pub(crate) check: Vec<String>,
    #[command(flatten)]
    pub(crate) format: Format,
}

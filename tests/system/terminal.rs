//! Draws the output of a command in a terminal as SVG, for the pictures of the manual.
//!
//! raftbox wraps and cuts its lines only in a terminal. So the command runs in a real one, which the program `script`
//! of util-linux provides.

use anstyle_svg::{Term, WIN10_CONSOLE};
use std::process::{Command, Stdio};

/// The width of the terminal. With more columns, the text is too small in the manual.
const COLUMNS: usize = 92;

/// The width of these columns in the picture. A character has about 8.5 pixels, depending on the reader's font.
const WIDTH_PIXELS: usize = COLUMNS * 17 / 2;

/// Runs a command line that begins with `raftbox`, and returns a picture of the prompt and the output.
///
/// `script` is the prepared command of that name, with its folder and its variables. `raftbox` is the path of the
/// binary. The picture leaves out the error output, because that has the progress of builds with their times.
pub(crate) fn picture(mut script: Command, raftbox: &str, line: &str) -> String {
    let setup = format!("stty cols {COLUMNS} rows 100; raftbox() {{ \"$RAFTBOX_BINARY\" \"$@\" 2> /dev/null; }}");
    script.args(["--quiet", "--return", "--command", &format!("{setup}; {line}"), "/dev/null"]);
    script.env("RAFTBOX_BINARY", raftbox).env("SHELL", "/bin/sh").env("CLICOLOR_FORCE", "1").env_remove("NO_COLOR");
    let ended = script.stdin(Stdio::null()).output().expect("this test needs `script`, from util-linux");
    assert!(ended.status.success(), "{line}: {ended:?}");

    // A terminal ends each line with a carriage return too.
    let output = String::from_utf8(ended.stdout).unwrap().replace('\r', "");
    let screen = format!("\x1b[1m$ {line}\x1b[0m\n{output}");
    let svg = Term::new().palette(WIN10_CONSOLE).min_width_px(WIDTH_PIXELS).render_svg(&screen);

    // The library draws faint text so dark that it is hard to read.
    svg.replace("opacity: 0.4", "opacity: 0.7")
}

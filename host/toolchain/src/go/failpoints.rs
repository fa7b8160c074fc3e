//! Turns the failpoints of etcd's tool gofail into calls of the simulator, which can then inject faults there.
//!
//! A failpoint is a special comment in a function, or the code that `gofail enable` has made of it. The call goes in
//! front of it on the same line, so stack traces keep their line numbers:
//!
//! ```text
//! before       // gofail: var beforeCommit struct{}
//! after    raftboxRuntime.RaftboxFailpoint("beforeCommit");    // gofail: var beforeCommit struct{}
//! ```

use super::code;

/// The start of a failpoint that is still a comment.
const COMMENT_MARK: &str = "// gofail:";
/// The text before the name of a failpoint that `gofail enable` has turned into code.
const ENABLED_MARK: &str = ", __fpErr := __fp_";

/// Returns a Go file with a call at each of its failpoints, if it has any.
pub(super) fn enable(source: &str) -> Option<String> {
    if !source.contains(COMMENT_MARK) && !source.contains(ENABLED_MARK) {
        return None;
    }
    let masked = code::masked(source);
    let (clause_end, _) = code::package(&masked)?;
    let (package_clause, body) = source.split_at(clause_end);

    let mut new_body = String::new();
    let mut has_failpoint = false;
    for (line, masked_line) in body.split_inclusive('\n').zip(masked[clause_end..].split_inclusive('\n')) {
        if let Some(name) = failpoint_name(line, masked_line) {
            let call = format!("raftboxRuntime.RaftboxFailpoint({name:?});");
            new_body += &call;
            has_failpoint = true;
        }
        new_body += line;
    }
    if has_failpoint { Some(format!("{package_clause}; import raftboxRuntime \"runtime\"{new_body}")) } else { None }
}

/// Returns the name of the failpoint that a line begins with. `masked_line` has blanks inside comments and strings.
fn failpoint_name<'a>(line: &'a str, masked_line: &str) -> Option<&'a str> {
    // A line without indentation is outside of all functions, where no call is allowed.
    let masked_code = masked_line.trim_start();
    if masked_code.len() == masked_line.len() {
        return None;
    }

    if masked_code.starts_with("//") {
        let mut words = line.trim_start().strip_prefix(COMMENT_MARK)?.split_whitespace();
        if words.next()? == "var" { code::identifier(words.next()?) } else { None }
    } else if masked_code.starts_with("if ") && masked_code.contains(ENABLED_MARK) {
        let (_, from_name) = line.split_once(ENABLED_MARK)?;
        code::identifier(from_name)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_spaces_can_separate_the_words() {
        let name_in = |line| failpoint_name(line, &code::masked(line));
        assert_eq!([" // gofail:  var\ta int", " // gofail:var a int"].map(name_in), [Some("a"); 2]);
        assert_eq!([" // gofail: variable a", " // gofail: label:"].map(name_in), [None; 2]);
    }

    #[test]
    fn failpoints_in_code_get_a_call_and_others_do_not() {
        let quoted = "package a\n// gofail: var top int\nvar s = `\n\t// gofail: var text int\n`\n";
        assert_eq!(enable(quoted), None);
        let own = "func f() {\r\n\t// gofail: var one struct{}\r\n\tif v, __fpErr := __fp_two.Acquire(); v {}\r\n}";
        let changed = enable(&format!("{quoted}{own}")).unwrap();
        let calls = Vec::from_iter(changed.lines().enumerate().filter(|(_, line)| line.contains("raftboxRuntime")));
        let expected = [
            (0, "package a; import raftboxRuntime \"runtime\""),
            (6, "raftboxRuntime.RaftboxFailpoint(\"one\");\t// gofail: var one struct{}"),
            (7, "raftboxRuntime.RaftboxFailpoint(\"two\");\tif v, __fpErr := __fp_two.Acquire(); v {}"),
        ];
        assert_eq!(calls, expected);
    }
}

//! Turns the failpoints of gofail into calls of the host. Each call stays on its line, so stack traces keep their numbers.

use super::code;

/// The start of a failpoint as a comment.
const COMMENT: &str = "// gofail:";
/// The text before the name of a failpoint after `gofail enable`.
const ENABLED: &str = ", __fpErr := __fp_";

/// Returns the name of the failpoint that an indented line begins with.
fn name<'a>(line: &'a str, masked: &str) -> Option<&'a str> {
    let rest = match masked.trim_start() {
        code if code.len() == masked.len() => return None,
        code if code.starts_with("//") => {
            let mut words = line.trim_start().strip_prefix(COMMENT)?.split_whitespace();
            words.next().filter(|word| *word == "var").and(words.next())?
        }
        code if code.starts_with("if ") && code.contains(ENABLED) => line.split_once(ENABLED)?.1,
        _ => return None,
    };
    code::identifier(rest)
}

/// Returns a file with a call at each of its failpoints, if it has any.
pub(super) fn enable(source: &str) -> Option<String> {
    if !source.contains(COMMENT) && !source.contains(ENABLED) {
        return None;
    }
    let masked = code::masked(source);
    let (head, _) = code::package(&masked)?;
    let lines = source[head..].split_inclusive('\n').zip(masked[head..].split_inclusive('\n'));
    let call = |name| format!("raftboxRuntime.RaftboxFailpoint({name:?});");
    let body: String = lines.map(|(line, masked)| name(line, masked).map(call).unwrap_or_default() + line).collect();
    (head + body.len() > source.len()).then(|| format!("{}; import raftboxRuntime \"runtime\"{body}", &source[..head]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_spaces_can_separate_the_words() {
        let of = |line| name(line, &code::masked(line));
        assert_eq!([" // gofail:  var\ta int", " // gofail:var a int"].map(of), [Some("a"); 2]);
        assert_eq!([" // gofail: variable a", " // gofail: label:"].map(of), [None; 2]);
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

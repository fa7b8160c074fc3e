//! Parses the signatures of the functions in a Go file, and inserts statements at the start of their bodies.
//!
//! `course` uses this to add hooks to code whose parameters have unknown names. So the statements are a template:
//! `$r` stands for the receiver, `$0` for the first parameter, and `#0` for the first result. Unnamed results get
//! names. No line moves, so stack traces keep their line numbers.
//!
//! ```text
//! source     func (rf *Raft) Start(cmd any) int {
//! template   defer hook($r, $0, &#0)
//! result     func (rf *Raft) Start(cmd any) (raftboxResult0 int) { defer hook(rf, cmd, &raftboxResult0);
//! ```

use super::code;
use std::ops::Range;

/// A parameter, a receiver or a result.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Variable<'a> {
    pub(super) name: Option<&'a str>,
    pub(super) type_name: &'a str,
}

/// The signature of a function with a body.
#[derive(Debug)]
pub(super) struct Function<'a> {
    pub(super) receiver: Option<Variable<'a>>,
    pub(super) name: &'a str,
    pub(super) parameters: Vec<Variable<'a>>,
    pub(super) results: Vec<Variable<'a>>,
    /// The bytes of the file after the parameters, up to and including the `{` of the body.
    results_range: Range<usize>,
}

/// A new text for some bytes of a file.
pub(super) struct Replacement {
    pub(super) range: Range<usize>,
    pub(super) text: String,
}

/// Returns the top-level functions of a [masked](code::masked) file.
pub(super) fn functions(masked: &str) -> Vec<Function<'_>> {
    masked
        .match_indices("\nfunc")
        .filter_map(|(start, keyword)| parse_function(masked, start + keyword.len()))
        .collect()
}

/// Parses the function whose keyword `func` ends at `offset`.
fn parse_function(masked: &str, offset: usize) -> Option<Function<'_>> {
    let mut rest = &masked[offset..];
    let mut receiver = None;
    if let Some((mut variables, after_receiver)) = parse_parenthesised(rest) {
        receiver = variables.pop();
        rest = after_receiver;
    }

    let rest = rest.trim_start();
    let name = code::identifier(rest)?;
    let (parameters, rest) = parse_parenthesised(&rest[name.len()..])?;

    let results_len = find_outside_brackets(rest, &['{', '\n'])?;
    let (results_text, body) = rest.split_at(results_len);
    if !body.starts_with('{') {
        return None;
    }
    let results = match parse_parenthesised(results_text) {
        Some((results, _)) => results,
        None => parse_variables(results_text),
    };

    let results_start = masked.len() - rest.len();
    let body_start = results_start + results_len + "{".len();
    Some(Function { receiver, name, parameters, results, results_range: results_start..body_start })
}

/// Returns the variables in the parentheses at the start of a text, and the text after them.
fn parse_parenthesised(text: &str) -> Option<(Vec<Variable<'_>>, &str)> {
    let inner = text.trim_start().strip_prefix('(')?;
    let end = find_outside_brackets(inner, &[')'])?;
    Some((parse_variables(&inner[..end]), &inner[end + 1..]))
}

/// Parses a list such as `a, b int, c chan T` or `int, bool`.
fn parse_variables(mut list: &str) -> Vec<Variable<'_>> {
    let mut variables = Vec::new();
    while !list.trim().is_empty() {
        let end = find_outside_brackets(list, &[',']).unwrap_or(list.len());
        variables.extend(parse_variable(list[..end].trim()));
        list = list.get(end + 1..).unwrap_or_default();
    }

    // In `a, b int`, the `a` has looked like a type. It is a name, and has the type of the next variable.
    for index in (1..variables.len()).rev() {
        if variables[index].name.is_some() && variables[index - 1].name.is_none() {
            let name = Some(variables[index - 1].type_name);
            variables[index - 1] = Variable { name, type_name: variables[index].type_name };
        }
    }
    variables
}

/// Parses `NAME TYPE` or `TYPE`. Returns `None` if the text is empty, or only a comment.
fn parse_variable(mut text: &str) -> Option<Variable<'_>> {
    // Skip the delimiters of a masked comment, but not the star of a pointer type.
    if !text.starts_with('*') {
        text = text.trim_start_matches(['/', '*', ' ', '\t', '\r', '\n']);
    }
    if text.is_empty() {
        return None;
    }

    if let Some(word) = code::identifier(text)
        && !["chan", "func", "interface", "struct"].contains(&word)
        && text[word.len()..].starts_with(char::is_whitespace)
    {
        return Some(Variable { name: Some(word), type_name: text[word.len()..].trim() });
    }
    Some(Variable { name: None, type_name: text.trim() })
}

/// Returns the offset of the first of the `wanted` characters that is outside of all brackets.
fn find_outside_brackets(text: &str, wanted: &[char]) -> Option<usize> {
    let mut depth = 0;
    for (offset, letter) in text.char_indices() {
        // The brace of `interface{}` does not begin the body.
        let is_brace_of_type =
            letter == '{' && ["interface", "struct"].iter().any(|word| text[..offset].trim_end().ends_with(word));
        match letter {
            _ if depth == 0 && wanted.contains(&letter) && !is_brace_of_type => return Some(offset),
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            _ => {}
        }
    }
    None
}

impl Function<'_> {
    /// Returns the replacement that puts statements at the start of the body.
    ///
    /// Returns `None` if the template refers to a variable that does not exist or has no name.
    pub(super) fn insert_at_start(&self, template: &str) -> Option<Replacement> {
        let body_start = self.results_range.end;
        let mut range = body_start..body_start;
        let mut new_results = String::new();
        let mut result_names: Vec<_> = self.results.iter().map(|result| result.name.map(str::to_owned)).collect();

        // The statements can only refer to results with names.
        if template.contains('#') && result_names.contains(&None) {
            let mut declarations = Vec::new();
            for (index, result) in self.results.iter().enumerate() {
                let name = format!("raftboxResult{index}");
                declarations.push(format!("{name} {}", result.type_name));
                result_names[index] = Some(name);
            }
            range = self.results_range.clone();
            new_results = format!(" ({}) {{", declarations.join(", "));
        }

        let mut statements = fill_in(template, "$r", self.receiver.as_ref().and_then(|receiver| receiver.name));
        for (index, parameter) in self.parameters.iter().enumerate() {
            statements = fill_in(&statements, &format!("${index}"), parameter.name);
        }
        for (index, name) in result_names.iter().enumerate() {
            statements = fill_in(&statements, &format!("#{index}"), name.as_deref());
        }

        if statements.contains(['$', '#']) {
            return None;
        }
        Some(Replacement { range, text: format!("{new_results} {statements};") })
    }
}

/// Replaces a placeholder with the name of its variable. Without a usable name, a `$` remains to mark the failure.
fn fill_in(template: &str, placeholder: &str, name: Option<&str>) -> String {
    match name {
        None | Some("_") => template.replace(placeholder, "$"),
        Some(name) => template.replace(placeholder, name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(source: &str, statements: &str) -> Option<String> {
        let masked = code::masked(source);
        let replacement = functions(&masked).first()?.insert_at_start(statements)?;
        let mut text = source.to_owned();
        text.replace_range(replacement.range, &replacement.text);
        Some(text)
    }

    #[test]
    fn statements_get_the_names_of_a_function_however_it_is_written() {
        // Each case has the source, the template, and the expected end of the changed source.
        let cases = [
            (
                "\nfunc (r *R) F(a interface{}) (int, bool) {\n}",
                "f($r, $0, #1)",
                " (raftboxResult0 int, raftboxResult1 bool) { f(r, a, raftboxResult1);\n}",
            ),
            (
                "\nfunc F(a, b int, // why {\r\n\tc chan T,\r\n) *a.B { // so\n}",
                "f($1, $2, #0)",
                ") (raftboxResult0 *a.B) { f(b, c, raftboxResult0); // so\n}",
            ),
            ("\nfunc F(/* x */ a int) (i, t int, ok bool) {}", "f($0, #0, #2)", " ok bool) { f(a, i, ok);}"),
            ("\nfunc F() interface{} {}", "f(#0)", "() (raftboxResult0 interface{}) { f(raftboxResult0);}"),
        ];
        for (source, statements, end) in cases {
            let text = changed(source, statements).unwrap();
            assert!(text.ends_with(end) && text.lines().count() == source.lines().count(), "{text}");
        }
    }

    #[test]
    fn a_missing_name_changes_nothing() {
        for source in
            ["\nfunc (*R) F(a int) {}", "\nfunc (r *R) F(_ int) {}", "\nfunc (r *R) F() {}", "\nfunc (r *R) F(a int)\n"]
        {
            assert_eq!(changed(source, "f($r, $0)"), None, "{source}");
        }
    }
}

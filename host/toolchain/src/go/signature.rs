//! Finds the functions of a Go file, and puts statements at their start. No line moves, so stack traces keep their numbers.

use super::code;
use std::ops::Range;

/// A parameter, a receiver or a result.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Variable<'a> {
    pub(super) name: Option<&'a str>,
    pub(super) kind: &'a str,
}

/// The head of a function.
#[derive(Debug)]
pub(super) struct Function<'a> {
    pub(super) receiver: Option<Variable<'a>>,
    pub(super) name: &'a str,
    pub(super) parameters: Vec<Variable<'a>>,
    pub(super) results: Vec<Variable<'a>>,
    /// The text of the results, up to the brace of the body.
    tail: Range<usize>,
}

/// Returns the offset of the first of some letters that is outside of all brackets.
fn outside(text: &str, letters: &[char]) -> Option<usize> {
    let mut depth = 0;
    for (place, letter) in text.char_indices() {
        let is_type =
            letter == '{' && ["interface", "struct"].iter().any(|word| text[..place].trim_end().ends_with(word));
        match letter {
            _ if depth == 0 && letters.contains(&letter) && !is_type => return Some(place),
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            _ => {}
        }
    }
    None
}

fn variables(mut list: &str) -> Vec<Variable<'_>> {
    let mut all = Vec::new();
    while !list.trim().is_empty() {
        let end = outside(list, &[',']).unwrap_or(list.len());
        let part = list[..end].trim().trim_start_matches(['/', '*', ' ', '\t', '\r', '\n']);
        let part = if list[..end].trim().starts_with('*') { list[..end].trim() } else { part };
        let name = code::identifier(part).filter(|name| !["chan", "func", "interface", "struct"].contains(name));
        let name = name.filter(|name| part[name.len()..].starts_with(char::is_whitespace));
        all.extend((!part.is_empty()).then(|| Variable { name, kind: part[name.map_or(0, str::len)..].trim() }));
        list = list.get(end + 1..).unwrap_or_default();
    }
    // In `a, b int` the first word is a name.
    for place in (1..all.len()).rev() {
        if all[place].name.is_some() && all[place - 1].name.is_none() {
            all[place - 1] = Variable { name: Some(all[place - 1].kind), kind: all[place].kind };
        }
    }
    all
}

/// Returns the list in the parentheses at the start of a text, and the rest.
fn list(text: &str) -> Option<(Vec<Variable<'_>>, &str)> {
    let inner = text.trim_start().strip_prefix('(')?;
    let end = outside(inner, &[')'])?;
    Some((variables(&inner[..end]), &inner[end + 1..]))
}

/// Returns the functions of a [masked](code::masked) file.
pub(super) fn functions(masked: &str) -> Vec<Function<'_>> {
    let function = |(start, word): (usize, &str)| {
        let rest = &masked[start + word.len()..];
        let (receiver, rest) = list(rest).map_or((None, rest), |(mut all, rest)| (all.pop(), rest));
        let name = code::identifier(rest.trim_start())?;
        let (parameters, rest) = list(&rest.trim_start()[name.len()..])?;
        let (from, end) = (masked.len() - rest.len(), outside(rest, &['{', '\n'])?);
        let results = list(&rest[..end]).map_or_else(|| variables(&rest[..end]), |(all, _)| all);
        rest[end..].starts_with('{').then_some(Function {
            receiver,
            name,
            parameters,
            results,
            tail: from..from + end + 1,
        })
    };
    masked.match_indices("\nfunc").filter_map(function).collect()
}

impl Function<'_> {
    /// Returns the change that puts statements at its start. In them, `$r` is the receiver, `$0` the first parameter, and `#0` the first
    /// result. Returns `None` if one of these does not exist or has no name.
    pub(super) fn beginning(&self, statements: &str) -> Option<(Range<usize>, String)> {
        let (mut text, mut place, mut head) = (statements.to_owned(), self.tail.end..self.tail.end, String::new());
        let mut results = Vec::from_iter(self.results.iter().map(|result| result.name.map(str::to_owned)));
        if statements.contains('#') && results.contains(&None) {
            results = (0..results.len()).map(|number| Some(format!("raftboxResult{number}"))).collect();
            let named =
                results.iter().flatten().zip(&self.results).map(|(name, result)| format!("{name} {}", result.kind));
            (place, head) = (self.tail.clone(), format!(" ({}) {{", Vec::from_iter(named).join(", ")));
        }
        let receiver = [("$r".to_owned(), self.receiver.as_ref().and_then(|receiver| receiver.name))];
        let parameters = self.parameters.iter().enumerate().map(|(number, one)| (format!("${number}"), one.name));
        let results = results.iter().enumerate().map(|(number, name)| (format!("#{number}"), name.as_deref()));
        for (mark, name) in receiver.into_iter().chain(parameters).chain(results) {
            text = text.replace(&mark, name.filter(|name| *name != "_").unwrap_or("$"));
        }
        (!text.contains(['$', '#'])).then(|| (place, format!("{head} {text};")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(source: &str, statements: &str) -> Option<String> {
        let (masked, mut text) = (code::masked(source), source.to_owned());
        let (place, new) = functions(&masked).first()?.beginning(statements)?;
        text.replace_range(place, &new);
        Some(text)
    }

    #[test]
    fn statements_get_the_names_of_a_function_however_it_is_written() {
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

//! The edits that the workshop's stage "Break it" suggests, such as "Is line 72 needed?".
//!
//! In that stage, a student gets a correct Raft as a script, and changes one line to see which rule then breaks. Each
//! suggestion is an [`Invitation`]. It finds its line by text, so it follows that line when the script changes
//! elsewhere.

use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

static FILE: LazyLock<File> =
    LazyLock::new(|| toml::from_str(include_str!("../../workshop/invitations.toml")).expect("a test reads this file"));

#[derive(Deserialize)]
struct File {
    invitation: Vec<Template>,
}

/// An entry of `invitations.toml`: an invitation that is not yet tied to a line of a script.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Template {
    id: String,
    /// A text in the previous line of code, if `old` alone is ambiguous.
    #[serde(default)]
    after: String,
    old: String,
    new: String,
    /// `{line}` stands for the number of the line.
    question: String,
    answer: String,
    lesson: String,
}

/// A suggested edit of one line of a script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Invitation {
    /// Its name, which stays when its line moves.
    pub id: String,
    /// The line, from 1.
    pub line: u32,
    /// The question, with the number of the line.
    pub question: String,
    /// The text that replaces the whole line.
    pub edited_line: String,
    /// Explains the failure that follows.
    pub answer: String,
    /// The built-in lesson on the rule.
    pub lesson: String,
}

/// Returns the invitations whose code a script has exactly once, the best ones for a beginner first.
#[must_use]
pub fn invitations(script: &str) -> Vec<Invitation> {
    FILE.invitation.iter().filter_map(|template| template.find_in(script)).collect()
}

impl Template {
    fn find_in(&self, script: &str) -> Option<Invitation> {
        let mut matches = Vec::new();
        let mut previous_code = "";
        for (number, text) in (1..).zip(script.lines()) {
            let code = text.split_once("//").map_or(text, |(code, _comment)| code);
            if code.contains(&self.old) && previous_code.contains(&self.after) {
                matches.push((number, text));
            }
            if !code.trim().is_empty() {
                previous_code = code;
            }
        }

        let [(line, text)] = matches[..] else { return None };
        Some(Invitation {
            id: self.id.clone(),
            line,
            question: self.question.replace("{line}", &line.to_string()),
            edited_line: text.replacen(&self.old, &self.new, 1),
            answer: self.answer.clone(),
            lesson: self.lesson.clone(),
        })
    }
}

impl Invitation {
    /// Makes the edit in the script in which the invitation was found. All lines keep their numbers.
    #[must_use]
    pub fn apply(&self, script: &str) -> String {
        let mut edited = String::new();
        for (number, text) in (1..).zip(script.lines()) {
            edited += if self.line == number { &self.edited_line } else { text };
            edited.push('\n');
        }
        edited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOTE: &str = "persist();\nvotedFor = from;\n  persist();\n";

    fn questions(script: &str) -> Vec<String> {
        invitations(script).into_iter().map(|invitation| invitation.question).collect()
    }

    #[test]
    fn an_invitation_follows_its_line() {
        assert_eq!(questions(VOTE), ["Is line 3 needed?"]);
        assert_eq!(questions(&VOTE.replace('\n', "\r\n// Why?\r\n")), ["Is line 5 needed?"]);
    }

    #[test]
    fn an_edited_or_ambiguous_line_has_no_invitation() {
        let edited = invitations(VOTE)[0].apply(VOTE);
        assert_eq!(edited, "persist();\nvotedFor = from;\n  // persist();\n");
        assert!(questions(&edited).is_empty());
        assert!(questions(&VOTE.repeat(2)).is_empty());
    }
}

//! Reads definitions and their doc comments from Rust source. It relies on the indentation that rustfmt gives them.
//!
//! The generators of the manual use this to turn the fields of a struct into the rows of a table. The test at the end
//! has an example.

/// A field of a struct, a variant of an enum, or an entry of a macro or list.
#[derive(Clone, Debug, Default)]
pub(crate) struct Member {
    /// Its identifier, or its first string if it has none.
    pub(crate) name: String,
    /// The first paragraph of its doc comment, on one line. Later paragraphs are for readers of the code.
    pub(crate) doc: String,
    pub(crate) attributes: String,
    /// Its remaining lines. [`members`] reads the fields of a variant from them.
    pub(crate) code: String,
}

impl Member {
    /// Returns the value of an option in its attributes, such as `rename`. An option without a value, such as `skip`,
    /// has "".
    pub(crate) fn option(&self, name: &str) -> Option<&str> {
        self.attributes.split(['(', ')', ',']).find_map(|option| {
            let (key, value) = option.split_once('=').unwrap_or((option, ""));
            (key.trim() == name).then(|| value.trim().trim_matches('"'))
        })
    }

    /// Returns the type of a field, without a value behind it.
    pub(crate) fn type_name(&self) -> &str {
        let Some((_, after_name)) = self.code.split_once(": ") else { return "" };
        let before_value = after_name.split(" = ").next().unwrap_or(after_name);
        before_value.trim_end().trim_end_matches(',')
    }
}

/// Returns the members of the first block that begins with `opening`, such as `struct Disk {` or `faults! {`.
pub(crate) fn members(source: &str, opening: &str) -> Vec<Member> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let mut lines = source.lines().skip_while(|line| !line.contains(opening) || line.trim_start().starts_with("//"));
    let block_indent = indent(lines.next().unwrap_or_else(|| panic!("the source has no `{opening}`")));

    // `next` collects comments and attributes until the first line of its code.
    let mut found = Vec::<Member>::new();
    let mut next = Member::default();
    for line in lines.filter(|line| !line.is_empty()).take_while(|line| indent(line) > block_indent) {
        let text = line.trim();
        let is_in_attribute = next.attributes.matches('[').count() > next.attributes.matches(']').count();
        if is_in_attribute {
            next.attributes += text;
        } else if indent(line) > block_indent + 4 || text.starts_with([')', ']', '}']) {
            found.last_mut().expect("a member has begun").code += &format!("{line}\n");
        } else if let Some(doc) = text.strip_prefix("///") {
            next.doc += if doc.is_empty() { "\n" } else { doc };
        } else if text.starts_with("#[") {
            next.attributes += text;
        } else if !text.starts_with("//") && !text.starts_with("$(") {
            next.doc = next.doc.lines().next().unwrap_or_default().trim().into();
            next.code = format!("{line}\n");
            found.push(std::mem::take(&mut next));
        }
    }

    for member in &mut found {
        let words = member.code.split(|c: char| !c.is_alphanumeric() && !"_-".contains(c));
        let mut words = words.filter(|word| !["", "pub", "crate", "super", "r"].contains(word));
        member.name = words.next().unwrap_or_default().into();
    }
    found
}

/// Returns the fields of a struct as serde names them. A flattened struct must be in the same source.
pub(crate) fn fields(source: &str, name: &str) -> Vec<Member> {
    let mut found = Vec::new();
    for field in members(source, &format!("struct {name} {{")) {
        if field.option("flatten").is_some() {
            found.extend(fields(source, field.type_name().trim_start_matches("Option<").trim_end_matches('>')));
            continue;
        }

        // An internal key begins with `_`, and is in no file that users write.
        let name = field.option("rename").unwrap_or(&field.name).to_owned();
        if field.option("skip").is_none() && !name.starts_with('_') {
            found.push(Member { name, ..field });
        }
    }
    found
}

#[test]
fn fields_have_the_names_of_serde_and_their_first_paragraph() {
    let source = r#"
pub struct Outer {
    /// Two
    /// lines.
    ///
    /// Internal.
    #[serde(
        rename = "for",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) duration: Vec<u8>,
    #[serde(skip)]
    cache: u8,

    // A group.
    #[serde(flatten)]
    inner: Option<Inner>,
}
struct Inner {
    /// A kind.
    r#type: u8,
}"#;
    let rows = Vec::from_iter(fields(source, "Outer").iter().map(|field| format!("{}: {}", field.name, field.doc)));
    assert_eq!(rows, ["for: Two lines.", "type: A kind."]);
}

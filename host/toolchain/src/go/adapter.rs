//! Builds the user's [adapter](crate::adapter) in Go: a library with functions such as `Read` and `Write`, through
//! which raftbox's client calls the user's servers.
//!
//! The library must become a program. So the compiler sees its package under the name `main`, with one more file. That
//! file has raftbox's `go/adapter.go`, which serves the client's requests, and a generated function:
//!
//! ```text
//! func main() {
//!     adapter := raftboxNewAdapter(Connect)
//!     adapter.Read = Read
//!     adapter.Write = Write
//!     adapter.listen()
//! }
//! ```

use super::command::BuildKind;
use super::flags::Flags;
use super::modules::FileChanges;
use super::{Package, Toolchain, code, signature};
use crate::adapter::{Names, Operations};
use raftbox_programs::ProgramError;
use std::fs;

const SOURCE: &str = include_str!("../../go/adapter.go");
const FILE: &str = "raftbox_adapter.go";

const NAMES: Names = Names {
    spell: go_name,
    form: "function at the start of a line, without a receiver and without type parameters",
    signatures:
        "    func Connect(ctx context.Context, address string) (C, error) // without it, C is string: the address
    func Read(ctx context.Context, client C, key string) (value string, found bool, err error)
    func Write(ctx context.Context, client C, key, value string) error
    func CAS(ctx context.Context, client C, key, old, value string) (swapped bool, err error)
    func Delete(ctx context.Context, client C, key string) error
    func Rejected(err error) bool
    func WriteMany(ctx context.Context, client C, values map[string]string) error
    func ReadMany(ctx context.Context, client C, keys []string) (map[string]string, error)
    func ReadAll(ctx context.Context, client C) (map[string]string, error)
    func ListKeys(ctx context.Context, client C) ([]string, error)
    func Transact(ctx context.Context, client C, keys []string, values map[string]string) (map[string]string, error)
    func Subscribe(ctx context.Context, client C, key string, deliver func(value string)) error
    func Acquire(ctx context.Context, client C, key, owner string) (bool, error) // also Renew and Release",
};

/// Returns the name in Go of a function, such as `ReadMany` for `read_many`.
fn go_name(function: &str) -> String {
    if function == "cas" {
        return "CAS".into();
    }
    function.split('_').flat_map(|word| [word[..1].to_uppercase(), word[1..].to_owned()]).collect()
}

impl Toolchain {
    /// Builds the adapter in a package, and returns its module with its operations.
    pub(super) fn build_adapter(
        &self,
        package: &Package,
        flags: &Flags,
    ) -> Result<(Vec<u8>, Operations), ProgramError> {
        let mut sources = Vec::new();
        for name in &package.linux.sources {
            let file = package.folder.join(name);
            let text =
                fs::read_to_string(&file).map_err(|error| ProgramError(format!("{}: {error}", file.display())))?;
            sources.push(code::masked(&text));
        }

        let declared = sources.iter().flat_map(|masked| signature::functions(masked));
        let mut functions: Vec<&str> =
            declared.filter(|function| function.receiver.is_none()).map(|function| function.name).collect();
        if functions.contains(&"main") {
            let what = "an adapter has no function `main`, because raftbox adds one; give it a package of its own";
            return Err(ProgramError(format!("{}: {what}", package.folder.display())));
        }
        functions.retain(|name| name.starts_with(char::is_uppercase));

        let is_named = |name: &str| sources.iter().any(|masked| has_unqualified(masked, name));
        let (operations, warnings) = NAMES.check(&package.folder, &functions, &is_named)?;
        for warning in warnings {
            self.warn(warning);
        }

        let added_file = FileChanges::from([(FILE.to_owned(), format!("{SOURCE}\n{}", main_function(&operations)))]);
        match self.compile(BuildKind::Program, package, flags, &added_file) {
            Ok(module) => Ok((module, operations)),
            // An error in the added file means that a function has another type than expected.
            Err(ProgramError(errors)) if errors.contains(FILE) => Err(NAMES.with_signatures(&errors)),
            Err(failure) => Err(failure),
        }
    }
}

/// Whether the code has `name` without a dot before it. After a dot, the name would belong to another package, or be a
/// method call. `masked` has spaces in place of the contents of comments and strings.
fn has_unqualified(masked: &str, name: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut qualified_names = masked.split(|letter: char| !is_in_name(letter) && letter != '.');
    qualified_names.any(|qualified| qualified == name)
}

/// Returns the function `main` for an adapter with these functions.
fn main_function(operations: &Operations) -> String {
    let connect = if operations.has("connect") { "Connect" } else { "raftboxUseAddress" };

    // With the `//line` comment, compiler errors name `FILE`, and not its copy in the cache.
    let mut lines = vec![format!("//line {FILE}:1\nfunc main() {{\n\tadapter := raftboxNewAdapter({connect})")];
    for name in operations.iter().filter(|function| *function != "connect").map(go_name) {
        lines.push(format!("\tadapter.{name} = {name}"));
    }
    lines.push("\tadapter.listen()\n}\n".into());
    lines.join("\n")
}

/// Moves a file into the package `main`. Its lines keep their numbers.
pub(super) fn in_package_main(text: &str) -> String {
    match code::package(&code::masked(text)) {
        Some((end, name)) => format!("{}main{}", &text[..end - name.len()], &text[end..]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_form_of_a_declaration_has_the_name_and_a_call_has_not() {
        for code in ["func (c *client) CAS(", "var CAS = swap", "func CAS[C any](", "\t func CAS("] {
            assert!(super::has_unqualified(code, "CAS"), "{code}");
        }
        assert!(!super::has_unqualified("kv.CAS(x).CAS() + CASE", "CAS"));
    }

    #[test]
    fn only_the_clause_of_the_package_changes() {
        assert_eq!(super::in_package_main("// package kv\npackage kv // kv\n"), "// package kv\npackage main // kv\n");
    }
}

//! Assembles the site of `raftbox site`: raftbox's web page for a static host, with a teacher's own lessons and nodes.
//!
//! The command creates a [`Published`] with the files of the page, adds each of the teacher's files, and writes it:
//!
//! | the teacher's file | new files in the site | new item in `lessons.json` |
//! |---|---|---|
//! | the lesson `votes.toml` | `lessons/our-votes.json`, and the runs of its scenarios | in `lessons` |
//! | the Raft node `mine.wasm` | `guests/our-mine.wasm`, and a copy that is named by its hash | in `nodes` |

use super::address::{SiteAddress, node_path};
use super::repository::Repository;
use super::{answers, experiments, folder, html, lessons};
use crate::Error;
use crate::assets::{find_or_build_page, outdated_page_error, read_page_files};
use crate::checked_lesson::Checked;
use crate::cluster::guests::{admit, read_guest};
use crate::cluster::scripts;
use crate::environment::Environment;
use raftbox_check::history::linearizability::drawing::escaped;
use raftbox_guest_build::script::{PAGE_PATH, Unbuilt};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::sha256;
use raftbox_scenario::teaching::{LESSONS, Lesson};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use serde_json::{Value, json};
use std::collections::btree_map::{BTreeMap, Entry};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

/// A site in memory.
pub(crate) struct Published<'a> {
    /// Its files by their paths.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// The kind (`"lesson"` or `"node"`) and the relative URL of each file that the teacher has added.
    pub(crate) own: Vec<(&'static str, String)>,
    environment: &'a Environment,
}

fn is_toml(path: &Path) -> bool {
    path.extension().is_some_and(|end| end.eq_ignore_ascii_case("toml"))
}

fn is_node(path: &Path) -> bool {
    path.extension().is_some_and(|end| end.eq_ignore_ascii_case("wasm")) || path.join("Cargo.toml").is_file()
}

/// Returns the path itself if it is a lesson or a node. For another folder, returns the lessons and nodes in it.
pub(crate) fn sources(path: &Path) -> Result<Vec<PathBuf>, Error> {
    let mistake = |what: &dyn std::fmt::Display| wrong(format!("{}: {what}", path.display()));
    if !path.exists() {
        return Err(mistake(&"there is no such file or folder"));
    }
    // A folder can have JavaScript for other purposes, so a node in JavaScript counts only if the user names it.
    if is_toml(path) || is_node(path) || scripts::is_script(path) {
        return Ok(vec![path.to_owned()]);
    }

    let mut found = Vec::new();
    if path.is_dir() {
        for entry in fs::read_dir(path).map_err(|error| mistake(&error))? {
            let entry = entry.map_err(|error| mistake(&error))?;
            let is_hidden = entry.file_name().to_string_lossy().starts_with('.');
            let file = entry.path();
            if !is_hidden && (is_node(&file) || is_lesson(&file)?) {
                found.push(file);
            }
        }
    }

    if found.is_empty() {
        let expected = "expected a lesson (.toml with a `title`), a node (.wasm or a crate), or a folder with these";
        return Err(mistake(&expected));
    }
    found.sort();
    Ok(found)
}

/// A scenario is a TOML file too, so this looks at the content.
fn is_lesson(file: &Path) -> Result<bool, Error> {
    Ok(is_toml(file) && Lesson::is_one(&files::read_scenario(file)?))
}

/// Returns the name of a file in URLs: `My Café.toml` becomes `our-my-cafe9`, since `é` is U+00E9.
///
/// The prefix avoids clashes with built-in names, also with those of later releases.
fn name_in_site(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut name = "our-".to_owned();
    for letter in path.file_stem().unwrap_or_default().to_string_lossy().chars() {
        if letter.is_ascii_alphanumeric() {
            name.push(letter.to_ascii_lowercase());
        } else if letter.is_ascii() {
            name.push('-');
        } else {
            name += &format!("{:x}", u32::from(letter));
        }
    }
    name
}

impl<'a> Published<'a> {
    /// Reads the page, and runs the built-in lessons and experiments that it lacks.
    pub(crate) fn new(environment: &'a Environment, out: &mut dyn Write) -> Result<Self, Error> {
        let mut files = read_page_files(&find_or_build_page(environment, out)?, &[])?;

        // Students write Raft in JavaScript in the site's workshop, which needs the interpreter.
        if let Entry::Vacant(file) = files.entry(PAGE_PATH.into()) {
            match scripts::available_interpreter(environment)? {
                Some(interpreter) => _ = file.insert(interpreter),
                None => writeln!(out, "warning: the workshop of this site cannot run: {}", Unbuilt::NoZig)?,
            }
        }

        let _progress = environment.show_progress("running the lessons and the experiments");
        for (name, _) in LESSONS {
            if let Entry::Vacant(file) = files.entry(lessons::path(name)) {
                file.insert(lessons::beats(&Checked::read(name, environment)?));
            }
        }
        for path in experiments::paths() {
            if let Entry::Vacant(file) = files.entry(path) {
                let runs = experiments::stored_runs(file.key(), environment).expect("it is an experiment")?;
                file.insert(runs);
            }
        }
        Ok(Self { files, own: Vec::new(), environment })
    }

    /// Checks a lesson or a node, and adds it.
    pub(crate) fn add(&mut self, source: &Path) -> Result<(), Error> {
        let name = name_in_site(source);
        let own = if is_toml(source) { self.add_lesson(source, &name)? } else { self.add_node(source, &name)? };
        if self.own.contains(&own) {
            return Err(name_clash_error(source, &name));
        }
        self.own.push(own);
        Ok(())
    }

    /// Adds the files of a lesson, and returns its item for `self.own`.
    fn add_lesson(&mut self, source: &Path, name: &str) -> Result<(&'static str, String), Error> {
        let checked = Checked::read_as(&source.to_string_lossy(), Some(name), self.environment)?;
        for (path, bytes) in html::lesson_run_files(&checked, self.environment) {
            // The page has the built-in scenarios and nodes already. Only a path with the new name can clash.
            if path.contains(name) && self.files.get(&path).is_some_and(|other| *other != bytes) {
                return Err(name_clash_error(source, name));
            }
            self.files.entry(path).or_insert(bytes);
        }
        self.files.insert(lessons::path(name), lessons::beats(&checked));
        self.append_to_list("lessons", lessons::own_lesson_entry(&checked))?;
        Ok(("lesson", format!("lesson.html#lesson={name}")))
    }

    /// Adds the module of a Raft node, and returns its item for `self.own`.
    fn add_node(&mut self, source: &Path, name: &str) -> Result<(&'static str, String), Error> {
        let module = read_guest(source, self.environment)?;
        admit(&module, Scenario::default().arena.0, &source.display().to_string())?;

        // The module is stored twice, because a link from `raftbox run --share` knows only its hash.
        let path_by_name = format!("guests/{name}.wasm");
        let path_by_hash = node_path(&sha256(&module));
        let address = format!("sandbox.html#scenario=practice&guest={path_by_name}");
        let title = source.file_stem().map_or(name.into(), |stem| stem.to_string_lossy());
        self.append_to_list("nodes", json!({ "title": title, "address": address }))?;
        self.files.extend([(path_by_hash, module.clone()), (path_by_name, module)]);
        Ok(("node", address))
    }

    /// Appends an item to a list in `lessons.json`.
    fn append_to_list(&mut self, list: &str, item: Value) -> Result<(), Error> {
        let bytes = self.files.get_mut("lessons.json").ok_or_else(outdated_page_error)?;
        let mut json: Value = serde_json::from_slice(bytes).map_err(|_| outdated_page_error())?;
        json.get_mut(list).and_then(Value::as_array_mut).ok_or_else(outdated_page_error)?.push(item);
        *bytes = json.to_string().into();
        Ok(())
    }

    /// Removes the answers of all lessons that the site has by now.
    pub(crate) fn remove_answers(&mut self) -> Result<(), Error> {
        answers::remove(&mut self.files)
    }

    /// Adds the links to raftbox's source code.
    pub(crate) fn link_to(&mut self, repository: &Repository) -> Result<(), Error> {
        // An older page has no manual, and no marks for these links.
        if !self.files.contains_key("manual/index.html") {
            return Err(outdated_page_error());
        }
        for (_, page) in self.files.iter_mut().filter(|(path, _)| path.ends_with(".html")) {
            *page = repository.link_from(&String::from_utf8_lossy(page)).into();
        }
        Ok(())
    }

    /// Writes the site. Link previews need an absolute URL for their picture, so `address` is put into each HTML file.
    pub(crate) fn write(&mut self, folder: &Path, address: Option<&SiteAddress>) -> Result<(), Error> {
        let preview = format!("content=\"{}\"", escaped(&SiteAddress::of(address, "preview.png")));
        for (_, page) in self.files.iter_mut().filter(|(path, _)| path.ends_with(".html")) {
            *page = String::from_utf8_lossy(page).replace("content=\"preview.png\"", &preview).into();
        }
        folder::write(folder, &self.files)
    }
}

fn name_clash_error(source: &Path, name: &str) -> Error {
    wrong(format!("{}: another file already has the name {name} in the site; rename one of them", source.display()))
}

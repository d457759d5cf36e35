//! `crm_shadow`: manages shadow copies of the configuration, which users edit and then commit as a whole. All tools
//! work on a copy while `CIB_shadow` names it.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::cib_file::{self, shadow_path};
use super::crm_diff;
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{add, print_xml_result, print_xml_result_with};
use rhapsody_cib::{Cib, Document, Element};

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('w', "which", Arg::No),
    ('p', "display", Arg::No),
    ('d', "diff", Arg::No),
    ('F', "file", Arg::No),
    ('c', "create", Arg::Yes),
    ('e', "create-empty", Arg::Maybe),
    ('C', "commit", Arg::Yes),
    ('D', "delete", Arg::Yes),
    ('E', "edit", Arg::No),
    ('r', "reset", Arg::Yes),
    ('s', "switch", Arg::Yes),
    ('f', "force", Arg::No),
    ('b', "batch", Arg::No),
    ('a', "all", Arg::No),
    ('v', "validate-with", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str =
    "Usage: crm_shadow -w | -F | -p | -d | -E             name, file, text, differences of the copy in use
       crm_shadow -c NAME | -e NAME [-b]             a new copy, or an empty configuration
       crm_shadow -r NAME | -C NAME | -D NAME --force  copy again, put in place, remove
       crm_shadow -s NAME [-b]                       use another copy";

struct Call<'a> {
    words: &'a [String],
    args: Args,
    /// The name of the shadow copy in use.
    active: Option<String>,
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let active = std::env::var("CIB_shadow").ok().filter(|name| !name.is_empty());
    let call = Call { words, args, active };
    let owned_value = |name: &str| call.args.value(name).map(str::to_owned);
    for command in ["which", "file", "display", "diff", "edit"] {
        if call.args.has(command) {
            let Some(active) = &call.active else {
                return Err(Problem::new(Exit::NoSuch, "No active shadow configuration defined"));
            };
            return call.run_on_active(command, active);
        }
    }
    if let Some(name) = owned_value("create") {
        call.check_name_is_free(&name)?;
        return call.copy(&name);
    }
    if call.args.has("create-empty") {
        let name = owned_value("create-empty").or(call.active.clone()).unwrap_or_default();
        call.check_name_is_free(&name)?;
        return call.create_empty(&name);
    }
    if let Some(name) = owned_value("reset") {
        call.require_force("reset", "replaces the shadow copy", "the shadow file", &name)?;
        return call.copy(&name);
    }
    if let Some(name) = owned_value("commit") {
        call.require_force("commit", "replaces the cluster's configuration", "the cluster", &name)?;
        return call.commit(&name);
    }
    if let Some(name) = owned_value("delete") {
        call.require_force("delete", "deletes the shadow copy", "the shadow file", &name)?;
        return call.delete(&name);
    }
    if let Some(name) = owned_value("switch") {
        read(&name)?;
        return call.print_activation("To work on this shadow copy", &name);
    }
    Err(Problem::usage(HELP))
}

fn write(name: &str, text: &str) -> Result<(), Problem> {
    let path = shadow_path(name);
    // A directory that the user has named is not created: it may be mistyped.
    let directory = path.parent().filter(|directory| directory.file_name() == Some(".cib".as_ref()));
    directory
        .map_or(Ok(()), rhapsody_host::files::private_folder)
        .and_then(|()| cib_file::overwrite(&path, text))
        .map_err(|error| {
            Problem::new(Exit::CannotCreate, format!("cannot write {}: {error}", path.display()))
        })
}

fn read(name: &str) -> Result<String, Problem> {
    cib_file::read(&shadow_path(name)).map_err(|error| {
        let text = error
            .raw_os_error()
            .map_or_else(|| error.to_string(), |code| super::crm_error::errno_text(code).to_string());
        Problem::new(Exit::NoSuch, format!("Could not access shadow instance '{name}': {text}"))
    })
}

/// Opens the CIB that applies without a shadow copy, and returns it with its text.
fn open_real_cib() -> Result<(Store, String), Problem> {
    let unreachable = |problem: Problem| match problem.exit {
        Exit::NoSuch => Problem::new(Exit::NoSuch, "Could not connect to CIB: No such device or address"),
        _ => problem,
    };
    let mut store = Store::open_ignoring_shadow("crm_shadow")?;
    let text = store.text().map_err(unreachable)?;
    Ok((store, text))
}

fn parse(text: &str) -> Result<Cib, Problem> {
    Cib::parse(text).map_err(|error| Problem::new(Exit::Config, error.to_string()))
}

impl Call<'_> {
    fn is_xml(&self) -> bool {
        super::xml::is_wanted(self.words)
    }

    fn check_name_is_free(&self, name: &str) -> Result<(), Problem> {
        if !shadow_path(name).exists() || self.args.has("force") {
            return Ok(());
        }
        let text = format!("The shadow copy '{name}' exists already. Add --force to overwrite it.");
        Err(Problem::new(Exit::CannotCreate, text))
    }

    /// Fails unless `--force` was given. The message has the command's `effect`, and names the `affected` data.
    fn require_force(&self, command: &str, effect: &str, affected: &str, name: &str) -> Result<(), Problem> {
        if self.args.has("force") {
            return Ok(());
        }
        let other = match &self.active {
            Some(active) if active != name => {
                format!("\nNote that the shadow copy in use is {active}, not {name}.")
            }
            _ => String::new(),
        };
        Err(Problem::usage(format!(
            "The {command} command {effect}.{other}\nAdd --force if the present contents of {affected} may be \
             lost."
        )))
    }

    fn run_on_active(&self, command: &str, name: &str) -> Outcome {
        let path = shadow_path(name).display().to_string();
        let text = if command == "file" || command == "which" { String::new() } else { read(name)? };
        if command == "edit" {
            let editor = std::env::var("EDITOR").ok().filter(|editor| !editor.is_empty());
            let editor = editor.ok_or_else(|| Problem::new(Exit::Config, "No value for EDITOR defined"))?;
            let edited = std::process::Command::new(&editor).arg(&path).status();
            return match edited {
                Ok(status) if status.success() => Ok(Exit::Ok),
                _ => Err(Problem::new(Exit::Error, format!("{editor} did not edit {path}"))),
            };
        }
        let difference = if command == "diff" {
            let (_, real_text) = open_real_cib()?;
            crm_diff::difference(&*parse(&real_text)?, &*parse(&text)?, false)
        } else {
            None
        };
        let exit = if difference.is_some() { Exit::Error } else { Exit::Ok };
        if self.is_xml() {
            return print_xml_result_with(exit, "crm_shadow", self.words, |doc, root| {
                let shadow = add(doc, root, "shadow", &[("instance", name)]);
                match (command, &difference) {
                    ("file", _) => doc.set_attr(shadow, "file", &path),
                    ("display", _) => {
                        let at = add(doc, shadow, "content", &[]);
                        doc.set_text(at, &text);
                    }
                    (_, Some(difference)) => {
                        let at = add(doc, shadow, "xml-patchset", &[]);
                        doc.set_text(at, &difference.to_xml());
                    }
                    _ => {}
                }
            });
        }
        match command {
            "file" => say!("{path}"),
            "which" => say!("{name}"),
            "display" => say!("{}", text.trim_end()),
            _ => difference.iter().flat_map(patch_lines).for_each(|line| say!("{line}")),
        }
        Ok(exit)
    }

    /// Prints how to activate the copy. Setting the variable has the same effect as starting a shell for it.
    fn print_activation(&self, what: &str, name: &str) -> Outcome {
        self.print_instruction(&format!("{what}, run:\n\texport CIB_shadow={name}"))
    }

    fn print_instruction(&self, text: &str) -> Outcome {
        if self.is_xml() {
            return print_xml_result("crm_shadow", self.words, |doc, root| {
                let at = add(doc, root, "instruction", &[]);
                doc.set_text(at, text);
            });
        }
        say!("{text}");
        Ok(Exit::Ok)
    }

    fn copy(&self, name: &str) -> Outcome {
        let (_, text) = open_real_cib()?;
        write(name, &text)?;
        self.print_activation("The shadow copy is ready. To work on it", name)
    }

    fn create_empty(&self, name: &str) -> Outcome {
        let mut cib = Cib::empty();
        if let Some(schema) = self.args.value("validate-with") {
            let root = cib.root();
            cib.set_attr(root, "validate-with", schema);
        }
        write(name, &cib.to_xml())?;
        if !self.is_xml() {
            say!("Created new {} configuration", cib.schema().unwrap_or_default());
        }
        self.print_activation("The shadow copy is ready. To work on it", name)
    }

    /// Commits the configuration. With `--all`, also commits the status if the target is a file.
    fn commit(&self, name: &str) -> Outcome {
        let text = match read(name) {
            Ok(text) => text,
            Err(problem) => {
                // An unreachable cluster is reported in preference to a missing copy.
                open_real_cib()?;
                return Err(problem);
            }
        };
        let new = parse(&text)?;
        let (mut store, _) = open_real_cib()?;
        let replace_section = |cib: &mut Cib, section: fn(&Cib) -> Option<Element>| {
            let Some(replacement) = section(&new) else { return };
            let root = cib.root();
            let position = section(cib).map_or(usize::MAX, |existing| cib.position(existing));
            if let Some(existing) = section(cib) {
                cib.remove(existing);
            }
            cib.copy_from(root, position, &new, replacement);
        };
        store.change(|cib| {
            replace_section(cib, Cib::configuration);
            Ok(())
        })?;
        if self.args.has("all") && store.is_file() {
            store.change_status(|cib| {
                replace_section(cib, Cib::status);
                Ok(())
            })?;
        }
        if self.is_xml() {
            return print_xml_result("crm_shadow", self.words, |_, _| {});
        }
        Ok(Exit::Ok)
    }

    fn delete(&self, name: &str) -> Outcome {
        let path = shadow_path(name);
        match std::fs::remove_file(&path) {
            Err(error) if path.exists() => {
                let text = format!("Could not remove shadow instance '{name}': {error}");
                return Err(Problem::new(Exit::CannotCreate, text));
            }
            _ => {}
        }
        if self.active.as_deref() == Some(name) {
            return self.print_instruction("To work on the live cluster again, run:\n\tunset CIB_shadow");
        }
        if self.is_xml() {
            return print_xml_result("crm_shadow", self.words, |_, _| {});
        }
        Ok(Exit::Ok)
    }
}

/// Formats a patch as readable text.
fn patch_lines(patch: &Document) -> Vec<String> {
    let root = patch.root();
    let text = |e, name: &str| patch.attr(e, name).unwrap_or_default();
    let mut lines = Vec::new();
    for (name, sign, end) in [("source", "---", " 2"), ("target", "+++", " (no digest)")] {
        if let Some(e) = patch.child(root, "version").and_then(|version| patch.child(version, name)) {
            let [admin, epoch, updates] = ["admin_epoch", "epoch", "num_updates"].map(|part| text(e, part));
            lines.push(format!("Diff: {sign} {admin}.{epoch}.{updates}{end}"));
        }
    }
    for change in patch.children_named(root, "change") {
        let (path, position) = (text(change, "path"), patch.attr(change, "position"));
        match text(change, "operation") {
            "delete" => {
                let at = position.map(|at| format!(" ({at})")).unwrap_or_default();
                lines.push(format!("-- {path}{at}"));
            }
            "move" => lines.push(format!("+~ {path} moved to offset {}", position.unwrap_or_default())),
            "create" => {
                let created = patch.nodes(change).map(|e| patch.write(e)).collect::<String>();
                let (mut sign, indent) =
                    (format!("++ {path}:  "), format!("++ {}   ", " ".repeat(path.chars().count())));
                for line in created.lines().filter(|line| !line.trim().is_empty()) {
                    lines.push(format!("{sign}{line}"));
                    sign.clone_from(&indent);
                }
            }
            _ => {
                let list = patch.child(change, "change-list");
                let changes: Vec<Element> = list.into_iter().flat_map(|list| patch.children(list)).collect();
                let is_set = |e: &&Element| text(**e, "operation") == "set";
                let set = changes
                    .iter()
                    .filter(is_set)
                    .map(|e| format!("@{}={}", text(*e, "name"), text(*e, "value")));
                let unset = changes.iter().filter(|e| !is_set(e)).map(|e| format!("@{}", text(*e, "name")));
                for (sign, names) in [("+ ", set.collect::<Vec<_>>()), ("--", unset.collect())] {
                    if !names.is_empty() {
                        lines.push(format!("{sign} {path}:  {}", names.join(", ")));
                    }
                }
            }
        }
    }
    lines
}

//! `crm_shadow`: manages shadow copies of the configuration, which users edit and then commit as a whole. All tools
//! work on a copy while `CIB_shadow` names it.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::cib_file::{self, shadow_path};
use super::crm_error::errno_text;
use super::exit::{Exit, Outcome, Problem};
use super::patchset::{self, AttributeOrder};
use super::store::push::Source;
use super::store::{Store, parse_cib};
use super::xml::{self, add, add_text, print_xml_result_with};
use rhapsody_cib::data_state::Replacement;
use rhapsody_cib::{Cib, Document, Element};

const TOOL: &str = "crm_shadow";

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

/// Of several commands, the last one counts.
const COMMANDS: &[&str] = &[
    "which",
    "display",
    "diff",
    "file",
    "create",
    "create-empty",
    "commit",
    "delete",
    "edit",
    "reset",
    "switch",
];

const HELP: &str =
    "Usage: crm_shadow -w | -F | -p | -d | -E             name, file, content, changes; edit the active copy
       crm_shadow -c NAME | -e NAME [-b]             a new copy, or an empty configuration
       crm_shadow -r NAME | -C NAME | -D NAME --force  reset, commit or delete a copy
       crm_shadow -s NAME [-b]                       use another copy";

/// A command that needs `--force`, with the parts of the message that explains why.
struct Destructive {
    command: &'static str,
    effect: &'static str,
    /// The holder of the data that may be lost.
    affected: &'static str,
}

const RESET: Destructive =
    Destructive { command: "reset", effect: "replaces the shadow copy", affected: "the shadow file" };
const COMMIT: Destructive = Destructive {
    command: "commit",
    effect: "replaces the cluster's configuration",
    affected: "the cluster",
};
const DELETE: Destructive =
    Destructive { command: "delete", effect: "deletes the shadow copy", affected: "the shadow file" };

/// A parsed command line.
struct Call<'a> {
    words: &'a [String],
    args: Args,
    /// The name of the shadow copy in use.
    active: Option<String>,
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?.last_of_each(&[COMMANDS]);
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let active = std::env::var("CIB_shadow").ok().filter(|name| !name.is_empty());
    Call { words, args, active }.dispatch()
}

impl Call<'_> {
    fn dispatch(&self) -> Outcome {
        let args = &self.args;
        if args.has("which") {
            self.print_name(self.active_name()?)
        } else if args.has("file") {
            self.print_path(self.active_name()?)
        } else if args.has("display") {
            self.print_content(self.active_name()?)
        } else if args.has("diff") {
            self.print_difference(self.active_name()?)
        } else if args.has("edit") {
            edit_shadow(self.active_name()?)
        } else if let Some(name) = args.value("create") {
            self.check_name_is_free(name)?;
            self.copy_real_cib(name)
        } else if args.has("create-empty") {
            let name = args.value("create-empty").or(self.active.as_deref()).unwrap_or_default();
            self.check_name_is_free(name)?;
            self.create_empty(name)
        } else if let Some(name) = args.value("reset") {
            self.require_force(&RESET, name)?;
            self.copy_real_cib(name)
        } else if let Some(name) = args.value("commit") {
            self.require_force(&COMMIT, name)?;
            self.commit(name)
        } else if let Some(name) = args.value("delete") {
            self.require_force(&DELETE, name)?;
            self.delete(name)
        } else if let Some(name) = args.value("switch") {
            read_shadow(name)?;
            self.print_activation("To work on this shadow copy", name)
        } else {
            Err(Problem::usage(HELP))
        }
    }

    fn active_name(&self) -> Result<&str, Problem> {
        self.active
            .as_deref()
            .ok_or_else(|| Problem::new(Exit::NoSuch, "No active shadow configuration defined"))
    }

    fn check_name_is_free(&self, name: &str) -> Result<(), Problem> {
        if !shadow_path(name).exists() || self.args.has("force") {
            return Ok(());
        }
        let text = format!("The shadow copy '{name}' exists already. Add --force to overwrite it.");
        Err(Problem::new(Exit::CannotCreate, text))
    }

    fn require_force(&self, destructive: &Destructive, name: &str) -> Result<(), Problem> {
        if self.args.has("force") {
            return Ok(());
        }
        let note = match &self.active {
            Some(active) if active != name => {
                format!("\nNote that the shadow copy in use is {active}, not {name}.")
            }
            _ => String::new(),
        };
        let Destructive { command, effect, affected } = destructive;
        Err(Problem::usage(format!(
            "The {command} command {effect}.{note}\nAdd --force if the present contents of {affected} may be \
             lost."
        )))
    }

    fn print_name(&self, name: &str) -> Outcome {
        self.print_shadow(name, Exit::Ok, &[name], |_, _| {})
    }

    fn print_path(&self, name: &str) -> Outcome {
        let path = shadow_path(name).display().to_string();
        self.print_shadow(name, Exit::Ok, &[path.as_str()], |doc, shadow| doc.set_attr(shadow, "file", &path))
    }

    fn print_content(&self, name: &str) -> Outcome {
        let text = read_shadow(name)?;
        self.print_shadow(name, Exit::Ok, &[text.trim_end()], |doc, shadow| {
            add_text(doc, shadow, "content", &[], &text);
        })
    }

    /// Prints the changes that a commit would make. The exit code is 1 if there are any.
    fn print_difference(&self, name: &str) -> Outcome {
        let shadow_text = read_shadow(name)?;
        let (_, real_text) = open_real_cib()?;
        let (real, shadow) = (parse_cib(&real_text)?, parse_cib(&shadow_text)?);
        let Some(patch) = patchset::difference(&real, &shadow, AttributeOrder::Ignored) else {
            return self.print_shadow(name, Exit::Ok, &[], |_, _| {});
        };
        let lines = patchset::text::lines(&patch);
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        self.print_shadow(name, Exit::Error, &lines, |doc, shadow| {
            add_text(doc, shadow, "xml-patchset", &[], &patch.to_xml());
        })
    }

    /// Prints `lines`, or in XML a `shadow` element that `fill` populates. Returns `exit`.
    fn print_shadow(
        &self,
        name: &str,
        exit: Exit,
        lines: &[&str],
        fill: impl FnOnce(&mut Document, Element),
    ) -> Outcome {
        if xml::is_requested(self.words) {
            return print_xml_result_with(exit, TOOL, self.words, |doc, root| {
                let shadow = add(doc, root, "shadow", &[("instance", name)]);
                fill(doc, shadow);
            });
        }
        for line in lines {
            say!("{line}");
        }
        Ok(exit)
    }

    /// Prints how to activate the copy. Setting the variable has the same effect as starting a shell for it.
    fn print_activation(&self, introduction: &str, name: &str) -> Outcome {
        self.print_instruction(&format!("{introduction}, run:\n\texport CIB_shadow={name}"))
    }

    fn print_instruction(&self, text: &str) -> Outcome {
        xml::print_text(TOOL, self.words, "instruction", text)
    }

    fn copy_real_cib(&self, name: &str) -> Outcome {
        let (_, text) = open_real_cib()?;
        write_shadow(name, &text)?;
        self.print_activation("The shadow copy is ready. To work on it", name)
    }

    fn create_empty(&self, name: &str) -> Outcome {
        let mut cib = Cib::empty();
        if let Some(schema) = self.args.value("validate-with") {
            let root = cib.root();
            cib.set_attr(root, "validate-with", schema);
        }
        write_shadow(name, &cib.to_xml())?;
        if !xml::is_requested(self.words) {
            say!("Created new {} configuration", cib.schema().unwrap_or_default());
        }
        self.print_activation("The shadow copy is ready. To work on it", name)
    }

    /// Commits the configuration. With `--all`, also commits the status if the target is a file.
    fn commit(&self, name: &str) -> Outcome {
        let shadow = match read_shadow(name) {
            Ok(text) => parse_cib(&text)?,
            Err(problem) => {
                // An unreachable cluster is reported in preference to a missing copy.
                open_real_cib()?;
                return Err(problem);
            }
        };
        let (mut store, _) = open_real_cib()?;
        super::store::guards::Override::of_second_force(self.args.count("force")).set();
        let path = shadow_path(name);
        let source = Source { cib: shadow.clone(), path: Some(&path), scope: None };
        store.push(Replacement::Copy, Some(source), |cib| {
            replace_section(cib, &shadow, Cib::configuration);
            Ok(())
        })?;
        if self.args.has("all") && store.is_file() {
            store.change_status(|cib| {
                replace_section(cib, &shadow, Cib::status);
                Ok(())
            })?;
        }
        xml::print_success(TOOL, self.words)
    }

    /// Deletes the copy. A missing copy is not an error.
    fn delete(&self, name: &str) -> Outcome {
        let path = shadow_path(name);
        if let Err(error) = std::fs::remove_file(&path)
            && path.exists()
        {
            let text = format!("Could not remove shadow instance '{name}': {error}");
            return Err(Problem::new(Exit::CannotCreate, text));
        }
        if self.active.as_deref() == Some(name) {
            return self.print_instruction("To work on the live cluster again, run:\n\tunset CIB_shadow");
        }
        xml::print_success(TOOL, self.words)
    }
}

fn read_shadow(name: &str) -> Result<String, Problem> {
    cib_file::read(&shadow_path(name)).map_err(|error| {
        let reason = error.raw_os_error().map_or_else(|| error.to_string(), errno_text);
        Problem::new(Exit::NoSuch, format!("Could not access shadow instance '{name}': {reason}"))
    })
}

fn write_shadow(name: &str, text: &str) -> Result<(), Problem> {
    rhapsody_host::shadow::prepare(name)
        .and_then(|path| cib_file::overwrite(&path, text))
        .map_err(|error| Problem::cannot_write(shadow_path(name).display(), error))
}

/// Opens the copy in the program that `EDITOR` names.
fn edit_shadow(name: &str) -> Outcome {
    // The editor would create a missing copy.
    read_shadow(name)?;
    let editor = std::env::var("EDITOR").ok().filter(|editor| !editor.is_empty());
    let editor = editor.ok_or_else(|| Problem::new(Exit::Config, "No value for EDITOR defined"))?;
    let path = shadow_path(name).display().to_string();
    match std::process::Command::new(&editor).arg(&path).status() {
        Ok(status) if status.success() => Ok(Exit::Ok),
        _ => Err(Problem::new(Exit::Error, format!("{editor} did not edit {path}"))),
    }
}

/// Opens the CIB that applies without a shadow copy, and returns it with its text.
fn open_real_cib() -> Result<(Store, String), Problem> {
    let mut store = Store::open_ignoring_shadow(TOOL)?;
    let text = store.text().map_err(|problem| match problem.exit {
        Exit::NoSuch => Problem::new(Exit::NoSuch, "Could not connect to CIB: No such device or address"),
        _ => problem,
    })?;
    Ok((store, text))
}

/// Replaces a top-level section of `cib` with that of `shadow`, if `shadow` has one.
fn replace_section(cib: &mut Cib, shadow: &Cib, section: fn(&Cib) -> Option<Element>) {
    let Some(replacement) = section(shadow) else { return };
    let root = cib.root();
    let position = section(cib).map_or(usize::MAX, |existing| cib.position(existing));
    if let Some(existing) = section(cib) {
        cib.remove(existing);
    }
    cib.copy_from(root, position, shadow, replacement);
}

//! The commands `show`, `save` and `get_property`.

use super::select::{Picked, pick, sort};
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Object, WorkingCopy};
use crate::{display, say};
use rhapsody_agents_catalog::Described;
use rhapsody_cib::Cib;
use rhapsody_xml::{Document, Element};

#[derive(Clone, Copy)]
enum Secrets {
    Masked,
    /// The text can be loaded again.
    Included,
}

/// Renders the objects that `words` select. The returned flag is true if a name matched no object.
fn render_selection(
    shell: &mut Shell,
    words: &[String],
    passwords: Secrets,
) -> Result<(String, bool), Failure> {
    let as_xml = words.first().is_some_and(|word| word == "xml");
    let words = &words[usize::from(as_xml)..];
    let sorted = shell.settings.is_on("sort-elements");
    let work = shell.work()?;
    let Picked { mut objects, missing, secrets } = pick(work, words);
    for name in &missing {
        say::error(format!("object {name} does not exist{}", crate::work::did_you_mean(&work.cib, name)));
    }
    if !missing.is_empty() {
        objects.clear();
    }
    if as_xml {
        report_render_errors(work, &objects);
        return Ok((xml(&work.cib, &objects), !missing.is_empty()));
    }
    if sorted {
        sort(&work.cib, &mut objects);
    }
    let text = match passwords {
        Secrets::Masked => commands(work, &objects, &secrets),
        Secrets::Included => commands_to_read(work, &objects),
    };
    Ok((text, !missing.is_empty()))
}

/// Prints an error for each object whose rendered command does not parse.
pub fn report_render_errors(work: &WorkingCopy, objects: &[Object]) {
    for problem in work.show(objects, &[]).into_iter().filter_map(|shown| shown.problem) {
        say::error(format!("{problem}; it can only be shown as xml"));
    }
}

/// Renders objects as commands, masking the values whose names match `secrets`.
pub fn commands(work: &WorkingCopy, objects: &[Object], secrets: &[String]) -> String {
    render(work, objects, secrets).map(|(_, text)| text + "\n").collect()
}

/// Renders objects as commands that can be loaded again. `rsc_defaults` and `op_defaults` hold the same elements, so a
/// set that is shown as XML is wrapped in its section.
pub fn commands_to_read(work: &WorkingCopy, objects: &[Object]) -> String {
    let in_section = |(object, text): (&Object, String)| {
        let section = object.kind.section();
        match text.strip_prefix("xml ") {
            Some(xml) if section.ends_with("_defaults") && !xml[1..].starts_with(section) => {
                format!("xml <{section}>{xml}</{section}>\n")
            }
            _ => text + "\n",
        }
    };
    render(work, objects, &[]).map(in_section).collect()
}

fn render<'a>(
    work: &WorkingCopy,
    objects: &'a [Object],
    secrets: &[String],
) -> impl Iterator<Item = (&'a Object, String)> {
    objects.iter().zip(work.show(objects, secrets)).map(|(object, shown)| {
        if let Some(problem) = shown.problem {
            say::error(format!("{problem}; it is shown as xml"));
        }
        (object, shown.text)
    })
}

pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (text, is_missing) = render_selection(shell, &words[1..], Secrets::Masked)?;
    if !text.is_empty() {
        display::print(&shell.settings, text.trim_end());
    }
    // Scripts use the exit code of `show ID` to test whether an object exists.
    if is_missing && shell.one_shot { Err(Failure::Reported) } else { Ok(()) }
}

pub fn save(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (file, words) = words[1..].split_last().ok_or("Expected a file")?;
    let (text, _) = render_selection(shell, words, Secrets::Included)?;
    std::fs::write(file, text).map_err(|error| format!("could not write {file}: {error}"))?;
    Ok(())
}

/// The sections that are written even if they are empty.
const REQUIRED_SECTIONS: [&str; 4] = ["crm_config", "nodes", "resources", "constraints"];
/// The optional sections that follow the tags and the fencing topology.
const TRAILING_SECTIONS: [&str; 4] = ["rsc_defaults", "op_defaults", "acls", "alerts"];

/// Renders a CIB that contains only these objects.
pub fn xml(cib: &Cib, objects: &[Object]) -> String {
    let mut doc = Document::new("cib");
    let root = doc.root();
    for (name, value) in cib.attrs(cib.root()) {
        doc.set_attr(root, name, value);
    }
    let configuration = doc.append(root, "configuration");
    for section in REQUIRED_SECTIONS.into_iter().chain(["tags"]).chain(TRAILING_SECTIONS) {
        if REQUIRED_SECTIONS.contains(&section)
            || objects.iter().any(|object| object.kind.section() == section)
        {
            doc.append(configuration, section);
        }
    }
    let mut seen: Vec<Element> = Vec::new();
    for object in objects {
        // A member of a group, clone or bundle is shown with its outermost container.
        let mut top = object.element;
        while let Some(parent) =
            cib.parent(top).filter(|_| object.kind.is_resource() && cib.parent(top) != cib.resources())
        {
            top = parent;
        }
        if seen.contains(&top) {
            continue;
        }
        seen.push(top);
        let section = object.kind.section();
        let parent = doc.child(configuration, section).unwrap_or(configuration);
        // The topology is a section itself; defaults follow it.
        let next = (parent == configuration)
            .then(|| doc.children(configuration).find(|e| TRAILING_SECTIONS.contains(&doc.name(*e))));
        doc.copy_before(parent, next.flatten(), cib, top);
    }
    format!("<?xml version=\"1.0\" ?>\n{}", doc.write(root))
}

/// Returns the `fencing-` name of a `stonith-` option.
fn new_name(name: &str) -> Option<String> {
    match name.split_once('-') {
        Some(("stonith", rest)) => Some(format!("fencing-{rest}")),
        _ => None,
    }
}

/// `get_property [--true] NAME ...`: prints each option's value or default. With `--true`, prints whether that is true.
pub fn get_property(shell: &mut Shell, words: &[String]) -> CommandResult {
    let known = shell.host.agents().described(Described::ClusterProperties);
    let work = shell.work()?;
    let mut missing = Vec::new();
    let as_boolean = words[1..].iter().any(|word| matches!(word.as_str(), "-t" | "--true"));
    for name in words[1..].iter().filter(|word| !word.starts_with('-')) {
        let newer = new_name(name).filter(|newer| work.cib.property(newer).is_some());
        let configured = work.cib.property(name).map(str::to_owned);
        let value = match (configured, newer) {
            (Some(value), _) => Some(value),
            (None, Some(newer)) => {
                say::warning(format!("\"{name}\" is not configured but \"{newer}\", its new name, is"));
                work.cib.property(&newer).map(str::to_owned)
            }
            _ => known.parameter(name).and_then(|parameter| parameter.default.clone()),
        };
        match value {
            Some(value) if as_boolean => say::line(rhapsody_cib::boolean::is_true(&value)),
            Some(value) => say::line(value),
            None if as_boolean => say::line(false),
            None => missing.push(name.clone()),
        }
    }
    match missing.as_slice() {
        [] => Ok(()),
        names => Err(format!("configure.get_property: {}: Property not set", names.join(", ")).into()),
    }
}

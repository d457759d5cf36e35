//! `config checkpoint`: lists, shows, compares and restores the earlier configurations that this node has saved.

use super::{export, show};
use crate::Done;
use crate::commands::{cluster, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::target::Target;
use crate::target_file::FileTarget;
use rhapsody_cib::{Cib, Version};
use rhapsody_ops::cluster::cib_push::Request;
use rhapsody_ops::table;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::files::{Checkpoint, CheckpointOf};
use similar::{Algorithm, ChangeTag, capture_diff_slices};
use std::collections::BTreeMap;

/// The number of recent checkpoints that are listed with their user and their changes.
const DESCRIBED: usize = 10;

pub fn list(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let listing = context.run(rest::CONFIG_CHECKPOINTS, &Nothing {})?;
    if listing.checkpoints.is_empty() {
        eprintln!("No checkpoints available");
    }
    // Each description takes a request for a whole CIB. Under the name pcs, programs read these lines.
    let described = match context.options.has("--full") {
        true => usize::MAX,
        false if crate::version::is_called_pcs() => 0,
        false => DESCRIBED,
    };
    let (first, mut previous) = (listing.checkpoints.len().saturating_sub(described), None);
    for (index, Checkpoint { number, written }) in listing.checkpoints.into_iter().enumerate() {
        let mut line =
            format!("checkpoint {number}: date {}", rhapsody_cib::time::format_local(written as i64));
        // The checkpoint before the first described one is read too, as the base of the comparison.
        if described > 0 && index + 1 >= first {
            let response = context.run_raw(rest::CONFIG_CHECKPOINT, &CheckpointOf { number })?;
            let cib = response.result.as_str().and_then(|text| Cib::parse(text).ok());
            if let Some(cib) = cib.as_ref().filter(|_| index >= first) {
                line += &describe(previous.as_ref(), cib);
            }
            previous = cib;
        }
        context.line(rhapsody_text::printable::line(&line));
    }
    Ok(())
}

/// Describes a checkpoint: the user who wrote it, and the objects that differ from the previous checkpoint.
fn describe(before: Option<&Cib>, after: &Cib) -> String {
    const NAMED_MAX: usize = 4;
    let objects = |cib: &Cib| -> BTreeMap<String, String> {
        let sections = cib.configuration().into_iter().flat_map(|configuration| cib.children(configuration));
        let name = |object| match cib.name(object) {
            "cluster_property_set" => "properties".to_owned(),
            _ => cib.attr(object, "uname").or(cib.attr(object, "id")).unwrap_or_default().to_owned(),
        };
        let mut xml_by_id: BTreeMap<String, String> = BTreeMap::new();
        for object in sections.flat_map(|section| cib.children(section)) {
            xml_by_id.entry(name(object)).or_default().push_str(&cib.write(object));
        }
        xml_by_id
    };
    let mut changes = Vec::new();
    if let Some((old, new)) = before.map(|before| (objects(before), objects(after))) {
        let differing = new.iter().filter(|(id, xml)| old.get(*id) != Some(xml));
        changes.extend(
            differing
                .map(|(id, _)| format!("{id} {}", if old.contains_key(id) { "changed" } else { "added" })),
        );
        changes.extend(old.keys().filter(|id| !new.contains_key(*id)).map(|id| format!("{id} removed")));
    }
    if changes.len() > NAMED_MAX {
        let omitted = changes.split_off(NAMED_MAX).len();
        changes.push(format!("and {omitted} more"));
    }
    let user = after.attr(after.root(), "update-user").map(|user| format!(" by {user}")).unwrap_or_default();
    if changes.is_empty() { user } else { format!("{user}: {}", changes.join(", ")) }
}

pub fn view(context: &mut Context, words: &[String]) -> Done {
    let [number] = words else { return Err(usage()) };
    let cib = checkpoint(context, number)?;
    lines(&cib)?.iter().for_each(|line| context.line(line));
    Ok(())
}

pub fn diff(context: &mut Context, words: &[String]) -> Done {
    let [before, after] = words else { return Err(usage()) };
    if before == after {
        return Err(Failure::message("cannot diff a checkpoint against itself"));
    }
    let (mut sides, mut names) = (Vec::new(), Vec::new());
    for word in [before, after] {
        let (cib, name) = match word.as_str() {
            "live" => (cluster::cib_text(context)?, "live configuration".to_owned()),
            number => (checkpoint(context, number)?, format!("checkpoint {number}")),
        };
        sides.push(lines(&cib)?);
        names.push(name);
    }
    context.line(format!("Differences between {} (-) and {} (+):", names[0], names[1]));
    for line in difference(&sides[0], &sides[1]) {
        context.line(line);
    }
    Ok(())
}

/// Restores the CIB of a checkpoint under a new, higher version.
pub fn restore(context: &mut Context, words: &[String]) -> Done {
    let [number] = words else { return Err(usage()) };
    let earlier = checkpoint(context, number)?;
    let mut cib = parse(&earlier)?;
    let present = parse(&cluster::cib_text(context)?)?;
    // Copy the current CIB's last-write attributes, so that the push undoes all earlier changes but no concurrent one.
    let root = cib.root();
    for name in Cib::LAST_WRITE {
        match present.attr(present.root(), name) {
            Some(value) => cib.set_attr(root, name, value),
            None => _ = cib.remove_attr(root, name),
        }
    }
    let (saved, current) = (cib.version(), present.version());
    let highest = (current.admin_epoch, current.epoch).max((saved.admin_epoch, saved.epoch));
    cib.set_version(Version { admin_epoch: highest.0, epoch: highest.1 + 1, num_updates: 0 });
    let request = Request { cib: cib.to_xml(), ..Request::default() };
    context.change(table::CLUSTER_CIB_PUSH, &request).map(|_| ())
}

/// Returns the CIB of a checkpoint. Checkpoints belong to a node, so pcsd is used even with `-f`.
fn checkpoint(context: &mut Context, word: &str) -> Result<String, Failure> {
    let number: u64 = word.parse().map_err(|_| {
        Failure::Message(format!(
            "'{word}' is not the number of a checkpoint, 'rhapsody config checkpoint' lists them"
        ))
    })?;
    context.run_on_node(rest::CONFIG_CHECKPOINT, &CheckpointOf { number })
}

fn parse(text: &str) -> Result<Cib, Failure> {
    Cib::parse(text).map_err(|error| Failure::Message(format!("unable to parse the checkpoint: {error}")))
}

/// Formats a CIB as `config` shows it.
fn lines(cib: &str) -> Result<Vec<String>, Failure> {
    let mut context = Context::new(Options::default());
    context.target = Some(Target::File(Box::new(FileTarget::read_only(parse(cib)?))));
    let config = export::get(&mut context)?;
    Ok(show::join_sections(show::cib_sections(&mut context, config)?))
}

/// Returns a diff with full context: each line begins with `+`, `-` or a space.
fn difference(before: &[String], after: &[String]) -> Vec<String> {
    let mut lines = Vec::new();
    for op in capture_diff_slices(Algorithm::Myers, before, after) {
        for change in op.iter_changes(before, after) {
            let sign = match change.tag() {
                ChangeTag::Equal => "  ",
                ChangeTag::Delete => "- ",
                ChangeTag::Insert => "+ ",
            };
            lines.push(format!("{sign}{}", change.value()).trim_end().to_owned());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(resource: &str, value: &str) -> String {
        format!(
            "<cib epoch='1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='v' name='stonith-enabled' value='{value}'/></cluster_property_set></crm_config>\
             <nodes/><resources>{resource}</resources><constraints/></configuration><status/></cib>"
        )
    }

    #[test]
    fn a_checkpoint_names_its_user_and_its_changes() {
        let after = cib("<primitive id='a'/>", "true").replace("<cib ", "<cib update-user='joe' ");
        let (before, after) = (parse(&cib("", "false")).unwrap(), parse(&after).unwrap());
        assert_eq!(describe(Some(&before), &after), " by joe: a added, properties changed");
    }

    #[test]
    fn a_diff_shows_all_lines_with_their_signs() {
        let before = lines(&cib("", "false")).unwrap();
        let after = lines(&cib("<primitive id='a' class='systemd' type='x'/>", "true")).unwrap();
        let shown = difference(&before, &after);
        assert_eq!(
            shown,
            [
                "+ Resources:",
                "+   Resource: a (class=systemd type=x)",
                "+",
                "  Cluster Properties: o",
                "-   stonith-enabled=false",
                "+   stonith-enabled=true",
            ]
        );
        assert_eq!(difference(&before, &before).len(), before.len());
    }
}

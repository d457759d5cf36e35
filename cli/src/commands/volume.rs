//! `volume`: mirrored volumes. A command that writes to a disk shows it first, and asks.

use super::{Acts, Noun, Verb, confirm, no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::{Done, dry_run, grammar};
use rhapsody_requests::volume::{
    AbandonVolume, AdoptVolume, AttachDisk, CreateVolume, PromoteCopy, Volume, VolumePlan,
};
use rhapsody_requests::{self as requests, Nothing};
use rhapsody_text::printable;
use std::str::FromStr;

/// `--force` is accepted so that the reasons for a refusal are shown. It overrides none, and confirms nothing.
const WRITING: &[&str] = &["--dry-run", "--yes", "--force"];

pub const NOUN: Noun = Noun {
    name: "volume",
    verbs: &[
        Verb::new("", Acts::Cluster, &["--json"], list),
        Verb::new("list", Acts::Cluster, &["--json"], list),
        Verb::new("create", Acts::Cluster, WRITING, create),
        Verb::new("attach", Acts::Cluster, WRITING, attach),
        Verb::new("promote", Acts::Cluster, WRITING, promote),
        Verb::new("adopt", Acts::Cluster, WRITING, adopt),
        Verb::new("abandon", Acts::Cluster, &["--dry-run", "--skip-offline"], abandon),
    ],
};

fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let volumes = context.run(requests::VOLUME_MEASURE, &Nothing {})?;
    if context.wants_json() {
        return context.json(&volumes);
    }
    if volumes.is_empty() {
        context.line("No volumes");
    }
    volumes.iter().flat_map(lines).for_each(|line| context.line(printable::line(&line)));
    Ok(())
}

fn lines(volume: &Volume) -> Vec<String> {
    let copies = volume.copies.iter().map(|copy| format!("  {}: {}", copy.node, copy.describe()));
    [volume.heading()]
        .into_iter()
        .chain(copies)
        .chain(
            volume
                .describe_newest()
                .into_iter()
                .chain(volume.describe_space())
                .map(|text| format!("  {text}")),
        )
        .chain(volume.problems.iter().map(|problem| format!("  * {problem}")))
        .collect()
}

fn number<T: FromStr>(name: &str, value: &str) -> Result<T, Failure> {
    value
        .parse()
        .map_err(|_| Failure::Message(format!("'{}' is not a valid number for {name}", value.escape_debug())))
}

fn accepted(list: &str) -> Vec<String> {
    list.split(',').map(str::to_owned).collect()
}

fn create(context: &mut Context, words: &[String]) -> Done {
    let [name, options @ ..] = words else { return Err(usage()) };
    let mut request = CreateVolume { name: name.clone(), ..Default::default() };
    for (option, value) in grammar::pairs(options)? {
        match (option.as_str(), option.strip_prefix("disk.")) {
            (_, Some(node)) => drop(request.disks.insert(node.to_owned(), value)),
            ("mount", _) => request.mount = value,
            ("fstype", _) => request.fstype = Some(value),
            ("accept", _) => request.accept = accepted(&value),
            ("link", _) => request.link = Some(number("link", &value)?),
            ("rate", _) => request.rate = Some(number("rate", &value)?),
            _ => {
                return Err(Failure::Message(format!(
                    "there is no option '{}'; use disk.NODE, mount, fstype, link, rate and accept",
                    option.escape_debug()
                )));
            }
        }
    }
    if request.disks.is_empty() || request.mount.is_empty() {
        return Err(usage());
    }
    let plan = context.run(requests::VOLUME_CREATE_PLAN, &request)?;
    if is_confirmed(context, &plan)? {
        request.identities = plan.identities;
        context.run(requests::VOLUME_CREATE, &request)?;
    }
    Ok(())
}

fn attach(context: &mut Context, words: &[String]) -> Done {
    let [name, node, disk, options @ ..] = words else { return Err(usage()) };
    let mut request = AttachDisk::new(name, node, disk.strip_prefix("disk=").ok_or_else(usage)?);
    for option in options {
        request.accept.extend(accepted(option.strip_prefix("accept=").ok_or_else(usage)?));
    }
    let plan = context.run(requests::VOLUME_ATTACH_PLAN, &request)?;
    if is_confirmed(context, &plan)? {
        request.identities = plan.identities;
        context.run(requests::VOLUME_ATTACH, &request)?;
    }
    Ok(())
}

fn promote(context: &mut Context, words: &[String]) -> Done {
    let [name, node] = words else { return Err(usage()) };
    let mut request = PromoteCopy::default();
    (request.name, request.node) = (name.clone(), node.clone());
    let plan = context.run(requests::VOLUME_PROMOTE_PLAN, &request)?;
    if is_confirmed(context, &plan)? {
        confirm::require(context, "The service will lack all writes that only the other copy has")?;
        request.accept_loss = true;
        context.run(requests::VOLUME_PROMOTE, &request)?;
    }
    Ok(())
}

fn adopt(context: &mut Context, words: &[String]) -> Done {
    let [name, mount] = words else { return Err(usage()) };
    let mut request = AdoptVolume::default();
    (request.name, request.mount) =
        (name.clone(), mount.strip_prefix("mount=").ok_or_else(usage)?.to_owned());
    if context.options.has("--dry-run") {
        return dry_run::run_or_preview(context, requests::VOLUME_ADOPT, &request);
    }
    let plan = context.run(requests::VOLUME_ADOPT, &request)?;
    plan.steps.iter().for_each(|step| context.line(printable::line(step)));
    Ok(())
}

/// Shows the plan, and asks. Returns false in a dry run.
fn is_confirmed(context: &mut Context, plan: &VolumePlan) -> Result<bool, Failure> {
    let disks = plan.disks.iter().map(|disk| format!("Overwrite {}", disk.describe()));
    disks.chain(plan.steps.iter().cloned()).for_each(|action| dry_run::show_action(context, action));
    context.flush()?;
    plan.warnings.iter().for_each(|warning| eprintln!("Warning: {}", printable::line(warning)));
    if context.options.has("--dry-run") {
        return Ok(false);
    }
    if !plan.disks.is_empty() {
        confirm::require(context, "A disk can hold data although it looks blank, and this destroys them")?;
    }
    Ok(true)
}

fn abandon(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    let request = AbandonVolume::new(name, context.force_flags());
    if context.options.has("--dry-run") {
        return dry_run::run_or_preview(context, requests::VOLUME_ABANDON, &request);
    }
    let plan = context.run(requests::VOLUME_ABANDON, &request)?;
    plan.steps.iter().for_each(|step| context.line(printable::line(step)));
    Ok(())
}

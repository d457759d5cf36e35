//! `cluster engine switch embedded --dry-run -f FILE`: the verdict on a saved cluster. It asks no daemon.

use crate::Done;
use crate::commands::status::model;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::{conf_file, file};
use rhapsody_conf::Conf;
use rhapsody_engine::EngineKind;
use rhapsody_engine::migration::saved::{self, Judgement, Verdict};
use rhapsody_text::printable;

/// The exit codes. 1 is left for a file that cannot be judged.
const NEEDS_A_STOP: u8 = 2;
const NEEDS_PACEMAKER: u8 = 3;

pub fn judge(context: &mut Context, path: &str, target: EngineKind) -> Done {
    if !context.options.has("--dry-run") {
        return Err(Failure::message("a file cannot be switched; add --dry-run for a verdict on it"));
    }
    if target != EngineKind::Embedded {
        return Err(Failure::message(
            "a file can be judged only for the embedded engine; for Pacemaker, run the dry run on a node, without -f",
        ));
    }
    if context.options.force() {
        return Err(Failure::message("--force does not change the verdict on a file; leave it out"));
    }
    let cib = file::read_existing(path)?;
    let conf = context.options.value("--corosync_conf").map(read_conf).transpose()?;
    let judgement = saved::judge(&cib, conf.as_ref(), model::now())
        .map_err(|error| Failure::Message(format!("unable to simulate the state in '{path}': {error}")))?;
    if context.wants_json() {
        context.json(&judgement)?;
    } else {
        lines(path, &judgement).iter().for_each(|line| context.line(printable::line(line)));
    }
    context.flush()?;
    match judgement.verdict {
        Verdict::SwitchesLive => Ok(()),
        Verdict::NeedsAStop => Err(Failure::Code(NEEDS_A_STOP)),
        _ => Err(Failure::Code(NEEDS_PACEMAKER)),
    }
}

/// A failed copy would give a verdict that means nothing.
fn read_conf(path: &str) -> Result<Conf, Failure> {
    let conf = conf_file::read(path)?;
    if conf.root().sections("totem").next().is_none() {
        return Err(Failure::Message(format!("'{path}' is not a corosync.conf: it has no section 'totem'")));
    }
    Ok(conf)
}

fn lines(path: &str, judgement: &Judgement) -> Vec<String> {
    let mut lines = vec![format!("{path}: {}", judgement.verdict.words())];
    let reasons = |is_decisive: bool| -> Vec<String> {
        let wanted = judgement.reasons.iter().filter(|it| (it.verdict == judgement.verdict) == is_decisive);
        wanted.map(|reason| reason.text.clone()).collect()
    };
    for (heading, items) in [
        ("Reasons:", &reasons(true)),
        ("Further obstacles to a switch:", &reasons(false)),
        ("Warnings:", &judgement.warnings),
        ("The files cannot show:", &judgement.unchecked),
    ] {
        if !items.is_empty() {
            lines.push(heading.to_owned());
            lines.extend(items.iter().map(|item| format!("  * {item}")));
        }
    }
    lines
}

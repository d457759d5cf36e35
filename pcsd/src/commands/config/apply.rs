//! Applies a whole configuration as one change.
//!
//! The planner of `rhapsody apply` works in terms of command lines, so that program runs on a copy of the CIB.

use crate::commands::live::{ATTEMPTS_MAX, apply};
use crate::commands::preview::Scenario;
use crate::commands::{Ctx, Done, Stop, cib, resource};
use anyhow::{Context, bail};
use indexmap::IndexSet;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_rest::files::PutConfiguration;
use rhapsody_rest::resource::Removed;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

const PLAN_TIME: Duration = Duration::from_secs(300);
const FORCE_HINT: &str = ", use --force to override";

pub async fn run(ctx: &Ctx, wanted: impl Into<PutConfiguration>) -> Done {
    let wanted = wanted.into();
    for attempt in 1..=ATTEMPTS_MAX {
        let old = cib::current(ctx).await?;
        let new = plan(ctx, &old, &wanted).await?;
        resource::check_change(ctx, &old, &new).await?;
        let primitives = tree::primitives(&old).into_iter().map(|primitive| tree::id(&old, primitive));
        let ids: Vec<String> = primitives.filter(|id| tree::find(&new, id).is_none()).collect();
        if !ids.is_empty() {
            return resource::remove::stop_and_apply(ctx, Removed { ids }, &old, &new).await;
        }
        if apply(ctx, &old, new, false, attempt < ATTEMPTS_MAX).await? {
            return Ok(());
        }
    }
    Err(Stop)
}

pub async fn preview(ctx: &Ctx, old: &Cib, wanted: impl Into<PutConfiguration>) -> Done<Scenario> {
    plan(ctx, old, &wanted.into()).await.map(Scenario::of)
}

/// `old` with the wanted configuration, and with its version unchanged.
pub async fn plan(ctx: &Ctx, old: &Cib, wanted: &PutConfiguration) -> Done<Cib> {
    let directory = Scratch(ctx.app.paths.pcsd(&format!("apply-{}", uuid::Uuid::new_v4())));
    let planned = run_planner(&directory.0, old, wanted).await;
    let (new, messages) = planned.map_err(|error| {
        let text = format!("{error:#}");
        let report = Report::error(messages::config_apply_failed(text.replace(FORCE_HINT, "")));
        ctx.fail(if text.contains(FORCE_HINT) { report.forceable("FORCE") } else { report })
    })?;
    let warnings: IndexSet<&str> =
        messages.lines().filter_map(|line| line.strip_prefix("Warning: ")).collect();
    if wanted.force_flags.force() {
        warnings.into_iter().for_each(|text| ctx.warning(messages::config_apply_warning(text)));
    }
    Ok(new)
}

/// The new CIB, and the planner's standard error.
async fn run_planner(
    directory: &Path,
    old: &Cib,
    wanted: &PutConfiguration,
) -> anyhow::Result<(Cib, String)> {
    std::fs::create_dir(directory).with_context(|| format!("cannot create {}", directory.display()))?;
    std::fs::write(directory.join("cib.xml"), old.to_xml())?;
    std::fs::write(directory.join("request"), serde_json::to_vec(&wanted.configuration)?)?;
    let mut planner = tokio::process::Command::new(rhapsody_engine::programs::find("rhapsody")?);
    planner
        .args(["-f", "cib.xml", "apply", "request"])
        .args(wanted.force_flags.force().then_some("--force"))
        .current_dir(directory)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = tokio::time::timeout(PLAN_TIME, planner.output()).await.context("planning timed out")??;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim().replace("Error: ", ""));
    }
    let mut new = Cib::parse(&std::fs::read_to_string(directory.join("cib.xml"))?)?;
    // A file is upgraded to a schema that a running cluster may not know.
    if new.schema() != old.schema() {
        bail!("it needs a newer CIB schema; run 'rhapsody cluster cib-upgrade' first");
    }
    new.set_version(old.version());
    Ok((new, String::from_utf8_lossy(&output.stderr).into_owned()))
}

/// A directory that is removed even if the command is cancelled.
struct Scratch(PathBuf);

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

//! Runs any command of the tables with what the API adds to all of them: a precondition, a dry run, a wait, and
//! whether something changed.

use super::problem::Problem;
use super::view;
use crate::app::App;
use crate::auth::User;
pub use crate::commands::preview::Preview;
use crate::commands::resource::awaited::Expectation;
use crate::commands::{self, Ctx, Sink, preview};
use crate::permissions::Access;
use rhapsody_api::task::{Command, TaskFinish};
use rhapsody_api::{Report, messages};
use rhapsody_rest::Effect;
use rhapsody_rest::wait::Wait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;

#[derive(Debug, Clone, Default)]
pub struct Options {
    pub dry_run: bool,
    /// The configuration must have one of these versions.
    pub if_match: Option<Vec<String>>,
    /// Seconds to wait until the cluster has acted on the change.
    pub wait: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Outcome {
    /// Something was changed, or in a dry run would be.
    pub changed: bool,
    /// The version of the configuration afterwards, if the command works on it.
    pub version: Option<String>,
    /// Set in a dry run.
    pub preview: Option<Preview>,
    pub result: Value,
    pub reports: Vec<Report>,
}

pub async fn run(
    app: Arc<App>,
    user: User,
    name: &str,
    mut params: Value,
    options: Options,
    sink: Sink,
) -> Result<Outcome, Problem> {
    let command = commands::declaration(name).ok_or_else(|| messages::command_unknown(name))?;
    if !Access::Needs(command.signature.permission).allows(&user, &app.paths) {
        return Err(messages::not_authorized(&user.name, name).into());
    }
    if options.if_match.is_some() {
        // Checked again, atomically, with the change. But a command may stop resources before that.
        let view = view::get(&app, &user).await?;
        let mut versions = sink.versions();
        versions.required = options.if_match;
        versions.check(&view.cib)?;
    }
    let failed = || Problem { changed: sink.versions().changed, ..Problem::of_reports(sink.list()) };
    let outcome = |changed, preview, result| Outcome {
        changed,
        version: sink.versions().produced.clone(),
        preview,
        result,
        reports: sink.list(),
    };
    if options.dry_run {
        let _permit = app.request_limits.acquire(&user, command).await;
        let ctx = Ctx::new(app.clone(), user, Default::default(), sink.clone());
        let (preview, result) = Box::pin(preview::run(&ctx, name, params)).await.map_err(|_| failed())?;
        return Ok(outcome(!preview.diff.is_empty() || command.effect != Effect::Cib, Some(preview), result));
    }

    let mut wait = options.wait;
    // An operation waits by itself, and also checks that its resources reached their state.
    if rhapsody_ops::declaration(name).is_some()
        && let Some(fields) = params.as_object_mut()
    {
        fields.extend(wait.take().map(|seconds| ("wait".to_owned(), seconds.into())));
    }
    let conf = || crate::corosync::text(&app.paths).ok();
    let conf_before = (command.effect == Effect::Conf).then(conf);
    *sink.expectation() = wait.map(|_| Expectation::nothing());
    let result = call(&app, &user, name, params, &sink).await.ok_or_else(failed)?;
    if let Some(seconds) = wait {
        let expectation = sink.expectation().take().unwrap_or_else(Expectation::nothing);
        let ctx = Ctx::new(app.clone(), user, Default::default(), sink.clone());
        Box::pin(expectation.wait(&ctx, Wait::seconds(seconds))).await.map_err(|_| failed())?;
    }
    let changed = match command.effect {
        Effect::Read => false,
        Effect::Cib => sink.versions().changed,
        Effect::Conf => conf_before != Some(conf()),
        _ => true,
    };
    Ok(outcome(changed, None, result))
}

async fn call(app: &Arc<App>, user: &User, name: &str, params: Value, sink: &Sink) -> Option<Value> {
    let command = Command { command_name: name.to_owned(), params, options: Default::default() };
    let (finish, result) = Box::pin(commands::run(app.clone(), user.clone(), command, sink.clone())).await;
    (finish == TaskFinish::Success)
        .then(|| sink.serialized_result().and_then(|json| serde_json::from_str(&json).ok()).unwrap_or(result))
}

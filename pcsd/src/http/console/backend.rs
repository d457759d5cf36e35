//! Gives the console the state and the commands of `/v1`, as the session's user.

use super::session::Session;
use super::{Refusal, internal_error, status};
use crate::app::App;
use crate::auth::User;
use crate::cluster_files;
use crate::http::v1::problem::Problem;
use crate::http::v1::{events, execute, view};
use crate::permissions::{Access, Permission};
use axum::response::{Html, IntoResponse, Response};
use rhapsody_api::messages;
use rhapsody_console::{Backend, Cluster, Context, Error, Failover, Mode, Outcome, Phase, Reply};
use rhapsody_story::failover;
use serde_json::Value;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};

/// Calls `render` on a thread of its own. It must not take one of the blocking pool, which its commands need.
pub async fn render(
    app: Arc<App>,
    session: Session,
    threads: &'static Semaphore,
    render: impl FnOnce(&Context) -> Reply + Send + 'static,
) -> Result<Response, Refusal> {
    let permit = threads.acquire().await.map_err(internal_error)?;
    let user = session.user.clone();
    let may = |permission| Access::Needs(permission).allows(&user, &app.paths);
    let view = match may(Permission::Read) {
        true => view::get(&app, &user).await.map_err(error),
        false => Err(Error::new(403, messages::not_authorized_to_ask(&user.name))),
    };
    let session = rhapsody_console::Session {
        user: user.name.clone(),
        csrf_token: session.csrf_token(),
        may_write: may(Permission::Write),
        may_manage_tokens: may(Permission::Full),
    };
    let backend = Commands { app, user, runtime: Handle::current() };
    let (sender, reply) = oneshot::channel();
    let work = move || {
        let _permit = permit;
        let cluster = view.as_deref().map_err(Error::clone).map(
            |view::View { cib, status, quorum, members, version, .. }| Cluster {
                cib,
                status,
                quorum,
                members,
                version,
            },
        );
        let (node, now) = (&cluster_files::own_name(&backend.app), rhapsody_host::unix_seconds());
        let _ = sender.send(render(&Context { backend: &backend, session, node, now, cluster }));
    };
    std::thread::Builder::new().name("console".to_owned()).spawn(work).map_err(internal_error)?;
    let reply = reply.await.map_err(internal_error)?;
    Ok((status(reply.status), Html(reply.html)).into_response())
}

fn error(problem: Problem) -> Error {
    Error { status: problem.status, reports: problem.reports.into() }
}

struct Commands {
    app: Arc<App>,
    user: User,
    runtime: Handle,
}

impl Backend for Commands {
    fn run(&self, command: &'static str, params: Value, mode: Mode) -> Result<Outcome, Error> {
        let mut options = execute::Options::default();
        match mode {
            Mode::DryRun => options.dry_run = true,
            Mode::RunIfVersion(version) => options.if_match = Some(vec![version]),
            Mode::Run => {}
        }
        let running =
            execute::run(self.app.clone(), self.user.clone(), command, params, options, Default::default());
        let outcome = self.runtime.block_on(running).map_err(error)?;
        let execute::Preview { diff, actions } = outcome.preview.unwrap_or_default();
        Ok(Outcome { result: outcome.result, reports: outcome.reports, diff, actions })
    }

    fn failovers(&self) -> Result<Vec<Failover>, Error> {
        Ok(self.failovers_with_detection()?.into_iter().map(|(failover, _)| failover).collect())
    }

    fn not_recovered(&self, started_ms: u64) -> Vec<String> {
        let failovers = self.runtime.block_on(events::failovers(&self.app, &self.user)).unwrap_or_default();
        failovers
            .into_iter()
            .filter(|failover| failover.started_ms == started_ms)
            .flat_map(|failover| failover.not_recovered)
            .collect()
    }

    fn failovers_with_detection(&self) -> Result<Vec<(Failover, Option<String>)>, Error> {
        let phase = |failover::Phase { name, start_ms, duration_ms }| Phase { name, start_ms, duration_ms };
        let convert = |given: failover::Failover| {
            let failover = Failover {
                node: given.node,
                resource: given.resource,
                started_ms: given.started_ms,
                duration_ms: given.duration_ms,
                phases: given.phases.into_iter().map(phase).collect(),
                recovered: given.recovered,
            };
            (failover, given.threshold.map(|_| "threshold".to_owned()).or(given.detected_by))
        };
        let failovers = self.runtime.block_on(events::failovers(&self.app, &self.user)).map_err(error)?;
        Ok(failovers.into_iter().map(convert).collect())
    }
}

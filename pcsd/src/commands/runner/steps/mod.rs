//! Carries out the steps of procedures on files, through the routes that pcs's pcsd has too.

mod conf;
mod hosts;

pub use conf::RELOAD_TIMEOUT;
pub use hosts::{add_known_hosts, introduce};

use crate::commands::access::hosts::unreachable_report;
use crate::commands::cluster::setup;
use crate::commands::quorum::device;
use crate::commands::services;
use crate::local::daemons::Daemon;
use crate::peers::form;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::{Ctx, Done};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use conf::WriteMode;
use rhapsody_conf::Conf;
use rhapsody_procedures::files::{Action, Order, Outcome};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::daemons::ServiceAction;
use serde_json::json;

/// A step's result on each node so far.
#[derive(Default)]
struct Results {
    done: Vec<String>,
    silent: Vec<String>,
    has_failed: bool,
}

impl Results {
    fn fail(&mut self, node: &str, error: &PeerError) {
        self.has_failed = true;
        if matches!(error, PeerError::ConnectionLost(_) | PeerError::TimedOut(_)) {
            self.silent.push(node.to_owned());
        }
    }

    fn outcome(self) -> Outcome {
        if self.has_failed { Outcome::failed(self.done, self.silent) } else { Outcome::Done }
    }
}

/// The outcome of a step that has nothing to undo on single nodes.
fn as_a_whole(result: Done) -> Outcome {
    result.map_or_else(|_| Outcome::failed(Vec::new(), Vec::new()), |()| Outcome::Done)
}

/// Sends each node its request. `judge` returns the message of a success, or the reason of a failure that comes with
/// status 200.
async fn send_each(
    ctx: &Ctx,
    nodes: &[String],
    request_for: impl Fn(&str) -> PeerRequest,
    judge: impl Fn(&str) -> Result<Option<Message>, String>,
) -> Outcome {
    let mut results = Results::default();
    for (node, response) in peers::send_each(&ctx.app, nodes, &request_for).await {
        match response.and_then(|text| judge(&text).map_err(PeerError::Refused)) {
            Ok(message) => {
                message.into_iter().for_each(|message| ctx.report(Report::info(message).on_node(&node)));
                results.done.push(node);
            }
            Err(error) => {
                ctx.report(unreachable_report(&node, &request_for(&node).path, &error));
                results.fail(&node, &error);
            }
        }
    }
    results.outcome()
}

#[deny(clippy::wildcard_enum_match_arm)]
pub async fn perform(ctx: &Ctx, order: Order<'_>) -> Outcome {
    let Order { action, nodes, record, command, seen, .. } = order;
    let (plan, skip_offline) = (&record.plan, command.skip_offline);
    let parse = |text: &str| Conf::parse(text).unwrap_or_default();
    match action {
        Action::Disable => hosts::call(ctx, nodes, "remote/cluster_disable").await,
        Action::Enable => hosts::call(ctx, nodes, "remote/cluster_enable").await,
        Action::Stop => hosts::stop(ctx, nodes, command.force).await,
        Action::Start => hosts::start(ctx, nodes).await,
        Action::Erase => {
            hosts::erase(ctx, nodes, if command.force { &[] } else { &[("stop_all", "1")] }).await
        }
        Action::Reset => {
            let engine = ctx.app.engine().capabilities().engine.to_string();
            hosts::erase(ctx, nodes, &[("added", "1"), ("engine", &engine)]).await
        }
        Action::Discard => hosts::erase(ctx, nodes, &[]).await,
        Action::Equip => {
            as_a_whole(hosts::equip(ctx, nodes, &record.nodes, &parse(&plan.after), command.is_join).await)
        }
        Action::Forget => as_a_whole(hosts::forget(ctx, nodes, &record.nodes).await),

        Action::WriteConf => conf::write(ctx, nodes, &plan.after, WriteMode::Derived, skip_offline).await,
        // No host that is being added can be skipped.
        Action::CopyConf => {
            conf::write(ctx, nodes, &plan.after, WriteMode::Manual, skip_offline && record.nodes.is_empty())
                .await
        }
        Action::RestoreConf => conf::restore(ctx, nodes, &plan.before).await,
        Action::Reload => {
            let outcome = conf::reload(ctx, nodes).await;
            if outcome == Outcome::Done {
                hosts::expect(ctx, &record.nodes, &parse(&plan.after)).await;
            }
            outcome
        }
        Action::WriteKey => {
            ctx.info(messages::files_distribution_started(&[KEY_LABEL], nodes));
            write_key(ctx, nodes, &plan.content, true).await
        }
        Action::RestoreKey => match &plan.previous_key {
            Some(key) => write_key(ctx, nodes, key, false).await,
            None => Outcome::failed(Vec::new(), Vec::new()),
        },

        Action::PrepareDevice => {
            as_a_whole(device::prepare(ctx, &parse(&plan.before), &parse(&plan.after), seen).await)
        }
        Action::ActivateDevice => {
            as_a_whole(device::activate(ctx, &parse(&plan.before), &parse(&plan.after), seen).await)
        }
        Action::CertifyForDevice => {
            as_a_whole(device::distribute_certificate(ctx, &parse(&plan.after), nodes).await)
        }

        Action::RemoveWatchdogTimeout => {
            hosts::call(ctx, nodes, "remote/remove_stonith_watchdog_timeout").await
        }
        Action::ZeroWatchdogTimeout => {
            hosts::call(ctx, nodes, "remote/set_stonith_watchdog_timeout_to_zero").await
        }
        Action::WriteSbd => {
            let text_for = |node: &str| plan.sbd_files.get(node).map_or("", String::as_str);
            let request = |node: &str| {
                PeerRequest::post("remote/set_sbd_config", &ctx.user, &[("config", text_for(node))])
            };
            send_each(ctx, nodes, request, |_| Ok(Some(messages::sbd_config_accepted_by_node()))).await
        }
        Action::EnableSbd => control_sbd(ctx, nodes, ServiceAction::Enable).await,
        Action::DisableSbd => control_sbd(ctx, nodes, ServiceAction::Disable).await,
        Action::Restore => restore(ctx, nodes, &plan.content).await,
    }
}

const KEY_LABEL: &str = "corosync authkey";

async fn write_key(ctx: &Ctx, nodes: &[String], key: &[u8], reports_success: bool) -> Outcome {
    let file =
        json!({"type": "corosync_authkey", "data": BASE64_STANDARD.encode(key), "rewrite_existing": true});
    let request = PeerRequest::post(
        "remote/put_file",
        &ctx.user,
        &[("data_json", &json!({KEY_LABEL: file}).to_string())],
    );
    let mut results = Results::default();
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let report = match response {
            Ok(text) => setup::put_report(KEY_LABEL, &text).on_node(&node),
            Err(error) => {
                results.fail(&node, &error);
                unreachable_report(&node, &request.path, &error)
            }
        };
        results.has_failed |= report.is_error();
        results.done.extend((!report.is_error()).then_some(node));
        if reports_success || report.is_error() {
            ctx.report(report);
        }
    }
    results.outcome()
}

async fn control_sbd(ctx: &Ctx, nodes: &[String], action: ServiceAction) -> Outcome {
    let request = services::request(ctx, Daemon::Sbd, action);
    send_each(ctx, nodes, |_| request.clone(), |text| Ok(Some(services::result(Daemon::Sbd, action, text))))
        .await
}

async fn restore(ctx: &Ctx, nodes: &[String], tarball: &[u8]) -> Outcome {
    let form = form::encode_bytes(&[("tarball", tarball), ("as_is", b"1")]);
    let request = PeerRequest { form: Some(form), ..PeerRequest::get("remote/config_restore", &ctx.user) };
    let judge = |text: &str| match text.trim() {
        "Succeeded" => Ok(Some(messages::config_restore_success())),
        _ => Err(text.to_owned()),
    };
    send_each(ctx, nodes, |_| request.clone(), judge).await
}

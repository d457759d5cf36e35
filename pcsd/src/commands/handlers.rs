//! The table of each command's handler. It does not compile if a command lacks its handler or the preview that it
//! declares, or if their types differ from the declaration.

use super::access::{api_tokens, certificate, hosts, permissions, sync_options, tokens};
use super::booth::{self, tickets};
use super::cluster::{self, join, lifecycle, report, setup, start_progress, stored_cib, transitions};
use super::guards::checks;
use super::preview::Scenario;
use super::quorum::{device, qdevice};
use super::stonith::{fence_test, history, sbd, scsi};
use super::{
    alerts, calls, cib, conf, config, core, dr, engine, live, log, preview, readiness, remote_node,
    repetition, resource, rolling, runner, secrets, services, units, wait, workstation,
};
use crate::detectors::{probes, spares};
use crate::run::{Ctx, Done, Sink, cluster_lock};
use crate::status::Rendered;
use rhapsody_cib::Cib;
use rhapsody_ops::table as ops;
use rhapsody_reports::messages;
use rhapsody_requests::state::Shown;
use rhapsody_requests::{Call, Declaration, declared};
use serde::Serialize;
use serde_json::Value;
use std::pin::Pin;
use std::sync::Arc;

type Running<'a, T> = Pin<Box<dyn Future<Output = Done<T>> + Send + 'a>>;
/// Runs a command with its parameters.
type Handler = for<'a> fn(&'a Ctx, Value) -> Running<'a, Value>;
/// Computes a command's dry run from the live CIB and its parameters.
type Previewer = for<'a> fn(&'a Ctx, &'a Cib, Value) -> Running<'a, Scenario>;
/// Finds out before an action whether the state that it asks for is reached already.
type Check = for<'a> fn(&'a Ctx, Value) -> Running<'a, bool>;

/// One of pcsd's own commands.
struct Row {
    name: &'static str,
    handler: Handler,
    previewer: Option<Previewer>,
    check: Option<Check>,
}

/// A type that a handler may return if its command declares the result type `T`.
trait HandlerOutput<T> {
    fn into_value(self, ctx: &Ctx) -> Done<Value>;
}

impl<T: Serialize> HandlerOutput<T> for T {
    fn into_value(self, ctx: &Ctx) -> Done<Value> {
        serde_json::to_value(self).map_err(|error| ctx.stop(messages::api_invalid_result(&error.to_string())))
    }
}

/// A status is serialized once for all clients.
impl HandlerOutput<Shown> for Arc<Rendered> {
    fn into_value(self, ctx: &Ctx) -> Done<Value> {
        ctx.reports.set_serialized_result(self.json.clone());
        Ok(Value::Null)
    }
}

/// Serializes a handler's output. The `Call` ties its type to the declared one.
fn serialize_output<R, T>(ctx: &Ctx, _: Call<R, T>, output: impl HandlerOutput<T>) -> Done<Value> {
    output.into_value(ctx)
}

/// Expands to a row's `Option<Previewer>`, and asserts that it agrees with the declaration.
macro_rules! previewer {
    ($id:ident) => {{
        assert!(
            !declared::$id.preview,
            concat!(stringify!($id), " declares a preview and has no function for it")
        );
        None
    }};
    ($id:ident $preview:path) => {{
        assert!(
            declared::$id.preview,
            concat!(stringify!($id), " has a preview function and does not declare it")
        );
        Some(|ctx, old, params| {
            Box::pin(
                async move { $preview(ctx, old, ctx.parse_request(rhapsody_requests::$id, params)?).await },
            )
        })
    }};
}

/// Expands to a row's `Option<Check>`.
macro_rules! check {
    ($id:ident) => {
        None
    };
    ($id:ident $check:path) => {
        Some(|ctx, params| Box::pin(async move { $check(ctx, ctx.parse_request(calls::$id, params)?).await }))
    };
}

/// Defines `HANDLERS` from lines of the form `COMMAND => handler[, preview function][, fulfilled function];`.
macro_rules! handlers {
    ($($id:ident => $handler:path $(, preview $preview:path)? $(, fulfilled $check:path)?;)*) => {
        // The array has a fixed length, so that a missing row does not compile either.
        static HANDLERS: [Row; declared::ALL.len()] = [$(Row {
            name: rhapsody_requests::$id.name,
            handler: |ctx, params| Box::pin(async move {
                let request = ctx.parse_request(calls::$id, params)?;
                serialize_output(ctx, calls::$id, $handler(ctx, request).await?)
            }),
            previewer: previewer!($id $($preview)?),
            check: check!($id $($check)?),
        }),*];
    };
}

/// Defines `OPERATIONS`. These handlers get the operation's name and its unparsed parameters.
macro_rules! operations {
    ($($call:path => $handler:path;)*) => {
        static OPERATIONS: &[(&str, Handler)] =
            &[$(($call.name, |ctx, params| Box::pin($handler(ctx, $call.name, params)))),*];
    };
}

// Operations that need more on a live cluster than the change of the CIB or of corosync.conf.
operations! {
    ops::CIB_REMOVE_ELEMENTS => resource::remove::run;
    ops::CLUSTER_CIB_UPGRADE => live::upgrade_schema;
    ops::CLUSTER_NODE_ADD_GUEST => remote_node::add_guest;
    ops::CLUSTER_NODE_ADD_REMOTE => remote_node::add_remote;
    ops::CLUSTER_NODE_FORGET => live::forget_nodes;
    ops::CLUSTER_NODE_REMOVE_GUEST => remote_node::remove;
    ops::CLUSTER_NODE_REMOVE_REMOTE => remote_node::remove;
    ops::NODE_STANDBY_UNSTANDBY_LIST => rolling::advice::warn_and_run;
    ops::RESOURCE_BAN => rolling::advice::warn_and_run;
    ops::RESOURCE_GET_CONFIGURED_RESOURCES => super::access::read_own_resources;
    ops::RESOURCE_MOVE => rolling::advice::check_and_move;
    rhapsody_ops::conf::QUORUM_DEVICE_UPDATE => conf::update_quorum_device;
}

handlers! {
    AUTH_AUTH_HOSTS => hosts::auth, fulfilled repetition::are_authenticated;
    AUTH_KNOWN_HOSTS_CHANGE => hosts::change;
    HOST_AUTH_TOKEN => hosts::auth_token;
    HOST_AUTH_TOKEN_FORCED => hosts::auth_token_forced;
    HOST_DEAUTH => hosts::deauth;
    HOST_LIST => hosts::list;
    HOST_FINGERPRINTS => hosts::fingerprints;
    PCSD_STATUS => hosts::pcsd_status;

    HOST_SUMMARY => workstation::summary;
    HOST_PEERS => workstation::peer_instances;
    HOST_EXCHANGE_LOGINS => workstation::exchange_logins;
    AGENT_VALIDATE => workstation::validate;

    API_TOKEN_CREATE => api_tokens::create;
    API_TOKEN_LIST => api_tokens::list;
    TOKEN_REVOKE => api_tokens::revoke;
    TOKEN_SYNC => api_tokens::sync;

    SECRET_SET => secrets::set;
    SECRET_GET => secrets::get;
    SECRET_CHECK => secrets::check;
    SECRET_STASH => secrets::stash;
    SECRET_UNSTASH => secrets::unstash;
    SECRET_DELETE => secrets::delete;
    SECRET_SYNC => secrets::sync;
    SECRET_PREPARE => remote_node::secrets::prepare_for_tool;
    REMOTE_NODE_PART => remote_node::host::answer;
    SECRET_EXCHANGE => secrets::exchange;

    PCSD_DEAUTH => tokens::deauth;
    PCSD_ACCEPT_TOKEN => tokens::accept_token;
    PCSD_CERTKEY => certificate::certkey;
    PCSD_SYNC_CERTIFICATES => certificate::sync;

    CLUSTER_SETUP => setup::run;
    CLUSTER_START => lifecycle::start, fulfilled repetition::are_started;
    CLUSTER_START_WAITS_FOR => start_progress::waits_for;
    CLUSTER_STOP => lifecycle::stop, preview readiness::preview::of_stop, fulfilled repetition::are_stopped;
    CLUSTER_ENABLE => lifecycle::enable, fulfilled repetition::are_enabled;
    CLUSTER_DISABLE => lifecycle::disable, fulfilled repetition::are_disabled;
    CLUSTER_DESTROY => lifecycle::destroy;
    CLUSTER_KILL => lifecycle::kill;

    CLUSTER_STATE_PART => repetition::report_state;
    IDEMPOTENCY_PART => crate::http::v1::idempotency::serve_node;

    CLUSTER_INIT => join::init;
    CLUSTER_JOIN => join::join;
    JOIN_TOKEN_CREATE => join::tokens::create;
    JOIN_TOKEN_LIST => join::tokens::list;
    JOIN_TOKEN_REVOKE => join::tokens::revoke;

    ENGINE => engine::show;
    ENGINE_SWITCH => engine::switch;
    ENGINE_SWITCH_PART => engine::node::handle_task;

    CLUSTER_TURN => cluster_lock::handle_request;
    CLUSTER_REMOVAL_PART => super::access::removed::serve;
    CLUSTER_PROCEDURE_PART => runner::entry::handle_request;
    CLUSTER_ADD_NODES => conf::nodes::add;
    CLUSTER_REMOVE_NODES => conf::nodes::remove;
    CLUSTER_NODE_CLEAR => conf::nodes::clear;
    CLUSTER_RENAME_NODE_COROSYNC => conf::nodes::rename;
    CLUSTER_RELOAD_COROSYNC_CONF => conf::whole::reload;
    CLUSTER_SET_COROSYNC_CONF => conf::whole::set;
    CLUSTER_SYNC => conf::whole::sync;
    CLUSTER_CONFIG_WRITE => conf::whole::write;
    CLUSTER_AUTHKEY => conf::whole::authkey;

    CLUSTER_COPY => super::copy::run, fulfilled super::copy::is_done;
    CLUSTER_COPY_PLAN => super::copy::plan;
    CLUSTER_COPY_PART => super::copy::handle_request;

    VOLUME_CREATE => super::volume::create, preview super::volume::preview_create;
    VOLUME_CREATE_PLAN => super::volume::plan;
    VOLUME_ATTACH => super::volume::attach::run, preview super::volume::preview_attach;
    VOLUME_ATTACH_PLAN => super::volume::attach::plan;
    VOLUME_PROMOTE => super::volume::promote::run, preview super::volume::preview_promote;
    VOLUME_PROMOTE_PLAN => super::volume::promote::plan;
    VOLUME_ADOPT => super::volume::adopt::run, preview super::volume::preview_adopt;
    VOLUME_MEASURE => super::volume::space::list;
    VOLUME_ABANDON => super::volume::abandon, preview super::volume::preview_abandon;
    VOLUME_LIST => super::volume::survey::list;
    VOLUME_PART => super::volume::handle_request;

    BOOTH_CONFIG_OF => booth::config;
    BOOTH_PULL => booth::pull;
    BOOTH_SYNC => booth::sync;
    BOOTH_TICKET_STANDBY => tickets::standby;
    BOOTH_TICKET_UNSTANDBY => tickets::unstandby;
    BOOTH_TICKET_CLEANUP => tickets::cleanup;
    BOOTH_TICKET_CLEANUP_AUTO => tickets::cleanup_unconfigured;

    DR_CONFIG => dr::config;
    DR_SET_RECOVERY_SITE => dr::set_recovery_site;
    DR_STATUS => dr::status;
    DR_DESTROY => dr::destroy;

    SBD_CONFIG => sbd::config;
    SBD_STATUS => sbd::status;
    SBD_LOCAL_CONFIG => sbd::local_config;
    SBD_DISABLE_SBD => sbd::setup::disable;
    SBD_ENABLE_SBD => sbd::setup::enable;
    SBD_CHECK_SBD => sbd::check;
    SBD_GET_CONFIG_TEXT => sbd::config_text;
    SBD_SET_CONFIG_TEXT => sbd::set_config_text;
    SCSI_UNFENCE_NODE => scsi::unfence_scsi;
    SCSI_UNFENCE_NODE_MPATH => scsi::unfence_mpath;

    QDEVICE_SETUP => qdevice::setup;
    QDEVICE_DESTROY => qdevice::destroy;
    QDEVICE_CONTROL => qdevice::control;
    QDEVICE_STATUS => qdevice::status;
    QDEVICE_CA_CERTIFICATE => qdevice::ca_certificate;
    QDEVICE_SIGN => qdevice::sign;
    QDEVICE_CLIENT_SETUP => qdevice::client_setup;
    QDEVICE_CLIENT_IMPORT => qdevice::client_import;
    QDEVICE_CLIENT_DESTROY => qdevice::client_destroy;
    QUORUM_DEVICE_STATUS => device::status::show;
    QUORUM_CERTIFICATE_CHECK => device::certificates::check_local;
    QUORUM_CERTIFICATE_SETUP => device::certificates::setup_local;

    SERVICES_QDEVICE_ENABLE => services::qdevice_enable;
    SERVICES_QDEVICE_DISABLE => services::qdevice_disable;
    SERVICES_QDEVICE_START => services::qdevice_start;
    SERVICES_QDEVICE_STOP => services::qdevice_stop;
    SERVICES_SBD_ENABLE => services::sbd_enable;
    SERVICES_SBD_DISABLE => services::sbd_disable;
    SERVICES_REMOTE_ON => services::remote_on;
    SERVICES_REMOTE_OFF => services::remote_off;

    CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME => stored_cib::remove_cluster_name;
    CLUSTER_SET_PERMISSIONS => permissions::replace;
    UPDATE_SYNC_OPTIONS => sync_options::update;

    CONFIG_CHECKPOINTS => config::checkpoint::list;
    CONFIG_CHECKPOINTS_DAMAGED => config::checkpoint::damaged;
    CONFIG_CHECKPOINT => config::checkpoint::get;
    CONFIG_APPLY => config::apply::run, preview config::apply::preview;
    CONFIG_PUT => config::apply::run, preview config::apply::preview;
    CONFIG_PUT_FILE => config::apply::run, preview config::apply::preview;
    CONFIG_WAIT => config::apply::await_resources;
    CONFIG_BACKUP => config::backup::backup;
    CONFIG_RESTORE_PREVIEW => config::backup::preview;
    CONFIG_RESTORE => config::backup::restore;

    CLUSTER_GET_COROSYNC_CONF => cluster::corosync_conf;
    CLUSTER_COROSYNC => cluster::corosync_conf_of;

    CLUSTER_CHECK => readiness::check;
    CLUSTER_CHECK_CHANGE => readiness::check_change;
    CLUSTER_CHECK_NODE => probes::validate_node;
    CLUSTER_CHECK_READ => probes::read_node;
    CLUSTER_CHECK_CIB => probes::handed_cib::receive;
    CLUSTER_CHECK_DEVICES => probes::query_devices;
    CLUSTER_CHECK_USAGE => spares::describe_usage;
    CLUSTER_CHECK_COMPARE => spares::compare_locally;
    CLUSTER_CHECK_RESULTS => probes::receive_results;
    CLUSTER_CHECK_PREDICTION => probes::sharing::serve;
    CLUSTER_CHECK_FENCED => probes::fencings::receive;
    CLUSTER_CHECK_FENCINGS => probes::fencings::own_record;
    CLUSTER_CHECK_FILES => crate::detectors::state_files::swap;

    CLUSTER_CIB => cib::get;
    CLUSTER_NAMES => cib::names;
    RESOURCE_CLEANUP => resource::cleanup::cleanup, preview resource::cleanup::preview,
        fulfilled resource::cleanup::has_nothing_to_clean;
    RESOURCE_REFRESH => resource::cleanup::refresh;
    RESOURCE_DISABLE_SAFE => resource::safely::disable, fulfilled repetition::changes_only_the_cib;
    RESOURCE_DISABLE_SIMULATE => resource::safely::simulate;
    RESOURCE_MOVE_AUTOCLEAN => resource::moving::autoclean, preview resource::moving::preview,
        fulfilled repetition::is_moved;
    RESOURCE_OWN_STATE => resource::own::state;
    RESOURCE_WHY => resource::own::why;
    RESOURCE_RESTART => resource::restart::run, preview resource::restart::preview;
    RESOURCE_AFTER_REPLACEMENT => resource::replaced::after_tool;
    RESOURCE_STOP_BEFORE_REMOVAL => resource::remove::stop_before_removal;
    RESOURCE_RELOCATE_RUN => resource::relocate::run, fulfilled repetition::changes_only_the_cib;
    RESOURCE_RELOCATE_CLEAR => resource::relocate::clear, fulfilled repetition::changes_only_the_cib;

    STONITH_HISTORY => history::show;
    STONITH_HISTORY_CLEANUP => history::cleanup;
    STONITH_FENCE => cluster::fence, preview cluster::preview_fence;
    STONITH_CONFIRM => cluster::confirm;
    STONITH_TEST => fence_test::run;
    STONITH_TEST_FORCED => fence_test::run_forced;
    STONITH_TEST_PART => fence_test::probe::query_locally;

    STATUS => cluster::status;
    STATUS_XML => cluster::status_xml;
    STATUS_FULL_CLUSTER_STATUS_PLAINTEXT => cluster::status_text;
    QUORUM_STATUS => cluster::quorum;
    QUORUM_EXPECTED_VOTES => cluster::expected_votes;
    QUORUM_UNBLOCK => cluster::unblock;
    QUORUM_STATUS_TEXT => cluster::quorum_text;

    CLUSTER_WAIT_FOR_PCMK_IDLE => wait::command;
    NODE_STANDBY => rolling::standby::standby, preview rolling::standby::preview_standby;
    NODE_MAINTENANCE => rolling::standby::maintenance, preview rolling::standby::preview_maintenance;
    NODE_DRAIN => rolling::handlers::drain, preview rolling::handlers::preview_drain,
        fulfilled repetition::is_drained;
    NODE_RETURN => rolling::handlers::return_node, fulfilled repetition::is_in_service;
    CLUSTER_REBOOT => rolling::handlers::reboot;
    CLUSTER_REBOOT_STATUS => rolling::handlers::reboot_status;
    CLUSTER_REBOOT_RESUME => rolling::handlers::resume_reboot;
    CLUSTER_REBOOT_CANCEL => rolling::handlers::cancel_reboot;
    CLUSTER_REBOOT_COMMAND_ENDED => rolling::handlers::end_reboot_command;
    CLUSTER_REBOOT_OBSTACLE => rolling::machine::report_obstacle;
    CLUSTER_REHEARSAL_PLAN => rolling::handlers::plan_rehearsal;
    CLUSTER_REHEARSE => rolling::handlers::rehearse;
    CLUSTER_REHEARSAL_END => rolling::handlers::end_rehearsal;
    CLUSTER_PLANNED_WAIT => rolling::waits::query;
    CLUSTER_SURVEY_PART => rolling::survey::answer;
    NODE_WAIT => wait::command;

    CLUSTER_REPORT => report::run;
    CLUSTER_REPORT_PART => report::local_files;
    ALERT_TEST => alerts::test;
    ALERT_TEST_PART => alerts::test_locally;
    CHECK_PART => checks::try_locally;
    RESOURCE_DIAGNOSE => super::diagnose::run;
    RESOURCE_LOGS => super::diagnose::tail::run;
    DIAGNOSE_PART => super::diagnose::node::serve;
    UNIT_LOG => units::log::list;
    UNIT_FAILURES => units::failures::list;
    UNIT_JOURNAL_PART => units::journal::local_excerpt;
    UNIT_STAYS_UP_PART => units::stay_up::watch_locally;

    LOG => log::show;
    HISTORY => log::history;
    HISTORY_PART => log::select_locally;
    FAILOVERS_PART => log::failovers::serve;
    LOG_SEARCH => log::search;
    TRANSITIONS => transitions::list;
    TRANSITIONS_PART => transitions::local_inputs;
    TRANSITION_INPUT => transitions::input;
    EVENTS => cluster::events;
    CORE_STATISTICS => cluster::statistics;
    CORE_REQUEST => core::request;
    PREVIEW => preview::command;
    PERMISSIONS_LIST => permissions::list;
    PERMISSIONS_SET => permissions::set;
    CORE_MEMBERS => cluster::members;
}

fn find_row(name: &str) -> Option<&'static Row> {
    HANDLERS.iter().find(|row| row.name == name)
}

/// Runs a command. One that is in neither table is a plain operation on corosync.conf or on the CIB.
pub fn run<'a>(ctx: &'a Ctx, command: &Declaration, params: Value) -> Running<'a, Value> {
    let name = command.name();
    if let Some(row) = find_row(name) {
        return (row.handler)(ctx, params);
    }
    match OPERATIONS.iter().find(|(operation, _)| *operation == name) {
        Some((_, handler)) => handler(ctx, params),
        None if rhapsody_ops::conf::declaration(name).is_some() => Box::pin(conf::run(ctx, name, params)),
        None => Box::pin(live::run(ctx, name, params)),
    }
}

/// Runs the preview of a command that declares one. All operations on the CIB share one function.
pub fn preview<'a>(
    ctx: &'a Ctx,
    command: &Declaration,
    old: &'a Cib,
    params: Value,
) -> Running<'a, Scenario> {
    match find_row(command.name()).and_then(|row| row.previewer) {
        Some(previewer) => previewer(ctx, old, params),
        None => Box::pin(live::preview(ctx, command.name(), old, params)),
    }
}

/// Whether an action is known to have no effect now, apart from any change of the CIB. It still has to run, because it
/// may wait or fail.
pub async fn is_fulfilled(ctx: &Ctx, command: &Declaration, params: &Value) -> bool {
    let Some(check) = find_row(command.name()).and_then(|row| row.check) else { return false };
    // The command reports its own errors when it runs.
    check(&ctx.reporting_to(Sink::default()), params.clone()).await.unwrap_or(false)
}

//! The table of pcsd's own commands: name, who may call it, request, answer.

use crate::cluster::engine;
use crate::{
    Nothing, cluster, daemons, dr, fencing, files, hosts, journal, permissions, resource, secrets, state,
    tokens, wait,
};
use indexmap::IndexMap;
use rhapsody_api::core::{Event, FenceEvent, Response};
use rhapsody_ops::cluster::{nodes, rename};
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::{Call, Permission, Schemas, Signature};
use serde_json::Value;
use std::collections::BTreeMap;

pub struct Row {
    pub signature: Signature,
    /// It changes what all nodes share, and runs while no other such command does, on whatever node.
    pub alone: bool,
}

macro_rules! is_alone {
    () => {
        false
    };
    (alone) => {
        true
    };
}

/// `NAME "name of the API" Permission [alone]: request => answer;`
macro_rules! commands {
    ($($id:ident $name:literal $permission:ident $($alone:ident)?: $request:ty => $answer:ty;)*) => {
        $(pub const $id: Call<$request, $answer> = Call::new($name);)*
        pub static SCHEMAS: &[Schemas] = &[$(Schemas::of($id)),*];
        pub static COMMANDS: &[Row] = &[$(Row {
            signature: Signature::of($id, Permission::$permission),
            alone: is_alone!($($alone)?),
        }),*];
    };
}

commands! {
    AUTH_AUTH_HOSTS "auth.auth_hosts" Full alone: hosts::Auth => ();
    AUTH_KNOWN_HOSTS_CHANGE "auth.known_hosts_change" Full: hosts::Change => ();
    HOST_AUTH_TOKEN "rhapsody.host.auth_token" Full alone: hosts::AuthToken => ();
    HOST_DEAUTH "rhapsody.host.deauth" Full alone: hosts::Deauth => ();
    HOST_LIST "rhapsody.host.list" Read: Nothing => BTreeMap<String, hosts::Known>;
    PCSD_STATUS "rhapsody.pcsd.status" Read: hosts::PcsdStatus => IndexMap<String, String>;

    TOKEN_CREATE "rhapsody.token.create" Full: tokens::Create => tokens::Created;
    TOKEN_LIST "rhapsody.token.list" Read: Nothing => Vec<tokens::Token>;
    TOKEN_REVOKE "rhapsody.token.revoke" Full: tokens::Revoke => ();
    // Between nodes. Its handler admits only the superuser; `Read` keeps it out of the audit log.
    TOKEN_SYNC "rhapsody.token.sync" Read: tokens::Records => tokens::Records;

    SECRET_SET "rhapsody.secret.set" Full alone: secrets::SetSecret => ();
    SECRET_GET "rhapsody.secret.get" Full: secrets::SecretName => String;
    SECRET_CHECK "rhapsody.secret.check" Read: secrets::SecretName => ();
    SECRET_STASH "rhapsody.secret.stash" Full alone: secrets::SecretName => ();
    SECRET_UNSTASH "rhapsody.secret.unstash" Full alone: secrets::SecretName => ();
    SECRET_DELETE "rhapsody.secret.delete" Full alone: secrets::DeleteSecret => ();
    SECRET_SYNC "rhapsody.secret.sync" Full alone: Nothing => ();
    // Between nodes, like TOKEN_SYNC.
    SECRET_EXCHANGE "rhapsody.secret.exchange" Read: secrets::SecretRecords => secrets::SecretRecords;

    PCSD_DEAUTH "rhapsody.pcsd.deauth" Superuser: hosts::DropTokens => ();
    PCSD_ACCEPT_TOKEN "rhapsody.pcsd.accept_token" Superuser: hosts::AcceptToken => ();
    PCSD_CERTKEY "rhapsody.pcsd.certkey" Full alone: hosts::CertKey => ();
    PCSD_SYNC_CERTIFICATES "rhapsody.pcsd.sync_certificates" Full alone: Nothing => ();

    CLUSTER_SETUP "cluster.setup" Superuser alone: cluster::Setup => ();
    CLUSTER_START "rhapsody.cluster.start" Write: cluster::Where => ();
    CLUSTER_START_WAITS_FOR "rhapsody.cluster.start_waits_for" Read: cluster::Where => BTreeMap<String, Vec<String>>;
    CLUSTER_STOP "rhapsody.cluster.stop" Write: cluster::Where => ();
    CLUSTER_ENABLE "rhapsody.cluster.enable" Write: cluster::Where => ();
    CLUSTER_DISABLE "rhapsody.cluster.disable" Write: cluster::Where => ();
    CLUSTER_DESTROY "rhapsody.cluster.destroy" Full alone: cluster::Where => ();

    CLUSTER_KILL "rhapsody.cluster.kill" Superuser: Nothing => ();

    ENGINE "rhapsody.cluster.engine" Read: Nothing => engine::EngineInfo;
    ENGINE_SWITCH "rhapsody.cluster.engine_switch" Superuser alone: engine::EngineSwitch => engine::SwitchProgress;
    ENGINE_SWITCH_PART "rhapsody.cluster.engine_switch_part" Superuser: engine::SwitchPart => Value;

    // Between nodes.
    CLUSTER_TURN "rhapsody.cluster.turn" Read: cluster::Holder => Option<cluster::Holder>;
    CLUSTER_ADD_NODES "cluster.add_nodes" Full alone: cluster::AddNodes => ();
    CLUSTER_REMOVE_NODES "cluster.remove_nodes" Full alone: nodes::Remove => ();
    CLUSTER_NODE_CLEAR "cluster.node_clear" Write: cluster::ClearNode => ();
    CLUSTER_RENAME_NODE_COROSYNC "cluster.rename_node_corosync" Write alone: rename::Node => ();
    CLUSTER_RELOAD_COROSYNC_CONF "cluster.reload_corosync_conf" Write: Nothing => ();
    CLUSTER_SET_COROSYNC_CONF "cluster.set_corosync_conf" Full: files::SetConf => ();
    CLUSTER_SYNC "rhapsody.cluster.sync" Full alone: files::Everywhere => ();
    CLUSTER_CONFIG_WRITE "rhapsody.cluster.config_write" Full alone: Nothing => ();
    CLUSTER_AUTHKEY "rhapsody.cluster.authkey" Superuser alone: files::Authkey => ();

    BOOTH_CONFIG_OF "rhapsody.booth.config_of" Full: files::BoothOf => Option<String>;
    BOOTH_PULL "rhapsody.booth.pull" Full: files::BoothOf => ();
    BOOTH_SYNC "rhapsody.booth.sync" Full alone: files::BoothSync => ();
    BOOTH_TICKET_STANDBY "booth.ticket_standby" Write: files::BoothTicket => ();
    BOOTH_TICKET_UNSTANDBY "booth.ticket_unstandby" Write: files::BoothTicket => ();
    BOOTH_TICKET_CLEANUP "booth.ticket_cleanup" Write: files::BoothTicket => ();
    BOOTH_TICKET_CLEANUP_AUTO "booth.ticket_cleanup_auto" Write: files::BoothInstance => ();

    DR_CONFIG "rhapsody.dr.config" Read: Nothing => dr::Sites;
    DR_SET_RECOVERY_SITE "rhapsody.dr.set_recovery_site" Full alone: dr::SetSite => ();
    DR_STATUS "rhapsody.dr.status" Read: state::StatusOf => dr::Statuses;
    DR_DESTROY "rhapsody.dr.destroy" Full alone: Nothing => ();

    SBD_CONFIG "rhapsody.sbd.config" Read: Nothing => IndexMap<String, Option<String>>;
    SBD_STATUS "rhapsody.sbd.status" Read: Nothing => IndexMap<String, fencing::SbdState>;
    SBD_LOCAL_CONFIG "rhapsody.sbd.local_config" Read: Nothing => Option<String>;
    SBD_DISABLE_SBD "sbd.disable_sbd" Full alone: fencing::DisableSbd => ();
    SBD_ENABLE_SBD "sbd.enable_sbd" Full alone: daemons::EnableSbd => ();
    SBD_CHECK_SBD "sbd.check_sbd" Read: daemons::CheckSbd => daemons::SbdCheck;
    SBD_GET_CONFIG_TEXT "sbd.get_node_sbd_config_text" Read: Nothing => String;
    SBD_SET_CONFIG_TEXT "sbd.set_node_sbd_config_text" Full: daemons::SbdConfig => ();
    SCSI_UNFENCE_NODE "scsi.unfence_node" Write: fencing::UnfenceScsi => ();
    SCSI_UNFENCE_NODE_MPATH "scsi.unfence_node_mpath" Write: fencing::UnfenceMpath => ();

    QDEVICE_SETUP "rhapsody.qdevice.setup" Full: daemons::SetupServer => ();
    QDEVICE_DESTROY "rhapsody.qdevice.destroy" Full: daemons::DestroyServer => ();
    QDEVICE_CONTROL "rhapsody.qdevice.control" Write: daemons::ControlServer => ();
    QDEVICE_STATUS "rhapsody.qdevice.status" Read: daemons::ServerStatus => String;
    QDEVICE_CA_CERTIFICATE "qdevice.qdevice_net_get_ca_certificate" Read: Nothing => String;
    QDEVICE_SIGN "qdevice.qdevice_net_sign_certificate_request" Full: daemons::SignRequest => String;
    QDEVICE_CLIENT_SETUP "qdevice.client_net_setup" Full: daemons::SetupClient => ();
    QDEVICE_CLIENT_IMPORT "qdevice.client_net_import_certificate" Full: daemons::ImportCertificate => ();
    QDEVICE_CLIENT_DESTROY "qdevice.client_net_destroy" Full: Nothing => ();
    QUORUM_DEVICE_STATUS "rhapsody.quorum.device_status" Read: daemons::ClientStatus => String;
    QUORUM_CERTIFICATE_CHECK "quorum.device_net_certificate_check_local" Read: daemons::ClientCertificate => bool;
    QUORUM_CERTIFICATE_SETUP "quorum.device_net_certificate_setup_local" Full: daemons::ClientCertificate => ();

    SERVICES_QDEVICE_ENABLE "services.corosync_qdevice_enable_local" Write: Nothing => ();
    SERVICES_QDEVICE_DISABLE "services.corosync_qdevice_disable_local" Write: Nothing => ();
    SERVICES_QDEVICE_START "services.corosync_qdevice_start_local" Write: Nothing => ();
    SERVICES_QDEVICE_STOP "services.corosync_qdevice_stop_local" Write: Nothing => ();
    SERVICES_SBD_ENABLE "services.sbd_enable_local" Full: Nothing => ();
    SERVICES_SBD_DISABLE "services.sbd_disable_local" Full: Nothing => ();
    SERVICES_REMOTE_ON "services.pacemaker_remote_on_local" Write: Nothing => ();
    SERVICES_REMOTE_OFF "services.pacemaker_remote_off_local" Write: Nothing => ();

    CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME "cluster_property.remove_cluster_name" Write: Nothing => ();
    CLUSTER_SET_PERMISSIONS "cluster.set_permissions" Grant alone: permissions::ReplacePermissions => ();
    UPDATE_SYNC_OPTIONS "pcs_cfgsync.update_sync_options" Full: permissions::SyncOptions => ();

    CONFIG_CHECKPOINTS "rhapsody.config.checkpoints" Read: Nothing => files::Checkpoints;
    CONFIG_CHECKPOINT "rhapsody.config.checkpoint" Read: files::CheckpointOf => String;
    CONFIG_APPLY "rhapsody.config.apply" Full: Configuration => ();
    CONFIG_PUT "rhapsody.config.put" Full: files::PutConfiguration => ();
    CONFIG_BACKUP "rhapsody.config.backup" Full: Nothing => String;
    CONFIG_RESTORE "rhapsody.config.restore" Full alone: files::Restore => ();

    CLUSTER_GET_COROSYNC_CONF "cluster.get_corosync_conf" Read: Nothing => String;
    CLUSTER_COROSYNC "rhapsody.cluster.corosync" Read: files::ConfOf => String;
    CLUSTER_CIB "rhapsody.cluster.cib" Read: state::CibOf => String;
    RESOURCE_CLEANUP "rhapsody.resource.cleanup" Write: resource::Cleanup => resource::Cleaned;
    RESOURCE_REFRESH "rhapsody.resource.refresh" Write: resource::Refresh => resource::Cleaned;
    RESOURCE_DISABLE_SAFE "resource.disable_safe" Write: resource::Disable => ();
    RESOURCE_DISABLE_SIMULATE "resource.disable_simulate" Read: resource::Disable => resource::Simulated;
    RESOURCE_MOVE_AUTOCLEAN "resource.move_autoclean" Write: resource::Move => ();
    RESOURCE_RESTART "resource.restart" Write: resource::Restart => ();
    RESOURCE_STOP_BEFORE_REMOVAL "rhapsody.resource.stop_before_removal" Write: resource::Removed => ();
    RESOURCE_RELOCATE_RUN "rhapsody.resource.relocate_run" Write: resource::Relocate => ();
    RESOURCE_RELOCATE_CLEAR "rhapsody.resource.relocate_clear" Write: Nothing => ();
    STONITH_HISTORY "rhapsody.stonith.history" Read: Nothing => Vec<FenceEvent>;
    STONITH_HISTORY_PART "rhapsody.stonith.history_part" Read: Nothing => Vec<Event>;
    STONITH_HISTORY_FORGET "rhapsody.stonith.history_forget" Write: fencing::ForgetHistory => ();
    STONITH_HISTORY_CLEANUP "rhapsody.stonith.history_cleanup" Write: fencing::CleanHistory => ();
    STONITH_FENCE "rhapsody.stonith.fence" Write: fencing::Fence => ();
    STONITH_CONFIRM "rhapsody.stonith.confirm" Write: fencing::Confirm => ();
    STONITH_TEST "rhapsody.stonith.test" Write: fencing::Test => Vec<fencing::TestedNode>;
    STONITH_TEST_PART "rhapsody.stonith.test_part" Write: fencing::ProbeDevices => fencing::Probed;
    STATUS "rhapsody.status" Read: state::StatusOf => state::Shown;
    STATUS_XML "rhapsody.status.xml" Read: Nothing => String;
    STATUS_FULL_CLUSTER_STATUS_PLAINTEXT "status.full_cluster_status_plaintext" Read: state::Plaintext => String;
    QUORUM_STATUS "rhapsody.quorum.status" Read: Nothing => state::QuorumStatus;
    QUORUM_EXPECTED_VOTES "rhapsody.quorum.expected_votes" Full: state::Votes => ();
    QUORUM_UNBLOCK "rhapsody.quorum.unblock" Full: Nothing => ();
    QUORUM_STATUS_TEXT "quorum.status_text" Read: Nothing => String;
    CLUSTER_WAIT_FOR_PCMK_IDLE "cluster.wait_for_pcmk_idle" Read: wait::Idle => ();
    NODE_WAIT "rhapsody.node.wait" Read: wait::Idle => ();
    CLUSTER_REPORT "rhapsody.cluster.report" Full: journal::ReportOf => String;
    CLUSTER_REPORT_PART "rhapsody.cluster.report_part" Full: journal::Period => journal::Files;
    LOG "rhapsody.log" Read: journal::Log => Vec<journal::OfNode>;
    LOG_PART "rhapsody.log_part" Read: journal::Period => Vec<Event>;
    TRANSITIONS "rhapsody.transitions" Read: Nothing => IndexMap<String, journal::Kept>;
    TRANSITIONS_PART "rhapsody.transitions_part" Read: Nothing => journal::Kept;
    TRANSITION_INPUT "rhapsody.transition_input" Read: journal::InputOf => String;
    EVENTS "rhapsody.events" Read: journal::Events => journal::Page;
    // Whatever the core counts; pcsd passes it on unread.
    CORE_STATISTICS "rhapsody.core.statistics" Read: Nothing => Value;
    // What it asks the core for needs more, by its kind.
    CORE_REQUEST "rhapsody.core.request" Read: state::Asked => Response;
    PERMISSIONS_LIST "rhapsody.permissions.list" Read: Nothing => permissions::Listed;
    PERMISSIONS_SET "rhapsody.permissions.set" Grant alone: permissions::Entry => ();
    CORE_MEMBERS "rhapsody.core.members" Read: Nothing => state::Members;
}

pub fn find(name: &str) -> Option<&'static Row> {
    COMMANDS.iter().find(|row| row.signature.name == name)
}

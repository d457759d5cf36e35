//! The table of pcsd's own commands: one declaration each. [`rhapsody_ops::commands!`] describes the rows.
//!
//! Names that begin with `rhapsody.` are our own; the others follow pcs. A command whose name ends in `_part` does one
//! node's share of the work of another command.

use crate::cluster::engine;
use crate::{
    Nothing, cluster, daemons, diagnosis, dr, fencing, files, hosts, join, journal, permissions, preview,
    readiness, resource, rolling, secrets, services, state, tokens, wait, workstation,
};
use indexmap::IndexMap;
use rhapsody_ops::cluster::{nodes, rename};
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::{Declaration, Signature, commands};
use rhapsody_reports::core::{Event, FenceEvent, Response};
use serde_json::Value;
use std::collections::BTreeMap;

commands! {
    SCHEMAS, mod rows;

    // Known hosts.
    AUTH_AUTH_HOSTS "auth.auth_hosts" Full:
        hosts::Auth => ()
        { effect: Action, alone, secret: &["password"], words: "host auth {hosts:login}" };
    AUTH_KNOWN_HOSTS_CHANGE "auth.known_hosts_change" Full:
        hosts::Change => () { effect: Action, secret: &["token"] };
    HOST_AUTH_TOKEN "rhapsody.host.auth_token" Full:
        hosts::AuthToken => ()
        { effect: Action, alone, secret: &["token"], words: "host auth {hosts:login} --token {token}" };
    HOST_AUTH_TOKEN_FORCED "rhapsody.host.auth_token_forced" Full:
        hosts::AuthToken => ()
        { effect: Action, alone, secret: &["token"],
          words: "host auth {hosts:login} --token {token} --force" };
    HOST_DEAUTH "rhapsody.host.deauth" Full: hosts::Deauth => () { effect: Action, alone };
    HOST_LIST "rhapsody.host.list" Read: Nothing => BTreeMap<String, hosts::Known> { effect: Read };
    PCSD_STATUS "rhapsody.pcsd.status" Read: hosts::PcsdStatus => IndexMap<String, String> { effect: Read };

    // The command line on another machine.
    HOST_SUMMARY "rhapsody.host.summary" Read:
        Nothing => workstation::HostSummary { effect: Read, internal, nested, for_any_token };
    HOST_PEERS "rhapsody.host.peers" Read: Nothing => workstation::PeerInstances { effect: Read, internal };
    HOST_EXCHANGE_LOGINS "rhapsody.host.exchange_logins" Full:
        workstation::Logins => () { effect: Action, alone, internal, secret: &["token"], words: "host auth" };
    AGENT_VALIDATE "rhapsody.agent.validate" Write: workstation::ValidateOptions => Option<Result<(), String>>
        { effect: Read, audited, internal, secret: &["options"] };

    // API tokens.
    API_TOKEN_CREATE "rhapsody.token.create" Full:
        tokens::NewToken => tokens::IssuedToken
        { effect: Action, creates, secret_result, words: "token create {name} [resources={resources/,}]" };
    API_TOKEN_LIST "rhapsody.token.list" Read: Nothing => Vec<tokens::ApiToken> { effect: Read };
    TOKEN_REVOKE "rhapsody.token.revoke" Full: tokens::Revoke => () { effect: Action };
    TOKEN_SYNC "rhapsody.token.sync" Superuser:
        tokens::Records => tokens::Records { effect: Internal, secret: &["sha256"] };

    // Secret parameters.
    SECRET_SET "rhapsody.secret.set" Full:
        secrets::SetSecret => ()
        { effect: Action, schedules, alone, secret: &["value"],
          words: "cibsecret set {resource} {parameter} {value}" };
    SECRET_GET "rhapsody.secret.get" Full: secrets::SecretName => String { effect: Read, audited };
    SECRET_CHECK "rhapsody.secret.check" Read: secrets::SecretName => () { effect: Read };
    SECRET_STASH "rhapsody.secret.stash" Full: secrets::SecretName => ()
        { effect: Action, schedules, alone, words: "cibsecret stash {resource} {parameter}" };
    SECRET_UNSTASH "rhapsody.secret.unstash" Full: secrets::SecretName => ()
        { effect: Action, schedules, alone, words: "cibsecret unstash {resource} {parameter}" };
    SECRET_DELETE "rhapsody.secret.delete" Full: secrets::DeleteSecret => ()
        { effect: Action, schedules, alone, words: "cibsecret delete {resource} {parameter}" };
    SECRET_SYNC "rhapsody.secret.sync" Full: Nothing => ()
        { effect: Action, alone, words: "cibsecret sync" };
    REMOTE_NODE_PART "rhapsody.cluster.remote_node_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };
    SECRET_PREPARE "rhapsody.secret.prepare" Write:
        readiness::Document => () { effect: Internal, secret: &["json"] };
    SECRET_EXCHANGE "rhapsody.secret.exchange" Superuser:
        secrets::SecretRecords => secrets::SecretRecords { effect: Internal, secret: &["value"] };

    // pcsd's own tokens and certificate.
    PCSD_DEAUTH "rhapsody.pcsd.deauth" Superuser:
        hosts::DropTokens => ()
        { effect: Action, secret: &["tokens"], words: "pcsd deauth {tokens}" };
    PCSD_ACCEPT_TOKEN "rhapsody.pcsd.accept_token" Superuser:
        hosts::AcceptToken => ()
        { effect: Action, secret: &["token"], words: "pcsd accept_token {token}" };
    PCSD_CERTKEY "rhapsody.pcsd.certkey" Full:
        hosts::CertKey => ()
        { effect: Action, alone, secret: &["certificate", "key"],
          words: "pcsd certkey {certificate} {key}" };
    PCSD_SYNC_CERTIFICATES "rhapsody.pcsd.sync_certificates" Full: Nothing => ()
        { effect: Action, alone, words: "pcsd sync-certificates" };

    // Setting up, starting and stopping the cluster.
    CLUSTER_SETUP "cluster.setup" Superuser:
        cluster::Setup => ()
        { effect: Action, own_wait, alone, waits: StartOnRequest,
          words: "cluster setup {cluster_name} {nodes:node} [transport {transport_type}] {transport_options} \
                  [link {link_list}]* [compression {compression_options}] [crypto {crypto_options}] \
                  [totem {totem_options}] [quorum {quorum_options}] [--engine {engine}]" };
    CLUSTER_START "rhapsody.cluster.start" Write: cluster::Where => () { effect: Action, own_wait, waits: Start };
    CLUSTER_START_WAITS_FOR "rhapsody.cluster.start_waits_for" Read:
        cluster::Where => BTreeMap<String, Vec<String>> { effect: Read, internal };
    CLUSTER_STOP "rhapsody.cluster.stop" Write:
        cluster::Where => () { effect: Action, schedules, waits: Stop, preview, claims: Claim::Stop };
    CLUSTER_ENABLE "rhapsody.cluster.enable" Write: cluster::Where => () { effect: Action };
    CLUSTER_DISABLE "rhapsody.cluster.disable" Write: cluster::Where => () { effect: Action };
    CLUSTER_DESTROY "rhapsody.cluster.destroy" Full: cluster::Where => () { effect: Action, alone };
    CLUSTER_KILL "rhapsody.cluster.kill" Superuser: Nothing => () { effect: Action };

    // Repeated requests of `/v1`.
    CLUSTER_STATE_PART "rhapsody.cluster.state_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    IDEMPOTENCY_PART "rhapsody.idempotency_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Forming a cluster without a password. The member takes the cluster lock for a join, and the newcomer does not.
    CLUSTER_INIT "rhapsody.cluster.init" Superuser: join::InitCluster => ()
        { effect: Action, alone, words: "cluster init {cluster_name} [--engine {engine}]" };
    CLUSTER_JOIN "rhapsody.cluster.join" Superuser:
        join::JoinCluster => ()
        { effect: Action, secret: &["token"], words: "cluster join{-token}" };
    JOIN_TOKEN_CREATE "rhapsody.cluster.join_token_create" Full:
        join::CreateJoinToken => join::CreatedJoinToken
        { effect: Action, creates, secret_result,
          words: "cluster join-token create {node} [device={devices}]*" };
    JOIN_TOKEN_LIST "rhapsody.cluster.join_token_list" Read: Nothing => Vec<join::JoinToken> { effect: Read };
    JOIN_TOKEN_REVOKE "rhapsody.cluster.join_token_revoke" Full:
        join::RevokeJoinToken => () { effect: Action, words: "cluster join-token revoke {node}" };

    // The engine.
    ENGINE "rhapsody.cluster.engine" Read: Nothing => engine::EngineInfo { effect: Read };
    ENGINE_SWITCH "rhapsody.cluster.engine_switch" Superuser:
        engine::EngineSwitch => engine::SwitchProgress
        { effect: Action, alone, claims: Claim::Switch,
          words: "cluster engine switch {engine}{-one_step}[{force_flags=SKIP_OFFLINE_NODES}]" };
    ENGINE_SWITCH_PART "rhapsody.cluster.engine_switch_part" Superuser:
        engine::SwitchPart => Value { effect: Internal, audited };

    // The cluster-wide lock. The handler requires `Full` itself, to refuse with a message of its own.
    CLUSTER_TURN "rhapsody.cluster.turn" Read:
        cluster::Holder => Option<cluster::Holder> { effect: Internal };
    // The record of the unfinished procedure on files.
    CLUSTER_PROCEDURE_PART "rhapsody.cluster.procedure_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Membership and corosync.conf.
    CLUSTER_ADD_NODES "cluster.add_nodes" Full:
        cluster::AddNodes => ()
        { effect: Action, own_wait, alone, claims: Claim::Addition, words: "cluster node add {nodes:node}" };
    CLUSTER_REMOVE_NODES "cluster.remove_nodes" Full:
        nodes::Remove => ()
        { effect: Action, schedules, alone, claims: Claim::Removal, words: "cluster node remove {node_list}" };
    CLUSTER_NODE_CLEAR "cluster.node_clear" Write: cluster::ClearNode => () { effect: Action, schedules };
    CLUSTER_RENAME_NODE_COROSYNC "cluster.rename_node_corosync" Full: rename::Node => ()
        { effect: Conf, words: "cluster node rename-corosync {old_name} {new_name}" };
    CLUSTER_RELOAD_COROSYNC_CONF "cluster.reload_corosync_conf" Write: Nothing => ()
        { effect: Action, schedules, words: "cluster reload corosync" };
    CLUSTER_SET_COROSYNC_CONF "cluster.set_corosync_conf" Full: files::SetConf => () { effect: Action };
    CLUSTER_SYNC "rhapsody.cluster.sync" Full:
        files::Everywhere => () { effect: Action, alone, claims: Claim::ConfCopy };
    CLUSTER_CONFIG_WRITE "rhapsody.cluster.config_write" Full: Nothing => () { effect: Action, alone };
    CLUSTER_AUTHKEY "rhapsody.cluster.authkey" Superuser:
        files::Authkey => ()
        { effect: Action, alone, secret: &["key"], claims: Claim::Key,
          words: "cluster authkey corosync {key}" };

    // The files of services.
    CLUSTER_COPY "rhapsody.cluster.copy" Full:
        crate::copy::CopyFiles => crate::copy::Copied
        { effect: Action, alone, secret: &["plan"],
          words: "cluster copy [{undo=true}undo] {paths} [--from {from}] [--to {to/,}] \
                  [--exclude {exclude}]*{-plan}" };
    CLUSTER_COPY_PLAN "rhapsody.cluster.copy_plan" Full:
        crate::copy::CopyFiles => crate::copy::Copied { effect: Read, secret: &["plan"] };
    CLUSTER_COPY_PART "rhapsody.cluster.copy_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Mirrored volumes.
    VOLUME_CREATE "rhapsody.volume.create" Full:
        crate::volume::CreateVolume => crate::volume::VolumePlan
        { effect: Action, alone, preview, creates, schedules,
          words: "volume create {name} {disks+disk.} mount={mount} [fstype={fstype}] [link={link}] [rate={rate}] \
                  [accept={accept/,}]{-identities}" };
    VOLUME_CREATE_PLAN "rhapsody.volume.create_plan" Full:
        crate::volume::CreateVolume => crate::volume::VolumePlan { effect: Read, internal };
    VOLUME_ATTACH "rhapsody.volume.attach" Full:
        crate::volume::AttachDisk => crate::volume::VolumePlan
        { effect: Action, alone, preview, schedules,
          words: "volume attach {name} {node} disk={disk} [accept={accept/,}]{-identities}" };
    VOLUME_ATTACH_PLAN "rhapsody.volume.attach_plan" Full:
        crate::volume::AttachDisk => crate::volume::VolumePlan { effect: Read, internal };
    VOLUME_PROMOTE "rhapsody.volume.promote" Full:
        crate::volume::PromoteCopy => crate::volume::VolumePlan
        { effect: Action, alone, preview, schedules, words: "volume promote {name} {node}{-accept_loss}" };
    VOLUME_PROMOTE_PLAN "rhapsody.volume.promote_plan" Full:
        crate::volume::PromoteCopy => crate::volume::VolumePlan { effect: Read, internal };
    VOLUME_ADOPT "rhapsody.volume.adopt" Full:
        crate::volume::AdoptVolume => crate::volume::VolumePlan
        { effect: Action, alone, preview, schedules, words: "volume adopt {name} mount={mount}" };
    VOLUME_ABANDON "rhapsody.volume.abandon" Full:
        crate::volume::AbandonVolume => crate::volume::VolumePlan
        { effect: Action, alone, preview, words: "volume abandon {name}" };
    VOLUME_LIST "rhapsody.volume.list" Read: Nothing => Vec<crate::volume::Volume> { effect: Read };
    VOLUME_MEASURE "rhapsody.volume.measure" Read: Nothing => Vec<crate::volume::Volume> { effect: Read };
    VOLUME_PART "rhapsody.volume.part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Booth.
    BOOTH_CONFIG_OF "rhapsody.booth.config_of" Full:
        files::BoothOf => Option<String> { effect: Read, audited };
    BOOTH_PULL "rhapsody.booth.pull" Full: files::BoothOf => () { effect: Action };
    BOOTH_SYNC "rhapsody.booth.sync" Full: files::BoothSync => ()
        { effect: Action, alone, words: "booth sync" };
    BOOTH_TICKET_STANDBY "booth.ticket_standby" Write: files::BoothTicket => () { effect: Action, schedules };
    BOOTH_TICKET_UNSTANDBY "booth.ticket_unstandby" Write: files::BoothTicket => () { effect: Action, schedules };
    BOOTH_TICKET_CLEANUP "booth.ticket_cleanup" Write: files::BoothTicket => () { effect: Action, schedules };
    BOOTH_TICKET_CLEANUP_AUTO "booth.ticket_cleanup_auto" Write:
        files::BoothInstance => ()
        { effect: Action, schedules, words: "booth ticket cleanup" };

    // Disaster recovery.
    DR_CONFIG "rhapsody.dr.config" Read: Nothing => dr::Sites { effect: Read };
    DR_SET_RECOVERY_SITE "rhapsody.dr.set_recovery_site" Full: dr::SetSite => ()
        { effect: Action, alone, words: "dr set-recovery-site {node}" };
    DR_STATUS "rhapsody.dr.status" Read: state::StatusOf => dr::Statuses { effect: Read };
    DR_DESTROY "rhapsody.dr.destroy" Full: Nothing => () { effect: Action, alone };

    // sbd and SCSI fencing.
    SBD_CONFIG "rhapsody.sbd.config" Read: Nothing => IndexMap<String, Option<String>> { effect: Read };
    SBD_STATUS "rhapsody.sbd.status" Read: Nothing => IndexMap<String, fencing::SbdState> { effect: Read };
    SBD_LOCAL_CONFIG "rhapsody.sbd.local_config" Read: Nothing => Option<String> { effect: Read, nested, internal };
    SBD_DISABLE_SBD "sbd.disable_sbd" Full:
        fencing::DisableSbd => ()
        { effect: Action, alone, claims: Claim::Sbd, words: "stonith sbd disable" };
    SBD_ENABLE_SBD "sbd.enable_sbd" Full:
        daemons::EnableSbd => ()
        { effect: Action, alone, claims: Claim::Sbd,
          words: "stonith sbd enable [watchdog={default_watchdog}] [device={default_device_list}]* \
                  {sbd_options}" };
    SBD_CHECK_SBD "sbd.check_sbd" Read: daemons::CheckSbd => daemons::SbdCheck { effect: Read };
    SBD_GET_CONFIG_TEXT "sbd.get_node_sbd_config_text" Read: Nothing => String { effect: Read };
    SBD_SET_CONFIG_TEXT "sbd.set_node_sbd_config_text" Full: daemons::SbdConfig => () { effect: Action };
    SCSI_UNFENCE_NODE "scsi.unfence_node" Write: fencing::UnfenceScsi => () { effect: Action };
    SCSI_UNFENCE_NODE_MPATH "scsi.unfence_node_mpath" Write: fencing::UnfenceMpath => () { effect: Action };

    // The quorum device and its server.
    QDEVICE_SETUP "rhapsody.qdevice.setup" Full: daemons::SetupServer => ()
        { effect: Action, words: "qdevice setup model net" };
    QDEVICE_DESTROY "rhapsody.qdevice.destroy" Full: daemons::DestroyServer => ()
        { effect: Action, words: "qdevice destroy net" };
    QDEVICE_CONTROL "rhapsody.qdevice.control" Write: daemons::ControlServer => ()
        { effect: Action, words: "qdevice {action} net" };
    QDEVICE_STATUS "rhapsody.qdevice.status" Read: daemons::ServerStatus => String { effect: Read };
    QDEVICE_CA_CERTIFICATE "qdevice.qdevice_net_get_ca_certificate" Read: Nothing => String { effect: Read };
    QDEVICE_SIGN "qdevice.qdevice_net_sign_certificate_request" Full:
        daemons::SignRequest => String { effect: Action };
    QDEVICE_CLIENT_SETUP "qdevice.client_net_setup" Full: daemons::SetupClient => ()
        { effect: Action, words: "qdevice net-client setup{-ca_certificate}" };
    QDEVICE_CLIENT_IMPORT "qdevice.client_net_import_certificate" Full:
        daemons::ImportCertificate => ()
        { effect: Action, secret: &["certificate"],
          words: "qdevice net-client import-certificate{-certificate}" };
    QDEVICE_CLIENT_DESTROY "qdevice.client_net_destroy" Full: Nothing => ()
        { effect: Action, words: "qdevice net-client destroy" };
    QUORUM_DEVICE_STATUS "rhapsody.quorum.device_status" Read:
        daemons::ClientStatus => String { effect: Read };
    QUORUM_CERTIFICATE_CHECK "quorum.device_net_certificate_check_local" Read:
        daemons::ClientCertificate => bool { effect: Read };
    QUORUM_CERTIFICATE_SETUP "quorum.device_net_certificate_setup_local" Full:
        daemons::ClientCertificate => () { effect: Action };

    // This node's system services.
    SERVICES_QDEVICE_ENABLE "services.corosync_qdevice_enable_local" Write: Nothing => () { effect: Action };
    SERVICES_QDEVICE_DISABLE "services.corosync_qdevice_disable_local" Write:
        Nothing => () { effect: Action };
    SERVICES_QDEVICE_START "services.corosync_qdevice_start_local" Write: Nothing => () { effect: Action };
    SERVICES_QDEVICE_STOP "services.corosync_qdevice_stop_local" Write: Nothing => () { effect: Action };
    SERVICES_SBD_ENABLE "services.sbd_enable_local" Full: Nothing => () { effect: Action };
    SERVICES_SBD_DISABLE "services.sbd_disable_local" Full: Nothing => () { effect: Action };
    SERVICES_REMOTE_ON "services.pacemaker_remote_on_local" Write: Nothing => () { effect: Action };
    SERVICES_REMOTE_OFF "services.pacemaker_remote_off_local" Write: Nothing => () { effect: Action };

    // The cluster's name, permissions, and the synchronisation of pcsd's files.
    CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME "cluster_property.remove_cluster_name" Write:
        Nothing => () { effect: Action };
    CLUSTER_SET_PERMISSIONS "cluster.set_permissions" Grant:
        permissions::ReplacePermissions => () { effect: Action, alone };
    UPDATE_SYNC_OPTIONS "pcs_cfgsync.update_sync_options" Full:
        permissions::SyncOptions => () { effect: Action };

    // The configuration as a whole.
    CONFIG_CHECKPOINTS "rhapsody.config.checkpoints" Read: Nothing => files::Checkpoints { effect: Read };
    CONFIG_CHECKPOINTS_DAMAGED "rhapsody.config.checkpoints_damaged" Read: Nothing => Vec<u64> { effect: Read };
    CONFIG_CHECKPOINT "rhapsody.config.checkpoint" Read: files::CheckpointOf => String { effect: Read };
    CONFIG_APPLY "rhapsody.config.apply" Full:
        Configuration => () { effect: Cib, replaces_cib, secret: &["value"] };
    CONFIG_PUT "rhapsody.config.put" Full:
        files::PutConfiguration => () { effect: Cib, replaces_cib, secret: &["value"] };
    CONFIG_PUT_FILE "rhapsody.config.put_file" Full:
        files::PutClusterFile => () { effect: Cib, replaces_cib, secret: &["text"] };
    CONFIG_WAIT "rhapsody.config.wait" Read: wait::Idle => () { effect: Read, waits: Idle };
    CONFIG_BACKUP "rhapsody.config.backup" Full: files::Backup => String { effect: Read, audited };
    CONFIG_RESTORE "rhapsody.config.restore" Full:
        files::Restore => ()
        { effect: Action, alone, secret: &["tarball"], claims: Claim::Restore,
          words: "config restore{-tarball}" };
    CLUSTER_GET_COROSYNC_CONF "cluster.get_corosync_conf" Read: Nothing => String { effect: Read };
    CLUSTER_COROSYNC "rhapsody.cluster.corosync" Read: files::ConfOf => String { effect: Read };

    // The readiness check.
    CLUSTER_CHECK "rhapsody.cluster.check" Read: readiness::Check => readiness::Readiness { effect: Read };
    CLUSTER_CHECK_CHANGE "rhapsody.cluster.check_change" Read:
        readiness::CheckChange => Vec<String> { effect: Read, secret: &["cib"] };
    CLUSTER_CHECK_NODE "rhapsody.cluster.check_node" Superuser:
        Nothing => readiness::NodeEvidence { effect: Internal };
    CLUSTER_CHECK_READ "rhapsody.cluster.check_read" Superuser:
        Nothing => readiness::NodeEvidence { effect: Internal };
    CLUSTER_CHECK_CIB "rhapsody.cluster.check_cib" Superuser:
        readiness::Document => () { effect: Internal, secret: &["json"] };
    CLUSTER_CHECK_DEVICES "rhapsody.cluster.check_devices" Superuser:
        fencing::ProbeDevices => fencing::Probed { effect: Internal };
    CLUSTER_CHECK_USAGE "rhapsody.cluster.check_usage" Superuser:
        Nothing => readiness::Document { effect: Internal };
    CLUSTER_CHECK_COMPARE "rhapsody.cluster.check_compare" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    CLUSTER_CHECK_RESULTS "rhapsody.cluster.check_results" Superuser:
        readiness::Document => () { effect: Internal };
    CLUSTER_CHECK_FENCINGS "rhapsody.cluster.check_fencings" Superuser:
        Nothing => readiness::NodeFencings { effect: Internal };
    CLUSTER_CHECK_FENCED "rhapsody.cluster.check_fenced" Superuser:
        readiness::Document => () { effect: Internal };
    CLUSTER_CHECK_PREDICTION "rhapsody.cluster.check_prediction" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    CLUSTER_CHECK_FILES "rhapsody.cluster.check_files" Superuser:
        readiness::Document => readiness::Document { effect: Internal };

    CLUSTER_CIB "rhapsody.cluster.cib" Read: state::CibOf => String { effect: Read };
    CLUSTER_NAMES "rhapsody.cluster.names" Read:
        crate::names::NamesOf => crate::names::Names { effect: Read, internal };

    // Resources.
    RESOURCE_CLEANUP "rhapsody.resource.cleanup" Write:
        resource::Cleanup => resource::Cleaned { effect: Action, preview, operates: "resource" };
    RESOURCE_REFRESH "rhapsody.resource.refresh" Write:
        resource::Refresh => resource::Cleaned { effect: Action, schedules };
    RESOURCE_DISABLE_SAFE "resource.disable_safe" Write: resource::Disable => ()
        { effect: Action, own_wait, operates: "resource_or_tag_ids",
          words: "resource disable {resource_or_tag_ids} --safe [{strict=false}--no-strict]{-strict}" };
    RESOURCE_DISABLE_SIMULATE "resource.disable_simulate" Read:
        resource::Disable => resource::Simulated { effect: Read };
    RESOURCE_MOVE_AUTOCLEAN "resource.move_autoclean" Write:
        resource::Move => ()
        { effect: Action, waits: Idle, preview, operates: "resource_id", words: "resource move {resource_id} {node}" };
    RESOURCE_RESTART "resource.restart" Write:
        resource::Restart => ()
        { effect: Action, waits: Idle, preview, operates: "resource_id",
          words: "resource restart {resource_id} {node} [--wait={timeout}]" };
    RESOURCE_STOP_BEFORE_REMOVAL "rhapsody.resource.stop_before_removal" Write:
        resource::Removed => () { effect: Action, internal };
    RESOURCE_RELOCATE_RUN "rhapsody.resource.relocate_run" Write:
        resource::Relocate => () { effect: Action, schedules, waits: Idle };
    RESOURCE_RELOCATE_CLEAR "rhapsody.resource.relocate_clear" Write: Nothing => () { effect: Action, schedules };

    // Fencing.
    STONITH_HISTORY "rhapsody.stonith.history" Read: Nothing => Vec<FenceEvent> { effect: Read };
    STONITH_HISTORY_CLEANUP "rhapsody.stonith.history_cleanup" Write:
        fencing::CleanHistory => () { effect: Action };
    STONITH_FENCE "rhapsody.stonith.fence" Write:
        fencing::Fence => ()
        { effect: Action, waits: Idle, preview,
          words: "stonith fence {node} [{action=off}--off][{action=reboot}]" };
    STONITH_CONFIRM "rhapsody.stonith.confirm" Write: fencing::Confirm => () { effect: Action, schedules };
    STONITH_TEST "rhapsody.stonith.test" Write:
        fencing::Test => Vec<fencing::TestedNode> { effect: Action, waits: FencingTest, claims: Claim::FenceTest };
    // Also queries the devices whose monitor the query could disturb.
    STONITH_TEST_FORCED "rhapsody.stonith.test_forced" Write:
        fencing::Test => Vec<fencing::TestedNode>
        { effect: Action, waits: FencingTest, claims: Claim::FenceTest,
          words: "stonith test {node} --force" };
    STONITH_TEST_PART "rhapsody.stonith.test_part" Write:
        fencing::ProbeDevices => fencing::Probed { effect: Action, internal };

    // Status and quorum.
    STATUS "rhapsody.status" Read: state::StatusOf => state::Shown { effect: Read, for_any_token };
    STATUS_XML "rhapsody.status.xml" Read: Nothing => String { effect: Read, for_any_token };
    STATUS_FULL_CLUSTER_STATUS_PLAINTEXT "status.full_cluster_status_plaintext" Read:
        state::Plaintext => String { effect: Read, for_any_token };
    QUORUM_STATUS "rhapsody.quorum.status" Read: Nothing => state::QuorumStatus { effect: Read };
    QUORUM_EXPECTED_VOTES "rhapsody.quorum.expected_votes" Full: state::Votes => ()
        { effect: Action, schedules, words: "quorum expected-votes {votes}" };
    QUORUM_UNBLOCK "rhapsody.quorum.unblock" Full: Nothing => () { effect: Action, schedules };
    QUORUM_STATUS_TEXT "quorum.status_text" Read: Nothing => String { effect: Read };
    CLUSTER_WAIT_FOR_PCMK_IDLE "cluster.wait_for_pcmk_idle" Read:
        wait::Idle => () { effect: Read, waits: Idle, for_any_token };

    // Standby, drains, rolling reboots and rehearsals.
    NODE_STANDBY "rhapsody.node.standby" Write: rolling::NodesOut => ()
        { effect: Cib, words: "node standby {nodes} [--reason {reason}] [--until {until}]" };
    NODE_MAINTENANCE "rhapsody.node.maintenance" Write: rolling::NodesOut => ()
        { effect: Cib, words: "node maintenance {nodes} [--reason {reason}] [--until {until}]" };
    NODE_DRAIN "rhapsody.node.drain" Write:
        rolling::NodeDrain => ()
        { effect: Action, waits: Idle, preview, claims: Claim::Drain,
          words: "node drain {node} [--reason {reason}]" };
    NODE_RETURN "rhapsody.node.return" Write: rolling::NodeReturn => () { effect: Action, schedules, waits: Idle };
    CLUSTER_REBOOT "rhapsody.cluster.reboot" Write:
        rolling::RebootRequest => Vec<rolling::NodeReboot>
        { effect: Action, claims: Claim::Reboot,
          words: "cluster reboot {nodes} [{runs_command=true}--run ...]{-last}" };
    CLUSTER_REBOOT_STATUS "rhapsody.cluster.reboot_status" Read:
        Nothing => Option<rolling::RollingReboot> { effect: Read };
    CLUSTER_REBOOT_RESUME "rhapsody.cluster.reboot_resume" Write: Nothing => () { effect: Action };
    CLUSTER_REBOOT_CANCEL "rhapsody.cluster.reboot_cancel" Write: Nothing => () { effect: Action };
    CLUSTER_REBOOT_COMMAND_ENDED "rhapsody.cluster.reboot_command_ended" Write:
        rolling::CommandEnded => () { effect: Action, internal };
    CLUSTER_REBOOT_OBSTACLE "rhapsody.cluster.reboot_obstacle" Superuser:
        Nothing => Option<String> { effect: Internal };
    CLUSTER_REHEARSAL_PLAN "rhapsody.cluster.rehearsal_plan" Write:
        rolling::RehearsalRequest => Vec<rolling::RehearsedMove>
        { effect: Action, claims: Claim::Rehearsal, words: "cluster rehearse {resources}" };
    CLUSTER_REHEARSE "rhapsody.cluster.rehearse" Write:
        rolling::Rehearse => Vec<rolling::RehearsedMove> { effect: Action, waits: Idle, claims: Claim::Rehearsal };
    CLUSTER_REHEARSAL_END "rhapsody.cluster.rehearsal_end" Write:
        rolling::RehearsalEnd => ()
        { effect: Action, waits: Idle, words: "cluster rehearse --end" };
    CLUSTER_PLANNED_WAIT "rhapsody.cluster.planned_wait" Write:
        rolling::WaitOf => Option<String> { effect: Read, internal };
    CLUSTER_SURVEY_PART "rhapsody.cluster.survey_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    NODE_WAIT "rhapsody.node.wait" Read: wait::Idle => () { effect: Read, waits: Idle };

    // Diagnostic reports.
    CLUSTER_REPORT "rhapsody.cluster.report" Full: journal::ReportOf => String
        { effect: Read, audited, words: "cluster report {folder} --from {from:time} --to {to:time}" };
    CLUSTER_REPORT_PART "rhapsody.cluster.report_part" Full:
        journal::Period => journal::Files { effect: Read, audited, internal };

    // Alerts, health checks and systemd units.
    ALERT_TEST "rhapsody.alert.test" Write: services::AlertTest => () { effect: Action };
    UNIT_FAILURES "rhapsody.resource.unit_failures" Read:
        services::UnitFailuresOf => Vec<services::UnitFailure> { effect: Read };
    UNIT_LOG "rhapsody.resource.unit_log" Read: services::UnitLogOf => Vec<services::UnitLog> { effect: Read };
    // It quotes logs, so it needs the permission that shows secrets, and its result is never stored.
    RESOURCE_DIAGNOSE "rhapsody.resource.diagnose" Write: diagnosis::DiagnosisOf => diagnosis::Diagnosis
        { effect: Read, audited, secret_result, words: "resource diagnose {resource}" };
    RESOURCE_LOGS "rhapsody.resource.logs" Write: diagnosis::ResourceLogsOf => diagnosis::ResourceLogs
        { effect: Read, audited, secret_result, words: "resource logs {resource} [--node {node}] [--lines {lines}]" };
    DIAGNOSE_PART "rhapsody.resource.diagnose_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret_result, secret: &["json"] };
    ALERT_TEST_PART "rhapsody.alert.test_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    CHECK_PART "rhapsody.resource.check_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };
    UNIT_JOURNAL_PART "rhapsody.resource.unit_journal_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    UNIT_STAYS_UP_PART "rhapsody.resource.unit_stays_up_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };

    // The journal and the stored transitions.
    LOG "rhapsody.log" Read: journal::Log => Vec<journal::OfNode> { effect: Read };
    LOG_SEARCH "rhapsody.log_search" Read: journal::Search => Vec<journal::OfNode> { effect: Read, internal };
    LOG_SEARCH_PART "rhapsody.log_search_part" Read:
        journal::Search => journal::Found { effect: Read, nested, internal };
    LOG_PART "rhapsody.log_part" Read: journal::Period => Vec<Event> { effect: Read, nested, internal };
    TRANSITIONS "rhapsody.transitions" Read: Nothing => IndexMap<String, journal::Kept> { effect: Read };
    TRANSITIONS_PART "rhapsody.transitions_part" Read: Nothing => journal::Kept { effect: Read, internal };
    TRANSITION_INPUT "rhapsody.transition_input" Read: journal::InputOf => String { effect: Read };
    EVENTS "rhapsody.events" Read: journal::Events => journal::Page { effect: Read };

    // The core's counters, which pcsd relays without parsing them.
    CORE_STATISTICS "rhapsody.core.statistics" Read: Nothing => Value { effect: Read, internal };
    // The handler checks the permission for each kind of request, and audits the changes.
    CORE_REQUEST "rhapsody.core.request" Read: state::Asked => Response { effect: Internal };
    // The handler checks the permission of the command that is previewed.
    PREVIEW "rhapsody.preview" Read:
        preview::Request => preview::Preview { effect: Read, secret: &["params"], for_any_token };
    PERMISSIONS_LIST "rhapsody.permissions.list" Read: Nothing => permissions::Listed { effect: Read };
    PERMISSIONS_SET "rhapsody.permissions.set" Grant: permissions::Entry => ()
        { effect: Action, alone, words: "permission set {type} {name} {allow} | permission remove {type} {name}" };
    CORE_MEMBERS "rhapsody.core.members" Read: Nothing => state::Members { effect: Read };
}

/// The declaration of each command.
pub mod declared {
    pub use super::rows::*;
}

/// Looks up any command by name. pcsd's own commands take precedence over operations of the same name.
pub fn declaration(name: &str) -> Option<&'static Declaration> {
    let pcsd_command = declared::ALL.iter().find(|command| command.name() == name);
    pcsd_command.or_else(|| rhapsody_ops::declaration(name)).or_else(|| rhapsody_ops::conf::declaration(name))
}

/// The signature of one of pcsd's own commands, and the `alone` flag of its [`Declaration`].
#[derive(Clone, Copy)]
pub struct Row {
    pub signature: Signature,
    pub alone: bool,
}

/// One row for each of pcsd's own commands, in the order of their declarations.
pub static COMMANDS: &[Row] = &{
    const fn row(index: usize) -> Row {
        Row { signature: declared::ALL[index].signature, alone: declared::ALL[index].alone }
    }
    // Constant evaluation has no iterators, so the array is filled with a placeholder and then overwritten.
    let mut rows = [row(0); declared::ALL.len()];
    let mut index = 0;
    while index < rows.len() {
        rows[index] = row(index);
        index += 1;
    }
    rows
};

/// Looks up one of pcsd's own commands by name.
pub fn find(name: &str) -> Option<&'static Row> {
    COMMANDS.iter().find(|row| row.signature.name == name)
}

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
use rhapsody_reports::core::{FenceEvent, Response};
use serde_json::Value;
use std::collections::BTreeMap;

commands! {
    SCHEMAS, mod rows;

    // Known hosts.
    /// Authenticate to hosts with passwords, so that they can become nodes
    AUTH_AUTH_HOSTS "auth.auth_hosts" Full:
        hosts::Auth => ()
        { effect: Action, idempotent, alone, secret: &["password"], words: "host auth {hosts:login}" };
    /// Add and remove known hosts on this node only
    AUTH_KNOWN_HOSTS_CHANGE "auth.known_hosts_change" Full:
        hosts::Change => () { effect: Action, secret: &["token"] };
    /// Authenticate to hosts with a token that they accept already
    HOST_AUTH_TOKEN "rhapsody.host.auth_token" Full:
        hosts::AuthToken => ()
        { effect: Action, alone, secret: &["token"], words: "host auth {hosts:login} --token {token}" };
    /// Authenticate to hosts with a token, even if their certificates have changed
    HOST_AUTH_TOKEN_FORCED "rhapsody.host.auth_token_forced" Full:
        hosts::AuthToken => ()
        { effect: Action, alone, secret: &["token"],
          words: "host auth {hosts:login} --token {token} --force" };
    /// Forget the tokens for other hosts
    HOST_DEAUTH "rhapsody.host.deauth" Full: hosts::Deauth => () { effect: Action, alone };
    /// List the known hosts with their addresses and certificates
    HOST_LIST "rhapsody.host.list" Read: Nothing => BTreeMap<String, hosts::Known> { effect: Read };
    HOST_FINGERPRINTS "rhapsody.host.fingerprints" Full:
        hosts::Unpinned => hosts::Fingerprints { effect: Read, internal };
    /// Show which hosts respond and accept this node's token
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
    /// Create an API token that is valid on every node
    API_TOKEN_CREATE "rhapsody.token.create" Full:
        tokens::NewToken => tokens::IssuedToken
        { effect: Action, idempotent, creates, secret_result,
          words: "token create {name} [resources={resources/,}]" };
    /// List the API tokens
    API_TOKEN_LIST "rhapsody.token.list" Read: Nothing => Vec<tokens::ApiToken> { effect: Read };
    /// Revoke an API token on every node
    TOKEN_REVOKE "rhapsody.token.revoke" Full: tokens::Revoke => () { effect: Action, idempotent };
    TOKEN_SYNC "rhapsody.token.sync" Superuser:
        tokens::Records => tokens::Records { effect: Internal, secret: &["sha256"] };

    // Secret parameters.
    /// Set a parameter of a resource, and store it outside the CIB
    SECRET_SET "rhapsody.secret.set" Full:
        secrets::SetSecret => ()
        { effect: Action, schedules, alone, secret: &["value"],
          words: "cibsecret set {resource} {parameter} {value}" };
    /// Show the value of a secret parameter
    SECRET_GET "rhapsody.secret.get" Full: secrets::SecretName => String { effect: Read, audited };
    /// Check that a secret parameter matches its stored value
    SECRET_CHECK "rhapsody.secret.check" Read: secrets::SecretName => () { effect: Read };
    /// Move a parameter of a resource out of the CIB
    SECRET_STASH "rhapsody.secret.stash" Full: secrets::SecretName => ()
        { effect: Action, schedules, alone, words: "cibsecret stash {resource} {parameter}" };
    /// Move a secret parameter back into the CIB
    SECRET_UNSTASH "rhapsody.secret.unstash" Full: secrets::SecretName => ()
        { effect: Action, schedules, alone, words: "cibsecret unstash {resource} {parameter}" };
    /// Delete a secret parameter of a resource
    SECRET_DELETE "rhapsody.secret.delete" Full: secrets::DeleteSecret => ()
        { effect: Action, schedules, alone, words: "cibsecret delete {resource} {parameter}" };
    /// Exchange the secret parameters with all nodes
    SECRET_SYNC "rhapsody.secret.sync" Full: Nothing => ()
        { effect: Action, alone, words: "cibsecret sync" };
    REMOTE_NODE_PART "rhapsody.cluster.remote_node_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };
    SECRET_PREPARE "rhapsody.secret.prepare" Write:
        readiness::Document => () { effect: Internal, secret: &["json"] };
    SECRET_EXCHANGE "rhapsody.secret.exchange" Superuser:
        secrets::SecretRecords => secrets::SecretRecords { effect: Internal, secret: &["value"] };

    // pcsd's own tokens and certificate.
    /// Revoke login tokens that this host has issued
    PCSD_DEAUTH "rhapsody.pcsd.deauth" Superuser:
        hosts::DropTokens => ()
        { effect: Action, secret: &["tokens"], words: "pcsd deauth {tokens}" };
    /// Make this host accept a given token
    PCSD_ACCEPT_TOKEN "rhapsody.pcsd.accept_token" Superuser:
        hosts::AcceptToken => ()
        { effect: Action, secret: &["token"], words: "pcsd accept_token {token}" };
    /// Replace the certificate and key of pcsd
    PCSD_CERTKEY "rhapsody.pcsd.certkey" Full:
        hosts::CertKey => ()
        { effect: Action, alone, secret: &["certificate", "key"],
          words: "pcsd certkey {certificate} {key}" };
    /// Copy this node's certificate and key of pcsd to all nodes
    PCSD_SYNC_CERTIFICATES "rhapsody.pcsd.sync_certificates" Full: Nothing => ()
        { effect: Action, alone, words: "pcsd sync-certificates" };

    // Setting up, starting and stopping the cluster.
    /// Form a new cluster of authenticated hosts
    CLUSTER_SETUP "cluster.setup" Superuser:
        cluster::Setup => ()
        { effect: Action, idempotent, own_wait, alone, waits: StartOnRequest,
          words: "cluster setup {cluster_name} {nodes:node} [transport {transport_type}] {transport_options} \
                  [link {link_list}]* [compression {compression_options}] [crypto {crypto_options}] \
                  [totem {totem_options}] [quorum {quorum_options}] [--engine {engine}]" };
    /// Start the cluster on this node, on some or on all
    CLUSTER_START "rhapsody.cluster.start" Write: cluster::Where => ()
        { effect: Action, idempotent, own_wait, waits: Start };
    CLUSTER_START_WAITS_FOR "rhapsody.cluster.start_waits_for" Read:
        cluster::Where => BTreeMap<String, Vec<String>> { effect: Read, internal };
    /// Stop the cluster on this node, on some or on all
    CLUSTER_STOP "rhapsody.cluster.stop" Write:
        cluster::Where => ()
        { effect: Action, idempotent, schedules, waits: Stop, preview, claims: Claim::Stop };
    /// Start the cluster at boot
    CLUSTER_ENABLE "rhapsody.cluster.enable" Write: cluster::Where => () { effect: Action, idempotent };
    /// Keep the cluster from starting at boot
    CLUSTER_DISABLE "rhapsody.cluster.disable" Write: cluster::Where => () { effect: Action, idempotent };
    /// Stop the cluster and delete its configuration, on this node or on all
    CLUSTER_DESTROY "rhapsody.cluster.destroy" Full: cluster::Where => () { effect: Action, alone };
    /// Kill the cluster's daemons on this node, without stopping its resources
    CLUSTER_KILL "rhapsody.cluster.kill" Superuser: Nothing => () { effect: Action };

    // Repeated requests of `/v1`.
    CLUSTER_STATE_PART "rhapsody.cluster.state_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    IDEMPOTENCY_PART "rhapsody.idempotency_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Forming a cluster without a password. The member takes the cluster lock for a join, and the newcomer does not.
    /// Create and start a cluster of this host alone, without a password
    CLUSTER_INIT "rhapsody.cluster.init" Superuser: join::InitCluster => ()
        { effect: Action, alone, words: "cluster init {cluster_name} [--engine {engine}]" };
    /// Join this host to the cluster that has issued a join token
    CLUSTER_JOIN "rhapsody.cluster.join" Superuser:
        join::JoinCluster => ()
        { effect: Action, secret: &["token"], words: "cluster join{-token}" };
    /// Create the token with which one new or reinstalled host joins
    JOIN_TOKEN_CREATE "rhapsody.cluster.join_token_create" Full:
        join::CreateJoinToken => join::CreatedJoinToken
        { effect: Action, creates, secret_result,
          words: "cluster join-token create {node} [device={devices}]*" };
    /// List the join tokens that this node accepts
    JOIN_TOKEN_LIST "rhapsody.cluster.join_token_list" Read: Nothing => Vec<join::JoinToken> { effect: Read };
    /// Revoke the join token that this node has created for a host
    JOIN_TOKEN_REVOKE "rhapsody.cluster.join_token_revoke" Full:
        join::RevokeJoinToken => () { effect: Action, words: "cluster join-token revoke {node}" };

    // The engine.
    /// Show which engine runs the cluster
    ENGINE "rhapsody.cluster.engine" Read: Nothing => engine::EngineInfo { effect: Read };
    /// Switch the cluster between the embedded engine and Pacemaker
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
    CLUSTER_REMOVAL_PART "rhapsody.cluster.removal_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };
    CLUSTER_PROCEDURE_PART "rhapsody.cluster.procedure_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Membership and corosync.conf.
    /// Add authenticated hosts to the cluster
    CLUSTER_ADD_NODES "cluster.add_nodes" Full:
        cluster::AddNodes => ()
        { effect: Action, idempotent, own_wait, alone, claims: Claim::Addition,
          words: "cluster node add {nodes:node}" };
    /// Stop nodes and remove them from the cluster
    CLUSTER_REMOVE_NODES "cluster.remove_nodes" Full:
        nodes::Remove => ()
        { effect: Action, idempotent, schedules, alone, claims: Claim::Removal,
          words: "cluster node remove {node_list}" };
    /// Make the cluster forget a node that was removed
    CLUSTER_NODE_CLEAR "cluster.node_clear" Write: cluster::ClearNode => () { effect: Action, schedules };
    /// Replace a node's name in corosync.conf
    CLUSTER_RENAME_NODE_COROSYNC "cluster.rename_node_corosync" Full: rename::Node => ()
        { effect: Conf, words: "cluster node rename-corosync {old_name} {new_name}" };
    /// Make the running cluster read corosync.conf again
    CLUSTER_RELOAD_COROSYNC_CONF "cluster.reload_corosync_conf" Write: Nothing => ()
        { effect: Action, schedules, words: "cluster reload corosync" };
    /// Replace corosync.conf on this node only
    CLUSTER_SET_COROSYNC_CONF "cluster.set_corosync_conf" Full: files::SetConf => () { effect: Action };
    /// Copy this node's corosync.conf to all nodes
    CLUSTER_SYNC "rhapsody.cluster.sync" Full:
        files::Everywhere => () { effect: Action, alone, claims: Claim::ConfCopy };
    /// Write the nodes that were discovered into corosync.conf
    CLUSTER_CONFIG_WRITE "rhapsody.cluster.config_write" Full: Nothing => () { effect: Action, alone };
    /// Replace the key that the nodes share
    CLUSTER_AUTHKEY "rhapsody.cluster.authkey" Superuser:
        files::Authkey => ()
        { effect: Action, alone, secret: &["key"], claims: Claim::Key,
          words: "cluster authkey corosync {key}" };

    // The files of services.
    /// Copy files from one node to the others, or bring their previous versions back
    CLUSTER_COPY "rhapsody.cluster.copy" Full:
        crate::copy::CopyFiles => crate::copy::Copied
        { effect: Action, idempotent, alone, secret: &["plan"],
          words: "cluster copy [{undo=true}undo] {paths} [--from {from}] [--to {to/,}] \
                  [--exclude {exclude}]*{-plan}" };
    /// Show what a copy of files, or its undo, would change on each node
    CLUSTER_COPY_PLAN "rhapsody.cluster.copy_plan" Full:
        crate::copy::CopyFiles => crate::copy::Copied { effect: Read, secret: &["plan"] };
    CLUSTER_COPY_PART "rhapsody.cluster.copy_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Mirrored volumes.
    /// Mirror a blank disk of each of two nodes, format it, and have it mounted
    VOLUME_CREATE "rhapsody.volume.create" Full:
        crate::volume::CreateVolume => crate::volume::VolumePlan
        { effect: Action, planned: "name", alone, preview, creates, schedules,
          words: "volume create {name} {disks+disk.} mount={mount} [fstype={fstype}] [link={link}] [rate={rate}] \
                  [accept={accept/,}]{-identities}" };
    VOLUME_CREATE_PLAN "rhapsody.volume.create_plan" Full:
        crate::volume::CreateVolume => crate::volume::VolumePlan { effect: Read, internal };
    /// Give a node of a volume a blank disk in place of a lost one
    VOLUME_ATTACH "rhapsody.volume.attach" Full:
        crate::volume::AttachDisk => crate::volume::VolumePlan
        { effect: Action, planned: "node", alone, preview, schedules,
          words: "volume attach {name} {node} disk={disk} [accept={accept/,}]{-identities}" };
    VOLUME_ATTACH_PLAN "rhapsody.volume.attach_plan" Full:
        crate::volume::AttachDisk => crate::volume::VolumePlan { effect: Read, internal };
    /// Put a lone copy of a volume back into service, and give up what only the other has
    VOLUME_PROMOTE "rhapsody.volume.promote" Full:
        crate::volume::PromoteCopy => crate::volume::VolumePlan
        { effect: Action, planned: "node", alone, preview, schedules,
          words: "volume promote {name} {node}{-accept_loss}" };
    VOLUME_PROMOTE_PLAN "rhapsody.volume.promote_plan" Full:
        crate::volume::PromoteCopy => crate::volume::VolumePlan { effect: Read, internal };
    /// Give a volume that was once created its resources again
    VOLUME_ADOPT "rhapsody.volume.adopt" Full:
        crate::volume::AdoptVolume => crate::volume::VolumePlan
        { effect: Action, planned: "name", alone, preview, schedules,
          words: "volume adopt {name} mount={mount}" };
    /// Give up the unfinished creation of a volume
    VOLUME_ABANDON "rhapsody.volume.abandon" Full:
        crate::volume::AbandonVolume => crate::volume::VolumePlan
        { effect: Action, alone, preview, words: "volume abandon {name}" };
    /// List the mirrored volumes, with the state of each copy
    VOLUME_LIST "rhapsody.volume.list" Read:
        Nothing => Vec<crate::volume::Volume> { effect: Read, for_any_token };
    /// List the mirrored volumes, and measure their size and use
    VOLUME_MEASURE "rhapsody.volume.measure" Read:
        Nothing => Vec<crate::volume::Volume> { effect: Read, for_any_token };
    VOLUME_PART "rhapsody.volume.part" Superuser:
        readiness::Document => readiness::Document { effect: Internal, secret: &["json"] };

    // Booth.
    /// Show a node's booth configuration
    BOOTH_CONFIG_OF "rhapsody.booth.config_of" Full:
        files::BoothOf => Option<String> { effect: Read, audited };
    /// Copy the booth configuration from a node to this host
    BOOTH_PULL "rhapsody.booth.pull" Full: files::BoothOf => () { effect: Action };
    /// Copy this node's booth configuration to all nodes
    BOOTH_SYNC "rhapsody.booth.sync" Full: files::BoothSync => ()
        { effect: Action, alone, words: "booth sync" };
    /// Put a booth ticket in standby at this site
    BOOTH_TICKET_STANDBY "booth.ticket_standby" Write: files::BoothTicket => () { effect: Action, schedules };
    /// End the standby of a booth ticket
    BOOTH_TICKET_UNSTANDBY "booth.ticket_unstandby" Write: files::BoothTicket => () { effect: Action, schedules };
    /// Remove the state of a booth ticket from the CIB
    BOOTH_TICKET_CLEANUP "booth.ticket_cleanup" Write: files::BoothTicket => () { effect: Action, schedules };
    /// Remove the state of the tickets that no booth instance configures
    BOOTH_TICKET_CLEANUP_AUTO "booth.ticket_cleanup_auto" Write:
        files::BoothInstance => ()
        { effect: Action, schedules, words: "booth ticket cleanup" };

    // Disaster recovery.
    /// List the sites for disaster recovery
    DR_CONFIG "rhapsody.dr.config" Read: Nothing => dr::Sites { effect: Read };
    /// Make another cluster the recovery site of this one
    DR_SET_RECOVERY_SITE "rhapsody.dr.set_recovery_site" Full: dr::SetSite => ()
        { effect: Action, alone, words: "dr set-recovery-site {node}" };
    /// Show the status of each site for disaster recovery
    DR_STATUS "rhapsody.dr.status" Read: state::StatusOf => dr::Statuses { effect: Read };
    /// Delete the configuration of disaster recovery at all sites
    DR_DESTROY "rhapsody.dr.destroy" Full: Nothing => () { effect: Action, alone };

    // sbd and SCSI fencing.
    /// Show the sbd configuration of each node
    SBD_CONFIG "rhapsody.sbd.config" Read: Nothing => IndexMap<String, Option<String>> { effect: Read };
    /// Show the state of sbd on each node
    SBD_STATUS "rhapsody.sbd.status" Read: Nothing => IndexMap<String, fencing::SbdState> { effect: Read };
    SBD_LOCAL_CONFIG "rhapsody.sbd.local_config" Read: Nothing => Option<String> { effect: Read, nested, internal };
    /// Turn sbd off on all nodes
    SBD_DISABLE_SBD "sbd.disable_sbd" Full:
        fencing::DisableSbd => ()
        { effect: Action, alone, claims: Claim::Sbd, words: "stonith sbd disable" };
    /// Configure sbd and turn it on, on all nodes
    SBD_ENABLE_SBD "sbd.enable_sbd" Full:
        daemons::EnableSbd => ()
        { effect: Action, alone, claims: Claim::Sbd,
          words: "stonith sbd enable [watchdog={default_watchdog}] [device={default_device_list}]* \
                  {sbd_options}" };
    /// Check that this node has sbd, a watchdog and the given disks
    SBD_CHECK_SBD "sbd.check_sbd" Read: daemons::CheckSbd => daemons::SbdCheck { effect: Read };
    /// Show this node's sbd configuration as text
    SBD_GET_CONFIG_TEXT "sbd.get_node_sbd_config_text" Read: Nothing => String { effect: Read };
    /// Replace the sbd configuration on this node only
    SBD_SET_CONFIG_TEXT "sbd.set_node_sbd_config_text" Full: daemons::SbdConfig => () { effect: Action };
    /// Give this node access to added SCSI devices
    SCSI_UNFENCE_NODE "scsi.unfence_node" Write: fencing::UnfenceScsi => () { effect: Action };
    /// Give this node access to added multipath devices
    SCSI_UNFENCE_NODE_MPATH "scsi.unfence_node_mpath" Write: fencing::UnfenceMpath => () { effect: Action };

    // The quorum device and its server.
    /// Set up a quorum device on this host
    QDEVICE_SETUP "rhapsody.qdevice.setup" Full: daemons::SetupServer => ()
        { effect: Action, words: "qdevice setup model net" };
    /// Stop and delete the quorum device on this host
    QDEVICE_DESTROY "rhapsody.qdevice.destroy" Full: daemons::DestroyServer => ()
        { effect: Action, words: "qdevice destroy net" };
    /// Start, stop, enable, disable or kill the quorum device on this host
    QDEVICE_CONTROL "rhapsody.qdevice.control" Write: daemons::ControlServer => ()
        { effect: Action, words: "qdevice {action} net" };
    /// Show the clusters that use the quorum device on this host
    QDEVICE_STATUS "rhapsody.qdevice.status" Read: daemons::ServerStatus => String { effect: Read };
    /// Show the authority's certificate of the quorum device on this host
    QDEVICE_CA_CERTIFICATE "qdevice.qdevice_net_get_ca_certificate" Read: Nothing => String { effect: Read };
    /// Sign a cluster's certificate for the quorum device on this host
    QDEVICE_SIGN "qdevice.qdevice_net_sign_certificate_request" Full:
        daemons::SignRequest => String { effect: Action };
    /// Make this node trust the authority of a quorum device
    QDEVICE_CLIENT_SETUP "qdevice.client_net_setup" Full: daemons::SetupClient => ()
        { effect: Action, words: "qdevice net-client setup{-ca_certificate}" };
    /// Install the cluster's certificate for the quorum device on this node
    QDEVICE_CLIENT_IMPORT "qdevice.client_net_import_certificate" Full:
        daemons::ImportCertificate => ()
        { effect: Action, secret: &["certificate"],
          words: "qdevice net-client import-certificate{-certificate}" };
    /// Delete this node's certificates for the quorum device
    QDEVICE_CLIENT_DESTROY "qdevice.client_net_destroy" Full: Nothing => ()
        { effect: Action, words: "qdevice net-client destroy" };
    /// Show this node's connection to the quorum device
    QUORUM_DEVICE_STATUS "rhapsody.quorum.device_status" Read:
        daemons::ClientStatus => String { effect: Read };
    /// Check whether this node has the certificates for a quorum device
    QUORUM_CERTIFICATE_CHECK "quorum.device_net_certificate_check_local" Read:
        daemons::ClientCertificate => bool { effect: Read };
    /// Get and install the certificates for a quorum device on this node
    QUORUM_CERTIFICATE_SETUP "quorum.device_net_certificate_setup_local" Full:
        daemons::ClientCertificate => () { effect: Action };

    // This node's system services.
    /// Start the quorum device's client at boot on this node
    SERVICES_QDEVICE_ENABLE "services.corosync_qdevice_enable_local" Write: Nothing => () { effect: Action };
    /// Keep the quorum device's client from starting at boot on this node
    SERVICES_QDEVICE_DISABLE "services.corosync_qdevice_disable_local" Write:
        Nothing => () { effect: Action };
    /// Start the quorum device's client on this node
    SERVICES_QDEVICE_START "services.corosync_qdevice_start_local" Write: Nothing => () { effect: Action };
    /// Stop the quorum device's client on this node
    SERVICES_QDEVICE_STOP "services.corosync_qdevice_stop_local" Write: Nothing => () { effect: Action };
    /// Enable the sbd service on this node
    SERVICES_SBD_ENABLE "services.sbd_enable_local" Full: Nothing => () { effect: Action };
    /// Disable the sbd service on this node
    SERVICES_SBD_DISABLE "services.sbd_disable_local" Full: Nothing => () { effect: Action };
    /// Enable and start pacemaker-remote on this host
    SERVICES_REMOTE_ON "services.pacemaker_remote_on_local" Write: Nothing => () { effect: Action };
    /// Stop and disable pacemaker-remote on this host
    SERVICES_REMOTE_OFF "services.pacemaker_remote_off_local" Write: Nothing => () { effect: Action };

    // The cluster's name, permissions, and the synchronisation of pcsd's files.
    /// Remove the cluster's name from the CIB of this stopped node
    CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME "cluster_property.remove_cluster_name" Write:
        Nothing => () { effect: Action };
    /// Replace the permissions of all users and groups
    CLUSTER_SET_PERMISSIONS "cluster.set_permissions" Grant:
        permissions::ReplacePermissions => () { effect: Action, alone };
    /// Set how this node synchronises pcsd's files
    UPDATE_SYNC_OPTIONS "pcs_cfgsync.update_sync_options" Full:
        permissions::SyncOptions => () { effect: Action };

    // The configuration as a whole.
    /// List the earlier versions of the CIB
    CONFIG_CHECKPOINTS "rhapsody.config.checkpoints" Read: Nothing => files::Checkpoints { effect: Read };
    /// List the earlier versions of the CIB that cannot be read
    CONFIG_CHECKPOINTS_DAMAGED "rhapsody.config.checkpoints_damaged" Read: Nothing => Vec<u64> { effect: Read };
    /// Show an earlier version of the CIB as XML
    CONFIG_CHECKPOINT "rhapsody.config.checkpoint" Read: files::CheckpointOf => String { effect: Read };
    /// Apply a snapshot of the configuration
    CONFIG_APPLY "rhapsody.config.apply" Write:
        Configuration => () { effect: Cib, replaces_cib, secret: &["value"] };
    /// Apply a snapshot of the configuration, optionally with force
    CONFIG_PUT "rhapsody.config.put" Write:
        files::PutConfiguration => () { effect: Cib, replaces_cib, secret: &["value"] };
    /// Apply a cluster file
    CONFIG_PUT_FILE "rhapsody.config.put_file" Write:
        files::PutClusterFile => () { effect: Cib, replaces_cib, secret: &["text"] };
    /// Wait for an idle cluster, and fail if a failure keeps a resource from running
    CONFIG_WAIT "rhapsody.config.wait" Read: wait::Idle => () { effect: Read, waits: Idle };
    /// Make a backup of the configuration and the keys
    CONFIG_BACKUP "rhapsody.config.backup" Full: files::Backup => String { effect: Read, audited };
    CONFIG_RESTORE_PREVIEW "rhapsody.config.restore_preview" Full:
        files::Restore => files::RestorePreview { effect: Read, internal, secret: &["tarball"] };
    /// Restore a backup on the stopped nodes
    CONFIG_RESTORE "rhapsody.config.restore" Full:
        files::Restore => ()
        { effect: Action, alone, secret: &["tarball"], claims: Claim::Restore,
          words: "config restore{-tarball}" };
    /// Show this node's corosync.conf as text
    CLUSTER_GET_COROSYNC_CONF "cluster.get_corosync_conf" Read: Nothing => String { effect: Read };
    /// Show any node's corosync.conf as text
    CLUSTER_COROSYNC "rhapsody.cluster.corosync" Read: files::ConfOf => String { effect: Read };

    // The readiness check.
    /// Predict what each single failure would do, and probe the spares
    CLUSTER_CHECK "rhapsody.cluster.check" Read: readiness::Check => readiness::Readiness { effect: Read };
    /// Predict how a new CIB would weaken the cluster's readiness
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

    /// Show the CIB, or a section of it, as XML
    CLUSTER_CIB "rhapsody.cluster.cib" Read: state::CibOf => String { effect: Read };
    CLUSTER_NAMES "rhapsody.cluster.names" Read:
        crate::names::NamesOf => crate::names::Names { effect: Read, internal };

    // Resources.
    RESOURCE_OWN_STATE "rhapsody.resource.own_state" Read:
        resource::OwnState => String { effect: Read, internal, for_any_token };
    RESOURCE_WHY "rhapsody.resource.why" Read:
        resource::Why => resource::Explained { effect: Read, internal, operates: "resource_id" };
    /// Forget the failures of resources
    RESOURCE_CLEANUP "rhapsody.resource.cleanup" Write:
        resource::Cleanup => resource::Cleaned { effect: Action, idempotent, preview, operates: "resource" };
    /// Forget the history of resources, and probe them again
    RESOURCE_REFRESH "rhapsody.resource.refresh" Write:
        resource::Refresh => resource::Cleaned { effect: Action, schedules };
    /// Keep resources stopped, unless that would stop or demote others
    RESOURCE_DISABLE_SAFE "resource.disable_safe" Write: resource::Disable => ()
        { effect: Action, idempotent, own_wait, operates: "resource_or_tag_ids",
          words: "resource disable {resource_or_tag_ids} --safe [{strict=false}--no-strict]{-strict}" };
    /// Predict what disabling resources would do
    RESOURCE_DISABLE_SIMULATE "resource.disable_simulate" Read:
        resource::Disable => resource::Simulated { effect: Read };
    /// Move a resource, and leave no constraint
    RESOURCE_MOVE_AUTOCLEAN "resource.move_autoclean" Write:
        resource::Move => ()
        { effect: Action, waits: Idle, preview, operates: "resource_id", words: "resource move {resource_id} {node}" };
    /// Stop a resource and start it again
    RESOURCE_RESTART "resource.restart" Write:
        resource::Restart => ()
        { effect: Action, waits: Idle, preview, operates: "resource_id",
          words: "resource restart {resource_id} {node} [--wait={timeout}]" };
    RESOURCE_AFTER_REPLACEMENT "rhapsody.resource.after_replacement" Write:
        readiness::Document => () { effect: Internal, secret: &["json"] };
    RESOURCE_STOP_BEFORE_REMOVAL "rhapsody.resource.stop_before_removal" Write:
        resource::Removed => () { effect: Action, internal };
    /// Move resources to their preferred nodes, despite stickiness
    RESOURCE_RELOCATE_RUN "rhapsody.resource.relocate_run" Write:
        resource::Relocate => () { effect: Action, idempotent, schedules, waits: Idle };
    /// Delete the constraints that an interrupted relocation has left
    RESOURCE_RELOCATE_CLEAR "rhapsody.resource.relocate_clear" Write: Nothing => ()
        { effect: Action, idempotent, schedules };

    // Fencing.
    /// List the past fencings
    STONITH_HISTORY "rhapsody.stonith.history" Read: Nothing => Vec<FenceEvent> { effect: Read };
    /// Forget the past fencings of one node or of all
    STONITH_HISTORY_CLEANUP "rhapsody.stonith.history_cleanup" Write:
        fencing::CleanHistory => () { effect: Action };
    /// Fence a node
    STONITH_FENCE "rhapsody.stonith.fence" Write:
        fencing::Fence => ()
        { effect: Action, waits: Idle, preview,
          words: "stonith fence {node} [{action=off}--off][{action=reboot}]" };
    /// Declare that a node is powered off, without fencing it
    STONITH_CONFIRM "rhapsody.stonith.confirm" Write: fencing::Confirm => () { effect: Action, schedules };
    /// Test whether nodes can be fenced, optionally by rebooting one
    STONITH_TEST "rhapsody.stonith.test" Write:
        fencing::Test => Vec<fencing::TestedNode> { effect: Action, waits: FencingTest, claims: Claim::FenceTest };
    // Also queries the devices whose monitor the query could disturb.
    /// Test fencing, also with devices whose monitor the test could disturb
    STONITH_TEST_FORCED "rhapsody.stonith.test_forced" Write:
        fencing::Test => Vec<fencing::TestedNode>
        { effect: Action, waits: FencingTest, claims: Claim::FenceTest,
          words: "stonith test {node} --force" };
    STONITH_TEST_PART "rhapsody.stonith.test_part" Write:
        fencing::ProbeDevices => fencing::Probed { effect: Action, internal };

    // Status and quorum.
    /// Show the cluster's status as text and as data
    STATUS "rhapsody.status" Read: state::StatusOf => state::Shown { effect: Read, for_any_token };
    /// Show the cluster's status in the XML of crm_mon
    STATUS_XML "rhapsody.status.xml" Read: Nothing => String { effect: Read, for_any_token };
    /// Show the cluster's status as pcs prints it
    STATUS_FULL_CLUSTER_STATUS_PLAINTEXT "status.full_cluster_status_plaintext" Read:
        state::Plaintext => String { effect: Read, for_any_token };
    /// Show the votes, and whether this node has quorum
    QUORUM_STATUS "rhapsody.quorum.status" Read: Nothing => state::QuorumStatus { effect: Read };
    /// Set the expected votes of the running cluster
    QUORUM_EXPECTED_VOTES "rhapsody.quorum.expected_votes" Full: state::Votes => ()
        { effect: Action, schedules, words: "quorum expected-votes {votes}" };
    /// Stop waiting for all nodes before the first quorum
    QUORUM_UNBLOCK "rhapsody.quorum.unblock" Full: Nothing => () { effect: Action, schedules };
    /// Show the state of quorum as corosync-quorumtool prints it
    QUORUM_STATUS_TEXT "quorum.status_text" Read: Nothing => String { effect: Read };
    /// Wait until the cluster has no more actions to run
    CLUSTER_WAIT_FOR_PCMK_IDLE "cluster.wait_for_pcmk_idle" Read:
        wait::Idle => () { effect: Read, waits: Idle, for_any_token };

    // Standby, drains, rolling reboots and rehearsals.
    /// Put nodes in standby, with a reason and an end
    NODE_STANDBY "rhapsody.node.standby" Write: rolling::NodesOut => ()
        { effect: Cib, words: "node standby {nodes} [--reason {reason}] [--until {until}]" };
    /// Put nodes in maintenance, with a reason and an end
    NODE_MAINTENANCE "rhapsody.node.maintenance" Write: rolling::NodesOut => ()
        { effect: Cib, words: "node maintenance {nodes} [--reason {reason}] [--until {until}]" };
    /// Wait until no other node is out, and move the services off a node
    NODE_DRAIN "rhapsody.node.drain" Write:
        rolling::NodeDrain => ()
        { effect: Action, idempotent, planned: "node", waits: Idle, preview, claims: Claim::Drain,
          words: "node drain {node} [--reason {reason}]" };
    /// End a node's standby, and wait until its replicas have caught up
    NODE_RETURN "rhapsody.node.return" Write: rolling::NodeReturn => ()
        { effect: Action, idempotent, planned: "node", schedules, waits: Idle };
    /// Begin a rolling reboot, which drains and reboots one node at a time
    CLUSTER_REBOOT "rhapsody.cluster.reboot" Write:
        rolling::RebootRequest => Vec<rolling::NodeReboot>
        { effect: Action, claims: Claim::Reboot,
          words: "cluster reboot {nodes} [{runs_command=true}--run ...]{-last}" };
    /// Show the state of the last rolling reboot
    CLUSTER_REBOOT_STATUS "rhapsody.cluster.reboot_status" Read:
        Nothing => Option<rolling::RollingReboot> { effect: Read };
    /// Continue a rolling reboot that has stopped
    CLUSTER_REBOOT_RESUME "rhapsody.cluster.reboot_resume" Write: Nothing => () { effect: Action };
    /// End the rolling reboot early
    CLUSTER_REBOOT_CANCEL "rhapsody.cluster.reboot_cancel" Write: Nothing => () { effect: Action };
    CLUSTER_REBOOT_COMMAND_ENDED "rhapsody.cluster.reboot_command_ended" Write:
        rolling::CommandEnded => () { effect: Action, internal };
    CLUSTER_REBOOT_OBSTACLE "rhapsody.cluster.reboot_obstacle" Superuser:
        Nothing => Option<String> { effect: Internal };
    /// List the moves that would rehearse the failovers of services
    CLUSTER_REHEARSAL_PLAN "rhapsody.cluster.rehearsal_plan" Write:
        rolling::RehearsalRequest => Vec<rolling::RehearsedMove>
        { effect: Action, claims: Claim::Rehearsal, words: "cluster rehearse {resources}" };
    /// Move a service to a spare node and back, to prove that it runs there
    CLUSTER_REHEARSE "rhapsody.cluster.rehearse" Write:
        rolling::Rehearse => Vec<rolling::RehearsedMove>
        { effect: Action, planned: "node", waits: Idle, claims: Claim::Rehearsal };
    /// Remove the constraints with which a failed rehearsal holds a promoted role
    CLUSTER_REHEARSAL_END "rhapsody.cluster.rehearsal_end" Write:
        rolling::RehearsalEnd => ()
        { effect: Action, planned: "node", waits: Idle, words: "cluster rehearse --end" };
    CLUSTER_PLANNED_WAIT "rhapsody.cluster.planned_wait" Write:
        rolling::WaitOf => Option<String> { effect: Read, internal };
    CLUSTER_SURVEY_PART "rhapsody.cluster.survey_part" Superuser:
        readiness::Document => readiness::Document { effect: Internal };
    /// Wait until the cluster has acted on a change of the nodes
    NODE_WAIT "rhapsody.node.wait" Read: wait::Idle => () { effect: Read, waits: Idle };

    // Diagnostic reports.
    /// Collect the logs and configuration of all nodes in an archive
    CLUSTER_REPORT "rhapsody.cluster.report" Full: journal::ReportOf => String
        { effect: Read, audited, words: "cluster report {folder} --from {from:time} --to {to:time}" };
    CLUSTER_REPORT_PART "rhapsody.cluster.report_part" Full:
        journal::Period => journal::Files { effect: Read, audited, internal };

    // Alerts, health checks and systemd units.
    /// Send a test message through alerts
    ALERT_TEST "rhapsody.alert.test" Write: services::AlertTest => () { effect: Action };
    /// Show what systemd has logged about the failed units of resources
    UNIT_FAILURES "rhapsody.resource.unit_failures" Read:
        services::UnitFailuresOf => Vec<services::UnitFailure> { effect: Read };
    /// Show the last log lines of a resource's running units
    UNIT_LOG "rhapsody.resource.unit_log" Read: services::UnitLogOf => Vec<services::UnitLog> { effect: Read };
    // It quotes logs, so it needs the permission that shows secrets, and its result is never stored.
    /// Look at a service as its client does, and name the most likely cause of a failure
    RESOURCE_DIAGNOSE "rhapsody.resource.diagnose" Write: diagnosis::DiagnosisOf => diagnosis::Diagnosis
        { effect: Read, audited, secret_result, words: "resource diagnose {resource}" };
    /// Show the end of a service's journal and log files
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
    /// Show the journal of a period, from this node or from all
    LOG "rhapsody.log" Read:
        journal::Log => Vec<journal::OfNode> { effect: Read, for_any_token };
    HISTORY "rhapsody.history" Read: journal::Query => journal::History { effect: Read, internal };
    HISTORY_PART "rhapsody.history_part" Read:
        journal::Query => journal::Selected { effect: Read, nested, internal, for_any_token };
    FAILOVERS_PART "rhapsody.failovers_part" Superuser: readiness::Document => readiness::Document { effect: Internal };
    LOG_SEARCH "rhapsody.log_search" Read:
        journal::Search => Vec<journal::OfNode> { effect: Read, internal, for_any_token };
    /// List the transitions that each node has stored
    TRANSITIONS "rhapsody.transitions" Read: Nothing => IndexMap<String, journal::Kept> { effect: Read };
    TRANSITIONS_PART "rhapsody.transitions_part" Read: Nothing => journal::Kept { effect: Read, internal };
    /// Show the scheduler's input for a stored transition
    TRANSITION_INPUT "rhapsody.transition_input" Read: journal::InputOf => String { effect: Read };
    /// List this node's events after a given number
    EVENTS "rhapsody.events" Read:
        journal::Events => journal::Page { effect: Read, for_any_token };

    // The core's counters, which pcsd relays without parsing them.
    CORE_STATISTICS "rhapsody.core.statistics" Read: Nothing => Value { effect: Read, internal };
    // The handler checks the permission for each kind of request, and audits the changes.
    CORE_REQUEST "rhapsody.core.request" Read: state::Asked => Response { effect: Internal };
    // The handler checks the permission of the command that is previewed.
    /// Predict what another command would do
    PREVIEW "rhapsody.preview" Read:
        preview::Request => preview::Preview { effect: Read, secret: &["params"], for_any_token };
    /// List the permissions of users and groups
    PERMISSIONS_LIST "rhapsody.permissions.list" Read: Nothing => permissions::Listed { effect: Read };
    /// Set the permissions of one user or group
    PERMISSIONS_SET "rhapsody.permissions.set" Grant: permissions::Entry => ()
        { effect: Action, alone, words: "permission set {type} {name} {allow} | permission remove {type} {name}" };
    /// List the nodes and the DC as this node sees them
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

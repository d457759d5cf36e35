//! The options of corosync.conf(5) and votequorum(5), and those of older versions that files still carry.

use crate::Setting;

// Notes that several options share.
const NO_TOKEN_RING: &str = "There is no token ring.";
const COROSYNC_1: &str = "It was for Corosync 1.";
const NO_KNET_PING: &str = "Heartbeats test every link, at a rate derived from `token`.";
const FIXED_MTU: &str = "Packets between members always fit into 1280 bytes.";
const UNCOMPRESSED: &str = "Packets are not compressed.";
const LOG_FORMAT: &str = "The log has one format, with timestamps.";
const NO_IPC: &str = "Corosync's IPC is not offered.";
const FOR_DISCOVERY: &str = "Used to find the nodes where no nodelist names them; IPv4 only.";
const REAL_TIME: &str = "The thread that sends heartbeats takes real-time priority where that is permitted.";

/// An honoured option. Options of corosync.conf have no type, because no agent metadata describes them.
const fn option(name: &'static str, default: &'static str, meaning: &'static str) -> Setting {
    Setting::new(name, "", default, meaning)
}

/// The options of corosync.conf, by dotted path. Times are in milliseconds unless the row says otherwise.
///
/// A wildcard row must follow the specific rows of its section.
pub const COROSYNC: &[Setting] = &[
    // Transport and encryption.
    option("totem.version", "", "Version of the file format; must be 2"),
    option("totem.cluster_name", "", "Name of the cluster"),
    option("totem.cluster_uuid", "", "Identifier of the cluster for management tools"),
    option("totem.config_version", "0", "Serial number of the file")
        .note("A node with an older file receives the newer one."),
    option("totem.transport", "knet", "`knet`, `udpu` or `udp`")
        .note("All three use Rhapsody's own protocol over unicast UDP. Only `knet` allows several links."),
    option(
        "totem.ip_version",
        "ipv6-4",
        "Address family for host names: `ipv4`, `ipv6`, `ipv4-6` or `ipv6-4`",
    )
    .note("The default is `ipv4` with the transport `udp`."),
    option(
        "totem.link_mode",
        "passive",
        "Data use the best link (`passive`), all (`active`) or each in turn (`rr`)",
    ),
    option("totem.nodeid", "", "ID of this node where there is no nodelist"),
    option("totem.clear_node_high_bit", "no", "Keep node IDs that are derived from addresses below 2^31"),
    option("totem.secauth", "off", "Short for `crypto_cipher: aes256` with `crypto_hash: sha256`"),
    option("totem.crypto_cipher", "none", "Encrypt the links").note("Every cipher means AES-256-GCM-SIV."),
    option("totem.crypto_hash", "none", "Authenticate the links").note(
        "Every hash means the tag of AES-256-GCM-SIV. A node does not start with it and without a key.",
    ),
    option("totem.keyfile", "/etc/corosync/authkey", "File with the shared key, 16 to 4096 bytes")
        .note("A reload puts a new key into use."),
    option("totem.key", "", "The shared key itself, where `keyfile` is not set").note(
        "Users with read permission see it. Nodes send corosync.conf to each other, so it is refused with \
         `crypto_hash` and no `crypto_cipher`; set a cipher or use `keyfile`.",
    ),
    option("totem.crypto_model", "nss", "Cryptographic library").harmless("The library is built in."),
    option("totem.crypto_type", "", "Former choice of the cryptographic library")
        .harmless("The library is built in."),
    // Failure detection and packets.
    option("totem.token", "3000", "With `consensus`, the silence after which a node counts as lost"),
    option("totem.token_coefficient", "650", "Added to `token` for each node beyond the second"),
    option("totem.token_warning", "75", "Percentage of `token` after which silence is logged").unsupported(
        &["0", "75"],
        "A silent node is logged when it is lost; `status --full` shows shorter silences.",
    ),
    option(
        "totem.heartbeat_failures_allowed",
        "0",
        "Missed heartbeats that declare a loss before `token` ends",
    )
    .unsupported(
        &["0"],
        "`token` and `consensus` decide when a node is lost; lower them for faster detection.",
    ),
    option("totem.max_network_delay", "50", "Packet delay assumed by `heartbeat_failures_allowed`")
        .harmless("`token` and `consensus` decide when a node is lost."),
    option("totem.block_unlisted_ips", "yes", "Drop packets from nodes outside the nodelist")
        .unsupported(&["yes"], "Packets with a node ID that is not listed are always dropped."),
    option("totem.netmtu", "1500", "Largest packet").harmless(FIXED_MTU),
    option("totem.knet_mtu", "0", "MTU of the links; 0 discovers it").harmless(FIXED_MTU),
    option("totem.knet_pmtud_interval", "30", "Seconds between MTU discoveries").harmless(FIXED_MTU),
    option("totem.knet_compression_model", "none", "Compression of packets")
        .unsupported(&["none"], UNCOMPRESSED),
    option("totem.knet_compression_threshold", "100", "Smallest packet to compress").harmless(UNCOMPRESSED),
    option("totem.knet_compression_level", "", "Compression level").harmless(UNCOMPRESSED),
    option("totem.ip_dscp", "0", "DSCP mark of the packets")
        .unsupported(&["0"], "Packets are not marked; a firewall rule on the UDP port can mark them."),
    // Timers of the token ring, and options of older versions.
    option("totem.cancel_token_hold_on_retransmit", "no", "Pass the token on at once during retransmits")
        .harmless(NO_TOKEN_RING),
    option("totem.token_retransmit", "238", "Wait before the token is sent again").legacy(NO_TOKEN_RING),
    option("totem.token_retransmits_before_loss_const", "4", "How often the token is sent again")
        .legacy(NO_TOKEN_RING),
    option("totem.hold", "180", "How long an idle ring keeps the token").legacy(NO_TOKEN_RING),
    option("totem.join", "50", "Wait for join messages").legacy(NO_TOKEN_RING),
    option("totem.send_join", "0", "Longest random delay of a join message").legacy(NO_TOKEN_RING),
    option("totem.consensus", "3600", "Further wait for a silent node after `token`")
        .note("The default is 1.2 times `token`. A watchdog without a disk shortens it to fit its timeout."),
    option("totem.merge", "200", "Interval of the search for other rings").legacy(NO_TOKEN_RING),
    option("totem.downcheck", "1000", "Interval of checks of an interface that is down")
        .legacy(NO_TOKEN_RING),
    option("totem.fail_recv_const", "2500", "Rotations without a missing message before a new ring")
        .legacy(NO_TOKEN_RING),
    option("totem.seqno_unchanged_const", "30", "Idle rotations before the token is held")
        .legacy(NO_TOKEN_RING),
    option("totem.window_size", "50", "Messages in one rotation").legacy(NO_TOKEN_RING),
    option("totem.max_messages", "17", "Messages of one node in one rotation").legacy(NO_TOKEN_RING),
    option("totem.miss_count_const", "5", "Rotations before a missing message is requested")
        .legacy(NO_TOKEN_RING),
    option("totem.threads", "0", "Threads for encryption").legacy(COROSYNC_1),
    option("totem.vsftype", "", "Filter for virtual synchrony").legacy(COROSYNC_1),
    option("totem.rrp_mode", "none", "Use of redundant rings").legacy("`link_mode` replaces it."),
    // Links.
    option("totem.interface.linknumber", "0", "Link that the section configures, 0 to 7"),
    option("totem.interface.ringnumber", "0", "Former name of `linknumber`"),
    option("totem.interface.mcastport", "5405", "UDP port of the link")
        .note("The default grows with the link number."),
    option(
        "totem.interface.knet_link_priority",
        "1",
        "In passive mode the working link with the highest one is used",
    ),
    option("totem.interface.knet_transport", "udp", "`udp` or `sctp`")
        .unsupported(&["udp"], "Links always use UDP."),
    option("totem.interface.knet_ping_interval", "", "Interval of link tests").harmless(NO_KNET_PING),
    option("totem.interface.knet_ping_timeout", "", "Silence after which a link is down")
        .harmless(NO_KNET_PING),
    option("totem.interface.knet_ping_precision", "2048", "Samples in the average latency")
        .harmless(NO_KNET_PING),
    option("totem.interface.knet_pong_count", "2", "Replies after which a link is up").harmless(NO_KNET_PING),
    option("totem.interface.bindnetaddr", "", "Network of the link").note(FOR_DISCOVERY),
    option("totem.interface.mcastaddr", "239.255.1.1", "Multicast group").note(FOR_DISCOVERY),
    option("totem.interface.broadcast", "no", "Use broadcast instead of multicast").note(FOR_DISCOVERY),
    option("totem.interface.ttl", "1", "Hop limit of multicast").note(FOR_DISCOVERY),
    option("totem.interface.member.memberaddr", "", "Address of a node").note(FOR_DISCOVERY),
    // Nodes.
    option("nodelist.node.ringX_addr", "", "Address or host name of the node on link X"),
    option("nodelist.node.nodeid", "", "ID of the node; required with `knet` and with IPv6 addresses").note(
        "Otherwise it is derived from `ring0_addr`: the IPv4 address as a number, or a hash of the host \
         name.",
    ),
    option("nodelist.node.name", "", "Name of the node").note(
        "Without it a host name in `ring0_addr` is the name. If all entries have IPv4 addresses, the \
         nodes exchange their host names on the UDP port below that of link 0.",
    ),
    option("nodelist.node.quorum_votes", "1", "Votes of the node"),
    option("nodelist.found", "", "Marks a nodelist that the nodes have discovered; written by the cluster"),
    // Quorum.
    option("quorum.provider", "", "`corosync_votequorum`; without it every node has quorum"),
    option("quorum.expected_votes", "", "Votes of the whole cluster, instead of the sum in the nodelist"),
    option("quorum.two_node", "0", "One of two nodes has quorum alone")
        .note("It is off where `auto_tie_breaker` is on; remove one of the two."),
    option("quorum.wait_for_all", "0", "No quorum until all nodes have been seen together")
        .note("On by default with `two_node`."),
    option("quorum.last_man_standing", "0", "Lower the expected votes after nodes are lost"),
    option("quorum.last_man_standing_window", "10000", "Wait before the expected votes are lowered"),
    option("quorum.auto_tie_breaker", "0", "In an even split the half with the tie breaker has quorum"),
    option("quorum.auto_tie_breaker_node", "lowest", "The tie breaker: `lowest`, `highest` or node IDs"),
    option("quorum.allow_downscale", "0", "Lower the expected votes when a node shuts down cleanly")
        .unsupported(
            &["0"],
            "Expected votes stay as they are. It is refused where `expected_votes` is below the votes of \
             the nodelist, because it includes `expected_votes_tracking`.",
        ),
    option("quorum.expected_votes_tracking", "0", "Store the highest expected votes across restarts")
        .unsupported(
            &["0"],
            "Expected votes are not stored. It is refused where `expected_votes` is below the votes of \
             the nodelist, because a minority could have quorum after a restart; remove `expected_votes`.",
        ),
    option("quorum.votes", "1", "Former way to give this node's votes")
        .refused(&["1"], "These votes would not be counted; set `quorum_votes` in the nodelist instead."),
    // The quorum device. Its server is called the witness.
    option("quorum.device.model", "", "Kind of quorum device; must be `net`")
        .note("A device excludes `two_node`, `auto_tie_breaker` and `last_man_standing`."),
    option(
        "quorum.device.votes",
        "",
        "Votes of the device: 1 with `ffsplit`, one fewer than all nodes with `lms`",
    )
    .note("It never has as many as all nodes together."),
    option("quorum.device.timeout", "1250", "Silence of the witness after which its vote expires")
        .note("The default is also the minimum; that of corosync-qdevice is 10000."),
    option("quorum.device.sync_timeout", "30000", "Twice the default of the heuristics' `sync_timeout`")
        .note("The wait for the vote is computed from `timeout`, `token` and the heuristics."),
    option("quorum.device.net.host", "", "Address or host name of the witness"),
    option("quorum.device.net.port", "5403", "TCP port of the witness"),
    option(
        "quorum.device.net.algorithm",
        "ffsplit",
        "`ffsplit` votes for one half, `lms` also for the last node",
    ),
    option(
        "quorum.device.net.tie_breaker",
        "lowest",
        "Decides between equal partitions: `lowest`, `highest` or a node ID",
    ),
    option(
        "quorum.device.net.keep_active_partition_tie_breaker",
        "on",
        "In a tie, the partition with the vote keeps it",
    ),
    option("quorum.device.net.tls", "on", "`required`, `off`, or `on` where the witness offers it"),
    option("quorum.device.net.connect_timeout", "8000", "Timeout of one connection attempt"),
    option("quorum.device.net.force_ip_version", "0", "Address family of the witness: 4, 6, or 0 for either"),
    option(
        "quorum.device.heuristics.mode",
        "off",
        "Run the heuristics on membership changes (`sync`), or also periodically (`on`)",
    ),
    option("quorum.device.heuristics.exec_*", "", "A command; the heuristics pass if all commands succeed"),
    option("quorum.device.heuristics.sync_timeout", "15000", "Timeout of a run after a membership change"),
    option("quorum.device.heuristics.timeout", "5000", "Timeout of a periodic run")
        .note("Where the device has a `timeout`, the default is half of that."),
    option("quorum.device.heuristics.interval", "30000", "Interval between periodic runs")
        .note("Where the device has a `timeout`, the default is three times that."),
    // Logging.
    option("logging.to_syslog", "yes", "Log to the journal or to syslog"),
    option("logging.syslog_facility", "daemon", "Facility for syslog: `daemon` or `local0` to `local7`"),
    option("logging.syslog_priority", "info", "Least severe level that goes to syslog"),
    option("logging.to_logfile", "no", "Log to `logfile`"),
    option("logging.logfile", "", "Path of the log file"),
    option("logging.logfile_priority", "info", "Least severe level that goes to `logfile`"),
    option("logging.debug", "off", "Log details for debugging")
        .unsupported(&["off"], "There is no debug level; `rhapsody log` has every event."),
    option("logging.to_stderr", "yes", "Log to standard error")
        .harmless("The daemons keep their logs in /var/log/rhapsody."),
    option("logging.timestamp", "hires", "Timestamps in log lines").harmless(LOG_FORMAT),
    option("logging.fileline", "off", "Source file and line in log lines").harmless(LOG_FORMAT),
    option("logging.function_name", "off", "Function names in log lines").harmless(LOG_FORMAT),
    option("logging.blackbox", "on", "Keep a trace in memory for crashes")
        .harmless("Every event is written to the journal."),
    option("logging.logger_subsys.*", "", "Logging of one subsystem of Corosync")
        .harmless("Those subsystems do not exist."),
    option("logging.logger.*", "", "Former name of `logger_subsys`")
        .harmless("Those subsystems do not exist."),
    // Corosync's process, and the remaining sections.
    option("system.sched_rr", "yes", "Run with real-time priority").unsupported(&["yes"], REAL_TIME),
    option("system.priority", "", "Nice value where `sched_rr` is off").unsupported(&["max"], REAL_TIME),
    option("system.move_to_root_cgroup", "auto", "Leave the control group to get real-time priority")
        .unsupported(&["no", "auto"], "The core stays in the control group of its unit."),
    option("system.state_dir", "/var/lib/corosync", "Directory for state")
        .unsupported(&["/var/lib/corosync"], "State is kept in /var/lib/rhapsody."),
    option("system.allow_knet_handle_fallback", "no", "Start without privileges for large socket buffers")
        .harmless("A node starts with smaller buffers and logs that."),
    option("system.qb_ipc_type", "native", "Kind of IPC for clients").harmless(NO_IPC),
    option("qb.ipc_type", "native", "Former name of `system.qb_ipc_type`").harmless(NO_IPC),
    option("uidgid.*", "", "Users and groups that may use Corosync's IPC").harmless(NO_IPC),
    option("resources.watchdog_device", "off", "Watchdog that resets the machine when Corosync hangs")
        .unsupported(&["off", ""], "Use 'stonith sbd enable' to arm a watchdog."),
    option("resources.*", "", "Corosync's own monitoring of load and memory")
        .unsupported(&[], "Nothing is monitored by this section; use node health agents."),
    option("nozzle.*", "", "A virtual Ethernet device over the cluster's links")
        .unsupported(&[], "The network device is not created."),
    option("service.*", "", "Plugins to load").legacy(COROSYNC_1),
    option("aisexec.*", "", "User and group of the daemon").legacy(COROSYNC_1),
    option("amf.*", "", "Availability management framework").legacy(COROSYNC_1),
    option("event.*", "", "Event service").legacy(COROSYNC_1),
];

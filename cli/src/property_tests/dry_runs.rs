//! Checks that every command that changes something has `--dry-run`, or is listed here with the reason why not.

use crate::commands::{NOUNS, Verb};

/// The commands that change nothing.
const READ_ONLY: &[(&str, &[&str])] = &[
    ("acl", &["", "config", "list"]),
    ("alert", &["", "config", "show"]),
    ("booth", &["config", "status"]),
    (
        "cluster",
        &[
            "check",
            "cib",
            "config",
            "config get",
            "config show",
            "corosync",
            "engine",
            "pcsd-status",
            "reboot status",
            "status",
            "uidgid",
            "verify",
        ],
    ),
    (
        "config",
        &["", "checkpoint", "checkpoint diff", "checkpoint list", "checkpoint view", "export", "show"],
    ),
    (
        "constraint",
        &[
            "",
            "colocation",
            "colocation config",
            "config",
            "list",
            "location config",
            "order config",
            "ref",
            "ticket",
            "ticket config",
        ],
    ),
    ("dr", &["config", "status"]),
    ("explain", &[""]),
    ("log", &[""]),
    ("pcsd", &["status"]),
    ("permission", &["", "config"]),
    ("token", &["", "list"]),
    ("plan", &[""]),
    ("property", &["", "config", "defaults", "describe", "get_cluster_properties_definition", "list"]),
    ("qdevice", &["status"]),
    ("quorum", &["", "config", "device status", "status"]),
    (
        "resource",
        &[
            "",
            "agents",
            "config",
            "defaults",
            "defaults config",
            "describe",
            "failcount",
            "failcount show",
            "group list",
            "list",
            "op defaults",
            "op defaults config",
            "providers",
            "relations",
            "relocate dry-run",
            "relocate show",
            "standards",
            "status",
            "why",
        ],
    ),
    (
        "status",
        &[
            "",
            "cluster",
            "corosync",
            "failover",
            "links",
            "nodes",
            "pcsd",
            "qdevice",
            "query",
            "quorum",
            "resources",
            "status",
            "wait",
            "xml",
            "booth",
        ],
    ),
    (
        "stonith",
        &[
            "",
            "config",
            "describe",
            "failcount",
            "failcount show",
            "history",
            "history show",
            "level",
            "level config",
            "level verify",
            "sbd config",
            "sbd local_config_in_json",
            "sbd status",
            "sbd watchdog list",
            "list",
            "status",
        ],
    ),
    ("tag", &["", "config", "list"]),
];

/// The commands that change something and have no `--dry-run`, each with the reason.
const WITHOUT_DRY_RUN: &[(&str, &str)] = &[
    ("booth destroy", "removes files that 'booth config' shows"),
    ("booth enable", DAEMONS),
    ("booth disable", DAEMONS),
    ("booth start", DAEMONS),
    ("booth stop", DAEMONS),
    ("booth restart", DAEMONS),
    ("booth pull", "the files are those of another host"),
    ("booth sync", COPIES_A_FILE),
    ("booth ticket standby", TICKET_STATE),
    ("booth ticket unstandby", TICKET_STATE),
    ("booth ticket cleanup", TICKET_STATE),
    ("booth ticket grant", TICKET),
    ("booth ticket revoke", TICKET),
    ("client local-auth", TOKEN),
    ("cluster auth", TOKEN),
    ("cluster report", ONLY_A_FILE),
    ("config backup", ONLY_A_FILE),
    ("config restore", "takes the files of a whole cluster, 'config checkpoint restore' has --dry-run"),
    ("dr destroy", SITES),
    ("dr set-recovery-site", SITES),
    ("pcsd accept_token", TOKEN),
    ("pcsd certkey", "replaces a certificate by the one that is named"),
    ("pcsd deauth", TOKEN),
    ("pcsd sync-certificates", COPIES_A_FILE),
    ("stonith history cleanup", HISTORY),
    ("stonith history update", HISTORY),
    ("stonith sbd enable", DAEMONS),
    ("stonith sbd disable", DAEMONS),
    ("stonith sbd device setup", "writes a disk, and needs --force or --yes"),
    ("stonith sbd device message", "sends a message to another machine"),
    ("stonith sbd watchdog test", "this machine is reset"),
    ("stonith update-scsi-devices", "is refused in any case"),
    ("cluster setup", "creates a new configuration, so there is nothing to compare with"),
    ("cluster start", DAEMONS),
    ("cluster enable", DAEMONS),
    ("cluster disable", DAEMONS),
    ("cluster config write", "'cluster config' shows what it writes"),
    ("cluster destroy", "asks for confirmation"),
    ("cluster kill", DAEMONS),
    ("cluster node clear", "only removes what is left of a node that is gone"),
    ("cluster reload corosync", DAEMONS),
    ("cluster sync", COPIES_A_FILE),
    ("cluster sync corosync", COPIES_A_FILE),
    ("cluster authkey corosync", "the new key is random"),
    ("qdevice setup", DAEMONS),
    ("qdevice destroy", DAEMONS),
    ("qdevice start", DAEMONS),
    ("qdevice stop", DAEMONS),
    ("qdevice kill", DAEMONS),
    ("qdevice enable", DAEMONS),
    ("qdevice disable", DAEMONS),
    ("qdevice net-client setup", DAEMONS),
    ("qdevice net-client import-certificate", DAEMONS),
    ("qdevice net-client destroy", DAEMONS),
    ("quorum expected-votes", DAEMONS),
    ("quorum unblock", DAEMONS),
    ("permission set", TOKEN),
    ("permission remove", TOKEN),
    ("token create", TOKEN),
    ("token revoke", TOKEN),
    ("host auth", TOKEN),
    ("host deauth", TOKEN),
    ("resource safe-disable", "has --simulate"),
    ("resource relocate run", "'resource relocate dry-run' shows it"),
    ("resource relocate clear", "only removes what 'resource relocate run' has left behind"),
    ("resource debug-start", AGENT),
    ("resource debug-stop", AGENT),
    ("resource debug-monitor", AGENT),
    ("resource debug-promote", AGENT),
    ("resource debug-demote", AGENT),
    ("resource refresh", HISTORY),
    ("stonith refresh", HISTORY),
    ("stonith test", "without --really it changes nothing"),
    ("stonith confirm", "asks for confirmation"),
    ("alert test", "only sends a message"),
    ("config import-keepalived", "only prints a cluster file"),
    ("cluster reboot resume", "'cluster reboot status' shows what is left"),
    ("cluster reboot cancel", "'cluster reboot status' shows what is left"),
    ("node return", "'node unstandby --dry-run' shows what would move"),
];

const TOKEN: &str = "tokens and permissions are not part of the cluster's configuration";
const TICKET_STATE: &str = "the state of a ticket is status, not configuration";
const TICKET: &str = "booth decides";
const SITES: &str = "only records the other site; neither cluster's configuration changes";
const ONLY_A_FILE: &str = "only writes a local file";
const DAEMONS: &str = "acts on the daemons, not on a configuration";
const COPIES_A_FILE: &str = "the other nodes get the file that is here; 'cluster config' shows it";
const AGENT: &str = "runs an agent on this host";
const HISTORY: &str = "clears history, and changes no configuration";

#[test]
fn every_changing_command_has_a_dry_run_or_a_reason() {
    let is_read_only =
        |noun: &str, verb: &str| READ_ONLY.iter().any(|(name, verbs)| *name == noun && verbs.contains(&verb));
    let is_exempt = |line: &str| WITHOUT_DRY_RUN.iter().any(|(name, _)| *name == line);
    let mut wrong = Vec::new();
    for noun in NOUNS {
        for (verb, words) in
            noun.verbs.iter().flat_map(|verb| verb.spellings().map(move |words| (verb, words)))
        {
            let words = words.join(" ");
            let line = format!("{} {words}", noun.name);
            let kinds =
                [verb.options.contains(&"--dry-run"), is_read_only(noun.name, &words), is_exempt(&line)];
            if kinds.iter().filter(|applies| **applies).count() != 1 {
                wrong.push(line);
            }
        }
    }
    assert!(wrong.is_empty(), "in no list, or in two: {wrong:#?}");
    // Every listed command exists.
    let exists = |noun: &str, verb: &str| {
        NOUNS.iter().any(|n| {
            n.name == noun && n.verbs.iter().flat_map(Verb::spellings).any(|words| words.join(" ") == verb)
        })
    };
    for (noun, verbs) in READ_ONLY {
        verbs.iter().for_each(|verb| assert!(exists(noun, verb), "there is no '{noun} {verb}'"));
    }
    for (line, why) in WITHOUT_DRY_RUN {
        let (noun, verb) = line.split_once(' ').expect("a noun and a verb");
        assert!(exists(noun, verb) && !why.is_empty(), "there is no '{line}'");
    }
}

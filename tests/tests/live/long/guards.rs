//! Each guard through each front end. The cluster is in maintenance, so its resources need no agents.

use rhapsody_tests::{Cluster, has, has_programs};
use serde_json::json;

/// A configuration of which no guard warns.
const SOUND: &str = "\
property set maintenance-mode=true --force
stonith create power fence_rhapsody_lab
stonith create spare fence_rhapsody_lab pcmk_host_list=n1
stonith disable spare
resource create app ocf:rhapsody:Dummy
resource create late ocf:rhapsody:Dummy
resource check add app command=true --force
resource create plain ocf:rhapsody:Dummy clone
resource create db ocf:rhapsody:Dummy promotable --force --disabled
resource create cache ocf:heartbeat:redis promotable notify=true --force --disabled
resource create files ocf:test:Filesystem device=/dev/drbd0 directory=/srv/data --force --disabled
resource create shop ocf:rhapsody:Dummy
constraint colocation add shop with files id=with-files
";

/// One result that a guard reports, and the way to it in each language. The front ends that take a whole
/// configuration get the result of `pcs`.
struct Guard {
    /// A part of the finding.
    says: &'static str,
    pcs: &'static str,
    crm: &'static str,
    /// The name and the body of a command of `/api/v1`, if it has one with this result.
    api_v1: Option<(&'static str, &'static str)>,
    /// A dialog and its fields, if the console has one with this result.
    console: Option<(&'static str, &'static str)>,
}

const SET_PROPERTIES: &str = "cluster-property-set-properties";
const UPDATE_META: &str = "resource-update-meta";
const ADD_LEVEL: &str = "fencing-topology-add-level";

const GUARDS: &[Guard] = &[
    Guard {
        says: "No enabled fence device would be left",
        pcs: "stonith meta power target-role=Stopped",
        crm: "resource stop power",
        api_v1: Some((UPDATE_META, r#"{"resource_id": "power", "meta_attrs": {"target-role": "Stopped"}}"#)),
        console: Some(("fence-device", "id=power&meta.target-role=Stopped")),
    },
    Guard {
        says: "cannot be fenced after this change",
        pcs: "stonith level add 1 n2 spare",
        crm: "configure fencing_topology n2: spare",
        api_v1: Some((
            ADD_LEVEL,
            r#"{"level": "1", "target_type": "node", "target_value": "n2", "devices": ["spare"]}"#,
        )),
        console: Some(("level", "target=n2&level=1&devices=spare")),
    },
    Guard {
        says: "pattern is no valid regular expression",
        pcs: "stonith level add 1 'regexp%n[0-9' power --force",
        crm: "configure fencing_topology 'pattern:n[0-9' power",
        api_v1: Some((
            ADD_LEVEL,
            r#"{"level": "1", "target_type": "regexp", "target_value": "n[0-9", "devices": ["power"]}"#,
        )),
        console: Some(("level", "target=n%5B0-9&target_type=a+pattern+of+node+names&level=1&devices=power")),
    },
    Guard {
        says: "do not exist",
        pcs: "stonith level add 1 'regexp%^other' gone --force",
        crm: "configure fencing_topology 'pattern:^other' gone",
        api_v1: Some((
            ADD_LEVEL,
            r#"{"level": "1", "target_type": "node", "target_value": "n2", "devices": ["gone"]}"#,
        )),
        console: Some(("level", "target=n2&level=1&devices=gone&force=on")),
    },
    Guard {
        says: "is no valid regular expression, so the constraint is ignored",
        pcs: "constraint location 'regexp%a[' rule score=5 '#uname eq n1' --force",
        crm: "configure location l '/a[/' 5: n1",
        api_v1: Some((
            "constraint-location-create-with-rule",
            r#"{"resource_id_type": "REGEX", "resource_id": "a[", "rule": "defined x"}"#,
        )),
        console: None,
    },
    Guard {
        says: "turns fencing off",
        pcs: "property set stonith-enabled=false",
        crm: "configure property stonith-enabled=false",
        api_v1: Some((SET_PROPERTIES, r#"{"cluster_properties": {"stonith-enabled": "false"}}"#)),
        console: Some(("properties", "properties.stonith-enabled=false")),
    },
    Guard {
        says: "is not safe with 3 nodes",
        pcs: "property set no-quorum-policy=ignore",
        crm: "configure property no-quorum-policy=ignore",
        api_v1: Some((SET_PROPERTIES, r#"{"cluster_properties": {"no-quorum-policy": "ignore"}}"#)),
        console: Some(("properties", "properties.no-quorum-policy=ignore")),
    },
    Guard {
        says: "is stored, but has no effect",
        pcs: "property set shutdown-escalation=5min",
        crm: "configure property shutdown-escalation=5min",
        api_v1: Some((SET_PROPERTIES, r#"{"cluster_properties": {"shutdown-escalation": "5min"}}"#)),
        console: None,
    },
    Guard {
        says: "cannot be read",
        pcs: "resource meta app resource-stickiness=much --force",
        crm: "resource meta app set resource-stickiness much",
        api_v1: Some((
            UPDATE_META,
            r#"{"resource_id": "app", "meta_attrs": {"resource-stickiness": "much"}}"#,
        )),
        console: Some(("resource", "id=app&meta.resource-stickiness=much")),
    },
    Guard {
        says: "has no promoted instance to colocate with",
        pcs: "constraint colocation add late with Promoted plain-clone --force",
        crm: "configure colocation c inf: late plain-clone:Promoted",
        api_v1: Some((
            "constraint-colocation-create-with-set",
            r#"{"resource_set_list": [{"ids": ["late"]}, {"ids": ["plain-clone"], "options": {"role": "Promoted"}}]}"#,
        )),
        console: Some((
            "constraint",
            "type=colocation&name=c&resource=late&with=plain-clone&with_role=Promoted",
        )),
    },
    Guard {
        says: "but does not demote it",
        pcs: "constraint order start late then promote db-clone",
        crm: "configure order o Mandatory: late:start db-clone:promote",
        api_v1: None,
        console: Some(("constraint", "type=order&name=o&first=late&then=db-clone&then_action=promote")),
    },
    Guard {
        says: "the next set waits only until",
        pcs: "constraint order set plain-clone db-clone sequential=false require-all=false set late",
        crm: "configure order o Mandatory: '[' plain-clone db-clone ']' late",
        api_v1: Some((
            "constraint-order-create-with-set",
            r#"{"resource_set_list": [{"ids": ["plain-clone"], "options": {"require-all": "false"}}, {"ids": ["late"]}]}"#,
        )),
        console: None,
    },
    Guard {
        says: "will not wait for the check",
        pcs: "constraint order app then late",
        crm: "configure order o Mandatory: app late",
        api_v1: None,
        console: Some(("constraint", "type=order&name=o&first=app&then=late")),
    },
    Guard {
        says: "could run without the mount",
        pcs: "constraint delete with-files --force",
        crm: "configure delete with-files",
        api_v1: None,
        console: None,
    },
    Guard {
        says: "Redis replicates nothing",
        pcs: "resource meta cache-clone notify=false --force",
        crm: "resource meta cache-clone set notify false",
        api_v1: Some((UPDATE_META, r#"{"resource_id": "cache-clone", "meta_attrs": {"notify": "false"}}"#)),
        console: Some(("clone", "id=cache-clone&meta.notify=false")),
    },
];

/// The command that gives the cluster the configuration of a file.
fn replace_with(file: &str) -> String {
    format!(
        "CIB_file={file} rhapsody tools cibadmin -Q -o configuration | rhapsody tools cibadmin -R -o configuration -p"
    )
}

/// A cluster with the sound configuration, and a client of n1's pcsd.
struct Site {
    cluster: Cluster,
    server: String,
    token: String,
    csrf: String,
}

impl Site {
    fn start() -> Site {
        let cluster = Cluster::boot_plain("guards", 3, &["--cluster"]);
        cluster.ok("n1", "rhapsody property set maintenance-mode=true");
        cluster.write("n1", "sound.txt", SOUND);
        cluster.ok("n1", "rhapsody batch --force < sound.txt && rhapsody cluster cib > sound.xml");
        let list = cluster.must(&["list"]).stdout;
        let address = list.split_whitespace().find(|word| word.starts_with("127.77.")).expect(&list);
        let server = format!("https://{}.11:2224", address.rsplit_once('.').unwrap().0);
        let login = "-d username=hacluster --data-urlencode password=$(cat lab-password)";
        let token = cluster.ok("n1", &format!("curl -sSk --noproxy '*' {server}/remote/auth {login}"));
        let mut site = Site { cluster, server, token, csrf: String::new() };
        let page = site.cluster.ok("n1", &site.curl("/ui/", ""));
        let is_digest = |word: &&str| word.len() == 64 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        let value = page.split_once("csrf").and_then(|(_, rest)| rest.split('"').find(is_digest));
        site.csrf = value.expect(&page).to_owned();
        site
    }

    fn curl(&self, path: &str, options: &str) -> String {
        let Site { server, token, .. } = self;
        format!(
            "curl -sSk --noproxy '*' -b 'token={token}; __Host-rhapsody-2224={token}' {options} '{server}{path}'"
        )
    }

    /// Runs a command that must print `says`, and then restores the sound configuration, which no guard may hinder.
    fn expect(&self, says: &str, command: &str) {
        let output = self.cluster.on("n1", command).all();
        assert!(output.contains(says), "{command}\nno {says:?} in: {output}");
        let repair = self.cluster.ok("n1", "rhapsody cluster cib-push sound.xml --config 2>&1");
        assert!(!repair.contains("Warning"), "after {command}: {repair}");
    }

    fn check(&self, guard: &Guard) {
        let Guard { says, pcs, crm, .. } = *guard;
        // A push can be compared only with one of the last checkpoints.
        self.cluster.ok("n1", "rhapsody cluster cib > sound.xml");
        let copy = "cp sound.xml copy.xml &&";
        self.expect(says, &format!("cp sound.xml after.xml && rhapsody -f after.xml {pcs}"));
        let after =
            self.cluster.ok("n1", "rhapsody -f after.xml config export > after.toml && cat after.xml");
        let push = json!({"cib": after, "scope": "configuration"});
        let task = json!({"command_name": "rhapsody.cluster.cib_push", "params": push, "options": {}});
        self.cluster.write("n1", "task.json", task.to_string());
        self.cluster.write("n1", "line.txt", pcs);
        let bearer = format!("--oauth2-bearer {} -H 'Content-Type: application/toml'", self.token);
        let mut commands = vec![
            format!("rhapsody {pcs}"),
            format!("rhapsody --dry-run {pcs}"),
            "rhapsody batch < line.txt".to_owned(),
            format!("{copy} rhapsody -f copy.xml batch < line.txt"),
            "rhapsody cluster cib-push after.xml --config".to_owned(),
            "rhapsody apply after.toml --force".to_owned(),
            format!("rhapsody crm -F {crm}"),
            format!("{copy} CIB_file=copy.xml rhapsody crm -F {crm}"),
            replace_with("after.xml"),
            format!("{copy} CIB_file=copy.xml rhapsody tools cibadmin -R -o configuration -x after.xml"),
            self.curl("/v1/config?force=true", &format!("{bearer} -X PUT --data-binary @after.toml")),
            self.curl("/api/v2/task/run", "--json @task.json"),
        ];
        if let Some((name, body)) = guard.api_v1 {
            commands.push(self.curl(&format!("/api/v1/{name}/v1"), &format!("--json '{body}'")));
        }
        if let Some((dialog, fields)) = guard.console {
            let form = format!("-d 'csrf={}&step=review&{fields}'", self.csrf);
            commands.push(self.curl(&format!("/ui/dialog/{dialog}"), &form));
        }
        commands.iter().for_each(|command| self.expect(says, command));

        let unrelated = "rhapsody -f after.xml resource meta late priority=1 2>&1";
        assert_eq!(self.cluster.ok("n1", unrelated), "", "a stored defect is reported again: {says}");
    }

    fn check_a_level_without_devices(&self) {
        let body = r#"--json '{"level": "1", "target_type": "node", "target_value": "n2", "devices": []}'"#;
        self.expect(r#""status":"error""#, &self.curl(&format!("/api/v1/{ADD_LEVEL}/v1"), body));
        let level = r#"<fencing-topology><fencing-level id="l" target="n2" index="1" devices=""/></fencing-topology>"#;
        let create = format!("rhapsody tools cibadmin --create -o configuration -X '{level}'");
        self.expect("'n2' cannot be fenced", &create);
        self.expect("has no devices", &format!("{create} 2>/dev/null; rhapsody status"));
    }

    /// Only pcsd can try a health check, so crm and the tools ask it.
    fn check_the_trial_of_a_check(&self) {
        let probe = "primitive probe ocf:rhapsody:NodeCheck params command=false";
        self.cluster.ok("n1", "rhapsody property set maintenance-mode=false");
        self.cluster.started_elsewhere("n1", "late", "");
        let ban = "location ban late rule -inf: not_defined passes-probe";
        self.cluster.write("n1", "check.crm", format!("{probe}\n{ban}\n"));
        self.cluster.refused("n1", "rhapsody crm configure load update check.crm", &["probe", "fails"]);
        self.cluster.ok(
            "n1",
            "cp sound.xml copy.xml; CIB_file=copy.xml rhapsody crm configure load update check.crm",
        );
        assert!(self.cluster.ok("n1", &format!("{} 2>&1", replace_with("copy.xml"))).contains("fails"));
    }

    /// The request has no field for `--force`.
    fn check_the_override_of_a_missing_mount(&self) {
        let bearer = format!("--oauth2-bearer {} -X DELETE -w ' status %{{http_code}}'", self.token);
        self.expect("status 409", &self.curl("/v1/constraints/with-files", &bearer));
        self.expect("status 200", &self.curl("/v1/constraints/with-files?force=true", &bearer));
        self.expect("Error: after this change", "rhapsody constraint delete with-files");
        let as_pcs = "bash -c 'exec -a pcs rhapsody constraint delete with-files'";
        self.expect("Error: after this change", as_pcs);
    }

    /// Each front end refuses a harm, names its own override, and accepts that.
    fn check_the_overrides(&self) {
        let as_pcs = "bash -c 'exec -a pcs rhapsody \"$@\"' -";
        for (command, named) in [
            ("rhapsody OPTION resource meta app maintenance=ture", "--force"),
            (&format!("{as_pcs} OPTION resource meta app maintenance=ture"), "--force"),
            ("rhapsody crm OPTION resource meta app set maintenance ture", "'crm --force'"),
            ("rhapsody crm OPTION configure rsc_defaults maintenance=ture", "'crm --force'"),
            ("rhapsody tools crm_resource -r app -m -p maintenance -v ture OPTION", "--force"),
            ("rhapsody tools crm_attribute -N n2 -n standby -v ture OPTION", "--force"),
        ] {
            let refused = format!("{} || exit 1", command.replace("OPTION", ""));
            self.cluster.refused("n1", &refused, &["=ture", &format!("use {named} to override")]);
            self.cluster.ok("n1", "! rhapsody cluster cib | grep -w ture");
            self.expect(
                "\"ture\"",
                &format!("{} && rhapsody cluster cib", command.replace("OPTION", "--force")),
            );
        }
    }

    fn check_the_older_route_that_stops_a_node(&self) {
        self.cluster.ok("n1", "rhapsody cluster cib-push sound.xml --config && rhapsody cluster stop n3");
        let response =
            self.cluster.ok("n1", &self.curl("/remote/cluster_stop", "-X POST -w ' %{http_code}'"));
        assert!(response.contains("quorum") && response.ends_with("400"), "{response}");
    }
}

#[test]
#[ignore = "takes long: make test-long"]
fn each_guard_speaks_through_each_front_end() {
    if !has_programs() || !has("curl") {
        return;
    }
    let site = Site::start();
    GUARDS.iter().for_each(|guard| site.check(guard));
    site.check_the_override_of_a_missing_mount();
    site.check_the_overrides();
    site.check_a_level_without_devices();
    site.check_the_trial_of_a_check();
    site.check_the_older_route_that_stops_a_node();
}

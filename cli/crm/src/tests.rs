//! Tests of crm's commands against a mock of a running cluster.

use crate::host::{Host, Input, Node};
use crate::settings::Settings;
use crate::shell::Shell;
use rhapsody_agents_catalog::{Agents, NoAgents};
use rhapsody_cib::Cib;
use std::path::{Path, PathBuf};

/// Two nodes that are up; `vip` and `web` run on `n1`.
const RUNNING: &str = include_str!("../../tests/sessions/cibs/running.xml");

struct Cluster {
    cib: Cib,
    /// The resources passed to `Host::stop`.
    stopped: Vec<String>,
    /// A text replacement that simulates a concurrent change just before the next write.
    concurrent_change: Option<(&'static str, &'static str)>,
    inputs: Vec<Input>,
    /// A record of the calls that fetch an input or a corosync.conf, or introduce a host.
    requests: Vec<String>,
    /// The last `rhapsody` command that was run.
    last_command: String,
}

impl Cluster {
    fn new() -> Cluster {
        Cluster {
            cib: Cib::parse(RUNNING).unwrap(),
            stopped: Vec::new(),
            concurrent_change: None,
            inputs: Vec::new(),
            requests: Vec::new(),
            last_command: String::new(),
        }
    }

    /// Runs a script, and returns whether it succeeded.
    fn crm(&mut self, force: bool, script: &str) -> bool {
        let settings = Settings { force, ..Settings::default() };
        Shell::new(self, settings).script(script) == 0
    }

    fn next_version(&mut self) {
        let mut version = self.cib.version();
        version.epoch += 1;
        self.cib.set_version(version);
    }

    fn has(&self, id: &str) -> bool {
        rhapsody_cib::ids::find(&self.cib, id).is_some()
    }
}

impl Host for Cluster {
    fn read(&mut self) -> Result<Cib, String> {
        Ok(self.cib.clone())
    }

    fn write(&mut self, change: &dyn Fn(&Cib) -> Result<Cib, String>) -> Result<(), String> {
        if let Some((from, to)) = self.concurrent_change.take() {
            let text = self.cib.to_xml();
            assert!(text.contains(from), "{from}");
            self.cib = Cib::parse(&text.replace(from, to)).unwrap();
            self.next_version();
        }
        self.cib = change(&self.cib)?;
        self.next_version();
        Ok(())
    }

    fn stop(&mut self, resources: &[&str]) -> Result<(), String> {
        assert!(resources.iter().all(|id| self.has(id)), "a resource was stopped after its removal");
        self.stopped.extend(resources.iter().map(|id| (*id).to_owned()));
        Ok(())
    }

    fn inputs(&mut self) -> Result<Vec<Input>, String> {
        Ok(self.inputs.clone())
    }

    fn input(&mut self, input: &Input) -> Result<String, String> {
        self.requests.push(input.path());
        Ok(RUNNING.to_owned())
    }

    fn unpack(&self, file: &Path) -> Result<String, String> {
        std::fs::read_to_string(file).map_err(|error| error.to_string())
    }

    fn nodes(&mut self) -> Result<Vec<Node>, String> {
        let node = |name: &str, address: &str| Node {
            name: name.into(),
            addresses: vec![address.into()],
            is_here: name == "n1",
        };
        Ok(vec![node("n1", "192.0.2.1"), node("n2", "192.0.2.2")])
    }

    fn machine(&self) -> String {
        "n1".to_owned()
    }

    fn introduce(&mut self, name: &str, addresses: &[String], at: Option<&str>) -> Result<(), String> {
        self.requests.push(format!("{name} {} {at:?}", addresses.join(",")));
        Ok(())
    }

    fn corosync_conf(&mut self, node: &str) -> Result<String, String> {
        self.requests.push(node.to_owned());
        Ok("totem {\n}\n".to_owned())
    }

    fn agents(&self) -> &dyn Agents {
        &NoAgents
    }

    fn command(&mut self, words: &[&str]) -> u8 {
        self.last_command = words.join(" ");
        0
    }

    fn tool(&mut self, _: &str, _: &[&str]) -> u8 {
        0
    }

    fn quietly(&mut self, _: &str, _: &[&str]) -> u8 {
        0
    }

    fn file(&self) -> Option<PathBuf> {
        None
    }

    fn act_on(&mut self, _: Option<&Path>) {}

    fn local_node(&mut self) -> Result<String, String> {
        Ok("n1".to_owned())
    }
}

#[test]
fn erasing_running_resources_needs_force_and_stops_them_first() {
    let erase = "configure\nerase\nproperty stonith-enabled=false\ncommit\n";
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, erase));
    assert!(cluster.has("vip") && cluster.has("web") && cluster.stopped.is_empty());
    assert!(cluster.crm(true, erase));
    assert!(!cluster.has("vip") && !cluster.has("web"));
    assert_eq!(cluster.stopped, ["vip", "web"]);
}

#[test]
fn a_running_resource_is_stopped_before_it_is_deleted() {
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, "configure delete web"));
    assert!(cluster.has("web"));
    assert!(cluster.crm(true, "configure delete web"));
    assert!(!cluster.has("web") && cluster.has("vip"));
    assert_eq!(cluster.stopped, ["web"]);
    // Renaming or deleting a clone does not stop its primitive.
    assert!(cluster.crm(true, "configure clone c vip") && cluster.crm(true, "configure rename c d"));
    assert!(cluster.has("d") && cluster.crm(true, "configure delete d"));
    assert!(cluster.has("vip") && cluster.stopped == ["web"], "{:?}", cluster.stopped);
    // Deleting a group leaves its members running.
    assert!(cluster.crm(true, "configure group g vip"));
    assert!(cluster.crm(true, "configure delete g"));
    assert_eq!(cluster.stopped, ["web"]);
}

#[test]
fn a_node_that_is_up_stays_in_the_configuration() {
    let mut cluster = Cluster::new();
    for force in [false, true] {
        assert!(!cluster.crm(force, "configure delete n2"));
        assert!(!cluster.crm(force, "configure erase nodes"));
        assert!(cluster.has("2"));
    }
    let state = cluster.cib.node_state("n2").unwrap();
    cluster.cib.set_attr(state, "crmd", "offline");
    cluster.cib.set_attr(state, "in_ccm", "false");
    assert!(cluster.crm(false, "configure delete n2"));
    assert!(!cluster.has("2"));
}

/// Commits `script` while a concurrent change replaces `from` with `to`. Returns the resulting configuration.
fn commit_with_concurrent_change(script: &str, from: &'static str, to: &'static str) -> Result<String, ()> {
    let mut cluster = Cluster::new();
    cluster.concurrent_change = Some((from, to));
    let done = cluster.crm(true, &format!("configure\n{script}\ncommit\n"));
    let text = cluster.cib.compact(cluster.cib.configuration().unwrap());
    if done { Ok(text) } else { Err(()) }
}

#[test]
fn a_concurrent_change_to_another_object_is_preserved() {
    let (from, to) = (r#"interval="10s""#, r#"interval="20s""#);
    let text = commit_with_concurrent_change("property batch-limit=11", from, to).unwrap();
    assert!(text.contains(to) && text.contains(r#"name="batch-limit" value="11""#), "{text}");
    let text = commit_with_concurrent_change("group g web", from, to).unwrap();
    assert!(text.contains(to) && text.contains(r#"<group id="g"><primitive id="web""#), "{text}");
}

#[test]
fn a_conflicting_concurrent_change_fails_the_commit() {
    let web = r#"<primitive id="web" class="ocf" provider="test" type="Service"/>"#;
    let other = r#"<primitive id="web" class="ocf" provider="test" type="Service"/><primitive id="dx" class="ocf" provider="test" type="Other"/>"#;
    assert!(commit_with_concurrent_change("primitive dx ocf:test:Service", web, other).is_err());
    let option = r#"<nvpair id="opt-stonith" name="stonith-enabled" value="false"/>"#;
    let more = r#"<nvpair id="opt-stonith" name="stonith-enabled" value="false"/><nvpair id="b" name="batch-limit" value="22"/>"#;
    assert!(commit_with_concurrent_change("property batch-limit=11", option, more).is_err());
    assert!(
        commit_with_concurrent_change("property stonith-enabled=true", r#"value="false""#, r#"value="0""#)
            .is_err()
    );
    // The concurrent change deletes `web`, and with it the colocation.
    let both = r#"<primitive id="web" class="ocf" provider="test" type="Service"/>
    </resources>
    <constraints>
      <rsc_colocation id="together" rsc="web" with-rsc="vip" score="INFINITY"/>"#;
    assert!(commit_with_concurrent_change("group g web", both, "</resources><constraints>").is_err());
    assert!(
        commit_with_concurrent_change("location l web 10: n1", both, "</resources><constraints>").is_err()
    );
}

#[test]
fn a_configuration_saved_as_xml_can_be_loaded() {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("saved.xml");
    let mut cluster = Cluster::new();
    let save = format!("configure\nnode n1 attributes rack=7\ngroup g web\nsave xml {}\n", file.display());
    assert!(cluster.crm(true, &save));
    // `load replace` drops comments that belong to no object.
    let configuration = |cluster: &Cluster| {
        let text = cluster.cib.compact(cluster.cib.configuration().unwrap());
        text.replace("<!-- the address that clients know -->", "")
    };
    let saved = configuration(&cluster);
    assert!(saved.contains(r#"name="rack" value="7""#) && saved.contains(r#"<group id="g">"#), "{saved}");
    for way in ["replace", "update", "push"] {
        assert!(cluster.crm(true, &format!("configure load xml {way} {}", file.display())), "{way}");
        assert_eq!(configuration(&cluster), saved, "{way}");
    }
    assert!(cluster.stopped.is_empty());
}

#[test]
fn pushing_a_file_without_nodes_keeps_the_live_nodes() {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("pushed.txt");
    std::fs::write(&file, "property stonith-enabled=false\n").unwrap();
    let mut cluster = Cluster::new();
    assert!(cluster.crm(true, &format!("configure load push {}", file.display())));
    assert!(cluster.has("1") && cluster.has("2") && !cluster.has("vip"));
    assert_eq!(cluster.stopped, ["vip", "web"]);
}

#[test]
fn a_transition_is_found_by_number_place_or_name() {
    let mut cluster = Cluster::new();
    let input = |node: &str, number: u32, at_ms: u64| Input {
        node: node.to_owned(),
        name: format!("pe-input-{number}.bz2"),
        at_ms,
    };
    cluster.inputs = vec![input("n2", 7, 9_000), input("n1", 7, 1_000), input("n1", 8, 2_000)];
    for (words, found) in [
        ("", "n2/pe-input-7.bz2"),
        ("0", "n2/pe-input-7.bz2"),
        ("-1 scores", "n1/pe-input-8.bz2"),
        ("8 nograph vv", "n1/pe-input-8.bz2"),
        ("pe-input-8.bz2", "n1/pe-input-8.bz2"),
        ("n1/pe-input-7", "n1/pe-input-7.bz2"),
    ] {
        assert!(cluster.crm(false, &format!("history transition {words}")), "{words}");
        assert_eq!(cluster.requests.pop().as_deref(), Some(found), "{words}");
    }
    // Input 7 is ambiguous because both nodes have one, and input 9 does not exist.
    for words in ["7", "9", "-3", "8 nonsense"] {
        assert!(!cluster.crm(false, &format!("history transition {words}")), "{words}");
        assert!(cluster.requests.is_empty(), "{words}");
    }
}

#[test]
fn corosync_commands_apply_to_all_nodes() {
    let mut cluster = Cluster::new();
    for (words, last_command) in [
        ("get totem.token", "cluster config get totem.token"),
        ("set totem.token 3000", "cluster config set totem.token 3000"),
        ("push n2", "cluster sync"),
        ("pull n2", "--host n2 cluster sync"),
        ("add-node 192.0.2.3 n3", "cluster node add n3 addr=192.0.2.3"),
        ("del-node 192.0.2.2", "cluster node remove n2"),
    ] {
        assert!(cluster.crm(false, &format!("corosync {words}")), "{words}");
        assert_eq!(cluster.last_command, last_command);
    }
    assert!(!cluster.crm(false, "corosync del-node 192.0.2.9"));
    for (words, requests) in [("", vec!["n1", "n2"]), ("n2", vec!["n1", "n2"]), ("--checksum n2", vec!["n2"])]
    {
        assert!(cluster.crm(false, &format!("corosync diff {words}")), "{words}");
        assert_eq!(std::mem::take(&mut cluster.requests), requests, "{words}");
    }
}

#[test]
fn join_and_init_use_the_given_addresses_and_need_force_on_a_member() {
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, "cluster join -y -c 192.0.2.9 -i 192.0.2.1"));
    assert!(!cluster.crm(false, "cluster init -y -i 192.0.2.1"));
    assert!(cluster.requests.is_empty());
    assert!(cluster.crm(true, "cluster join -y -c root@192.0.2.9 -i 192.0.2.1 -i 198.51.100.1 -p word"));
    assert_eq!(cluster.requests, [r#"n1 192.0.2.1,198.51.100.1 Some("192.0.2.9")"#]);
    let added = "--host 192.0.2.9 cluster node add n1 addr=192.0.2.1 addr=198.51.100.1 --start --enable --wait \
                 --force";
    assert_eq!(cluster.last_command, added);
    assert!(!cluster.crm(true, "cluster join -y"));
    assert!(cluster.crm(true, "cluster init -y -i 192.0.2.1"));
    assert_eq!(cluster.last_command, "property set stonith-enabled=false");
}

#[test]
fn a_reports_inputs_are_ordered_by_execution_date() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    for (node, number, at) in [("n1", 1, 300), ("n2", 9, 200), ("n1", 2, 400)] {
        let inputs = directory.join(node).join("transitions");
        std::fs::create_dir_all(&inputs).unwrap();
        let cib = RUNNING.replacen("<cib ", &format!("<cib execution-date=\"{at}\" "), 1);
        std::fs::write(inputs.join(format!("pe-input-{number}.bz2")), cib).unwrap();
    }
    let mut cluster = Cluster::new();
    let mut shell = Shell::new(&mut cluster, Settings::default());
    shell.report = Some(directory.to_owned());
    let found = crate::history::stored_inputs(&mut shell).unwrap();
    let names: Vec<String> = found.iter().map(Input::path).collect();
    assert_eq!(names, ["n2/pe-input-9.bz2", "n1/pe-input-1.bz2", "n1/pe-input-2.bz2"]);
    assert_eq!(found[0].at_ms, 200_000);
    assert_eq!(shell.script("history transition -2\nhistory show pe-input-9"), 0);
    // `transition log` needs the live cluster, so it is refused for a report.
    assert_eq!(shell.script("history transition log"), 1);
}

//! Commands on a cluster that runs, as far as `crm` sees one.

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
    /// What it was told to stop.
    stopped: Vec<String>,
    /// What somebody else replaces in the configuration just before the next change.
    meanwhile: Option<(&'static str, &'static str)>,
    inputs: Vec<Input>,
    /// What it was asked for, one after the other.
    asked: Vec<String>,
    /// The last command of ours.
    ran: String,
}

impl Cluster {
    fn new() -> Cluster {
        Cluster {
            cib: Cib::parse(RUNNING).unwrap(),
            stopped: Vec::new(),
            meanwhile: None,
            inputs: Vec::new(),
            asked: Vec::new(),
            ran: String::new(),
        }
    }

    /// Runs a script; does it succeed?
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
        if let Some((from, to)) = self.meanwhile.take() {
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
        assert!(resources.iter().all(|id| self.has(id)), "stopped when the configuration has it no more");
        self.stopped.extend(resources.iter().map(|id| (*id).to_owned()));
        Ok(())
    }

    fn inputs(&mut self) -> Result<Vec<Input>, String> {
        Ok(self.inputs.clone())
    }

    fn input(&mut self, input: &Input) -> Result<String, String> {
        self.asked.push(input.path());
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
        self.asked.push(format!("{name} {} {at:?}", addresses.join(",")));
        Ok(())
    }

    fn corosync_conf(&mut self, node: &str) -> Result<String, String> {
        self.asked.push(node.to_owned());
        Ok("totem {\n}\n".to_owned())
    }

    fn agents(&self) -> &dyn Agents {
        &NoAgents
    }

    fn command(&mut self, words: &[&str]) -> u8 {
        self.ran = words.join(" ");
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
fn what_runs_is_erased_by_force_only_and_stopped_first() {
    let erase = "configure\nerase\nproperty stonith-enabled=false\ncommit\n";
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, erase));
    assert!(cluster.has("vip") && cluster.has("web") && cluster.stopped.is_empty());
    assert!(cluster.crm(true, erase));
    assert!(!cluster.has("vip") && !cluster.has("web"));
    assert_eq!(cluster.stopped, ["vip", "web"]);
}

#[test]
fn what_runs_is_stopped_before_it_is_deleted() {
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, "configure delete web"));
    assert!(cluster.has("web"));
    assert!(cluster.crm(true, "configure delete web"));
    assert!(!cluster.has("web") && cluster.has("vip"));
    assert_eq!(cluster.stopped, ["web"]);
    // The same goes for a clone with another name, and for its resource by itself.
    assert!(cluster.crm(true, "configure clone c vip") && cluster.crm(true, "configure rename c d"));
    assert!(cluster.has("d") && cluster.crm(true, "configure delete d"));
    assert!(cluster.has("vip") && cluster.stopped == ["web"], "{:?}", cluster.stopped);
    // A group is no more than its members, and they go on.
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

/// Commits while somebody else changes a text of the configuration; the configuration afterwards.
fn with_another(script: &str, from: &'static str, to: &'static str) -> Result<String, ()> {
    let mut cluster = Cluster::new();
    cluster.meanwhile = Some((from, to));
    let done = cluster.crm(true, &format!("configure\n{script}\ncommit\n"));
    let text = cluster.cib.compact(cluster.cib.configuration().unwrap());
    if done { Ok(text) } else { Err(()) }
}

#[test]
fn what_others_have_changed_meanwhile_stays() {
    let (from, to) = (r#"interval="10s""#, r#"interval="20s""#);
    let text = with_another("property batch-limit=11", from, to).unwrap();
    assert!(text.contains(to) && text.contains(r#"name="batch-limit" value="11""#), "{text}");
    let text = with_another("group g web", from, to).unwrap();
    assert!(text.contains(to) && text.contains(r#"<group id="g"><primitive id="web""#), "{text}");
}

#[test]
fn what_others_have_changed_too_is_refused() {
    let web = r#"<primitive id="web" class="ocf" provider="test" type="Service"/>"#;
    let other = r#"<primitive id="web" class="ocf" provider="test" type="Service"/><primitive id="dx" class="ocf" provider="test" type="Other"/>"#;
    assert!(with_another("primitive dx ocf:test:Service", web, other).is_err());
    let option = r#"<nvpair id="opt-stonith" name="stonith-enabled" value="false"/>"#;
    let more = r#"<nvpair id="opt-stonith" name="stonith-enabled" value="false"/><nvpair id="b" name="batch-limit" value="22"/>"#;
    assert!(with_another("property batch-limit=11", option, more).is_err());
    assert!(with_another("property stonith-enabled=true", r#"value="false""#, r#"value="0""#).is_err());
    // The colocation goes with it.
    let both = r#"<primitive id="web" class="ocf" provider="test" type="Service"/>
    </resources>
    <constraints>
      <rsc_colocation id="together" rsc="web" with-rsc="vip" score="INFINITY"/>"#;
    assert!(with_another("group g web", both, "</resources><constraints>").is_err());
    assert!(with_another("location l web 10: n1", both, "</resources><constraints>").is_err());
}

#[test]
fn what_was_saved_as_xml_can_be_loaded() {
    let file = std::env::temp_dir().join(format!("rhapsody-crm-{}.xml", std::process::id()));
    let mut cluster = Cluster::new();
    let save = format!("configure\nnode n1 attributes rack=7\ngroup g web\nsave xml {}\n", file.display());
    assert!(cluster.crm(true, &save));
    // Comments that are nobody's are lost when everything is replaced.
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
    std::fs::remove_file(&file).unwrap();
}

#[test]
fn a_text_without_nodes_leaves_those_of_a_cluster() {
    let file = std::env::temp_dir().join(format!("rhapsody-crm-{}.txt", std::process::id()));
    std::fs::write(&file, "property stonith-enabled=false\n").unwrap();
    let mut cluster = Cluster::new();
    assert!(cluster.crm(true, &format!("configure load push {}", file.display())));
    assert!(cluster.has("1") && cluster.has("2") && !cluster.has("vip"));
    assert_eq!(cluster.stopped, ["vip", "web"]);
    std::fs::remove_file(&file).unwrap();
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
        assert_eq!(cluster.asked.pop().as_deref(), Some(found), "{words}");
    }
    // Two nodes have a seventh, nobody has a ninth.
    for words in ["7", "9", "-3", "8 nonsense"] {
        assert!(!cluster.crm(false, &format!("history transition {words}")), "{words}");
        assert!(cluster.asked.is_empty(), "{words}");
    }
}

#[test]
fn nodes_do_not_get_different_files() {
    let mut cluster = Cluster::new();
    for (words, ran) in [
        ("get totem.token", "cluster config get totem.token"),
        ("set totem.token 3000", "cluster config set totem.token 3000"),
        ("push n2", "cluster sync"),
        ("pull n2", "--host n2 cluster sync"),
        ("add-node 192.0.2.3 n3", "cluster node add n3 addr=192.0.2.3"),
        ("del-node 192.0.2.2", "cluster node remove n2"),
    ] {
        assert!(cluster.crm(false, &format!("corosync {words}")), "{words}");
        assert_eq!(cluster.ran, ran);
    }
    assert!(!cluster.crm(false, "corosync del-node 192.0.2.9"));
    for (words, asked) in [("", vec!["n1", "n2"]), ("n2", vec!["n1", "n2"]), ("--checksum n2", vec!["n2"])] {
        assert!(cluster.crm(false, &format!("corosync diff {words}")), "{words}");
        assert_eq!(std::mem::take(&mut cluster.asked), asked, "{words}");
    }
}

#[test]
fn a_host_joins_with_the_address_that_it_has_there() {
    let mut cluster = Cluster::new();
    assert!(!cluster.crm(false, "cluster join -y -c 192.0.2.9 -i 192.0.2.1"));
    assert!(!cluster.crm(false, "cluster init -y -i 192.0.2.1"));
    assert!(cluster.asked.is_empty());
    assert!(cluster.crm(true, "cluster join -y -c root@192.0.2.9 -i 192.0.2.1 -i 198.51.100.1 -p word"));
    assert_eq!(cluster.asked, [r#"n1 192.0.2.1,198.51.100.1 Some("192.0.2.9")"#]);
    let added = "--host 192.0.2.9 cluster node add n1 addr=192.0.2.1 addr=198.51.100.1 --start --enable --wait \
                 --force";
    assert_eq!(cluster.ran, added);
    assert!(!cluster.crm(true, "cluster join -y"));
    assert!(cluster.crm(true, "cluster init -y -i 192.0.2.1"));
    assert_eq!(cluster.ran, "property set stonith-enabled=false");
}

#[test]
fn a_report_knows_when_its_transitions_were() {
    let folder = std::env::temp_dir().join(format!("rhapsody-crm-report-{}", std::process::id()));
    for (node, number, at) in [("n1", 1, 300), ("n2", 9, 200), ("n1", 2, 400)] {
        let inputs = folder.join(node).join("transitions");
        std::fs::create_dir_all(&inputs).unwrap();
        let cib = RUNNING.replacen("<cib ", &format!("<cib execution-date=\"{at}\" "), 1);
        std::fs::write(inputs.join(format!("pe-input-{number}.bz2")), cib).unwrap();
    }
    let mut cluster = Cluster::new();
    let mut shell = Shell::new(&mut cluster, Settings::default());
    shell.report = Some(folder.clone());
    let found = crate::history::all(&mut shell).unwrap();
    let names: Vec<String> = found.iter().map(Input::path).collect();
    assert_eq!(names, ["n2/pe-input-9.bz2", "n1/pe-input-1.bz2", "n1/pe-input-2.bz2"]);
    assert_eq!(found[0].at_ms, 200_000);
    assert_eq!(shell.script("history transition -2\nhistory show pe-input-9"), 0);
    // What is told of the cluster is not told of a report.
    assert_eq!(shell.script("history transition log"), 1);
    std::fs::remove_dir_all(&folder).unwrap();
}

//! The packages find the resources that need Pacemaker with a script, which must agree with our programs.

use rhapsody_cib::{Cib, needs_pacemaker};
use rhapsody_tests::tree;
use std::collections::BTreeSet;
use std::process::Command;

const LIST_SOURCE: &str = include_str!("../../../cluster-core/cib/src/needs_pacemaker.rs");

/// The script's output with each awk of this machine, or `None` if it fails.
fn of_script(xml: &str) -> Vec<Option<String>> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, xml).unwrap();
    let run = |awk: &str| {
        let script = format!(r#"awk() {{ command {awk} "$@"; }}; . "$0"; needing_pacemaker < "$1""#);
        let library = tree().join("packaging/node/refusals/needs-pacemaker.sh");
        let output = Command::new("sh").args(["-c", &script]).arg(library).arg(file.path()).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    };
    let installed = ["gawk", "mawk"].into_iter().filter(|it| Command::new(it).arg("").output().is_ok());
    let results = Vec::from_iter(installed.map(run));
    if results.is_empty() { vec![run("awk")] } else { results }
}

/// Returns the number of resources on which both agree.
fn compare(xml: &str) -> usize {
    let cib = Cib::parse(xml).unwrap();
    let found = needs_pacemaker::all(&cib);
    let expected = Vec::from_iter(found.iter().map(|it| format!("  {} ({})", it.id, it.need.description())));
    for output in of_script(xml) {
        assert_eq!(Vec::from_iter(output.expect("the script reads it").lines()), expected);
    }
    found.len()
}

fn cib(resources: &str) -> String {
    format!("<cib><configuration><resources>{resources}</resources></configuration><status/></cib>")
}

/// The resources are made of the words in the list's source, so that a new entry fails until the script has it too.
#[test]
fn the_script_knows_each_agent_and_parameter_of_the_list() {
    let source = LIST_SOURCE.split("#[cfg(test)]").next().unwrap();
    let is_word = |text: &&str| text.chars().all(|c| c.is_ascii_alphanumeric() || "-_=.".contains(c));
    let words: BTreeSet<&str> = source.split('"').filter(is_word).collect();
    let is_name = |word: &&&str| {
        ["is(", "_attributes\", "].iter().any(|it| source.contains(&format!("{it}\"{word}\"")))
    };
    let names = Vec::from_iter(words.iter().filter(is_name));
    assert!(names.contains(&&"fstype") && names.contains(&&"remote-node"), "{names:?}");
    let mut resources = String::new();
    for agent in &words {
        for word in &words {
            let pairs: String =
                names.iter().map(|name| format!("<nvpair name='{name}' value='{word}'/>")).collect();
            resources += &format!(
                "<primitive id='a-{word}-{agent}' class='{word}' provider='pacemaker' type='{agent}'/>
                 <primitive id='b-{word}-{agent}' class='{word}' provider='site' type='{agent}.service'/>
                 <primitive id='c-{word}-{agent}' class='ocf' type='{agent}'>
                   <instance_attributes>{pairs}</instance_attributes></primitive>"
            );
        }
        resources += &format!(
            "<primitive id='d-{agent}'><meta_attributes><nvpair name='{agent}' value='a'/></meta_attributes></primitive>"
        );
        for kind in ["gfs2", "ocfs2"] {
            resources += &format!(
                "<primitive id='{kind}-{agent}' class='ocf' type='Filesystem'><instance_attributes>
                   <nvpair name='fstype' value='{kind}'/><nvpair name='options' value='ro, {agent}'/>
                 </instance_attributes></primitive>"
            );
        }
    }
    assert!(compare(&cib(&resources)) > 100);
}

const STRUCTURES: &str = r##"
    <!-- <primitive id="old" class="nagios" type="a"/> -->
    <primitive id="annex" template="t"/>
    <template id="t" class="ocf" provider="pacemaker" type="remote"/>
    <template id="fs" class="ocf" provider="heartbeat" type="Filesystem">
      <instance_attributes id="i"><nvpair id="p" name="fstype" value="gfs2"/></instance_attributes>
      <meta_attributes id="m"><nvpair id="n" name="note" value="guest"/></meta_attributes>
    </template>
    <clone id="c"><group id="g"><primitive id="data" template="fs"></primitive></group>
      <meta_attributes><nvpair name="remote-node" value="a"/></meta_attributes></clone>
    <primitive id="logs" class="ocf" type="Filesystem"><instance_attributes id-ref="i"/></primitive>
    <primitive id="vm"><meta_attributes><nvpair id-ref="n" name="remote-node"/></meta_attributes></primitive>
    <primitive id="unset"><meta_attributes><nvpair name="remote-node" value="#default"/></meta_attributes></primitive>
    <primitive description="a/> class='nagios'" id="web" class="ocf" type="apache"><operations/></primitive>
    <primitive description="a>b" id="bücher" class="upstart" type="a"/>
    <clone id="shared"><group id="stack"><primitive id="heir" class="ocf" type="Filesystem"/></group>
      <instance_attributes id-ref="i"/></clone>
    <bundle id="pod"><rkt image="a"/></bundle>
    <bundle id="empty"><podman image="a"/></bundle>
    <bundle id="boxes"><primitive id="app"/></bundle>"##;

#[test]
fn the_script_follows_references_in_any_layout() {
    let xml = cib(STRUCTURES);
    let layouts = [
        format!("\u{feff}<?xml version=\"1.0\"?>\n{xml}<!-- a -->\n"),
        xml.replace('\n', ""),
        xml.replace("\" ", "\"\r\n\t").replace("=\"", " = \"").replace("\"/>", "\" />"),
        xml.replace('\'', "").replace('"', "'"),
    ];
    for layout in layouts {
        assert_eq!(compare(&layout), 8, "{layout}");
    }
}

#[test]
fn the_script_takes_no_part_of_a_cib_for_all_of_it() {
    let xml = cib(STRUCTURES);
    let ends = (0..xml.len()).step_by(37).chain([xml.len() - 1]).filter_map(|end| xml.get(..end));
    for text in ends.chain(["text", "<html></html>", "<cib><a></b></cib>"]) {
        assert!(of_script(text).iter().all(Option::is_none), "{text}");
    }
}

//! Checks that commands change only what they must, and preserve comments, unknown elements, order, white space and
//! quotes.

use super::Runner;
use rhapsody_cib::Cib;

/// A manually edited CIB with irregular formatting.
const IRREGULAR_CIB: &str = r##"<?xml version="1.0"?>
<!-- made by hand -->
<cib validate-with='pacemaker-3.9'   epoch="7"  num_updates="0" admin_epoch="0" x-note="ours">
	<configuration>
	  <crm_config >
	    <cluster_property_set id="opts">
	      <!-- because of the switch -->
	      <nvpair   name='stonith-enabled'   id='o1'  value='false' />
	      <nvpair id="o2" name="no-quorum-policy" value="stop"></nvpair>
	    </cluster_property_set>
	  </crm_config>
	  <nodes><node uname="n1" id="1"/> <node id="2"
	      uname="n2"/></nodes>
	  <resources>
	    <?keep this?>
	    <primitive type="Service" id="a" provider="test" class="ocf"><!-- inside --></primitive>

	    <primitive id="b" class="ocf" provider="test"
	               type="Service">
	      <instance_attributes id="b-ia"><nvpair id="b-c" name="config" value="&#x41;&amp;&lt;"/></instance_attributes>
	      <future-thing id="ft" a="1">text <inner/> tail</future-thing>
	    </primitive>
	  </resources>
	  <constraints>
	    <rsc_location rsc="a" id="l1" score="5" node="n1"/>
	  </constraints>
	  <unknown-section> keep &amp; this </unknown-section>
	</configuration>
	<status ><!-- nothing yet --></status>
</cib>
<!-- the end -->
"##;

/// Parts of [`IRREGULAR_CIB`] that no command may lose, even if it rewrites their line.
const UNKNOWN_CONTENT: &[&str] = &[
    "<!-- made by hand -->",
    "<!-- the end -->",
    "<?keep this?>",
    " keep &amp; this ",
    "x-note=\"ours\"",
    "text <inner/> tail",
];

/// Commands that succeed on [`IRREGULAR_CIB`], each with substrings of the lines that it may rewrite.
const CHANGES: &[(&str, &[&str])] = &[
    ("property set maintenance-mode=true", &[]),
    ("property set no-quorum-policy=ignore", &["o2"]),
    ("property unset no-quorum-policy", &["o2"]),
    ("node attribute n1 rack=1", &["uname=\"n1\"", "uname=\"n2\""]),
    ("resource create c ocf:test:Service config=x", &[]),
    ("resource meta b priority=1", &[]),
    ("resource update b port=81", &["b-c"]),
    // This also removes the last constraint, so the section's tags are rewritten.
    ("resource delete a --force", &["\"a\"", "constraints>"]),
    ("constraint location a prefers n2", &[]),
    ("constraint delete l1", &["l1", "constraints>"]),
    ("tag create t a b", &[]),
    ("resource defaults update resource-stickiness=1", &[]),
    ("alert create path=/x id=x", &[]),
    ("acl role create r", &[]),
];

fn irregular_runner() -> Runner {
    Runner::new(Cib::parse(IRREGULAR_CIB).unwrap())
}

/// Runs a command on [`IRREGULAR_CIB`], and returns the resulting XML.
fn xml_after(command: &str) -> String {
    let mut runner = irregular_runner();
    runner.run_line(command).unwrap_or_else(|()| panic!("refused: {command}"));
    runner.xml()
}

/// Returns the lines of `before` that `after` lacks, or has in a different order.
fn lost_lines<'a>(before: &'a str, after: &str) -> Vec<&'a str> {
    let mut remaining: Vec<&str> = after.lines().collect();
    let mut lost = Vec::new();
    for line in before.lines() {
        match remaining.iter().position(|candidate| *candidate == line) {
            Some(index) => remaining = remaining.split_off(index + 1),
            None => lost.push(line),
        }
    }
    lost
}

#[test]
fn reading_and_writing_changes_no_byte() {
    assert_eq!(irregular_runner().xml(), IRREGULAR_CIB);
}

#[test]
fn untouched_lines_keep_their_formatting() {
    for (command, rewritable) in CHANGES {
        let after = xml_after(command);
        assert_ne!(after, IRREGULAR_CIB, "{command}");
        // Every change rewrites the root's tag, which has the version.
        let may_change =
            |line: &str| line.starts_with("<cib ") || rewritable.iter().any(|part| line.contains(part));
        let mut lost = lost_lines(IRREGULAR_CIB, &after);
        lost.retain(|line| !may_change(line));
        assert!(lost.is_empty(), "{command} loses {lost:#?}\n{after}");
    }
}

#[test]
fn comments_and_unknown_content_are_preserved() {
    for (command, _) in CHANGES {
        let after = xml_after(command);
        for content in UNKNOWN_CONTENT {
            assert!(after.contains(content), "{command} loses {content}");
        }
    }
}

#[test]
fn a_refused_command_changes_no_byte() {
    for command in [
        "property unset nothing",
        "resource create a ocf:test:Service",
        "resource create c ocf:test:Nothing",
        "resource delete nothing",
        "constraint location nothing prefers n1",
        "constraint order a then nothing",
        "resource group add g a nothing",
        "tag create t nothing",
        "acl user create u nobody",
        "resource update b port=81 nothing=1",
    ] {
        let mut runner = irregular_runner();
        assert!(runner.run_line(command).is_err(), "{command}");
        assert_eq!(runner.xml(), IRREGULAR_CIB, "{command}");
    }
}

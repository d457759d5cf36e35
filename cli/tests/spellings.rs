//! Generated spellings of durations, scores, booleans and roles, read by our scheduler and by the installed Pacemaker's.

use fastrand::Rng;
use regex::Regex;
use rhapsody_cib::{Cib, misread};
use std::process::Command;

const PACEMAKER: &str = "/usr/sbin/crm_simulate";
const COUNT: usize = 150;

struct Kind {
    /// A spelling is one piece of each list, separated by `|`.
    pieces: &'static [&'static str],
    /// The XML inside the primitive `ID`. `constraint` is the XML of its constraint.
    settings: &'static str,
    constraint: &'static str,
    /// A regular expression that captures the parsed value from the output and the graph.
    reading: &'static str,
    /// Selects the spellings that we parse as intended and Pacemaker does not. Each must get a warning.
    differs: fn(&str) -> bool,
}

fn spelling(rng: &mut Rng, pieces: &[&str]) -> String {
    let text: String =
        pieces.iter().map(|list| rng.choice(Vec::from_iter(list.split('|'))).unwrap()).collect();
    match rng.u8(..6) {
        0 => text.to_uppercase(),
        1 => text.to_lowercase(),
        _ => text,
    }
}

fn cib(kind: &Kind, values: &[String]) -> String {
    let each = |template: &str| -> String {
        let filled =
            |(i, value): (usize, &String)| template.replace("ID", &format!("r{i}")).replace("VALUE", value);
        values.iter().enumerate().map(filled).collect()
    };
    format!(
        "<cib validate-with='none' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1' crm_feature_set='3.16.1'>\
         <configuration><crm_config><cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>{}</resources>\
         <constraints>{}</constraints></configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'/></status></cib>",
        each(&format!(
            "<primitive id='ID' class='ocf' provider='pacemaker' type='Dummy'>{}</primitive>",
            kind.settings
        )),
        each(kind.constraint),
    )
}

/// Pacemaker loses one day of an ISO 8601 duration that has days or weeks. We do not; see docs/compatibility.md.
fn is_a_day_short(value: &str, ours: Option<&str>, theirs: Option<&str>) -> bool {
    let ms = |reading: Option<&str>| reading?.parse::<u64>().ok();
    value.starts_with('P')
        && value.contains(['D', 'W'])
        && ms(theirs).is_some_and(|theirs| ms(ours) == Some(theirs + 86_400_000))
}

fn compare(kind: &Kind) {
    let is_pacemaker = std::fs::canonicalize(PACEMAKER).is_ok_and(|path| path.ends_with("crm_simulate"));
    if !is_pacemaker {
        return rhapsody_test_support::missing("pacemaker-cli-utils");
    }
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut rng = Rng::with_seed(seed);
    let values: Vec<String> = (0..COUNT).map(|_| spelling(&mut rng, kind.pieces)).collect();
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let text = cib(kind, &values);
    std::fs::write(directory.join("cib.xml"), &text).unwrap();
    let run = |command: &mut Command| {
        let output = command
            .args(["-R", "-s", "-x", "cib.xml", "-G", "graph.xml"])
            .current_dir(directory)
            .output()
            .unwrap();
        let graph = std::fs::read_to_string(directory.join("graph.xml")).unwrap();
        std::fs::remove_file(directory.join("graph.xml")).unwrap();
        String::from_utf8(output.stdout).unwrap() + &graph
    };
    let theirs = run(&mut Command::new(PACEMAKER));
    let ours = run(Command::new(env!("CARGO_BIN_EXE_rhapsody")).arg("simulate"));

    let warnings = misread::all(&Cib::parse(&text).unwrap());
    let (mut wrong, mut readings) = (Vec::new(), std::collections::HashSet::new());
    for (i, value) in values.iter().enumerate() {
        let id = format!("r{i}");
        let pattern = Regex::new(&kind.reading.replace("ID", &id)).unwrap();
        let [ours, theirs] =
            [&ours, &theirs].map(|output| pattern.captures(output).map(|found| found[1].to_owned()));
        let is_warned = warnings.iter().any(|warning| warning.owner == id);
        if ours != theirs
            && !is_a_day_short(value, ours.as_deref(), theirs.as_deref())
            && !((kind.differs)(value) && is_warned)
        {
            wrong.push(format!("{value:?}: ours {ours:?}, Pacemaker's {theirs:?}, warned: {is_warned}"));
        }
        readings.insert(ours);
    }
    assert!(wrong.is_empty(), "SEED={seed}\n{}", wrong.join("\n"));
    assert!(readings.len() > 1, "all spellings are read alike, so the pattern finds nothing");
}

const TIMES: &[&str] = &[
    "|||| ",
    "1|5|30|090|500",
    "|||||.5|.0|.|,5|e1",
    "|||| ",
    "|s|sec|seconds|m|min|minutes|months|ms|msec|millis|h|hr|hours|d|days|w|x|m30s",
    "|||| ",
];
const ISO_TIMES: &[&str] = &["P", "||1D|2W", "T|T|T|", "|1H", "|5M", "30S|1S"];
const INTERVAL: Kind = Kind {
    pieces: TIMES,
    settings: "<operations><op id='ID-op' name='monitor' interval='VALUE'/></operations>",
    constraint: "",
    reading: r#"operation_key="ID_monitor_([1-9]\d*)""#,
    differs: |_| false,
};
const TIMEOUT: Kind = Kind {
    settings: "<operations><op id='ID-op' name='start' interval='0' timeout='VALUE'/></operations>",
    reading: r#"(?s)<rsc_op [^>]*operation_key="ID_start_0".*?CRM_meta_timeout="(\d+)""#,
    differs: |value| value.starts_with('P'),
    ..INTERVAL
};
const BOOLEAN: Kind = Kind {
    pieces: &["||||| ", "true|True|yes|y|on|1|false|no|n|off|0|t|f|2|00|enabled|flase|default", "|||||| |s"],
    settings: "<meta_attributes id='ID-meta'><nvpair id='ID-pair' name='is-managed' value='VALUE'/></meta_attributes>",
    reading: r#"operation_key="ID_(start)_0""#,
    ..INTERVAL
};

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn durations_are_read_as_by_pacemaker() {
    for kind in [INTERVAL, TIMEOUT] {
        compare(&kind);
        compare(&Kind { pieces: ISO_TIMES, ..kind });
    }
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn scores_are_read_as_by_pacemaker() {
    compare(&Kind {
        pieces: &[
            "||||| ",
            "||+|-",
            "0|7|010|500|2000000|INFINITY|Infinity|inf|three",
            "|||||| |x|.9|,000|e3",
        ],
        settings: "<meta_attributes id='ID-meta'><nvpair id='ID-pair' name='priority' value='VALUE'/></meta_attributes>",
        constraint: "<rsc_location id='ID-at' rsc='ID' node='n1' score='VALUE'/>",
        reading: r" ID \w+ score on n1: (\S+)",
        differs: |value| value.to_lowercase().contains("infinity"),
    });
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn booleans_and_roles_are_read_as_by_pacemaker() {
    compare(&BOOLEAN);
    compare(&Kind {
        pieces: &[
            "||||| ",
            "Stopped|Started|Promoted|Unpromoted|Master|Slave|Stoped|Stop|default",
            "|||||| |s",
        ],
        settings: "<meta_attributes id='ID-meta'><nvpair id='ID-pair' name='target-role' value='VALUE'/></meta_attributes>",
        ..BOOLEAN
    });
}

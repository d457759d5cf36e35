//! Changes one field of generated objects. Nothing else in the XML may change, unless the request is refused with the
//! name of the part at stake. RHAPSODY_FUZZ_SEED=N starts with that seed; RHAPSODY_FUZZ_ROUNDS=N runs that many.

use super::{Kind, merge};
use crate::Env;
use fastrand::Rng;
use rhapsody_agents_catalog::NoAgents;
use rhapsody_cib::Cib;
use serde_json::{Value, json};

/// An object with the id `x`. In `xml`, `[a|b]` stands for one of its alternatives.
struct Shape {
    kind: &'static str,
    section: &'static str,
    xml: &'static str,
    /// Each has a field, its new value, and the text in the XML before and after.
    changes: &'static [(&'static str, &'static str, &'static str, &'static str)],
}

const SCORE: (&str, &str, &str, &str) = ("score", r#""77""#, "score='11'", "score='77'");
const RESOURCE: (&str, &str, &str, &str) = ("resource", r#""c""#, " rsc='a'", " rsc='c'");
const META: (&str, &str, &str, &str) = ("meta", r#"{"note": "new"}"#, "value='old'", "value='new'");
const DESCRIPTION: (&str, &str, &str, &str) =
    ("description", r#""new""#, "description='old'", "description='new'");

const EXPRESSION: &str = "[<expression id='ID' attribute='site' operation='ne' value='a b' [|type='string'] \
    [|value-source='meta'|value-source='param'|value-source='literal']/>\
    |<date_expression id='ID' operation='in_range' start='2030-01-01 10:00:00' [|end='2031-01-01']/>\
    |<date_expression id='ID' operation='date_spec'><date_spec id='ID' [hours='9-16'|moon='4']/></date_expression>\
    |<rule id-ref='theirs'/>|<rule id='ID' score='0'><expression id='ID' attribute='p' operation='defined'/></rule>]";
const LIFETIME: &str = "[||<lifetime><rule id='ID' score='0'>EXPRESSION</rule></lifetime>]";
const MEMBERS: &str = "<resource_set id='ID' [|sequential='false'] [|ordering='listed'] [|role='Started'] [|score='3']>\
    <resource_ref id='a'/><resource_ref id='b'/></resource_set>";
const ATTRIBUTES: &str = "<meta_attributes id='mine' [|score='2']>[|<rule id='ID' score='0'>EXPRESSION</rule>]\
    <nvpair id='ID' name='note' value='old'/>[|<nvpair id='ID' name='blank' value=''/>]</meta_attributes>\
    [|<meta_attributes id='ID'><nvpair id='ID' name='more' value='1'/></meta_attributes>]";

const SHAPES: &[Shape] = &[
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_location id='x' rsc='a' [|role='Started'|role='Promoted'] [|resource-discovery='never']>\
            <rule id='mine' score='11' [|boolean-op='or'] [|role='Master']>EXPRESSION[|EXPRESSION]</rule>LIFETIME\
            </rsc_location>[||<rsc_location id='ID' rsc='b'><rule id-ref='mine'/></rsc_location>]",
        changes: &[SCORE, RESOURCE],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_location id='x' rsc='a'><rule id-ref='theirs'/></rsc_location>",
        changes: &[RESOURCE],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_location id='x' node='n1' score='11' [rsc='a'>|rsc-pattern='^a'>|>MEMBERS]LIFETIME</rsc_location>",
        changes: &[SCORE],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_colocation id='x' rsc='a' with-rsc='b' [|score='5'] [|rsc-role='Started'] [|influence='false'] \
            [|node-attribute='site'] [|rsc-instance='1']>LIFETIME</rsc_colocation>",
        changes: &[RESOURCE, ("with", r#""c""#, "with-rsc='b'", "with-rsc='c'")],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_colocation id='x' score='11'>MEMBERS</rsc_colocation>",
        changes: &[SCORE],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_order id='x' symmetrical='true' [|kind='Optional'|score='0'] [|require-all='false'] \
            [first='a' then='b' [|first-action='stop'] [|then-action='start']>|>MEMBERS]LIFETIME</rsc_order>",
        changes: &[("options", r#"{"symmetrical": "false"}"#, "symmetrical='true'", "symmetrical='false'")],
    },
    Shape {
        kind: "constraint",
        section: "constraints",
        xml: "<rsc_ticket id='x' ticket='t' [|loss-policy='freeze'] [rsc='a' [|rsc-role='Master']>|>MEMBERS]</rsc_ticket>",
        changes: &[("ticket", r#""u""#, "ticket='t'", "ticket='u'")],
    },
    Shape {
        kind: "resource",
        section: "resources",
        xml: "<primitive id='x' description='old' [AGENT|template='base']>ATTRIBUTES<operations>\
            <op id='ID' name='monitor' interval='9s'>[|<meta_attributes id='ID'><nvpair id='ID' name='on-fail' \
            value='block'/></meta_attributes>]</op></operations></primitive>",
        changes: &[
            META,
            DESCRIPTION,
            ("operations", r#"[{"name": "monitor", "interval": "8s"}]"#, "'9s'", "'8s'"),
        ],
    },
    Shape {
        kind: "group",
        section: "resources",
        xml: "<group id='x' description='old'>ATTRIBUTES<primitive id='ID' AGENT/></group>\
            [|<primitive id='ID' AGENT><meta_attributes id-ref='mine'/></primitive>]",
        changes: &[META, DESCRIPTION],
    },
    Shape {
        kind: "clone",
        section: "resources",
        xml: "<clone id='x' description='old'>ATTRIBUTES<primitive id='ID' AGENT/></clone>",
        changes: &[META, DESCRIPTION],
    },
    Shape {
        kind: "alert",
        section: "alerts",
        xml: "<alert id='x' path='/p' description='old'>[|<select><select_nodes/></select>]ATTRIBUTES\
            [|<recipient id='ID' value='v'/>]</alert>",
        changes: &[META, DESCRIPTION],
    },
    Shape {
        kind: "fencing_level",
        section: "fencing-topology",
        xml: "<fencing-level id='x' index='1' devices='f' [target='n1'|target-pattern='n.*']/>\
            <fencing-level id='ID' index='5' devices='f' target-pattern='.*'/>",
        changes: &[("index", "2", "index='1'", "index='2'")],
    },
];

const CLUSTER: &str = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
    <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources><template id='base' AGENT/><primitive id='a' AGENT/>\
    <primitive id='b' AGENT/><primitive id='c' AGENT/><primitive id='f' class='stonith' type='fence_x'/></resources>\
    <constraints><rsc_location id='other' rsc='b'><rule id='theirs' score='1'>\
    <expression id='ID' attribute='q' operation='defined'/></rule></rsc_location></constraints>\
    <fencing-topology></fencing-topology><alerts></alerts></configuration><status/></cib>";

/// A CIB with one variant of `object` at the start of `section`.
fn generate(rng: &mut Rng, section: &str, object: &str) -> String {
    let mut xml = CLUSTER.replace(&format!("<{section}>"), &format!("<{section}>{object}"));
    for (name, text) in [
        ("LIFETIME", LIFETIME),
        ("MEMBERS", MEMBERS),
        ("ATTRIBUTES", ATTRIBUTES),
        ("EXPRESSION", EXPRESSION),
        ("AGENT", "class='ocf' provider='t' type='D'"),
    ] {
        xml = xml.replace(name, text);
    }
    while let Some(end) = xml.find(']') {
        let start = xml[..end].rfind('[').unwrap();
        let choice = rng.choice(xml[start + 1..end].split('|').collect::<Vec<_>>()).unwrap().to_owned();
        xml.replace_range(start..=end, &choice);
    }
    while let Some(at) = xml.find("'ID'") {
        xml.replace_range(at..at + 4, &format!("'id{at}'"));
    }
    xml
}

/// Each element of the configuration, with its sorted attributes and the number of its children.
fn outline(cib: &Cib) -> Vec<String> {
    let line = |element| {
        let mut attributes: Vec<_> = cib.attrs(element).collect();
        attributes.sort_unstable();
        format!("{} {attributes:?} {}", cib.name(element), cib.children(element).count())
    };
    cib.descendants(cib.configuration().unwrap()).map(line).collect()
}

/// Sends the change as a PATCH or a PUT. Returns the errors.
fn send(cib: &mut Cib, kind: &str, change: Value, as_put: bool, force: bool) -> Vec<String> {
    let current = serde_json::from_value::<Kind>(json!(kind)).unwrap().get(cib, "x").unwrap();
    let (verb, spec) = if as_put { ("put", merge(current, change)) } else { ("patch", change) };
    let flags = if force { vec!["FORCE"] } else { Vec::new() };
    let request = json!({"kind": kind, "id": "x", "spec": spec, "force_flags": flags});
    let env = Env { agents: &NoAgents, now: 0, live: true, nodes: Vec::new() };
    let reports = crate::run(&format!("rhapsody.object.{verb}"), request, cib, &env).reports;
    reports.into_iter().filter(|report| report.is_error()).map(|report| report.message.message).collect()
}

#[test]
fn a_change_of_one_field_changes_nothing_else() {
    let number = |name: &str, default: u64| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first = number("RHAPSODY_FUZZ_SEED", 0);
    for seed in first..first + number("RHAPSODY_FUZZ_ROUNDS", 600) {
        let mut rng = Rng::with_seed(seed);
        let shape = rng.choice(SHAPES).unwrap();
        let xml = generate(&mut rng, shape.section, shape.xml);
        let &(field, value, old, new) = rng.choice(shape.changes).unwrap();
        let mut cib = Cib::parse(&xml).unwrap();
        let change = json!({field: serde_json::from_str::<Value>(value).unwrap()});
        // The tests have no agents, so resources must be forced.
        let errors = send(&mut cib, shape.kind, change, rng.bool(), shape.kind == "resource");
        let context = format!("seed {seed}, {field}: {errors:?}\n{xml}");
        let is_shared = xml.contains("id-ref='mine'") && matches!(field, "score" | "meta");
        assert_eq!(errors.len(), usize::from(is_shared), "{context}");
        assert!(errors.iter().all(|error| error.contains("'mine'")), "{context}");
        let expected = if is_shared { xml } else { xml.replacen(old, new, 1) };
        assert_eq!(outline(&cib), outline(&Cib::parse(&expected).unwrap()), "{context}");
    }
}

#[test]
fn a_loss_is_refused_by_name_unless_it_is_forced_or_meant() {
    let rule = |source: &str| {
        format!(
            "<rule id='ID' score='1'><expression id='ID' attribute='s' operation='ne' value='h' {source}/></rule>"
        )
    };
    let (plain, by_meta) = (rule("value-source='literal'"), rule("value-source='meta'"));
    for (rules, change, named) in [
        (by_meta.clone(), json!({"rule": "s eq h"}), Some("'value-source'")),
        (by_meta, json!({"rule": null, "node": "n1"}), None),
        (plain.clone(), json!({"rule": "s eq h"}), None),
        (plain.repeat(2), json!({"score": "5"}), Some("the further rule")),
        ("<rule id-ref='theirs'/>".to_owned(), json!({"rule": "s eq h"}), Some("rule 'theirs'")),
    ] {
        let location = format!("<rsc_location id='x' rsc='a'>{rules}</rsc_location>");
        let mut cib = Cib::parse(&generate(&mut Rng::with_seed(0), "constraints", &location)).unwrap();
        let errors = send(&mut cib, "constraint", change.clone(), false, false).concat();
        assert!(named.map_or(errors.is_empty(), |name| errors.contains(name)), "{change}: {errors}");
        assert_eq!(send(&mut cib, "constraint", change, false, true).concat(), "");
    }
}

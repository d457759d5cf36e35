//! Commands and files have one grammar, and a dump restores its configuration.

use super::mock::Cluster;
use crate::configure::render_configuration;
use crate::settings::Settings;
use crate::shell::Shell;
use crate::work::{WorkingCopy, objects};
use fastrand::Rng;
use rhapsody_cib::{Cib, Element};

/// Returns the working copy after these commands of the `configure` level.
fn configured(cib: Cib, script: &str) -> Option<Cib> {
    let mut cluster = Cluster { cib, ..Cluster::new() };
    let mut shell = Shell::new(&mut cluster, Settings::default());
    for command in crate::script::commands(&format!("configure\n{script}")).ok()? {
        shell.run(&command.words).inspect_err(|failure| eprintln!("{failure:?}")).ok()?;
    }
    Some(shell.work().ok()?.cib.clone())
}

fn loaded(cib: Cib, method: &str, text: &str) -> Option<Cib> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    configured(cib, &format!("load {method} {}", file.path().display()))
}

/// Each object, without the ids that are generated.
fn contents(cib: Cib) -> Vec<String> {
    fn describe(cib: &Cib, e: Element) -> String {
        let has_name = matches!(cib.name(e), "primitive" | "group" | "resource_ref" | "obj_ref" | "role");
        let mut attributes: Vec<_> = cib.attrs(e).filter(|(name, _)| has_name || *name != "id").collect();
        attributes.sort();
        let children: String = cib.children(e).map(|child| describe(cib, child)).collect();
        format!("<{} {attributes:?}{children}>", cib.name(e))
    }
    let cib = WorkingCopy::new(cib).cib;
    let elements: Vec<Element> =
        cib.children(cib.configuration().unwrap()).flat_map(|section| cib.children(section)).collect();
    let mut contents: Vec<String> = elements
        .iter()
        .map(|e| format!("{} {}", cib.name(cib.parent(*e).unwrap()), describe(&cib, *e)))
        .collect();
    contents
        .extend(objects(&cib).iter().filter_map(|object| cib.attr(object.element, "id")).map(str::to_owned));
    contents.sort();
    contents
}

#[test]
fn each_spelling_means_the_same_as_a_command_and_in_a_file() {
    let base = "primitive a ocf:x:A\nprimitive b ocf:x:A\nprimitive c ocf:x:A\nrole r read cib\n";
    for (spelling, plain) in [
        ("order o Mandatory: (a b) c", "order o Mandatory: ( a b ) c"),
        ("order o Optional: [a:start b:start](c)", "order o Optional: [ a:start b:start ] ( c )"),
        ("collocation o inf: (a b require-all=false) c", "colocation o inf: [ a b ] c"),
        ("rsc-ticket o t: (a b) loss-policy=stop", "rsc_ticket o t: ( a b ) loss-policy=stop"),
        ("location o {(a b) c} 5: n1", "location o { ( a b ) c } 5: n1"),
        ("alert o /x select attributes {p q} to y", "alert o /x select attributes { p q } to y"),
        ("Primitive d ocf:x:A\nmonitor d 45s:25s", "primitive d ocf:x:A op monitor interval=45s timeout=25s"),
        ("alert o /x to {y meta timeout=5s} to z", "alert o /x to { y meta timeout=5s } to { z }"),
        ("master m a", "ms m a"),
        ("acl_group g r", "xml <acl_group id='g'><role id='r'/></acl_group>"),
    ] {
        let expected = configured(Cib::empty(), &format!("{base}{plain}")).map(contents).expect(plain);
        let text = format!("{base}{spelling}");
        assert_eq!(configured(Cib::empty(), &text).map(contents).expect(spelling), expected);
        assert_eq!(loaded(Cib::empty(), "update", &text).map(contents).expect(spelling), expected);
    }
    for wrong in
        ["order o (a b c", "order o (a b] c", "order o ((a b)) c", "location o {a b 5: n1", "monitor a"]
    {
        assert!(loaded(Cib::empty(), "update", &format!("{base}{wrong}")).is_none(), "{wrong}");
    }
}

/// Configuration management compares what it has loaded with what is stored.
#[test]
fn a_loaded_text_is_stored_as_written_before_pacemaker_3() {
    let text = "primitive a ocf:x:A op start interval=0 op monitor interval=5 role=Master\nclone m a";
    let cib = loaded(Cib::empty(), "update", text).unwrap();
    let xml = cib.to_xml();
    assert!([r#"interval="0""#, r#"interval="5""#, "Master"].iter().all(|part| xml.contains(part)), "{xml}");
    assert!(!xml.contains("interleave"), "{xml}");
    assert!(configured(cib, "monitor a 5s").is_none());

    let mut modern = Cib::empty();
    let root = modern.root();
    modern.set_attr(root, "validate-with", "pacemaker-4.0");
    let xml = configured(modern, text).unwrap().to_xml();
    assert!([r#"interval="0s""#, "Promoted", "interleave"].iter().all(|part| xml.contains(part)), "{xml}");
}

#[test]
fn a_dump_keeps_the_order_of_sets_that_compete() {
    for (name, is_kept) in [("target-role", true), ("other", false)] {
        let script = format!("rsc_defaults site: target-role=Stopped\nrsc_defaults base: {name}=Started");
        let cib = configured(Cib::empty(), &script).unwrap();
        let xml = loaded(cib.clone(), "replace", &render_configuration(cib)).unwrap().to_xml();
        assert_eq!(xml.find("id=\"site\"").unwrap() < xml.find("id=\"base\"").unwrap(), is_kept, "{xml}");
    }
}

#[test]
fn only_a_file_with_acl_groups_removes_one() {
    let cib = configured(Cib::empty(), "role r read cib\nacl_group old r").unwrap();
    for method in ["replace", "push"] {
        let is_kept =
            |text| render_configuration(loaded(cib.clone(), method, text).unwrap()).contains("acl_group old");
        assert!(is_kept("role r read cib") && !is_kept("role r read cib\nacl_group new r"));
    }
}

#[test]
fn a_saved_file_restores_references_to_pairs_and_sets() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let script = "primitive z ocf:x:A params $shared:p=1\nprimitive a ocf:x:A params @shared\n\
        xml <rsc_order id='y'><resource_set id='set'><resource_ref id='a'/></resource_set></rsc_order>\n\
        xml <rsc_order id='x'><resource_set id-ref='set'/></rsc_order>";
    let cib = configured(Cib::empty(), &format!("{script}\nsave {}", file.path().display())).unwrap();
    let restored = loaded(Cib::empty(), "update", &std::fs::read_to_string(&file).unwrap());
    assert_eq!(restored.map(contents), Some(contents(cib)));
}

#[test]
fn the_quorum_device_is_removed_with_force_too() {
    let mut cluster = Cluster::new();
    assert!(cluster.crm("cluster remove --qdevice --force --yes"));
    assert_eq!(cluster.last_command, "quorum device remove");
}

/// A grammar of configurations. `{NAME}` is one of the alternatives of that name, `{NAME*}` is up to two of them, and
/// `%` is a new number.
const PRODUCTIONS: &str = include_str!("configurations.txt");

fn generate(name: &str, rng: &mut Rng) -> String {
    let alternatives: Vec<&str> =
        PRODUCTIONS.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(':')).collect();
    let mut parts = rng.choice(alternatives).expect(name).trim().split(['{', '}']);
    let mut text = String::new();
    while let Some(literal) = parts.next() {
        text.extend(literal.chars().map(|c| if c == '%' { rng.u32(..).to_string() } else { c.to_string() }));
        let Some(inner) = parts.next() else { break };
        for _ in 0..if inner.ends_with('*') { rng.usize(..3) } else { 1 } {
            text += &generate(inner.trim_end_matches('*'), rng);
        }
    }
    text
}

#[test]
fn any_configuration_survives_show_and_load() {
    for seed in 0..50 {
        let cib = Cib::parse(&generate("cib", &mut Rng::with_seed(seed))).unwrap();
        let (dump, expected) = (render_configuration(cib.clone()), contents(cib.clone()));
        for (start, method) in
            [(&Cib::empty(), "update"), (&cib, "update"), (&cib, "replace"), (&cib, "push")]
        {
            let restored =
                loaded(start.clone(), method, &dump).unwrap_or_else(|| panic!("{seed} {method}:\n{dump}"));
            let errors = restored.errors_since(&cib);
            assert!(errors.is_empty(), "{seed} {method}: {errors:?}\n{dump}");
            let actual = contents(restored);
            let difference = actual.iter().zip(&expected).find(|(actual, expected)| actual != expected);
            assert!(actual == expected, "{seed} {method}: {difference:#?}\n{dump}");
        }
    }
}

#[test]
fn the_default_stickiness_is_shown_as_a_command_and_keeps_its_score() {
    let mut cluster = super::mock::Cluster::new();
    rhapsody_cib::default_stickiness::add(&mut cluster.cib);
    let command = "rsc_defaults build-resource-defaults:";
    assert!(render_configuration(cluster.cib.clone()).contains(command));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("{command} resource-stickiness=5\n")).unwrap();
    assert!(cluster.crm_forced(&format!("configure load update {}", file.path().display())));
    let set = cluster.cib.by_id("build-resource-defaults").unwrap();
    assert_eq!(rhapsody_cib::nvpair::get(&cluster.cib, set, "resource-stickiness"), Some("5"));
    assert_eq!(cluster.cib.attr(set, "score"), Some("-INFINITY"));
}

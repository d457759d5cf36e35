//! Snapshot tests of small clusters: `testdata/AREA/NAME.xml` must produce `NAME.txt`. The first line of a case
//! states the rule that it shows. The text has the simulation with scores, then the actions with their inputs, then
//! the actions of a second run (usually none). A `NAME.graph`, where it exists, holds the transition graph with all
//! parameters. `UPDATE=1 cargo test` rewrites these files; review the difference.

use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Answer, Request, read_cib, simulate};
use rhapsody_scheduler::{Options, schedule};
use rhapsody_status::simulation::Text;
use rhapsody_transition::Transition;
use std::fmt::Write;
use std::path::{Path, PathBuf};

const NOW: i64 = 1_790_000_000;

fn cases() -> Vec<PathBuf> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    let entries = |p: &Path| std::fs::read_dir(p).unwrap().map(|e| e.unwrap().path()).collect::<Vec<_>>();
    let mut files: Vec<_> = entries(&directory)
        .iter()
        .flat_map(|p| if p.is_dir() { entries(p) } else { vec![p.clone()] })
        .collect();
    files.retain(|p| p.extension().is_some_and(|e| e == "xml"));
    files.sort();
    files
}

/// `KEY on NODE` of every action; with `inputs`, also what it waits for.
fn action_lines(t: &Transition, inputs: bool) -> String {
    let label = |a: &rhapsody_transition::Action| {
        let key = a.internal_key.as_deref().unwrap_or(&a.key);
        // A cancellation has the key of the operation that it cancels.
        let cancel = if a.task == "cancel" { "cancel " } else { "" };
        a.node.as_ref().map_or(key.to_owned(), |n| format!("{cancel}{key} on {n}"))
    };
    let mut text = String::new();
    for a in &t.actions {
        write!(text, "  * {}", label(a)).unwrap();
        if inputs && !a.inputs.is_empty() {
            let waits = a
                .inputs
                .iter()
                .map(|id| t.actions.iter().find(|b| b.id == *id).map_or("what is not planned".into(), label));
            write!(text, " <- {}", waits.collect::<Vec<_>>().join(", ")).unwrap();
        }
        text.push('\n');
    }
    text
}

/// Returns the text of a case and the result of its simulation.
fn outcome(source: &str) -> (String, Answer) {
    let request = Request { now: NOW, simulate: true, show_scores: true, graph: true, ..Request::default() };
    let mut out = Text { show_scores: true, ..Text::default() };
    let answer = simulate(&read_cib(source.to_owned()).unwrap(), &request, &mut out).unwrap();
    let plan = |cib: &Cib| schedule(cib, &Options { now: NOW, ..Options::default() }).transition;
    let mut text = out.text;
    let planned = action_lines(&plan(&Cib::parse(source).unwrap()), true);
    if !planned.is_empty() {
        write!(text, "\nTransition Graph:\n{planned}").unwrap();
    }
    let after = Cib::try_from(answer.document.clone().unwrap()).unwrap();
    let left = action_lines(&plan(&after), false);
    if !left.is_empty() {
        write!(text, "\nAfterwards:\n{left}").unwrap();
    }
    (text, answer)
}

fn matches_snapshot(expected: &Path, text: &str) -> bool {
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(expected, text).unwrap();
    }
    std::fs::read_to_string(expected).unwrap_or_default() == text
}

#[test]
fn cases_match_their_snapshots() {
    let mut wrong = Vec::new();
    for path in cases() {
        let source = std::fs::read_to_string(&path).unwrap();
        assert!(source.starts_with("<!-- "), "{}: the first line must state the rule", path.display());
        let (text, answer) = outcome(&source);
        assert_eq!(text, outcome(&source).0, "{}: the output is not deterministic", path.display());
        if !matches_snapshot(&path.with_extension("txt"), &text) {
            wrong.push(format!("{}:\n{text}", path.display()));
        }
        let graph = path.with_extension("graph");
        if graph.exists() && !matches_snapshot(&graph, &answer.graph.unwrap_or_default()) {
            wrong.push(graph.display().to_string());
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// `vip` moves from n1 to n2 while the instance of `db` on n2 is still starting.
#[test]
fn a_resource_ordered_after_a_clone_waits_for_a_pending_start() {
    let digest = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
    let entry = |id: &str, task: &str, rc: i32, status: i32| {
        format!(
            r#"<lrm_resource id="{id}" class="ocf" provider="heartbeat" type="Dummy"><lrm_rsc_op id="{id}_last_0"
               operation_key="{id}_{task}_0" operation="{task}" transition-key="1:1:{rc}:a" op-digest="{digest}"
               transition-magic="{status}:{rc};1:1:{rc}:a" call-id="5" rc-code="{rc}" op-status="{status}"
               interval="0"/></lrm_resource>"#
        )
    };
    let node = |id: u32, history: String| {
        format!(
            r#"<node_state id="{id}" uname="n{id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm
               id="{id}"><lrm_resources>{history}</lrm_resources></lrm></node_state>"#
        )
    };
    let status = [
        node(1, entry("db", "start", 0, 0) + &entry("vip", "start", 0, 0)),
        node(2, entry("db", "start", 193, -1) + &entry("vip", "monitor", 7, 0)),
    ];
    let source = format!(
        r#"<cib validate-with="pacemaker-3.7" epoch="9" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
           <configuration><crm_config><cluster_property_set id="b"><nvpair id="s" name="stonith-enabled"
           value="false"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2"
           uname="n2"/></nodes><resources><clone id="all"><primitive id="db" class="ocf" provider="heartbeat"
           type="Dummy"/></clone><primitive id="vip" class="ocf" provider="heartbeat" type="Dummy"/></resources>
           <constraints><rsc_order id="o" first="all" then="vip"/><rsc_location id="l" rsc="vip" node="n2"
           score="INFINITY"/></constraints></configuration><status>{}</status></cib>"#,
        status.concat()
    );
    let vip_starts = |source: &str, live| {
        let cib = Cib::parse(source).unwrap();
        let options = Options { now: NOW, live, ..Options::default() };
        let lines = action_lines(&schedule(&cib, &options).transition, true);
        lines.lines().find(|line| line.contains("* vip_start_0 on n2")).unwrap_or_default().trim().to_owned()
    };
    assert_eq!(
        vip_starts(&source, false),
        "* vip_start_0 on n2 <- vip_stop_0 on n1",
        "as crm_simulate has it"
    );
    assert_eq!(vip_starts(&source, true), "* vip_start_0 on n2 <- db:1_start_0 on n2, vip_stop_0 on n1");
    let in_group =
        source.replace("</clone>", "</clone><group id='g'>").replace("</resources>", "</group></resources>");
    let line = vip_starts(&in_group.replace("then=\"vip\"", "then='g'"), true);
    assert!(line.contains("db:1_start_0 on n2"), "{line}");
    let sets = "><resource_set id='a' sequential='false' require-all='false'><resource_ref id='db'/></resource_set>\
                <resource_set id='z'><resource_ref id='vip'/></resource_set></rsc_order>";
    // For a clone, such a set waits only for the beginning of its start, as with crm_simulate.
    let source = source.replace("<clone id=\"all\">", "").replace("</clone>", "");
    let source = source.replace(&entry("db", "start", 0, 0), &entry("db", "monitor", 7, 0));
    let line = vip_starts(&source.replace("first=\"all\" then=\"vip\"/>", sets), true);
    assert!(line.contains("db_start_0 on n2"), "{line}");
}

/// Rhapsody does not connect to remote and guest nodes, and they must not keep other resources from running.
#[test]
fn a_rhapsody_cluster_does_not_fence_remote_nodes() {
    let plan = |version: &str| {
        let source = format!(
            r#"<cib validate-with="pacemaker-3.7" epoch="9" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
               <configuration><crm_config><cluster_property_set id="b"><nvpair id="v" name="dc-version"
               value="{version}"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
               <primitive id="f" class="stonith" type="fence_x"/>
               <primitive id="far" class="ocf" provider="pacemaker" type="remote"/>
               <primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><meta_attributes id="m"><nvpair
               id="m-r" name="remote-node" value="guest"/></meta_attributes></primitive></resources><constraints/>
               </configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member"
               expected="member"><lrm id="1"><lrm_resources><lrm_resource id="gone" class="ocf" provider="pacemaker"
               type="remote"><lrm_rsc_op id="gone_last_0" operation_key="gone_start_0" operation="start" call-id="1"
               transition-key="1:1:0:a" transition-magic="0:1;1:1:0:a" rc-code="1" op-status="0" interval="0"/>
               </lrm_resource></lrm_resources></lrm></node_state></status></cib>"#
        );
        let outcome = schedule(&Cib::parse(&source).unwrap(), &Options { now: NOW, ..Options::default() });
        action_lines(&outcome.transition, false)
    };
    let (theirs, ours) = (plan("3.0.2"), plan("0.1.0-rhapsody"));
    assert!(theirs.contains("stonith") && theirs.contains("guest"), "{theirs}");
    assert!(!ours.contains("stonith") && !ours.contains("guest"), "{ours}");
    assert!(
        ours.contains("far_monitor_0") && ours.contains("vm_monitor_0") && ours.contains("gone_stop_0"),
        "{ours}"
    );
}

#[test]
fn constraints_that_cannot_hold_are_named() {
    let issues = |constraints: &[String]| {
        let [a, b, c, d, e, f] = ["a", "b", "c", "d", "e", "f"]
            .map(|id| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>"));
        let source = format!(
            "<cib validate-with='pacemaker-3.9'><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
             {a}{b}{c}<clone id='all'>{d}</clone><group id='g'>{e}{f}</group></resources>
             <constraints>{}</constraints></configuration><status/></cib>",
            constraints.concat()
        );
        let issues = schedule(&Cib::parse(&source).unwrap(), &Options::default()).issues;
        issues.into_iter().filter(|issue| issue.id.is_some()).map(|issue| issue.text).collect::<Vec<_>>()
    };
    let colocation = |rsc: &str, with: &str, score: &str| {
        format!("<rsc_colocation id='{rsc}-{with}' rsc='{rsc}' with-rsc='{with}' score='{score}'/>")
    };
    let with = |rsc, other| colocation(rsc, other, "INFINITY");
    let apart = |rsc, other| colocation(rsc, other, "-INFINITY");
    assert_eq!(
        issues(&[with("a", "b"), with("b", "c"), apart("c", "a")]),
        ["Colocation 'c-a' keeps 'c' away from 'a', but they have to be together because of 'a-b', 'b-c'"]
    );
    assert_eq!(
        issues(&[apart("f", "e")]),
        ["Colocation 'f-e' keeps 'f' away from 'e', but they have to be together because of 'g'"]
    );
    assert!(issues(&[with("a", "all"), with("b", "all"), apart("a", "b")]).is_empty());
    assert!(issues(&[with("a", "b"), colocation("b", "c", "100"), apart("c", "a")]).is_empty());
    assert_eq!(
        issues(&[apart("a", "a")]),
        ["Colocation 'a-a' places 'a' relative to itself, which has no effect"]
    );
    assert_eq!(
        issues(&["<rsc_order id='o' first='a' then='a'/>".to_owned()]),
        ["Order 'o' puts the start of 'a' after itself"]
    );
}

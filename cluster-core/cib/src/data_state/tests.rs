use super::*;

const CLONE: &str = "<clone id='c'><primitive id='db'/></clone>";
const OTHER: &str = "<primitive id='other'/>";

fn bar(node: &str) -> String {
    format!(
        "<rsc_location id='drbd-fence-by-handler-r0-c' rsc='c'><rule id='r' role='Master' score='-INFINITY'>\
         <expression id='e' attribute='#uname' operation='ne' value='{node}'/></rule></rsc_location>"
    )
}

fn primary(node: &str) -> String {
    format!(
        "<cluster_property_set id='redis_replication'><nvpair id='p' name='db_REPL_INFO' value='{node}'/>\
         </cluster_property_set>"
    )
}

fn node(name: &str, value: &str) -> String {
    format!(
        "<node id='1' uname='n1'><instance_attributes id='nodes-1'><nvpair id='a' name='{name}' value='{value}'/>\
         </instance_attributes></node>"
    )
}

fn cib([properties, nodes, resources, constraints]: [&str; 4]) -> Cib {
    Cib::parse(&format!(
        "<cib><configuration><crm_config>{properties}</crm_config><nodes>{nodes}</nodes>\
         <resources>{resources}</resources><constraints>{constraints}</constraints></configuration></cib>"
    ))
    .unwrap()
}

fn text(cib: &Cib) -> String {
    cib.compact(cib.root())
}

/// The result of a replacement, and the numbers of what was kept and what was left out.
fn replaced(present: &Cib, mut new: Cib, replacement: Replacement) -> (String, [usize; 2]) {
    let kept = keep(present, &mut new, replacement).unwrap_or_default();
    (text(&new), [kept.kept.len(), kept.left_out.len()])
}

#[test]
fn a_copy_neither_drops_nor_revives_nor_redirects() {
    let state = |name| cib([&primary(name), &node("db-data-status", name), CLONE, &bar(name)]);
    let without = cib(["", "<node id='1' uname='n1'/>", CLONE, ""]);
    for (present, new, counts) in [
        (state("n2"), without.clone(), [3, 0]),
        (state("n2"), cib(["", "", CLONE, ""]), [3, 0]),
        (state("n2"), state("n1"), [3, 0]),
        (without, state("n1"), [0, 3]),
        (state("n1"), state("n1"), [0, 0]),
    ] {
        assert_eq!(replaced(&present, new, Replacement::Copy), (text(&present), counts));
    }
}

#[test]
fn a_cluster_without_resources_takes_the_copy() {
    let new = cib([&primary("n1"), "", CLONE, &bar("n1")]);
    assert_eq!(replaced(&cib([""; 4]), new.clone(), Replacement::Copy), (text(&new), [0, 0]));
}

#[test]
fn a_bar_follows_its_mirror_and_goes_with_it() {
    let present = cib(["", "", CLONE, &bar("n1")]);
    let gone = replaced(&present, cib(["", "", OTHER, &bar("n1")]), Replacement::Copy);
    assert_eq!(gone, (text(&cib(["", "", OTHER, ""])), [0, 0]));
    let renamed = CLONE.replace("'c'", "'d'");
    let expected = cib(["", "", &renamed, &bar("n1").replace("rsc='c'", "rsc='d'")]);
    assert_eq!(replaced(&present, cib(["", "", &renamed, ""]), Replacement::Copy), (text(&expected), [1, 0]));
}

#[test]
fn a_patch_may_only_write_a_bar_and_an_editor_may_delete_one() {
    let (barred, free) = (cib([&primary("n1"), "", CLONE, &bar("n1")]), cib([&primary("n1"), "", CLONE, ""]));
    assert_eq!(replaced(&barred, free.clone(), Replacement::Patch), (text(&barred), [1, 0]));
    assert_eq!(replaced(&barred, free.clone(), Replacement::Edit), (text(&free), [0, 0]));
    assert_eq!(replaced(&free, barred.clone(), Replacement::Patch), (text(&barred), [0, 0]));
    let with_more = cib([&primary("n1"), "", &format!("{CLONE}{OTHER}"), ""]);
    assert_eq!(replaced(&barred, with_more, Replacement::Patch).1, [1, 0]);
    assert_eq!(replaced(&free, cib(["", "", CLONE, ""]), Replacement::Patch), (text(&free), [1, 0]));
}

#[test]
fn the_settings_of_administrators_are_replaced() {
    for (name, is_record) in [
        ("master-db", true),
        ("master-db:0", true),
        ("rhapsody-gap-db", true),
        ("db2hadr-inst_db_reint", true),
        ("master-site", false),
        ("rhapsody-drain", false),
        ("standby", false),
    ] {
        let [present, new] = ["1", "2"].map(|value| cib(["", &node(name, value), CLONE, ""]));
        let expected = if is_record { text(&present) } else { text(&new) };
        assert_eq!(replaced(&present, new, Replacement::Copy).0, expected, "{name}");
    }
}

#[test]
fn the_agents_records_can_be_taken_without_the_bars() {
    let mut backup = cib([&primary("n1"), &node("rhapsody-gap-db", "1"), CLONE, &bar("n1")]);
    assert_eq!(take_agents_records(&mut backup), ["the property db_REPL_INFO"]);
    assert_eq!((take_agents_records(&mut backup).len(), bars(&backup).len()), (0, 1));
}

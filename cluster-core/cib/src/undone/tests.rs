use super::*;

fn cib(sections: &str) -> Cib {
    Cib::parse(&format!("<cib><configuration>{sections}</configuration></cib>")).unwrap()
}

fn undone(saved: &str, present: &str, new: &str) -> String {
    objects(&Settings::of(&cib(saved)).digests, &cib(present), &cib(new)).join(", ")
}

/// Primitives from words such as `a` or `a=5`, where the value is a priority.
fn resources(words: &str) -> String {
    let primitive = |word: &str| match word.split_once('=') {
        None => format!("<primitive id='{word}'/>"),
        Some((id, value)) => format!(
            "<primitive id='{id}'><meta_attributes id='{id}-m'><nvpair id='{id}-p' name='priority' value='{value}'/>\
             </meta_attributes></primitive>"
        ),
    };
    format!("<resources>{}</resources>", words.split(' ').map(primitive).collect::<String>())
}

#[test]
fn only_a_later_change_that_the_push_changes_again_is_undone() {
    for (saved, present, new, expected) in [
        ("a", "a b", "a c", "resource b"),
        ("a b", "a", "a b c", "resource b"),
        ("a", "a=1", "a c", "resource a"),
        ("a=1", "a=2", "a=3", "resource a"),
        ("a b", "a b=1", "a", "resource b"),
        ("a", "a b", "b a c", ""),
        ("a b", "a b", "a=1", ""),
    ] {
        assert_eq!(undone(&resources(saved), &resources(present), &resources(new)), expected, "{present}");
    }
}

#[test]
fn the_order_of_a_group_is_a_setting() {
    let group =
        |members| resources(members).replace("resources>", "group>").replacen("group", "group id='g'", 1);
    let [saved, present] = ["a b", "b a"].map(|members| format!("<resources>{}</resources>", group(members)));
    assert_eq!(undone(&saved, &present, &saved), "group g");
}

#[test]
fn what_the_cluster_and_its_agents_write_is_no_change() {
    let property = |set: &str, name: &str| {
        format!(
            "<crm_config><cluster_property_set id='{set}'><nvpair id='p' name='{name}' value='1'/>\
             </cluster_property_set></crm_config>"
        )
    };
    let attribute = |name: &str| {
        format!(
            "<nodes><node id='1' uname='n1'><instance_attributes id='s'><nvpair id='p' name='{name}' value='1'/>\
             </instance_attributes></node></nodes>"
        )
    };
    let location = |id: &str| format!("<constraints><rsc_location id='{id}' rsc='a'/></constraints>");
    for (present, expected) in [
        (property("redis_replication", "db_REPL_INFO"), ""),
        (property("options", "last-lrm-refresh"), ""),
        (attribute("db-data-status"), ""),
        (location("drbd-fence-by-handler-r0-a"), ""),
        (property("options", "maintenance-mode"), "property maintenance-mode"),
        (attribute("standby"), "node n1"),
        (location("cli-ban-a"), "rsc_location cli-ban-a"),
    ] {
        assert_eq!(undone("", &present, ""), expected, "{present}");
    }
}

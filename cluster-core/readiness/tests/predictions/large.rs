//! Tests the predictions that are made on a part of a large configuration.

use super::*;

fn optional_chain(count: usize) -> String {
    (1..count)
        .map(|n| format!("<rsc_order id='o{n}' first='r{}' then='r{n}' kind='Optional'/>", n - 1))
        .collect()
}

/// As one component, they would exceed the limit of the work.
#[test]
fn resources_that_only_optional_orders_chain_are_all_predicted() {
    let cluster = Cluster::with(|c| {
        c.resources.extend((0..400).map(|n| dummy(&format!("r{n}"), "")));
        c.constraints += &optional_chain(400);
    });
    let failures = check(&cluster.cib(), &cluster.site(), Scope::All).failures;
    assert_eq!(failures.iter().filter(|failure| failure.kind == FailureKind::Resource).count(), 401);
}

#[test]
fn a_simplified_prediction_says_so_and_is_no_doubt() {
    for (count, is_simplified) in [(5, false), (20, true)] {
        let cluster = Cluster::with(|c| c.resources.extend((0..count).map(|n| dummy(&format!("r{n}"), ""))));
        let checked = check_with_facts(&cluster.cib(), &cluster.site(), Scope::All);
        let says_so = |line: &String| line.contains("simplified");
        assert_eq!(text::report_with_facts(&checked, false).iter().any(says_so), is_simplified);
        // A client of 0.4.0 derives its verdict from this list.
        assert!(!checked.unchecked.iter().any(says_so));
    }
}

#[test]
fn a_part_of_the_configuration_gives_the_same_losses_as_the_whole() {
    let cluster = Cluster::with(|c| {
        c.resources += &format!("<group id='g'>{}{}</group>", dummy("fs", ""), dummy("db", ""));
        c.resources += &format!("<clone id='all'>{}</clone>", dummy("each", ""));
        c.resources += &dummy("harsh", "").replace("'10s'", "'10s' on-fail='fence'");
        c.resources.extend((0..20).map(|n| dummy(&format!("r{n}"), "")));
        for id in ["g", "harsh", "r0"] {
            c.constraints
                .extend(["n2", "n3"].map(|node| location(&format!("{id}-{node}"), id, node, "-INFINITY")));
        }
        c.constraints += "<rsc_order id='o' first='g' then='r1'/><rsc_order id='p' first='all' then='r2'/>";
        c.constraints += &optional_chain(20);
    });
    let (cib, site) = (cluster.cib(), cluster.site());
    let mut failures = check(&cib, &site, Scope::All).failures;
    failures.retain(|failure| failure.kind == FailureKind::Resource);
    assert_eq!(failures.len(), 25);
    for failure in &failures {
        let whole =
            check_combination(&cib, &site, std::slice::from_ref(&failure.name)).unwrap().failures.remove(0);
        assert_eq!((&failure.lost, &failure.down), (&whole.lost, &whole.down), "{}", failure.name);
    }
    assert_eq!(failures.iter().find(|it| it.name == "fs").unwrap().lost, ["db", "fs", "r1"]);
}

//! Tests of the search for misread settings.

use super::*;

fn with_meta(name: &str, value: &str) -> Cib {
    Cib::parse(&format!(
        "<cib><configuration><resources><primitive id='a'>
           <meta_attributes><nvpair name='{name}' value='{value}'/></meta_attributes>
         </primitive></resources></configuration></cib>"
    ))
    .unwrap()
}

#[test]
fn values_and_names_that_would_be_misread_are_named() {
    for (name, value, expected) in [
        ("target-role", "Stoped", "target-role=Stoped in 'a' cannot be read; use one of Stopped,"),
        ("migration-threshold", "three", "migration-threshold=three in 'a' cannot be read"),
        ("resource-stickiness", "1,000", "resource-stickiness=1,000 in 'a' is read as 1;"),
        ("resource-stickiness", "infinity", "resource-stickiness=infinity in 'a' is 0 for Pacemaker"),
        ("failure-timeout", "1.5min", "failure-timeout=1.5min in 'a' is read as 60s;"),
        ("failure-timeout", "P1DT1S", "failure-timeout=P1DT1S in 'a' is 86401s, but not for Pacemaker"),
        ("failure-timeout", "P5M", "failure-timeout=P5M in 'a' is 12960000s, because an M"),
        ("is-managed", "", "is-managed=\"\" in 'a' cannot be read"),
        ("promoteable", "true", "'promoteable' in 'a' has no effect; did you mean 'promotable'?"),
        ("Target_Role", "Stopped", "'Target_Role' in 'a' has no effect; did you mean 'target-role'?"),
        ("stickiness", "5", "'stickiness' in 'a' has no effect; did you mean 'resource-stickiness'?"),
    ] {
        let cib = with_meta(name, value);
        let misreads = all(&cib);
        assert!(misreads.len() == 1 && misreads[0].text.starts_with(expected), "{misreads:?}");
        assert_eq!(since(&Cib::empty(), &cib), misreads);
        assert_eq!(since(&cib, &cib), []);
    }
}

#[test]
fn valid_spellings_and_the_sites_own_names_pass() {
    for (name, value) in [
        ("target-role", "master"),
        ("failure-timeout", "5minutes"),
        ("failure-timeout", "PT25H"),
        ("priority", "-INFINITY"),
        ("owner", "x"),
    ] {
        assert_eq!(all(&with_meta(name, value)), []);
    }
}

#[test]
fn every_default_fits_its_type() {
    for setting in [PROPERTIES, FENCING, OPERATION].iter().chain(META_TABLES).copied().flatten() {
        let default =
            setting.default.and_then(|default| values::problem(setting.kind, setting.name, default));
        assert!(default.is_none(), "{}", setting.name);
    }
}

#[test]
fn defaults_operations_devices_and_nodes_are_checked() {
    let cib = Cib::parse(
        "<cib><configuration>
           <crm_config>
             <cluster_property_set><nvpair name='stonith-enabled' value='flase'/></cluster_property_set>
           </crm_config>
           <nodes><node uname='n1'>
             <instance_attributes><nvpair name='standby' value='ture'/></instance_attributes>
           </node></nodes>
           <resources><primitive id='f' class='stonith'>
             <instance_attributes><nvpair name='pcmk_delay_max' value='x'/></instance_attributes>
             <operations><op name='monitor' interval='1d'/></operations>
           </primitive></resources>
           <op_defaults><meta_attributes><nvpair name='timout' value='5'/></meta_attributes></op_defaults>
         </configuration></cib>",
    );
    let names: Vec<String> = all(&cib.unwrap()).into_iter().map(|misread| misread.name).collect();
    assert_eq!(names, ["stonith-enabled", "timout", "standby", "pcmk_delay_max", "interval"]);
}

#[test]
fn only_a_value_with_another_effect_is_definite() {
    let is_definite = |(name, value)| all(&with_meta(name, value))[0].is_definite;
    for pair in [
        ("maintenance", "ture"),
        ("target-role", "Stoped"),
        ("resource-stickiness", "1,000"),
        ("resource-stickiness", "10k"),
        ("failure-timeout", "1h30m"),
        ("failure-timeout", "1month"),
        ("failure-timeout", "1d"),
    ] {
        assert!(is_definite(pair), "{pair:?}");
    }
    for pair in [
        ("maintenance", ""),
        ("maintenence", "true"),
        ("resource-stickiness", "100.0"),
        ("resource-stickiness", "infinity"),
        ("failure-timeout", "30s,"),
        ("failure-timeout", "P1D"),
    ] {
        assert!(!is_definite(pair), "{pair:?}");
    }
}

#[test]
fn what_only_pacemaker_misreads_is_definite_there() {
    let mut cib = with_meta("resource-stickiness", "infinity");
    let section = cib.crm_config_mut();
    let set = nvpair::block_mut(&mut cib, section, "cluster_property_set");
    nvpair::set(&mut cib, set, "dc-version", "2.1.5-a3f44794f94");
    assert!(all(&cib)[0].is_definite);
}

#[test]
fn a_renamed_owner_adds_nothing_but_a_second_one_does() {
    let cib = |ids: &[&str]| {
        let meta = "<meta_attributes><nvpair name='maintenance' value='ture'/></meta_attributes>";
        let resources =
            String::from_iter(ids.iter().map(|id| format!("<primitive id='{id}'>{meta}</primitive>")));
        Cib::parse(&format!("<cib><configuration><resources>{resources}</resources></configuration></cib>"))
            .unwrap()
    };
    assert_eq!(since(&cib(&["a"]), &cib(&["b"])), []);
    assert_eq!(Vec::from_iter(since(&cib(&["a"]), &cib(&["b", "a"])).into_iter().map(|it| it.owner)), ["b"]);
}

#[test]
fn only_the_switches_among_node_attributes_are_judged() {
    assert!(of_node_attribute("n1", "maintenance", "ture").is_some_and(|it| it.is_definite));
    assert_eq!(
        [("standby", "on"), ("site", "ture")].map(|(name, value)| of_node_attribute("n1", name, value)),
        [None, None]
    );
}

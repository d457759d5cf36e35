//! The encoding of state for a later process of this node, on disk or with the executor.
//!
//! That process may be of another version, so this is JSON, in which unknown fields are ignored. A new field has a
//! default, and no field changes its meaning. `testdata/kept/` has the state that earlier versions wrote.

use crate::format::tree::Tree;
use serde::{Serialize, de::DeserializeOwned};

pub fn write<T: Serialize>(value: &T) -> Vec<u8> {
    // This cannot fail: it writes plain data to memory, and all map keys are strings or numbers.
    let value: &dyn erased_serde::Serialize = value;
    serde_json::to_vec(value).unwrap_or_default()
}

pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    T::deserialize(serde_json::from_slice::<Tree>(bytes).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use crate::replica::config::{Configuration, Meta};
    use crate::testing::{SingleNode, action};
    use serde_json::{Map, Value, json};
    use std::path::{Path, PathBuf};

    fn file(version: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("testdata/kept/{version}.json"))
    }

    const RESOURCES: &str = "<crm_config/><nodes/><resources>\
        <primitive id='vip' class='ocf' provider='heartbeat' type='Dummy'/></resources><constraints/>";

    /// A node that runs a resource, and is just starting another.
    fn busy() -> SingleNode {
        let mut single = SingleNode::new(RESOURCES);
        single.run_transition(vec![action(1, "start", "vip", "ip=10.0.0.1")]);
        single.finish_last(0);
        single.run_transition(vec![
            action(2, "monitor 10000", "vip", "ip=10.0.0.1"),
            action(3, "start", "d", "state=x"),
        ]);
        let monitor = single.executing.remove(0);
        single.finish(monitor.id, crate::OpStatus::Done, 0);
        single
    }

    fn as_json(single: &SingleNode) -> Value {
        let text = |bytes: &Vec<u8>| {
            serde_json::from_slice(bytes).unwrap_or_else(|_| json!(String::from_utf8_lossy(bytes)))
        };
        let remembered: Map<String, Value> =
            single.remembered.iter().map(|(key, value)| (key.clone(), text(value))).collect();
        let meta = single.cluster().replica.committed().document(single.cluster().replica.persistent()).meta;
        json!({ "remembered": remembered, "meta": text(&meta) })
    }

    /// Run once for each version that is released: `RHAPSODY_RECORD=1 cargo test -p rhapsody-node kept`.
    #[test]
    fn state_of_this_version_is_recorded() {
        let path = file(env!("CARGO_PKG_VERSION"));
        if std::env::var_os("RHAPSODY_RECORD").is_some() {
            let text = serde_json::to_string_pretty(&as_json(&busy())).unwrap();
            std::fs::write(&path, text + "\n").unwrap();
        }
        assert!(path.exists(), "{} is missing: see above", path.display());
    }

    #[test]
    fn watchdog_records_of_c8ab2d3_are_read() {
        let meta: Meta =
            super::read(include_bytes!("../../../tests/fixtures/c8ab2d3/cib-meta.json")).unwrap();
        let armed = meta.persistent.watchdogs.values().filter_map(|record| record.armed.as_ref());
        assert_eq!(
            armed.map(|watchdog| (watchdog.slot.as_str(), watchdog.timeout_s)).collect::<Vec<_>>(),
            [("n1", 20), ("n2", 20)]
        );
    }

    #[test]
    fn state_of_earlier_versions_is_restored() {
        for entry in std::fs::read_dir(file("x").parent().unwrap()).unwrap() {
            let path = entry.unwrap().path();
            let kept: Value = serde_json::from_str(&std::fs::read_to_string(&path).unwrap()).unwrap();
            let meta = serde_json::to_vec(&kept["meta"]).unwrap();
            let read: Meta = super::read(&meta).unwrap_or_else(|| panic!("{}: meta", path.display()));
            assert_ne!(read, Meta::default());
            let document =
                crate::Document { xml: busy().node.configuration().to_xml(), meta, admin_epoch: 0, epoch: 1 };
            let (_, persistent) = Configuration::load(&document).unwrap();
            assert!(persistent.since.counter > 0 && persistent.holders.contains(&1), "{}", path.display());

            let mut before = busy();
            before.remembered = kept["remembered"]
                .as_object()
                .unwrap()
                .iter()
                .map(|(key, value)| {
                    let text = value.as_str().filter(|_| key.starts_with("attribute/"));
                    (key.clone(), text.map_or_else(|| serde_json::to_vec(value).unwrap(), |text| text.into()))
                })
                .collect();
            let running = before.executing[0].id;
            let after = before.crash(&[running]);
            let tended = after.node.tended();
            assert_eq!(tended["vip"].started_with.as_ref().unwrap()["ip"], "10.0.0.1", "{}", path.display());
            assert!(tended["d"].is_busy && tended["vip"].monitors.len() == 1, "{}", path.display());
            let history = after.history("vip_monitor_10000").expect("the history is restored");
            assert_eq!(history["rc-code"], "0");
            // The new process preserves every key of the earlier version, except those of jobs.
            let known: Vec<&String> = kept["remembered"].as_object().unwrap().keys().collect();
            for key in known.iter().filter(|key| !key.starts_with("job/")) {
                assert!(after.remembered.contains_key(*key), "{}: {key}", path.display());
            }
        }
    }
}

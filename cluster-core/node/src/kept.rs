//! The encoding of state for a later process of this node, on disk or with the executor.
//!
//! That process may be of another version, so this is JSON, in which unknown fields are ignored. A new field has a
//! default, and no field changes its meaning. `testdata/kept/` has the state that earlier versions wrote.

use crate::format::tree::Tree;
use serde::{Serialize, de::DeserializeOwned};

pub fn write<T: Serialize>(value: &T) -> Vec<u8> {
    let value: &dyn erased_serde::Serialize = value;
    // This cannot fail: it writes plain data to memory, and all map keys are strings or numbers.
    serde_json::to_vec(value).unwrap_or_default()
}

/// Decodes a value; `None` if the bytes are not one of this type.
pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    T::deserialize(serde_json::from_slice::<Tree>(bytes).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use crate::local::keys;
    use crate::replica::config::{Configuration, Meta};
    use crate::testing::{SingleNode, action};
    use crate::{Document, OpStatus};
    use serde_json::{Map, Value, json};
    use std::collections::BTreeMap;
    use std::path::{Path, PathBuf};

    fn recordings_directory() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/kept")
    }

    /// The file of each version, with its content.
    fn recordings() -> impl Iterator<Item = (PathBuf, Value)> {
        std::fs::read_dir(recordings_directory()).unwrap().map(|entry| {
            let path = entry.unwrap().path();
            let recording: Value = serde_json::from_str(&std::fs::read_to_string(&path).unwrap()).unwrap();
            (path, recording)
        })
    }

    const RESOURCES: &str = "<crm_config/><nodes/><resources>\
        <primitive id='vip' class='ocf' provider='heartbeat' type='Dummy'/></resources><constraints/>";

    /// A node that runs a resource, and is just starting another.
    fn busy_node() -> SingleNode {
        let mut single = SingleNode::new(RESOURCES);
        single.run_transition(vec![action(1, "start", "vip", "ip=10.0.0.1")]);
        single.finish_last(0);
        single.run_transition(vec![
            action(2, "monitor 10000", "vip", "ip=10.0.0.1"),
            action(3, "start", "d", "state=x"),
        ]);
        let monitor = single.executing.remove(0);
        single.finish(monitor.id, OpStatus::Done, 0);
        single
    }

    /// The node's saved state as JSON. Attributes are plain text, and become strings.
    fn record(single: &SingleNode) -> Value {
        let to_json = |bytes: &[u8]| -> Value {
            serde_json::from_slice(bytes).unwrap_or_else(|_| json!(String::from_utf8_lossy(bytes)))
        };
        let remembered: Map<String, Value> =
            single.remembered.iter().map(|(key, value)| (key.clone(), to_json(value))).collect();
        let meta = single.cluster().replica.committed().document(single.cluster().replica.persistent()).meta;
        json!({ "remembered": remembered, "meta": to_json(&meta) })
    }

    /// The executor's values in a recording.
    fn remembered_in(recording: &Value) -> BTreeMap<String, Vec<u8>> {
        let to_bytes = |key: &str, value: &Value| match value.as_str() {
            Some(text) if key.starts_with(keys::ATTRIBUTE_PREFIX) => text.as_bytes().to_vec(),
            _ => serde_json::to_vec(value).unwrap(),
        };
        let values = recording["remembered"].as_object().unwrap();
        values.iter().map(|(key, value)| (key.clone(), to_bytes(key, value))).collect()
    }

    /// Run once for each version that is released: `RHAPSODY_RECORD=1 tests/tools/cargo-with-clippy test --lib kept::`.
    #[test]
    fn state_of_this_version_is_recorded() {
        let path = recordings_directory().join(concat!(env!("CARGO_PKG_VERSION"), ".json"));
        if std::env::var_os("RHAPSODY_RECORD").is_some() {
            let text = serde_json::to_string_pretty(&record(&busy_node())).unwrap();
            std::fs::write(&path, text + "\n").unwrap();
        }
        assert!(path.exists(), "{} is missing: see above", path.display());
    }

    #[test]
    fn watchdog_records_of_each_release_are_read() {
        for stored in [
            &include_bytes!("../../../tests/fixtures/c8ab2d3/cib-meta.json")[..],
            include_bytes!("../../../tests/fixtures/0.3.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.4.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.5.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.6.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.7.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.8.0-witness/cib-meta.json"),
            include_bytes!("../../../tests/fixtures/0.9.0-witness/cib-meta.json"),
        ] {
            let meta: Meta = super::read(stored).unwrap();
            let armed = meta.persistent.watchdogs.values().filter_map(|record| record.armed.as_ref());
            assert_eq!(
                armed.map(|watchdog| (watchdog.slot.as_str(), watchdog.timeout_s)).collect::<Vec<_>>(),
                [("n1", 20), ("n2", 20)]
            );
        }
    }

    #[test]
    fn the_metadata_on_disk_of_earlier_versions_is_loaded() {
        for (path, recording) in recordings() {
            let meta = serde_json::to_vec(&recording["meta"]).unwrap();
            let decoded: Meta = super::read(&meta).unwrap_or_else(|| panic!("{path:?}: meta"));
            assert_ne!(decoded, Meta::default());
            let xml = busy_node().node.configuration().to_xml();
            let document = Document { xml, meta, admin_epoch: 0, epoch: 1 };
            let (_, persistent) = Configuration::load(&document).unwrap();
            assert!(persistent.since.counter > 0 && persistent.holders.contains(&1), "{path:?}");
        }
    }

    #[test]
    fn the_operations_of_earlier_versions_are_restored() {
        for (path, recording) in recordings() {
            let mut before = busy_node();
            before.remembered = remembered_in(&recording);
            let running = before.executing[0].id;
            let after = before.crash(&[running]);
            let tended = after.node.tended();
            assert_eq!(tended["vip"].started_with.as_ref().unwrap()["ip"], "10.0.0.1", "{path:?}");
            assert!(tended["d"].is_busy && tended["vip"].monitors.len() == 1, "{path:?}");
            let history = after.history("vip_monitor_10000").expect("the history is restored");
            assert_eq!(history["rc-code"], "0");
            // The new process preserves every key of the earlier version, except those of jobs.
            for key in remembered_in(&recording).keys().filter(|key| !key.starts_with(keys::JOB_PREFIX)) {
                assert!(after.remembered.contains_key(key), "{path:?}: {key}");
            }
        }
    }
}

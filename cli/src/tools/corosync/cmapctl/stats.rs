//! The `stats` map of `corosync-cmapctl`, limited to the link statistics that the core measures.

use super::{Entry, Map, Type};
use crate::tools::corosync::links::links_of;
use rhapsody_reports::core::Member;
use serde_json::Value;

/// The last component of each latency key, and the field of the core's statistics that has its value.
const LATENCY_KEYS: [(&str, &str); 4] = [
    ("latency_ave", "average_us"),
    ("latency_max", "max_us"),
    ("latency_min", "min_us"),
    ("latency_samples", "samples"),
];

/// Converts the core's statistics to the keys of each link. A latency that has not been measured is 0.
pub(super) fn map(members: &[Member], statistics: &Value) -> Map {
    let mut map = Map::new();
    for member in members {
        for (number, link) in links_of(member) {
            let prefix = format!("stats.knet.node{}.link{number}", member.id);
            map.insert(format!("{prefix}.enabled"), Entry::new(Type::U8, 1));
            map.insert(format!("{prefix}.connected"), Entry::new(Type::U8, u8::from(link.is_up)));
            let latency = &statistics["links"]["peers"][&member.name]["latency"][usize::from(number)];
            for (key, field) in LATENCY_KEYS {
                let value = latency[field].as_u64().unwrap_or(0);
                map.insert(format!("{prefix}.{key}"), Entry::new(Type::U32, value));
            }
        }
    }
    map
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn links_have_their_configured_numbers() {
        let member = json!({"id": 2, "name": "n2", "addresses": ["a", "b"], "online": true, "incarnation": 1,
            "links": [false, true], "link_numbers": [0, 2]});
        let statistics = json!({"links": {"peers": {"n2": {"latency": [null, null, {"average_us": 140}]}}}});
        let map = super::map(&[serde_json::from_value(member).unwrap()], &statistics);
        let value = |key: &str| map[&format!("stats.knet.node2.{key}")].value.clone();
        assert_eq!(value("link0.connected"), "0");
        assert_eq!(value("link0.latency_samples"), "0");
        assert_eq!(value("link2.connected"), "1");
        assert_eq!(value("link2.latency_ave"), "140");
    }
}

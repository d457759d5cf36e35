//! The `stats` map of `corosync-cmapctl`, limited to the link statistics that the core measures.

use super::cfgtool::links_of;
use super::cmapctl::Map;
use rhapsody_api::core::Member;
use serde_json::Value;

/// Corosync's key, and the field of the core's statistics.
const LATENCY: [(&str, &str); 4] = [
    ("latency_ave", "average_us"),
    ("latency_max", "max_us"),
    ("latency_min", "min_us"),
    ("latency_samples", "samples"),
];

pub fn map(members: &[Member], statistics: &Value) -> Map {
    let mut map = Map::new();
    for member in members {
        for (link, (_, up)) in links_of(member) {
            let mut set = |name: &str, kind, value: u64| {
                map.insert(
                    format!("stats.knet.node{}.link{link}.{name}", member.id),
                    (kind, value.to_string()),
                );
            };
            set("enabled", "u8", 1);
            set("connected", "u8", up.into());
            let latency = &statistics["links"]["peers"][&member.name]["latency"][usize::from(link)];
            for (key, field) in LATENCY {
                set(key, "u32", latency[field].as_u64().unwrap_or(0));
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
        let keys = ["link0.connected", "link0.latency_samples", "link2.connected", "link2.latency_ave"];
        assert_eq!(keys.map(|key| &map[&format!("stats.knet.node2.{key}")].1), ["0", "0", "1", "140"]);
    }
}

//! The format in which nodes send each other the results of probes and comparisons.

use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_reports::readiness::WordedProblem;
use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};

/// Words stand in place of each condition, and the field `sources` maps the words to the conditions.
#[derive(Clone)]
pub struct Worded<T>(pub T);

/// The places of the conditions in a node's evidence, in the results of a round, and in a comparison.
const CONDITIONS: [&str; 6] = [
    "findings/*",
    "resources/*",
    "nodes/*/findings/*",
    "nodes/*/resources/*",
    "standings/*/*/Err",
    "run/ended",
];

/// Calls `visit` for each value at the path, in which `*` stands for all entries.
fn visit_all(value: &mut Value, path: &str, visit: &mut dyn FnMut(&mut Value)) {
    let (step, rest) = path.split_once('/').unwrap_or((path, ""));
    match (step, value) {
        ("", value) => visit(value),
        ("*", Value::Array(all)) => all.iter_mut().for_each(|it| visit_all(it, rest, visit)),
        ("*", Value::Object(all)) => all.values_mut().for_each(|it| visit_all(it, rest, visit)),
        (_, value) => value.get_mut(step).into_iter().for_each(|it| visit_all(it, rest, visit)),
    }
}

/// The key in `sources` of a doubt, a finding or a resource's problem.
fn source_key(worded: &Value) -> String {
    let fields: &[&str] = if worded.get("id").is_some() { &["id", "text"] } else { &["text", "fix"] };
    let words = fields.iter().filter_map(|name| worded[name].as_str()).chain(worded.as_str());
    Vec::from_iter(words).join(" ")
}

impl<T: Serialize> Serialize for Worded<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut value, mut sources) = (serde_json::to_value(&self.0).map_err(S::Error::custom)?, Map::new());
        for path in CONDITIONS {
            visit_all(&mut value, path, &mut |place| {
                let source = place.get("reason").unwrap_or(place).clone();
                // A failed validation has no condition.
                let Ok(condition) = <Condition as Deserialize>::deserialize(&source) else { return };
                let (finding, text) = (condition.to_finding(), condition.sentence());
                *place = match place["kind"].as_str() {
                    Some("missing") => {
                        json!(WordedProblem::Missing { text, fix: finding.fix.unwrap_or_default() })
                    }
                    Some(_) => json!(WordedProblem::Unknown { text }),
                    None if path.ends_with('*') => json!(finding),
                    None => json!(text),
                };
                sources.insert(source_key(place), source);
            });
        }
        value["sources"] = Value::Object(sources);
        value.serialize(serializer)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Worded<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut value = Value::deserialize(deserializer)?;
        let sources = value.get_mut("sources").map(Value::take).unwrap_or_default();
        for path in CONDITIONS {
            visit_all(&mut value, path, &mut |place| {
                let key = source_key(place);
                // Words without a source must not make the whole result unreadable.
                let source = sources.get(&key).cloned().unwrap_or_else(|| json!(Kind::Assumed.says(key)));
                match place.get("kind") {
                    Some(_) => place["reason"] = source,
                    None => *place = source,
                }
            });
        }
        serde_json::from_value(value).map(Worded).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detectors::probes::Results;
    use rhapsody_inspect::spares::compare::Comparison;
    use rhapsody_inspect::spares::runs::Proof;
    use rhapsody_readiness::{NodeEvidence, ResourceProblem};
    use rhapsody_reports::conditions::Advice;

    #[test]
    fn conditions_travel_as_words_with_their_sources() {
        let doubt = Kind::SeeFinding.says("see it").sequel(Advice::check_again());
        let mut probed = NodeEvidence::default();
        probed.findings.push(Kind::AddressTwice.says("twice").of("vip").on("n2"));
        probed.add_obstacle("a", Kind::SpareLacks.says("no file").fix("copy it"));
        probed.resources.insert("b".to_owned(), ResourceProblem::Unknown { reason: doubt.clone() });
        probed.resources.insert("c".to_owned(), ResourceProblem::Invalid { rc: 2, text: "bad".to_owned() });
        let mut results = Results::default();
        results.evidence.nodes.insert("n2".to_owned(), probed);
        results.standings.insert("n2".to_owned(), [("a".to_owned(), Err(doubt.clone()))].into());

        let sent = json!(Worded(&results));
        let (resources, sentence) = (&sent["nodes"]["n2"]["resources"], json!(doubt.sentence()));
        assert_eq!(resources["a"], json!({"kind": "missing", "text": "no file", "fix": "copy it"}));
        assert_eq!([&resources["b"]["text"], &sent["standings"]["n2"]["a"]["Err"]], [&sentence; 2]);
        for key in ["no file copy it", "address-twice@vip@n2 twice", &doubt.sentence()] {
            assert!(sent["sources"][key].is_object(), "{key}");
        }
        let Worded(read): Worded<Results> = serde_json::from_value(sent).unwrap();
        assert_eq!((read.evidence, read.standings), (results.evidence, results.standings));
    }

    #[test]
    fn a_sentence_without_a_source_is_an_assumption() {
        let Worded(read): Worded<Comparison> =
            serde_json::from_value(json!({"run": {"ended": "gone"}})).unwrap();
        assert_eq!(read.proof, Some(Proof::Ended(Kind::Assumed.says("gone").into())));
        assert_eq!(json!(Worded(read))["run"], json!({"ended": "gone"}));
    }
}

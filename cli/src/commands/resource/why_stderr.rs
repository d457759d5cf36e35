//! The part of `resource why` that shows what the resource's agent wrote to stderr when it failed.

use rhapsody_cib::Cib;
use rhapsody_status::AgentStderr;
use serde_json::{Value, json};

/// The failures of a resource or clone instance, on one node or on all.
fn failures(cib: &Cib, id: &str, node: Option<&String>) -> Vec<AgentStderr> {
    // Instances of an anonymous clone share one history, which has no number.
    let primitive = id.split_once(':').map_or(id, |(primitive, _)| primitive);
    let mut all = AgentStderr::all(cib);
    all.retain(|it| {
        [id, primitive].contains(&it.resource.as_str()) && node.is_none_or(|node| *node == it.node)
    });
    all
}

pub fn lines(cib: &Cib, id: &str, node: Option<&String>) -> Vec<String> {
    let mut lines = Vec::new();
    for failure in failures(cib, id, node) {
        lines.push(format!("  stderr of the failed {} on {}:", failure.operation, failure.node));
        lines.extend(failure.lines.iter().map(|line| format!("      {line}")));
    }
    lines
}

/// Adds `agent_stderr` to each explanation whose resource has any.
pub fn with_json(mut explanations: Value, cib: &Cib, node: Option<&String>) -> Value {
    for one in explanations.as_array_mut().into_iter().flatten() {
        let failures = failures(cib, one["id"].as_str().unwrap_or_default(), node);
        if !failures.is_empty() {
            one["agent_stderr"] = json!(failures);
        }
    }
    explanations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stderr_is_shown_for_its_resource_and_node() {
        let op = "operation='start' on_node='n1' rhapsody-stderr='one&#10;two'";
        let cib = Cib::parse(&format!(
            "<cib><configuration/><status><lrm_resource id='a'><lrm_rsc_op id='a_last_0' {op}/>\
             <lrm_rsc_op id='a_last_failure_0' {op}/></lrm_resource></status></cib>"
        ))
        .unwrap();
        assert_eq!(
            lines(&cib, "a:0", None),
            ["  stderr of the failed start on n1:", "      one", "      two"]
        );
        assert!(lines(&cib, "b", None).is_empty() && lines(&cib, "a", Some(&"n2".to_owned())).is_empty());
        let value = with_json(json!([{"id": "a"}, {"id": "b"}]), &cib, None);
        assert_eq!(
            (&value[0]["agent_stderr"][0]["lines"], &value[1]),
            (&json!(["one", "two"]), &json!({"id": "b"}))
        );
    }
}

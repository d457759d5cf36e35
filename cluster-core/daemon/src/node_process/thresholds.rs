//! Marks attribute events whose value has crossed a threshold. The thresholds need no configuration of their own:
//! they come from the location rules with negative scores, such as `rule -inf: default_ping_set lt 100`.

use rhapsody_cib::{Cib, Document, Element, RuleContext, Values, constraints, rules};
use rhapsody_protocol::{Event, EventData};

/// Gives the event of an attribute the field `threshold`, if its value is beyond one.
pub fn annotate(event: &mut Event, cib: &Cib) {
    if let EventData::Attribute { node, name, value: Some(value), .. } = event.data()
        && let threshold @ Some(_) = crossed_threshold(cib, &name, &value)
    {
        event.set_data(EventData::Attribute { node, name, value: Some(value), threshold });
    }
}

/// The text of the first expression in a rule with a negative score that this value satisfies.
fn crossed_threshold(cib: &Cib, name: &str, value: &str) -> Option<String> {
    let expression = negative_rules(cib)
        .flat_map(|rule| cib.descendants(rule))
        .filter(|element| cib.attr(*element, "attribute") == Some(name) && cib.has_attr(*element, "value"))
        .find(|expression| is_satisfied(cib, *expression, name, value))?;
    Some(format!("{name} {} {}", cib.attr(expression, "operation")?, cib.attr(expression, "value")?))
}

/// The rules of location constraints that have a negative score.
fn negative_rules(cib: &Cib) -> impl Iterator<Item = Element> {
    constraints::locations(cib)
        .flat_map(|location| location.rules())
        .filter_map(move |rule| rules::referenced(cib, rule))
        .filter(move |rule| cib.attr(*rule, "score").is_some_and(|score| score.starts_with('-')))
}

/// Evaluates one expression alone, because the rest of its rule concerns other attributes.
fn is_satisfied(cib: &Cib, expression: Element, name: &str, value: &str) -> bool {
    let mut rule = Document::new("rule");
    let copy = rule.append(rule.root(), "expression");
    for (xml_name, xml_value) in cib.attrs(expression) {
        rule.set_attr(copy, xml_name, xml_value);
    }
    let node_attributes = Values::from_iter([(name.into(), value.into())]);
    rules::evaluate(
        &rule,
        rule.root(),
        &RuleContext { node: Some(&node_attributes), ..RuleContext::default() },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration><constraints>
        <rsc_location id="l" rsc="web">
          <rule id="a" score="50"><expression id="b" attribute="ping" operation="gte" value="100"/></rule>
          <rule id="c" score="-INFINITY" boolean-op="or">
            <expression id="d" attribute="disk" operation="not_defined"/>
            <expression id="e" attribute="ping" operation="lt" value="100"/>
          </rule>
        </rsc_location>
        </constraints></configuration><status/></cib>"#;

    #[test]
    fn only_rules_with_negative_scores_define_thresholds() {
        let cib = Cib::parse(CIB).unwrap();
        assert_eq!(crossed_threshold(&cib, "ping", "20").as_deref(), Some("ping lt 100"));
        assert_eq!(crossed_threshold(&cib, "ping", "100"), None, "the rule has a positive score");
        assert_eq!(crossed_threshold(&cib, "disk", "0"), None, "the expression has no value");
    }
}

//! Reports whether a rule is in effect, not yet in effect, or expired.

use rhapsody_cib::RuleContext;
use rhapsody_cib::rules::{Effect, effect};
use rhapsody_xml::{Document, Element};

/// The state of a rule at the time `now`, in seconds since 1970, as pcs's API names it. It is `UNKNOWN` if the rule
/// cannot be evaluated.
pub fn in_effect(doc: &Document, rule: Element, now: i64) -> &'static str {
    match effect(doc, rule, &RuleContext::at(now)) {
        Ok(Effect::InEffect | Effect::Satisfied) => "IN_EFFECT",
        Ok(Effect::NotYet) => "NOT_YET_IN_EFFECT",
        Ok(Effect::Expired) => "EXPIRED",
        Err(_) => "UNKNOWN",
    }
}

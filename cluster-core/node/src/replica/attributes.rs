//! Dampened and private node attributes.
//!
//! A value that has not reached the CIB is replicated in a second attribute, whose name has the prefix [`DAMPENED`]. A
//! private attribute is one whose delay is [`PRIVATE`], and so never ends.

use super::status::NodeState;
use rhapsody_protocol::PRIVATE;

/// The prefix of a dampened attribute. The value is the delay in milliseconds, then `=VALUE` unless it is a deletion.
pub(crate) const DAMPENED: &str = "#held-";

/// Splits the value of a dampened attribute into the delay in milliseconds and the pending value. A malformed delay,
/// which [`encode_dampened`] never writes, counts as 0.
pub(crate) fn parse_dampened(encoded: &str) -> (u64, Option<&str>) {
    let (delay, value) =
        encoded.split_once('=').map_or((encoded, None), |(delay, value)| (delay, Some(value)));
    (delay.parse().unwrap_or(0), value)
}

/// The inverse of [`parse_dampened`].
fn encode_dampened(delay_ms: u64, value: Option<&str>) -> String {
    match value {
        Some(value) => format!("{delay_ms}={value}"),
        None => delay_ms.to_string(),
    }
}

impl NodeState {
    /// The delay in milliseconds and the pending value, if a change of this attribute has not reached the CIB.
    pub(crate) fn dampened(&self, name: &str) -> Option<(u64, Option<&str>)> {
        self.attributes.get(&format!("{DAMPENED}{name}")).map(|encoded| parse_dampened(encoded))
    }

    /// The value that was set last, even if it has not reached the CIB.
    pub(crate) fn latest(&self, name: &str) -> Option<&str> {
        self.dampened(name).map_or(self.attributes.get(name).map(String::as_str), |(_, value)| value)
    }

    /// Computes the updates that set the attribute `name` with this delay, without applying them. They concern the
    /// attribute itself and its [`DAMPENED`] companion, and omit whichever has the right value already. `None` is a
    /// deletion.
    pub(crate) fn updates_to_set(
        &self,
        name: &str,
        value: Option<&str>,
        delay_ms: u64,
    ) -> Vec<(String, Option<String>)> {
        let current = self.attributes.get(name).map(String::as_str);
        // A private attribute stays private until it is deleted, and that takes effect at once.
        let is_private =
            delay_ms == PRIVATE || self.dampened(name).is_some_and(|(delay, _)| delay == PRIVATE);
        let (in_cib, dampened) = if is_private && value.is_some() {
            (current, Some(encode_dampened(PRIVATE, value)))
        } else if is_private || delay_ms == 0 || value == current {
            (value, None)
        } else {
            (current, Some(encode_dampened(delay_ms, value)))
        };
        let updates = [(name.to_owned(), in_cib.map(str::to_owned)), (format!("{DAMPENED}{name}"), dampened)];
        updates.into_iter().filter(|(name, value)| self.attributes.get(name) != value.as_ref()).collect()
    }
}

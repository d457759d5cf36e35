//! Values of attributes that the CIB gets later (`attrd_updater --delay`) or never (`--private`).
//!
//! Such a value is a hidden attribute of its node, so that all members know it and the next coordinator finds it.
//! As with Pacemaker the time begins anew with each change, and then the values of all nodes are written together:
//! what all nodes notice within that time moves nothing from one to the other.

use crate::Node;
use crate::replica::entry::Entry;
use crate::replica::status::Part;
use rhapsody_protocol::PRIVATE;

/// With the name of an attribute. The value is the delay in milliseconds, then `=` and the value unless it is deleted.
pub(crate) const HELD: &str = "#held-";

fn read(held: &str) -> (u64, Option<&str>) {
    let (delay, value) = held.split_once('=').map_or((held, None), |(delay, value)| (delay, Some(value)));
    (delay.parse().unwrap_or(0), value)
}

impl Part {
    fn held(&self, name: &str) -> Option<(u64, Option<&str>)> {
        self.attributes.get(&format!("{HELD}{name}")).map(|held| read(held))
    }

    /// The value that was set last, be it in the CIB or not.
    pub(crate) fn latest(&self, name: &str) -> Option<&str> {
        self.held(name).map_or(self.attributes.get(name).map(String::as_str), |(_, value)| value)
    }

    /// The attributes that change when one is set with this delay.
    pub(crate) fn changes(
        &self,
        name: &str,
        value: Option<&str>,
        delay_ms: u64,
    ) -> Vec<(String, Option<String>)> {
        let written = self.attributes.get(name).map(String::as_str);
        let is_private = delay_ms == PRIVATE || self.held(name).is_some_and(|(delay, _)| delay == PRIVATE);
        let (now, later) = match value {
            Some(value) if is_private => (written, Some(format!("{PRIVATE}={value}"))),
            _ if is_private || delay_ms == 0 || value == written => (value, None),
            Some(value) => (written, Some(format!("{delay_ms}={value}"))),
            None => (written, Some(delay_ms.to_string())),
        };
        let both = [(name.to_owned(), now.map(str::to_owned)), (format!("{HELD}{name}"), later)];
        both.into_iter().filter(|(name, value)| self.attributes.get(name) != value.as_ref()).collect()
    }
}

impl Node {
    /// A value is held back from now on.
    pub(super) fn dampen(&mut self, name: &str, held: &str) {
        let (delay_ms, now) = (read(held).0, self.now.mono_ms);
        if let Some(dc) = self.dc.as_mut().filter(|_| delay_ms != PRIVATE) {
            dc.dampened.insert(name.to_owned(), now.saturating_add(delay_ms));
        }
    }

    /// A view begins: the time of values that this coordinator has not heard of begins now.
    pub(super) fn dampen_the_unknown(&mut self) {
        let all = self.replica.status.parts.values().flat_map(|part| &part.attributes);
        let held = all.filter_map(|(name, held)| Some((name.strip_prefix(HELD)?.to_owned(), held.clone())));
        let is_new =
            |(name, _): &(String, String)| self.dc.as_ref().is_some_and(|dc| !dc.dampened.contains_key(name));
        for (name, held) in held.filter(is_new).collect::<Vec<_>>() {
            self.dampen(&name, &held);
        }
    }

    pub(super) fn tick_dampening(&mut self) {
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return };
        let mut entries = Vec::new();
        let due: Vec<String> =
            dc.dampened.iter().filter(|(_, at)| now >= **at).map(|(name, _)| name.clone()).collect();
        for name in due {
            dc.dampened.remove(&name);
            for (node, part) in &self.replica.status.parts {
                let Some((_, value)) = part.held(&name).filter(|(delay, _)| *delay != PRIVATE) else {
                    continue;
                };
                let changes = part.changes(&name, value, 0).into_iter();
                entries.extend(changes.map(|(name, value)| Entry::Attribute { node: *node, name, value }));
            }
        }
        entries.into_iter().for_each(|entry| self.order(entry));
    }
}

#[cfg(test)]
mod tests {
    use super::PRIVATE;
    use crate::Input;
    use crate::testing::One;
    use rhapsody_protocol::{Request, Response};

    fn set(one: &mut One, value: Option<&str>, dampen_ms: Option<u64>) {
        let (name, value) = ("pingd".to_owned(), value.map(str::to_owned));
        one.give(Input::Request {
            id: 1,
            request: Request::SetAttribute { node: None, name, value, dampen_ms },
        });
    }

    /// What the CIB has, and what `attrd_updater --query` says.
    fn known(one: &mut One) -> String {
        let cib = one.node.cib();
        let pairs =
            cib.descendants(cib.root()).filter(|e| cib.attr(*e, "name").is_some_and(|n| n.contains("pingd")));
        let written: String = pairs.filter_map(|e| cib.attr(e, "value")).collect();
        one.give(Input::Request {
            id: 2,
            request: Request::GetAttribute { name: "pingd".to_owned(), node: None },
        });
        let Some(Response::Attributes { values }) = one.replies.pop() else { panic!("no answer") };
        format!("{written}/{}", values.into_iter().filter_map(|v| v.value).collect::<String>())
    }

    #[test]
    fn a_value_that_does_not_last_never_gets_into_the_cib() {
        let mut one = One::new("");
        set(&mut one, Some("1"), None);
        one.asked = None;
        set(&mut one, Some("0"), Some(5000));
        one.pass(4000);
        assert_eq!(known(&mut one), "1/0");
        set(&mut one, Some("1"), Some(5000));
        one.pass(6000);
        assert_eq!(known(&mut one), "1/1");
        assert!(one.asked.is_none(), "nothing is planned");
    }

    #[test]
    fn one_that_lasts_does_also_after_a_crash() {
        let mut one = One::new("");
        for value in [Some("0"), None] {
            set(&mut one, value, Some(5000));
            one = one.crash(&[]);
            one.pass(3000);
            // The same again does not begin the time anew.
            set(&mut one, value, Some(5000));
            assert_eq!(known(&mut one), if value.is_some() { "/0" } else { "0/" });
            one.pass(2000);
            assert_eq!(known(&mut one), if value.is_some() { "0/0" } else { "/" });
        }
    }

    #[test]
    fn a_private_one_stays_out_of_it() {
        let mut one = One::new("");
        set(&mut one, Some("1"), Some(PRIVATE));
        set(&mut one, Some("2"), None);
        one.pass(60_000);
        assert_eq!(known(&mut one), "/2");
        set(&mut one, None, None);
        assert_eq!(known(&mut one), "/");
    }
}

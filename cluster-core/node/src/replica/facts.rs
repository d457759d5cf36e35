//! A node's histories and attributes, and their delta encoding.
//!
//! The status of a large cluster is megabytes long, and every member brings it into every view. Each version has a mark
//! that is equal on all nodes that hold it. A receiver that has the version is sent only the mark, and one that has the
//! previous version only the difference.

use super::shared::Shared;
use super::status::{History, NodeState};
use crate::membership::view::ViewId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

/// When a state came to be: a view, and the number of an entry or, counted from the end, of a node.
pub type Mark = (ViewId, u64);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Facts {
    /// `None`: changed locally, so no other node has this version.
    pub mark: Option<Mark>,
    /// If set, this is a difference to that version, and `gone` lists the removed resources.
    base: Option<Mark>,
    gone: Vec<String>,
    pub resources: BTreeMap<String, Shared<History>>,
    pub attributes: BTreeMap<String, String>,
    /// The same as a difference, for those who have the state before.
    #[serde(skip)]
    short: Option<Shared<Facts>>,
}

/// The empty state has the same mark on all nodes.
impl Default for Facts {
    fn default() -> Self {
        Facts {
            mark: Some(Mark::default()),
            base: None,
            gone: Vec::new(),
            resources: BTreeMap::new(),
            attributes: BTreeMap::new(),
            short: None,
        }
    }
}

impl PartialEq for Facts {
    fn eq(&self, other: &Self) -> bool {
        self.resources == other.resources && self.attributes == other.attributes
    }
}

impl Eq for Facts {}

impl Shared<Facts> {
    /// These facts with this mark, as what has become of `before`.
    pub fn after(&self, before: &Shared<Facts>, mark: Mark) -> Shared<Facts> {
        let differs =
            |(id, history): &(&String, &Shared<History>)| before.resources.get(*id) != Some(*history);
        let resources = self.resources.iter().filter(differs).map(|(id, h)| (id.clone(), h.clone()));
        let short = before.mark.map(|base| Facts {
            mark: Some(mark),
            base: Some(base),
            gone: before.resources.keys().filter(|id| !self.resources.contains_key(*id)).cloned().collect(),
            resources: resources.collect(),
            attributes: self.attributes.clone(),
            short: None,
        });
        Facts { mark: Some(mark), short: short.map(Shared::from), ..Facts::clone(self) }.into()
    }

    /// Whether no difference is available.
    pub fn is_whole_only(&self) -> bool {
        self.short.is_none()
    }

    /// Nothing but the mark.
    pub fn named(&self) -> Shared<Facts> {
        Facts { mark: self.mark, base: self.mark, ..Facts::default() }.into()
    }

    /// The shortest encoding for a receiver that has this mark.
    pub fn told_to(&self, has: Option<Mark>) -> Shared<Facts> {
        match &self.short {
            _ if has.is_some() && has == self.mark => self.named(),
            Some(short) if has.is_some() && has == short.base => short.clone(),
            _ => self.clone(),
        }
    }

    /// Decodes against the local copy. `None`: that is not the base.
    pub fn heard(&self, mine: Option<&Shared<Facts>>) -> Option<Shared<Facts>> {
        let Some(base) = self.base else { return Some(self.clone()) };
        let mine = mine.filter(|mine| mine.mark == Some(base) && mine.base.is_none())?;
        if self.mark == Some(base) {
            return Some(mine.clone());
        }
        let mut resources = mine.resources.clone();
        resources.retain(|id, _| !self.gone.contains(id));
        resources.extend(self.resources.iter().map(|(id, history)| (id.clone(), history.clone())));
        let short = Some(self.clone());
        let attributes = self.attributes.clone();
        Some(Facts { mark: self.mark, resources, attributes, short, ..Facts::default() }.into())
    }
}

impl Deref for NodeState {
    type Target = Facts;

    fn deref(&self) -> &Facts {
        &self.facts
    }
}

/// A direct change clears the mark.
impl DerefMut for NodeState {
    fn deref_mut(&mut self) -> &mut Facts {
        let facts = &mut *self.facts;
        facts.mark = None;
        facts.short = None;
        facts
    }
}

impl NodeState {
    /// A change that all members make here.
    pub fn change(&mut self, at: Mark, change: impl FnOnce(&mut NodeState)) {
        let was_common = self.facts.mark.is_some();
        change(self);
        self.touched = at;
        if was_common && self.facts.mark.is_none() {
            self.facts.mark = Some(at);
        }
    }

    /// Gives a state that only this node has its own mark.
    pub fn seal(&mut self, mark: Mark) {
        if self.facts.mark.is_none() {
            self.facts.mark = Some(mark);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_transition::ActionResource;

    fn mark(number: u64) -> Mark {
        (ViewId { counter: 7, proposer: 1 }, number)
    }

    fn state(resources: &[&str], at: Mark) -> NodeState {
        let mut state = NodeState::default();
        state.change(at, |state| {
            for id in resources {
                let agent = ActionResource {
                    id: (*id).to_owned(),
                    long_id: None,
                    class: "ocf".into(),
                    provider: None,
                    agent: "Dummy".into(),
                };
                state.resources.insert((*id).to_owned(), History::of(&agent).into());
            }
        });
        state
    }

    #[test]
    fn previous_version_gets_a_difference() {
        let before = state(&["a", "b", "c"], mark(1));
        let now = state(&["b", "c", "d"], mark(2)).facts.after(&before.facts, mark(2));
        let told = now.told_to(Some(mark(1)));
        assert_eq!((told.resources.len(), told.resources.contains_key("d")), (1, true));
        assert_eq!(told.gone, ["a"]);
        let heard = told.heard(Some(&before.facts)).unwrap();
        assert!(heard == now && heard.mark == now.mark);
        // Told on, it is as short.
        assert_eq!(heard.told_to(Some(mark(1))).resources.len(), 1);
        assert!(told.heard(Some(&state(&["a"], mark(5)).facts)).is_none());
        assert!(told.heard(None).is_none());
    }

    #[test]
    fn current_version_gets_only_the_mark() {
        let now = state(&["a", "b"], mark(1)).facts;
        let told = now.told_to(Some(mark(1)));
        assert!(told.resources.is_empty());
        assert_eq!(told.heard(Some(&now)).unwrap(), now);
        assert_eq!(now.told_to(Some(mark(3))).resources.len(), 2);
    }

    #[test]
    fn local_change_clears_the_mark() {
        let mut state = state(&["a"], mark(1));
        state.attributes.clear();
        assert_eq!(state.mark, None);
        // Others who make the next change with all members have not made the one before.
        state.change(mark(2), |state| state.forget("a", None));
        assert_eq!(state.mark, None);
        state.seal(mark(9));
        assert_eq!(state.mark, Some(mark(9)));
    }
}

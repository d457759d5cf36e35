//! Chooses the topics of a run. Most of them are from one theme, because their faults meet in the same code.

use super::traps::{Action, DEVICE_CALL, FLUSH, INSTALL, INTENT, LOCAL_STOP, PREPARE};
use crate::plan::Plan;
use crate::rng::Rng;
use crate::tally::Fault::{self, *};
use crate::topics::{self, Topic};

/// Topics and faults that belong together. An entry that is listed twice is twice as likely, and a topic can then be
/// applied twice.
pub(super) struct Theme {
    /// A run has the first, and about half of the others.
    topics: &'static [&'static str],
    /// The share of its runs that have groups and clones.
    collections_percent: u64,
    pub kinds: &'static [Fault],
    /// What its traps wait for, and what they do.
    pub events: &'static [&'static str],
    pub actions: &'static [Action],
    /// Whether a run with this cluster can show much about the theme.
    pub suits: fn(&Plan) -> bool,
}

const OPERATIONS: Theme = Theme {
    topics: &[
        "slow agents",
        "cleanups",
        "parameters",
        "parameters",
        "parameters",
        "migration",
        "resources",
        "broken agents",
    ],
    collections_percent: 100,
    kinds: &[Partition, Partition, OneWayCut, LinkCut, NodeCrash, ProcessPause, AgentHung],
    events: &[FLUSH, FLUSH, INTENT, INTENT, LOCAL_STOP],
    actions: &[
        Action::FinishAgents,
        Action::FinishAgents,
        Action::NewView,
        Action::NewView,
        Action::Isolate,
        Action::Heal,
        Action::Refresh,
    ],
    suits: |plan| plan.nodes > 2,
};
const STORAGE: Theme = Theme {
    topics: &["records", "records", "records"],
    collections_percent: 20,
    kinds: &[PowerCutAll, MachineCrash, MachineCrash, Partition, LinkCut],
    events: &[INSTALL, INSTALL, INSTALL, PREPARE],
    actions: &[
        Action::Record,
        Action::Record,
        Action::Record,
        Action::StallAllDisks,
        Action::StallAllDisks,
        Action::Change,
        Action::Isolate,
    ],
    suits: |plan| plan.nodes > 2 && !plan.ignores_quorum(),
};
const QUORUM: Theme = Theme {
    topics: &["votes", "ties", "impatience", "nodes", "leaving", "upgrades", "consensus"],
    collections_percent: 50,
    kinds: &[Partition, OneWayCut, OneWayCut, LinkCut, Loss, Pause, OrderlyLeave, MachineCrash],
    events: &[FLUSH, INSTALL, INTENT],
    actions: &[
        Action::Basic(OneWayCut),
        Action::Basic(LinkCut),
        Action::Basic(OrderlyLeave),
        Action::Detach,
        Action::Delay(250),
        Action::Heal,
    ],
    suits: |plan| plan.nodes > 2,
};
const WITNESS: Theme = Theme {
    topics: &["witness", "records"],
    collections_percent: 30,
    kinds: &[Partition, Partition, LinkCut, Pause, MachineCrash],
    events: &[INSTALL, INSTALL, PREPARE, DEVICE_CALL],
    actions: &[Action::Freeze, Action::Freeze, Action::Isolate, Action::Change, Action::Basic(MachineCrash)],
    suits: |plan| plan.nodes < 5 && !plan.ignores_quorum(),
};
const FENCING: Theme = Theme {
    topics: &["devices", "racks", "slow devices", "watchdogs", "power checks", "lagging status"],
    collections_percent: 50,
    kinds: &[Partition, Partition, LinkCut, MachineCrash, Pause, FenceFailed, FenceSlow],
    events: &[DEVICE_CALL, DEVICE_CALL, FLUSH, INSTALL],
    actions: &[
        Action::Heal,
        Action::Heal,
        Action::Isolate,
        Action::Basic(NodeCrash),
        Action::Basic(MachineCrash),
        Action::Basic(OrderlyLeave),
    ],
    suits: |plan| plan.fencing,
};
const FENCE_RACE: Theme = Theme {
    topics: &["devices", "odd devices", "failed fencing", "records", "clocks"],
    collections_percent: 30,
    kinds: &[Partition, Partition, OneWayCut, Pause, FenceFailed, FenceSlow],
    events: &[DEVICE_CALL, DEVICE_CALL, INSTALL],
    actions: &[
        Action::Record,
        Action::Record,
        Action::Change,
        Action::Heal,
        Action::Basic(NodeCrash),
        Action::Basic(MachineCrash),
    ],
    suits: |plan| plan.fencing && plan.quorum.two_node,
};

/// A theme that is listed twice is twice as likely.
const THEMES: [&Theme; 8] =
    [&OPERATIONS, &OPERATIONS, &STORAGE, &STORAGE, &QUORUM, &WITNESS, &FENCING, &FENCE_RACE];
/// The topic that half of all runs have.
const COLLECTIONS: &str = "arrangements";
/// The rarest topic is active in three of a hundred draws.
const DRAWS_MAX: usize = 200;

pub(super) fn draw(rng: &mut Rng) -> &'static Theme {
    THEMES[rng.index(THEMES.len())]
}

/// The name of a topic, or an error that lists all.
pub fn topic_named(name: &str) -> Result<&'static str, String> {
    let names = || topics::ALL.iter().map(|(name, _)| *name);
    let unknown =
        || format!("there is no topic '{name}'; choose from: {}", Vec::from_iter(names()).join(", "));
    names().find(|known| *known == name).ok_or_else(unknown)
}

/// Adds some topics of the theme, and perhaps one of any. Returns false if the plan does not suit the `forced` one.
pub(super) fn add_topics(plan: &mut Plan, rng: &mut Rng, theme: &Theme, forced: Option<&str>) -> bool {
    let mut chosen: Vec<&str> = theme.topics[1..].iter().copied().filter(|_| rng.percent(55)).collect();
    chosen.push(theme.topics[0]);
    // The neighbours come last, and have a draw of their own.
    let (any, _) = rng.pick(&topics::ALL[..topics::COUNT - 1]);
    for name in [
        rng.percent(50).then_some(*any),
        rng.percent(theme.collections_percent).then_some(COLLECTIONS),
        forced,
    ]
    .into_iter()
    .flatten()
    {
        if !chosen.contains(&name) {
            chosen.push(name);
        }
    }
    let mut has_forced = forced.is_none();
    for (name, topic) in topics::ALL {
        let was_scripted = plan.is_scripted();
        for _ in chosen.iter().filter(|chosen| *chosen == name) {
            has_forced |= apply(plan, rng, topic) && forced == Some(name);
        }
        // A topic that replaces the plan would drop the forced one.
        if forced.is_some_and(|forced| forced != *name) && plan.is_scripted() && !was_scripted {
            return false;
        }
    }
    has_forced
}

/// Draws the topic until it is active. Returns false if it never is, because it does not suit the plan.
fn apply(plan: &mut Plan, rng: &mut Rng, topic: &Topic) -> bool {
    let outline = |plan: &Plan| {
        (plan.injections.len(), plan.consensus_ms, plan.quorum.clone(), format!("{:?}", plan.rack))
    };
    let before = outline(plan);
    (0..DRAWS_MAX).any(|_| {
        (topic.draw)(plan, rng);
        outline(plan) != before
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn themes_name_only_topics() {
        for name in THEMES.iter().flat_map(|theme| theme.topics).chain(&[COLLECTIONS]) {
            assert_eq!(topic_named(name), Ok(*name));
        }
        assert!(topic_named("record").unwrap_err().contains("records"));
    }
}

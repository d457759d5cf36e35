//! The configuration and the observed state: the results of the first two stages, which suffice to show a status.

use crate::config::Config;
use crate::observe::{self, Observed};
use crate::{Input, Issue};
use rhapsody_cib::Role;

/// A cluster as it is configured and as it is now.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// The time at which rules and failure timeouts were evaluated, in seconds since 1970.
    pub now: i64,
    pub config: Config,
    pub observed: Observed,
}

/// The numbers of resource instances that a status shows. Removed resources count while they are active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct InstanceCounts {
    /// All primitives and instances of primitives.
    pub all: usize,
    /// The primitives that their `target-role` limits.
    pub disabled: usize,
    /// The primitives that are blocked, except by `loss-policy=freeze`.
    pub blocked: usize,
}

impl Cluster {
    /// Reads the configuration and the status section.
    pub fn read(input: &Input) -> Cluster {
        let (config, observed) = input.upgraded(|input| observe::observe(input, Config::read(input)));
        Cluster { now: input.now, config, observed }
    }

    /// Applies the loss policies `fence` and `freeze`, begins shutdown locks, and unmanages everything if fencing is
    /// enabled without a device. Placement starts from the result.
    pub fn for_planning(self) -> Cluster {
        Cluster { observed: observe::for_planning(&self.config, self.observed, self.now), ..self }
    }

    /// The errors and warnings of both stages.
    pub fn issues(&self) -> impl Iterator<Item = &Issue> {
        self.config.issues.iter().chain(&self.observed.issues)
    }

    /// Counts the instances for the summary of a status.
    pub fn instance_counts(&self) -> InstanceCounts {
        let mut counts = InstanceCounts::default();
        for primitive in self.config.primitives() {
            let (resource, state) = (&self.config[primitive], &self.observed[primitive]);
            if !resource.is_removed() || state.role > Role::Stopped {
                counts.all += 1;
                counts.disabled += usize::from(resource.target_role.is_some());
                counts.blocked += usize::from(state.blocked && !state.frozen);
            }
        }
        counts
    }
}

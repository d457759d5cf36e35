//! Finds replicated services whose configuration replicates nothing.

use crate::baseline::Baseline;
use rhapsody_cib::known_agents::Replication;
use rhapsody_reports::conditions::{Advice, Condition, Kind};

/// The Redis agent learns of the primary only from notifications.
pub fn findings(base: &Baseline) -> Vec<Condition> {
    let config = &base.state.cluster.config;
    let finding = |primitive| {
        let (clone, settings) = config.clone_of(primitive)?;
        let id = config[primitive].name.as_str();
        let is_affected = Replication::of(&config[primitive].agent()?.name) == Some(Replication::Redis)
            && settings.promotable
            && !config[clone].notify;
        (is_affected && base.services.contains_key(id)).then(|| {
            let text =
                format!("{id} replicates nothing without notify=true, so a failover loses all its data");
            let fix = Advice::bare(format!("rhapsody resource meta {} notify=true", config[clone].name));
            Kind::NoReplication.says(text).of(id).fix(fix)
        })
    };
    config.units().filter_map(finding).collect()
}

//! What Rhapsody knows about foreign OCF agents. Sites copy an agent to a provider of their own, so only its name counts.

use Fact::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fact {
    /// The agent creates an IP address.
    IsAddress,
    /// The agent puts a block device on another one.
    IsLayer,
    /// The agent uses no files of a service.
    UsesNoFiles,
    /// The agent provides no files, devices or interfaces to later resources.
    ProvidesNothing,
    HasNoProcess,
    /// Without notifications the agent starts and promotes, replicates nothing, and reports no error.
    NeedsNotifications,
    /// The agent's instances can be compared. A promotion score does not show that a replica has its primary's data.
    Replicates(Replication),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replication {
    /// The agent sets a replica's score once, and a switchover does not wait for the replica.
    Redis,
    /// The agent applies the relay log before a promotion, but compares no positions.
    Mysql,
    /// The score shows only that the standby was streaming at the last monitor.
    Pgsql,
    /// The agent refuses to promote a standby that lacks data, but only after the primary has been demoted.
    Paf,
    /// Without DRBD's fencing, a disconnected secondary keeps a positive score.
    Drbd,
}

const AGENTS: &[(&[&str], &[Fact])] = &[
    (&["IPaddr", "IPaddr2", "IPv6addr"], &[IsAddress, UsesNoFiles, ProvidesNothing, HasNoProcess]),
    (&["IPsrcaddr", "Route", "SendArp", "portblock", "nfsnotify"], &[UsesNoFiles]),
    (&["aws-vpc-move-ip", "awseip", "awsvip", "azure-lb"], &[UsesNoFiles]),
    (&["gcp-vpc-move-route", "gcp-vpc-move-vip"], &[UsesNoFiles]),
    (&["Raid1", "mdraid", "iscsi", "controld", "lvmlockd"], &[UsesNoFiles]),
    (&["LVM", "LVM-activate"], &[IsLayer, UsesNoFiles]),
    (&["crypt"], &[IsLayer]),
    (&["Filesystem", "symlink"], &[HasNoProcess]),
    (&["ping", "MailTo"], &[UsesNoFiles, ProvidesNothing, HasNoProcess]),
    (&["ethmonitor"], &[UsesNoFiles, ProvidesNothing]),
    (&["Dummy", "Stateful"], &[ProvidesNothing, HasNoProcess]),
    (&["Delay", "attribute", "apache", "nginx", "galera"], &[ProvidesNothing]),
    (&["redis", "valkey"], &[Replicates(Replication::Redis), NeedsNotifications, ProvidesNothing]),
    (&["mysql", "mariadb"], &[Replicates(Replication::Mysql), NeedsNotifications, ProvidesNothing]),
    (&["pgsql"], &[Replicates(Replication::Pgsql), ProvidesNothing]),
    (&["pgsqlms"], &[Replicates(Replication::Paf), ProvidesNothing]),
    (&["drbd"], &[Replicates(Replication::Drbd), UsesNoFiles]),
];

fn facts(agent: &str) -> &'static [Fact] {
    AGENTS.iter().find(|(names, _)| names.contains(&agent)).map_or(&[], |(_, facts)| facts)
}

impl Fact {
    pub fn holds_for(self, agent: &str) -> bool {
        facts(agent).contains(&self)
    }

    /// The names of the agents for which the fact holds.
    pub fn agents(self) -> impl Iterator<Item = &'static str> {
        AGENTS.iter().filter(move |(_, facts)| facts.contains(&self)).flat_map(|(names, _)| *names).copied()
    }
}

impl Replication {
    pub fn of(agent: &str) -> Option<Replication> {
        facts(agent).iter().find_map(|fact| if let Replicates(kind) = fact { Some(*kind) } else { None })
    }

    /// The provider whose agent has the known parameters.
    pub fn provider(self) -> &'static str {
        if self == Replication::Drbd { "linbit" } else { "heartbeat" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn no_agent_has_a_second_row_that_the_first_would_hide() {
        let names = Vec::from_iter(AGENTS.iter().flat_map(|(names, _)| *names));
        assert_eq!(BTreeSet::from_iter(&names).len(), names.len());
    }
}

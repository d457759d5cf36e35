//! The causes of scores, as they are shown to users.

use crate::config::{Config, INFINITY};
use crate::lower::Source;
use smol_str::{SmolStr, format_smolstr};
use std::fmt;

/// The cause of a score. `Display` gives a generic text; [`super::Part::text`] has the details.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// A failed operation that trying again would not cure.
    History,
    /// The location constraint with this id.
    Location(SmolStr),
    /// A built-in rule, such as that a guest does not run on itself. The value is its description.
    Internal(SmolStr),
    /// The node's health attributes, under `node-health-strategy`.
    Health,
    Stickiness,
    /// The fail count has reached `migration-threshold`.
    Failures {
        count: i32,
        threshold: i32,
    },
    /// `resource-discovery=exclusive` names only other nodes.
    ExclusiveDiscovery,
    /// `shutdown-lock` ties the resource to another node.
    ShutdownLock,
    /// The ticket with this id is not granted.
    Ticket(SmolStr),
    /// The colocation constraint with this id, in which the resource is the primary or the dependent.
    Colocation(SmolStr),
    /// `target-role`, `on-fail` or a cluster option requires the resource to be stopped.
    Stopped,
    /// The node has no free slot for an instance of the clone or bundle.
    InstanceLimit,
    /// The node has too little free capacity.
    Utilization,
    /// An instance prefers a node on which it can be promoted.
    PromotionScore,
}

impl Cause {
    pub(super) fn from_source(config: &Config, source: &Source) -> Cause {
        let internal = |text: &'static str| Cause::Internal(SmolStr::new_static(text));
        match source {
            Source::Symmetry => internal("score of the node"),
            Source::Location { id, .. } => Cause::Location(id.clone()),
            Source::Colocation(id) => Cause::Colocation(id.clone()),
            Source::Group(group) => {
                Cause::Internal(format_smolstr!("members of group '{}' run together", config[*group].id))
            }
            Source::Bundle(bundle) => {
                Cause::Internal(format_smolstr!("parts of bundle '{}' run together", config[*bundle].id))
            }
            Source::Container(container) => Cause::Internal(format_smolstr!(
                "container '{}' and its contents run together",
                config[*container].id
            )),
            Source::RemoteNode => internal("it cannot run on a remote or guest node"),
            Source::BundleNode => internal("the node belongs to a bundle"),
            Source::Unmanaged => internal("it is unmanaged and active there"),
            Source::MultipleActive => internal("it is active on several nodes (multiple-active=stop_only)"),
            Source::Shutdown => internal("its remote node is shutting down"),
            Source::ExclusiveDiscovery => Cause::ExclusiveDiscovery,
            Source::Stickiness => Cause::Stickiness,
            Source::Health => Cause::Health,
            &Source::Threshold { count, threshold } => Cause::Failures { count, threshold },
            Source::Failure(_) => Cause::History,
            Source::ShutdownLock => Cause::ShutdownLock,
            Source::Ticket(ticket) => Cause::Ticket(ticket.clone()),
            Source::OnFail | Source::TargetRole | Source::Removed | Source::StopAll | Source::NoQuorum => {
                Cause::Stopped
            }
            Source::PromotionScore => Cause::PromotionScore,
            Source::InstanceLimit => Cause::InstanceLimit,
            Source::Utilization => Cause::Utilization,
        }
    }

    /// A stable identifier for machine-readable output.
    pub fn kind(&self) -> &'static str {
        match self {
            Cause::History => "history",
            Cause::Location(_) => "location",
            Cause::Internal(_) => "internal",
            Cause::Health => "node-health",
            Cause::Stickiness => "stickiness",
            Cause::Failures { .. } => "failures",
            Cause::ExclusiveDiscovery => "exclusive-discovery",
            Cause::ShutdownLock => "shutdown-lock",
            Cause::Ticket(_) => "ticket",
            Cause::Colocation(_) => "colocation",
            Cause::Stopped => "stopped",
            Cause::InstanceLimit => "instance-limit",
            Cause::Utilization => "utilization",
            Cause::PromotionScore => "promotion-score",
        }
    }

    /// The id of the constraint (or ticket).
    pub fn id(&self) -> Option<&str> {
        match self {
            Cause::Location(id) | Cause::Ticket(id) | Cause::Colocation(id) => Some(id),
            _ => None,
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::History => f.write_str("a failed operation keeps it from this node"),
            Cause::Location(id) => write!(f, "location constraint '{id}'"),
            Cause::Internal(description) => f.write_str(description),
            Cause::Health => f.write_str("health of the node"),
            Cause::Stickiness => f.write_str("resource-stickiness, as it is active there"),
            Cause::Failures { count: INFINITY.., .. } => f.write_str("a start or stop failed here"),
            Cause::Failures { count, threshold } => {
                write!(f, "its fail count here is {count}, and migration-threshold is {threshold}")
            }
            Cause::ExclusiveDiscovery => f.write_str("resource-discovery is exclusive to other nodes"),
            Cause::ShutdownLock => f.write_str("locked to the node that is shut down (shutdown-lock)"),
            Cause::Ticket(ticket) => write!(f, "ticket '{ticket}' is not granted"),
            Cause::Colocation(id) => write!(f, "colocation constraint '{id}'"),
            Cause::Stopped => f.write_str("it is to be stopped"),
            Cause::InstanceLimit => f.write_str("no more instances there, or the clone may not run there"),
            Cause::Utilization => f.write_str("not enough room (utilization)"),
            Cause::PromotionScore => f.write_str("promotion score"),
        }
    }
}

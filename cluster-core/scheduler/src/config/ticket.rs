//! Which resources depend on which tickets (Pacemaker Explained, "Configuring Ticket Dependencies").

use super::{ResourceIdx, Role};
use smol_str::SmolStr;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
}

#[derive(Debug, Clone)]
pub struct TicketDependency {
    /// The id of the constraint.
    pub id: SmolStr,
    pub ticket: SmolStr,
    pub resource: ResourceIdx,
    /// The role that needs the ticket; `None` for any.
    pub role: Option<Role>,
    pub loss_policy: LossPolicy,
}

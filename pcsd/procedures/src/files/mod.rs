//! The procedures that change files on all nodes: corosync.conf, the list of nodes, the authkey, sbd and a restore.
//!
//! Each is a [`Plan`] of steps, made before anything changes. Every node stores the plan as a [`Record`] before each
//! step. A failure or a cancellation undoes what it can. If the record stays, the status names it, and repeating the
//! command takes all steps again. That run never undoes anything, because a node may have started with the new files.

mod ledger;
mod plan;
mod record;
mod run;
#[cfg(test)]
mod tests;

pub(crate) use ledger::refresh;
pub use ledger::{Admitted, Command, Ledger, Reply};
pub use plan::{Action, Nodes, Plan};
pub use record::{Entry, Record};
pub use run::{Order, Outcome};

//! One interface to both cluster stacks, each on three live nodes without fencing.

mod ours;
mod peer;

pub use ours::Ours;
pub use peer::Peer;

use rhapsody_tests::Cluster;
use std::net::Ipv4Addr;

/// The address of the resource `vip`.
pub const VIP: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

const NODES: usize = 3;

/// The operations that the benchmark needs from a cluster stack. Both stacks implement them with the same meaning.
pub trait Stack {
    fn lab(&self) -> &Cluster;

    /// Starts the cluster on all nodes.
    fn start(&self);

    /// Stops the cluster on all nodes.
    fn stop(&self);

    /// Waits until all nodes are online and the cluster is idle.
    fn settle(&self);

    /// Disables fencing, and creates the resource `vip`.
    fn create_address(&self);

    /// Waits until one node holds the address, and returns that node.
    fn holder(&self) -> String;

    fn standby(&self, node: &str);

    fn unstandby(&self, node: &str);

    /// The command line that shows the cluster's status.
    fn status_command(&self) -> &'static str;

    /// The names of all daemons of the stack.
    fn daemons(&self) -> &'static [&'static str];
}

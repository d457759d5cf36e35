//! Transient node attributes by which a node reports a configuration that is not fully in effect.

/// Node attribute with the paths of the corosync.conf options that the node ignores, separated by spaces.
pub const IGNORED_OPTIONS_ATTRIBUTE: &str = "#ignored-options";
/// Node attribute with the reason why the node cannot get the vote of the quorum device.
pub const WITNESS_ATTRIBUTE: &str = "#witness-problem";
/// Node attribute that is set while the quorum device reports that it cannot write its disk.
pub const WITNESS_DISK_ATTRIBUTE: &str = "#witness-disk-failing";
/// Node attribute that is set while the node uses another link key than the configured one, or a peer does.
pub const AUTHKEY_ATTRIBUTE: &str = "#authkey-differs";

//! This host's files and services. Nothing here knows a user, a peer or a request.

pub mod backup;
pub mod boot_hold;
pub mod booth;
pub mod cluster_files;
pub mod corosync;
pub mod daemons;
pub mod drbd;
pub mod host_info;
pub mod host_names;
pub mod node;
pub mod pcs_defaults;
pub mod pcs_files;
pub mod report;
pub mod settings;
pub mod site;
pub mod stamps;

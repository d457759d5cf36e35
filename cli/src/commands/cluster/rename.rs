//! `cluster rename`, `node rename-corosync` and `node rename-cib`: rename the cluster or one of its nodes.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::target::conf_file;
use rhapsody_ops::cluster::{rename, rename_cib};
use rhapsody_ops::{conf, table};

pub fn cluster(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    let request = rename::Cluster { new_name: name.clone(), force_flags: context.force_flags() };
    conf_file::run(context, conf::CLUSTER_RENAME, &request)
}

pub fn node_in_corosync(context: &mut Context, words: &[String]) -> Done {
    let [old, new] = words else { return Err(usage()) };
    let request =
        rename::Node { old_name: old.clone(), new_name: new.clone(), force_flags: context.force_flags() };
    conf_file::run(context, conf::CLUSTER_RENAME_NODE_COROSYNC, &request)
}

pub fn node_in_cib(context: &mut Context, words: &[String]) -> Done {
    let [old, new] = words else { return Err(usage()) };
    let request = rename_cib::Request {
        old_name: old.clone(),
        new_name: new.clone(),
        force_flags: context.force_flags(),
    };
    context.change(table::CLUSTER_RENAME_NODE_CIB, &request)
}

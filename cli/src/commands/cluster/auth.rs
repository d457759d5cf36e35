//! `cluster auth`: authenticates to all nodes of this cluster, by their names in corosync.conf.

use crate::Done;
use crate::commands::host::auth;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_conf::Conf;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::hosts::{Auth, Credentials};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let text = context.run(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {})?;
    let conf = Conf::parse(&text)
        .map_err(|error| Failure::Message(format!("Unable to parse the Corosync configuration: {error}")))?;
    let nodes: Vec<String> = conf.settings().nodes.into_iter().map(|node| node.name).collect();
    let known_hosts = context.run(rest::HOST_LIST, &Nothing {})?;
    let username = context.options.value("-u").map(str::to_owned).map_or_else(auth::prompt_username, Ok)?;
    let password = context.options.value("-p").map(str::to_owned).map_or_else(auth::prompt_password, Ok)?;
    let hosts = nodes
        .into_iter()
        .map(|name| {
            // A known node keeps its addresses. With an empty list, pcsd connects to the node's name.
            let dest_list = known_hosts.get(&name).map(|host| host.dest_list.clone()).unwrap_or_default();
            let host = Credentials { username: username.clone(), password: password.clone(), dest_list };
            (name, host)
        })
        .collect();
    let request = Auth { hosts, force_flags: context.force_flags() };
    context.run(rest::AUTH_AUTH_HOSTS, &request)
}

//! Which machines are this host's peers, so that a client can tell its cluster from one with the same names.

use crate::app::App;
use crate::auth::cluster_key;
use crate::local::{cluster_files, corosync};
use crate::peers;
use crate::peers::known_hosts::Destination;
use crate::run::{Ctx, Done};
use futures_util::future::join_all;
use rhapsody_requests::workstation::PeerInstances;
use rhapsody_requests::{HOST_SUMMARY, Nothing};
use std::time::Duration;

/// What a node that is down costs.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Asks in two ways, because a cluster that was taken over may lack either the key or the tokens.
pub async fn peer_instances(ctx: &Ctx, _: Nothing) -> Done<PeerInstances> {
    let nodes = corosync::membership(&ctx.app).unwrap_or_default().nodes;
    let names = cluster_files::node_names(&ctx.app);
    let (by_key, by_token) = tokio::join!(
        join_all(nodes.iter().map(|node| at_addresses(&ctx.app, &node.name, &node.addresses))),
        peers::call_all(&ctx.app, &names, HOST_SUMMARY, &Nothing {}, &ctx.user, TIMEOUT),
    );
    let of_known_host =
        |name: &str| by_token.iter().find(|(host, _)| host == name)?.1.as_ref().ok()?.instance.clone();
    // The known hosts of a cloned machine may still lead to the originals, so the addresses of corosync.conf come first.
    let found = nodes.iter().zip(by_key);
    Ok(found.map(|(node, id)| (node.name.clone(), id.or_else(|| of_known_host(&node.name)))).collect())
}

async fn at_addresses(app: &App, node: &str, addresses: &[String]) -> Option<String> {
    let requests = addresses.iter().map(|address| async move {
        let destination = Destination { addr: address.clone(), port: app.settings.port };
        cluster_key::call(app, node, &destination, Vec::new(), TIMEOUT).await?.instance
    });
    join_all(requests).await.into_iter().flatten().next()
}

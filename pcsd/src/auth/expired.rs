//! Admits and renews a host's token that has expired, as when a node was off for months.
//!
//! The caller must be a node of corosync.conf, and prove the cluster's key with each request. So the old token stays
//! worthless to anyone else. The node that has issued a token replaces it, because the caller's known hosts may be
//! months old, and must not be published over newer ones.

use super::{User, cluster_key};
use crate::app::App;
use crate::local::cluster_files;
use crate::peers::known_hosts::Host;
use std::sync::{Mutex, PoisonError};

/// Returns the owner of a token that is no longer valid by itself.
pub fn admit(app: &App, token: &str, proof: &str) -> Option<User> {
    if !app.tokens.is_of_host(token) {
        return None;
    }
    let node = cluster_key::proven_holder(app, token, proof)?;
    // A full disk must not lock the other nodes out.
    if let Err(error) = replace(app, token, &node) {
        tracing::error!("cannot renew the expired token that {node} has used: {error:#}");
    }
    Some(User::superuser())
}

/// Puts a new token into the known hosts, from where it is replicated. If they have another one already, the caller
/// gets that in the same way, or asks for its own at the next regular renewal.
fn replace(app: &App, expired: &str, caller: &str) -> anyhow::Result<()> {
    static REPLACING: Mutex<()> = Mutex::new(());
    let _replacing = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    let name = cluster_files::own_name(app);
    if let Some(host) = app.known_hosts.load()?.known_hosts.remove(&name).filter(|host| host.token == expired)
    {
        let token = app.tokens.create_for_host()?;
        let published =
            app.known_hosts.publish(&[(name, Some(Host { token: token.clone(), ..host }))].into());
        // Otherwise each further request would leave a token behind.
        published.inspect_err(|_| _ = app.tokens.remove(&[token]))?;
        tracing::info!(
            "this node's token had expired, and was renewed because {caller} proved the cluster's key"
        );
    }
    Ok(())
}

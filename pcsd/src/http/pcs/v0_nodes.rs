//! The routes below `/remote` that only Rhapsody's nodes call.

use crate::auth::cluster_key;
use crate::commands::cluster::join::member::{self, Refusal};
use crate::http::{Call, HTML, Reply};
use crate::replication::digests;

pub async fn node_proof(call: Call) -> Reply {
    match cluster_key::signed_response(&call.app, &call.body) {
        Some(response) => Reply::text(response),
        None => Reply::new(403, HTML, "Permission denied"),
    }
}

pub async fn join(call: Call) -> Reply {
    match member::handle(&call.app, &call.peer, &call.body).await {
        Ok(verdict) => Reply::json(&verdict),
        Err(Refusal::Malformed) => Reply::refused("This is no request of 'rhapsody cluster join'"),
        Err(Refusal::TooManyAttempts) => {
            Reply::new(429, HTML, "Too many attempts to join are waiting; try again later")
        }
    }
}

/// Responds once this node's digests differ from those in the query.
pub async fn get_digests(mut call: Call) -> Reply {
    Reply::text(digests::when_changed(&call.app, &call.query, &mut call.connected).await)
}

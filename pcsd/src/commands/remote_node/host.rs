//! The requests that members send to the pcsd of a remote or guest node, and its answers.
//!
//! That host has no token for any member, and so can fetch nothing by itself.

use crate::app::App;
use crate::auth::User;
use crate::commands::calls::{Json, REMOTE_NODE_PART};
use crate::local::cluster_files;
use crate::peers::{self, PeerError};
use crate::replication::secrets;
use crate::run::{Ctx, Done, on_nodes};
use rhapsody_host::files;
use rhapsody_reports::messages;
use rhapsody_requests::secrets::{SecretName, SecretRecord};
use ring::hmac;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A secret that is sent ahead of a change stays this long, although the members do not yet see a need for it.
const AHEAD_TIME: Duration = Duration::from_secs(30);

static SENT_AHEAD: Mutex<BTreeMap<SecretName, Instant>> = Mutex::new(BTreeMap::new());

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// The host's name as a node, which need not be its host name.
    pub name: String,
    pub secrets: Vec<SecretRecord>,
    /// The change that needs these secrets is still to come.
    pub is_ahead: bool,
    pub unneeded: Vec<SecretName>,
    /// These are removed even if they were just sent ahead.
    pub deleted: Vec<SecretName>,
    /// Asks for a [`key_proof`].
    pub nonce: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Response {
    /// The secrets that are intact, whoever has written them.
    pub present: Vec<SecretName>,
    /// Those that a member has sent. No other is ever removed.
    pub received: Vec<SecretName>,
    pub key_proof: Option<String>,
}

pub async fn ask(
    app: &Arc<App>,
    node: &str,
    request: Request,
    timeout: Duration,
) -> Result<Response, PeerError> {
    let (nodes, request) = ([node.to_owned()], Json::from(Request { name: node.to_owned(), ..request }));
    let mut responses =
        peers::call_all(app, &nodes, REMOTE_NODE_PART, &request, &User::superuser(), timeout).await;
    match responses.pop().ok_or_else(|| PeerError::Unknown(node.to_owned()))?.1 {
        Err(error) if error.is_unknown_to_any_pcsd(REMOTE_NODE_PART.name) => Err(PeerError::Refused(
            format!("it needs rhapsody-pcsd {} or later", rhapsody_host::release::OLDEST),
        )),
        response => response.map(|response| response.json),
    }
}

pub async fn answer(ctx: &Ctx, request: Json<Request>) -> Done<Json<Response>> {
    if !cluster_files::node_names(&ctx.app).is_empty() {
        return Err(
            ctx.stop(messages::request_refused("this host has a corosync.conf, and so is no remote node"))
        );
    }
    let app = ctx.app.clone();
    let done = on_nodes::serve(ctx, request, move |request| carry_out(&app, request)).await?;
    done.json.map(Json::from).map_err(|error| ctx.stop(messages::secret_error(&format!("{error:#}"))))
}

fn carry_out(app: &App, request: Request) -> anyhow::Result<Response> {
    let Request { name, secrets, is_ahead, unneeded, mut deleted, nonce } = request;
    files::write_volatile(&app.paths.node_name(), name.as_bytes(), 0o644)?;
    let mut ahead = SENT_AHEAD.lock().unwrap_or_else(PoisonError::into_inner);
    ahead.retain(|_, at| at.elapsed() < AHEAD_TIME);
    ahead.extend(secrets.iter().filter(|_| is_ahead).map(|secret| (secret.name.clone(), Instant::now())));
    deleted.extend(unneeded.into_iter().filter(|name| !ahead.contains_key(name)));

    let mut store = app.secrets.store();
    store.merge(&secrets::decode(secrets))?;
    store.restore_checksums()?;
    store.forget(&deleted)?;
    Ok(Response {
        present: store.names().into_iter().filter(|name| store.value(name).is_ok()).collect(),
        received: store.distributed()?,
        key_proof: nonce.and_then(|nonce| key_proof(app, &nonce)),
    })
}

/// A value that is the same on hosts with the same key, and that does not reveal it. `None` without a key.
pub fn key_proof(app: &App, nonce: &str) -> Option<String> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, &files::read_optional(&app.paths.pacemaker_authkey()).ok()??);
    Some(hex::encode(hmac::sign(&key, format!("rhapsody-pcsd remote key {nonce}").as_bytes())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_removed_unless_it_was_sent_ahead_or_is_the_hosts_own() {
        let temp = tempfile::tempdir().unwrap();
        let app = App::new(rhapsody_host::Paths::below(temp.path()), Default::default()).unwrap();
        let name = |id: &str| SecretName { resource: id.to_owned(), parameter: "password".to_owned() };
        let send = |id: &str, version: u64, is_ahead| {
            let secrets = vec![SecretRecord { name: name(id), version, value: Some(version.to_string()) }];
            carry_out(&app, Request { secrets, is_ahead, ..Request::default() }).unwrap();
            app.secrets.store().verified(&name(id)).unwrap()
        };
        files::write_volatile(&app.paths.local_secrets().join("own/password"), b"x\n", 0o600).unwrap();
        assert_eq!([send("old", 2, false), send("old", 1, false), send("new", 1, true)], ["2", "2", "1"]);

        let all = || ["new", "old", "own"].map(name).to_vec();
        let left = carry_out(&app, Request { unneeded: all(), ..Request::default() }).unwrap();
        assert_eq!((left.present.len(), left.received), (2, vec![name("new")]));
        assert_eq!(
            carry_out(&app, Request { deleted: all(), ..Request::default() }).unwrap().present,
            [name("own")]
        );
        assert_eq!(send("old", 2, false), "2", "it can be needed again");
    }
}

//! Lets nodes skip the exchanges that would bring nothing new.
//!
//! Each node has a digest for each kind of records, and one for its damaged files. It keeps a request open to each other
//! node, which answers when its digests change. So a node also learns of a change on one that cannot reach it.
//!
//! A digest is compared only with the same node's at the last exchange, because an edited record may differ between nodes
//! for good. A node without digests gets regular exchanges.

use super::{INTERVAL, Kind};
use crate::app::App;
use crate::auth::User;
use crate::duties::{Id, Job, Next, Wake, Work};
use crate::local::cluster_files;
use crate::peers::{self, PeerRequest};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The position of the digest of the damaged files, after those of the kinds.
pub const OF_FILES: usize = Kind::ALL.len();
/// A request is answered after this time at the latest, so that a peer that hangs is noticed.
const HOLD: Duration = Duration::from_secs(55);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// This node's digests count only for this long after its files were checked.
const AGE_MAX: Duration = Duration::from_secs(20);

type Set = [u64; OF_FILES + 1];

#[derive(Default)]
pub struct Digests {
    /// With a random key, a digest reveals no secret, and a restart of pcsd is a change.
    key: RandomState,
    /// Its receivers are notified only when the own digests change.
    state: watch::Sender<State>,
}

#[derive(Default)]
struct State {
    own: Option<(Set, Instant)>,
    /// All other nodes.
    peers: BTreeMap<String, Option<Set>>,
    is_closed: bool,
}

impl State {
    fn own(&self) -> Option<Set> {
        self.own.filter(|(_, at)| at.elapsed() < AGE_MAX && !self.is_closed).map(|(set, _)| set)
    }
}

/// One digest of each node, if it is known. This node has the empty name.
#[derive(Default)]
pub struct OfNodes(BTreeMap<String, Option<u64>>);

impl OfNodes {
    pub fn are_all_known(&self) -> bool {
        self.0.values().all(Option::is_some)
    }

    pub fn have_changed_since(&self, earlier: &OfNodes) -> bool {
        self.0.iter().any(|(node, digest)| digest.is_some() && earlier.0.get(node) != Some(digest))
    }
}

impl Digests {
    pub fn of_nodes(&self, position: usize) -> OfNodes {
        let state = self.state.borrow();
        let sets = state.peers.clone().into_iter().chain([(String::new(), state.own())]);
        OfNodes(sets.map(|(node, set)| (node, set.map(|set| set[position]))).collect())
    }

    pub fn is_following(&self, node: &str) -> bool {
        self.state.borrow().peers.get(node).is_some_and(Option::is_some)
    }

    /// Records that this node's files have not changed.
    pub fn confirm(&self) {
        self.edit(|state| state.own.iter_mut().for_each(|(_, at)| *at = Instant::now()));
    }

    /// Answers the open requests, which would delay the shutdown.
    pub fn close(&self) {
        self.state.send_modify(|state| state.is_closed = true);
    }

    fn edit(&self, edit: impl FnOnce(&mut State)) {
        self.state.send_if_modified(|state| {
            edit(state);
            false
        });
    }
}

/// Computes this node's digests. A host outside a cluster has none.
pub fn publish(app: &App, file_report: impl Hash) {
    let (key, nodes) = (&app.digests.key, cluster_files::other_names(app));
    let mut set = [key.hash_one((&nodes, file_report)); OF_FILES + 1];
    for kind in Kind::ALL {
        let stamps: Vec<_> =
            kind.files(&app.paths).iter().map(|path| crate::local::stamps::stamp(path)).collect();
        set[kind as usize] = key.hash_one((&nodes, kind.offer(app).ok(), stamps));
    }
    let own = app.paths.corosync_conf().exists().then(|| (set, Instant::now()));
    let has_changed = app.digests.state.send_if_modified(|state| {
        let before = state.own();
        state.own = own;
        state.peers =
            nodes.iter().map(|node| (node.clone(), state.peers.get(node).copied().flatten())).collect();
        state.own() != before
    });
    if has_changed {
        app.duties.announce(Wake::Digests);
    }
}

fn encode(set: Option<Set>) -> String {
    set.iter().flatten().map(|digest| format!("{digest:x}")).collect::<Vec<_>>().join("-")
}

/// A later version may send more digests.
fn decode(text: &str) -> Option<Set> {
    let digests = text.split('-').take(OF_FILES + 1).map(|digest| u64::from_str_radix(digest, 16).ok());
    digests.collect::<Option<Vec<u64>>>()?.try_into().ok()
}

/// Returns this node's digests once they differ from the `known` ones, or the client has gone away.
pub async fn when_changed(app: &App, known: &str, connected: &mut watch::Receiver<()>) -> String {
    let (known, mut state) = (decode(known), app.digests.state.subscribe());
    tokio::select! {
        _ = state.wait_for(|state| known.is_none() || state.own() != known) => {}
        _ = connected.changed() => {}
        () = tokio::time::sleep(HOLD) => {}
    }
    encode(state.borrow().own())
}

/// The job for each other node, and when it was started.
#[derive(Default)]
pub struct FollowPeers(BTreeMap<String, (Job, Instant)>);

impl Work for FollowPeers {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        self.0.retain(|_, (job, began)| job.is_running() || began.elapsed() < INTERVAL);
        let peers = app.digests.state.borrow().peers.clone();
        for node in peers.keys() {
            let start = || {
                (
                    app.duties.spawn(Id::FollowPeers, follow(Followed(app.clone(), node.clone()))),
                    Instant::now(),
                )
            };
            self.0.entry(node.clone()).or_insert_with(start);
        }
        if peers.values().all(Option::is_some) { Next::WHEN_WOKEN } else { Next::after(INTERVAL) }
    }
}

/// A peer whose digests are forgotten when its job ends, in whichever way.
struct Followed(Arc<App>, String);

impl Followed {
    /// Returns whether the peer is still a node.
    fn record(&self, set: Option<Set>) -> bool {
        let (Followed(app, node), mut before) = (self, None);
        app.digests
            .edit(|state| before = state.peers.get_mut(node).map(|known| std::mem::replace(known, set)));
        if before.is_some_and(|before| before != set) {
            app.duties.announce(Wake::Digests);
        }
        before.is_some()
    }
}

impl Drop for Followed {
    fn drop(&mut self) {
        self.record(None);
    }
}

async fn follow(peer: Followed) {
    let mut known = None;
    loop {
        let (path, began) = (format!("remote/get_digests?{}", encode(known)), Instant::now());
        let request = PeerRequest::get(&path, &User::superuser()).with_timeout(REQUEST_TIMEOUT);
        let response = peers::send_all(&peer.0, std::slice::from_ref(&peer.1), &request).await.pop();
        let set = response.and_then(|(_, text)| decode(&text.ok()?));
        // A peer that does not hold the request must not be asked without a pause.
        let is_early = set == known && began.elapsed() < INTERVAL;
        if set.is_none() || is_early || !peer.record(set) {
            return;
        }
        known = set;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_survive_their_encoding_and_other_texts_are_none() {
        let mut random = fastrand::Rng::with_seed(93);
        for _ in 0..1000 {
            let set = Some(std::array::from_fn(|_| random.u64(..) >> random.u32(..64)));
            let text = encode(set);
            assert_eq!([decode(&text), decode(&format!("{text}-1"))], [set, set]);
            assert_eq!(decode(&text[..random.usize(..=text.rfind('-').unwrap())]), None);
        }
        assert_eq!(decode("<html>a-b-c-d-e</html>"), None);
    }

    #[tokio::test]
    async fn a_changed_checksum_file_changes_only_the_digest_of_the_secrets() {
        let root = tempfile::tempdir().unwrap();
        let paths = rhapsody_host::Paths::below(root.path());
        let app = App::new(paths.clone(), crate::local::settings::Settings::load(&paths).unwrap()).unwrap();
        rhapsody_host::files::write_volatile(&paths.corosync_conf(), b"", 0o600).unwrap();
        let [before, after] = ["a checksum", ""].map(|text| {
            rhapsody_host::files::write_volatile(
                &paths.local_secrets().join("db/password.sign"),
                text.as_bytes(),
                0o600,
            )
            .unwrap();
            publish(&app, 0);
            app.digests.state.borrow().own().unwrap()
        });
        assert!(before[Kind::Secrets as usize] != after[Kind::Secrets as usize] && before[1..] == after[1..]);
    }

    #[test]
    fn a_lost_digest_is_no_change_but_its_return_is() {
        let of = |digest| OfNodes([("n2".to_owned(), digest)].into());
        let changes = [(Some(1), Some(1)), (Some(1), None), (Some(1), Some(2)), (None, Some(1))];
        assert_eq!(
            changes.map(|(old, new)| of(new).have_changed_since(&of(old))),
            [false, false, true, true]
        );
    }
}

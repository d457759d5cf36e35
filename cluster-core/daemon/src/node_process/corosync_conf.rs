//! A changed corosync.conf: read for a client who wants it in force, and put in force here when the
//! members have agreed on it.

use super::setup::{self, Setup};
use super::{Happened, RESOLVE_INTERVAL, Shell, found};
use crate::links::Addresses;
use crate::log;
use crate::node_process::socket::ClientId;
use anyhow::{Context, bail};
use rhapsody_conf::Conf;
use rhapsody_host::files;
use rhapsody_node::Input;
use rhapsody_node::NodeId;
use rhapsody_node::config::CorosyncConf;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::SyncSender;
use std::time::Duration;

impl Shell {
    /// A client wants this node's file to be in force.
    pub fn reload(&mut self, client: ClientId, id: u64) -> Option<i32> {
        match self.read_again() {
            Ok(corosync) => {
                let id = self.requests.open(client, id);
                self.handle(Input::Reload { id, corosync: Box::new(corosync) })
            }
            Err(error) => {
                self.refuse(client, id, format!("{error:#}"));
                None
            }
        }
    }

    /// The file as it is now, if members that run can take it.
    fn read_again(&self) -> anyhow::Result<CorosyncConf> {
        let next = Setup::read(&self.paths, Some(&self.setup.name))?;
        let settings = |text: &str| Conf::parse(text).map(|conf| conf.settings());
        let mut stops = rhapsody_conf::needs_stop(&settings(&self.setup.text)?, &settings(&next.text)?);
        if next.authkey != self.setup.authkey {
            stops.push("the authkey".to_owned());
        }
        if !stops.is_empty() {
            bail!("a running cluster cannot change {}; stop it on all nodes first", stops.join(", "));
        }
        if let Some(node) = self.would_lose(&next) {
            bail!(
                "no working link to {node} would stay as it is, and a node would be lost; add another link first \
                 ('rhapsody cluster link add'), or stop the cluster"
            );
        }
        Ok(next.corosync())
    }

    /// A peer that is heard only by links which the new file changes: who takes the file first could not tell him.
    fn would_lose(&self, next: &Setup) -> Option<String> {
        let stays = |peer: NodeId, link: usize| {
            let ends = |setup: &Setup| {
                let address = |id| setup.written.get(&id)?.get(link)?.clone();
                (address(self.setup.id), address(peer), setup.ports.get(link).copied())
            };
            ends(next) == ends(&self.setup)
        };
        let links = self.links.state().up;
        let lost = next.corosync().nodes.into_iter().find(|peer| {
            let Some(up) = links.get(&peer.id).filter(|up| up.contains(&true)) else { return false };
            !(0..up.len()).any(|link| up[link] && stays(peer.id, link))
        });
        lost.map(|peer| peer.name)
    }

    /// It is in force: beat and link by it, and have it at the next start.
    pub fn take_corosync_conf(&mut self, corosync: &CorosyncConf) {
        if let Err(error) = self.keep(corosync) {
            log::error(format!("cannot keep the new corosync.conf: {error:#}"));
        }
        let next = match setup::parse(&corosync.text) {
            Ok(next) => next.of_the_node_of(&mut self.setup),
            // The node that had it read it well.
            Err(error) => return log::error(format!("the new corosync.conf is not understood: {error:#}")),
        };
        if let Some(searching) = &self.searching {
            searching.in_force(found::listed(&corosync.text));
        }
        let addresses = self.addresses_of(&next);
        self.setup = next;
        self.addresses.clone_from(&addresses);
        self.links.set_corosync_conf(corosync.clone(), addresses);
        self.names.watch(&self.setup);
    }

    /// On the disk, unless a file that is as new is there already.
    fn keep(&self, corosync: &CorosyncConf) -> anyhow::Result<()> {
        if let Some(found) = found::listed(&corosync.text) {
            return found::keep(&self.paths, &found);
        }
        let path = self.paths.corosync_conf();
        let there = std::fs::read_to_string(&path).unwrap_or_default();
        if Conf::parse(&there).is_ok_and(|conf| conf.config_version() >= corosync.version) {
            return Ok(());
        }
        files::write_whole(&path, corosync.text.as_bytes(), 0o600)
            .with_context(|| format!("cannot write {}", path.display()))?;
        // As pcsd writes it: it holds no secret.
        use std::os::unix::fs::PermissionsExt;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644))?;
        Ok(())
    }

    /// Addresses of a new file; a name that was looked up for the old one is not lost meanwhile.
    fn addresses_of(&self, next: &Setup) -> Addresses {
        let mut addresses = next.addresses(false);
        for (id, links) in &mut addresses {
            let known = self.addresses.get(id);
            for (link, address) in links.iter_mut().enumerate() {
                let written = |setup: &Setup| setup.written.get(id)?.get(link)?.clone();
                let port = next.ports.get(link).copied();
                if address.is_none()
                    && written(next) == written(&self.setup)
                    && let Some(mut old) = known.and_then(|links| links.get(link).copied().flatten())
                {
                    old.set_port(port.unwrap_or(old.port()));
                    *address = Some(old);
                }
            }
        }
        addresses
    }
}

/// Names in corosync.conf: looked up on a thread, because a name server may take its time.
pub struct Names {
    to_loop: SyncSender<Happened>,
    /// Which file's names are looked up; threads of earlier files end.
    generation: Arc<AtomicU64>,
}

impl Names {
    pub fn new(to_loop: SyncSender<Happened>) -> Names {
        Names { to_loop, generation: Arc::default() }
    }

    pub fn is_current(&self, generation: u64) -> bool {
        self.generation.load(Ordering::SeqCst) == generation
    }

    pub fn watch(&self, setup: &Setup) {
        let mine = self.generation.fetch_add(1, Ordering::SeqCst) + 1;
        if !setup.has_names() {
            return;
        }
        let (id, written, ports) = (setup.id, setup.written.clone(), setup.ports);
        let (to_loop, generation) = (self.to_loop.clone(), self.generation.clone());
        let work = move || {
            let mut last = None;
            while generation.load(Ordering::SeqCst) == mine {
                let addresses = setup::resolve(&written, &ports, true);
                let complete = addresses.values().flatten().all(Option::is_some);
                if last.as_ref() != Some(&addresses) {
                    last = Some(addresses.clone());
                    if let Some(own) = out_of_reach(id, &addresses) {
                        log::error(format!(
                            "this node's address in corosync.conf stands for {own} here, where no other node \
                             reaches it; give the name its real address in /etc/hosts and start the cluster again"
                        ));
                    }
                    if to_loop.send(Happened::Addresses { generation: mine, addresses }).is_err() {
                        return;
                    }
                }
                std::thread::sleep(if complete { RESOLVE_INTERVAL } else { Duration::from_secs(1) });
            }
        };
        let thread = std::thread::Builder::new().name("names".to_owned()).stack_size(512 << 10);
        if let Err(error) = thread.spawn(work) {
            log::error(format!("cannot look up names: {error}"));
        }
    }
}

/// A loopback address of this node in a cluster of several machines: Debian's installer gives one to the
/// machine's own name.
fn out_of_reach(id: NodeId, addresses: &Addresses) -> Option<IpAddr> {
    let own = addresses.get(&id)?.iter().flatten().map(|address| address.ip()).find(IpAddr::is_loopback)?;
    let mut others = addresses.iter().filter(|(node, _)| **node != id).flat_map(|(_, links)| links).flatten();
    others.any(|address| !address.ip().is_loopback()).then_some(own)
}

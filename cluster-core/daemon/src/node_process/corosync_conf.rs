//! Reads a changed corosync.conf for a reload, and applies the one that the members have agreed on.

use super::clients::Requester;
use super::setup::{self, Setup};
use super::{Shell, authkey, discovery, now};
use crate::links::{Addresses, LINKS_MAX, Secret};
use crate::log;
use anyhow::bail;
use rhapsody_conf::{Conf, Numbering};
use rhapsody_node::NodeId;
use rhapsody_node::config::CorosyncConf;
use std::net::SocketAddr;

/// How a reload ranks the file against the one in force.
#[derive(Clone, Copy)]
pub enum Age {
    /// A lower `config_version` makes it stale.
    AsWritten,
    /// All nodes have started with it, so it is not stale.
    Newest,
}

impl Shell {
    /// Handles a client's request to put this node's corosync.conf into force. Returns an exit code if this process
    /// must end.
    pub fn reload(&mut self, requester: Requester) -> Option<i32> {
        let next = match self.read_for_reload(Age::AsWritten) {
            Ok(next) => next,
            Err(error) => {
                self.refuse(requester, format!("{error:#}"));
                return None;
            }
        };
        // With an unchanged file, only the key can be new, and it is applied at once. The key of a changed file is
        // applied later, when the members have accepted that file.
        if next.text == self.setup.text {
            self.use_key(&next.authkey);
        }
        let request = self.requests.open(requester);
        self.submit_reload(request, &next);
        self.carry_out_effects()
    }

    /// Passes the file to the driver. The caller must carry out the effects.
    pub fn submit_reload(&mut self, request: u64, next: &Setup) {
        let up = self.links.state().up;
        let in_force = &self.setup;
        let up_and_unchanged_links = |peer: NodeId| {
            let is_up = |link: usize| up.get(&peer).is_some_and(|links| links.get(link) == Some(&true));
            let is_unchanged = |link: usize| has_same_endpoints(in_force, next, peer, link);
            (link_mask(is_up), link_mask(is_unchanged))
        };
        self.driver.on_reload(now(), request, next.corosync(), up_and_unchanged_links);
    }

    /// Reads the file from the disk. Fails if it has a change that a running cluster cannot apply.
    pub fn read_for_reload(&self, age: Age) -> anyhow::Result<Setup> {
        let mut next = Setup::read(&self.paths, Some(&self.setup.name), &self.setup.text)?;
        // A file with a complete nodelist may need a higher `config_version` to count as new. With discovery, the
        // version is left alone, because it is derived from that of the list of discovered nodes.
        if next.networks.is_empty() {
            let version = |written, is_changed| self.driver.version_of_reload(written, is_changed);
            next.text = with_version(&next.text, &self.setup.text, age, version)?;
            next.version = Conf::parse(&next.text)?.config_version();
        }
        let settings = |text: &str| Conf::parse(text).map(|conf| conf.settings());
        let blockers = rhapsody_conf::needs_stop(&settings(&self.setup.text)?, &settings(&next.text)?);
        if !blockers.is_empty() {
            bail!("a running cluster cannot change {}; stop it on all nodes first", blockers.join(", "));
        }
        Ok(next)
    }

    /// Changes the links to this key. A running node never goes back to having no key.
    fn use_key(&mut self, key: &[u8]) {
        if key == self.setup.authkey {
            self.setup.has_former_key = false;
        } else if key != authkey::NO_KEY {
            self.links.set_secret(Secret::new(key, self.setup.encrypted));
        }
    }

    /// Changes to the `key` that was read when `version` of corosync.conf was stored. Does nothing if another version
    /// has come into force since. If the key could not be read, the former one stays in use.
    pub fn use_key_if_current(&mut self, version: u64, key: anyhow::Result<Vec<u8>>) {
        if version != self.setup.version {
            return;
        }
        match key {
            Ok(key) => self.use_key(&key),
            Err(error) => {
                log::error(format!("{error:#}; the former key stays in use"));
                self.setup.has_former_key = true;
            }
        }
    }

    /// Configures the links from the file that has come into force.
    pub fn apply_corosync_conf(&mut self, corosync: &CorosyncConf) {
        let next = match setup::parse(&corosync.text) {
            Ok(next) => next.with_identity_of(&mut self.setup),
            // Unexpected, because the node that proposed the file has parsed it.
            Err(error) => return log::error(format!("the new corosync.conf is not understood: {error:#}")),
        };
        if let Some(search) = &self.discovery {
            search.set_in_force(discovery::discovered_nodes(&corosync.text));
        }
        let addresses = self.addresses_of(&next);
        self.setup = next;
        self.conf_watch.on_adopted(corosync);
        self.setup.record_in_force(&self.paths);
        self.remember_addresses(&addresses);
        let consensus_ms = self.setup.usable_consensus_ms(self.feeder.as_ref());
        self.links.set_corosync_conf(corosync.clone(), consensus_ms, addresses, self.setup.routing);
        self.name_resolver.watch(&self.setup, &self.addresses);
        self.report_unresolved_peers();
    }

    /// The addresses in a new file. A host name that is unchanged keeps its resolved address until the next lookup.
    fn addresses_of(&self, next: &Setup) -> Addresses {
        let mut addresses = next.literal_addresses();
        for (id, links) in &mut addresses {
            for (link, address) in links.iter_mut().enumerate() {
                if address.is_none() {
                    *address = self.address_in_use(next, *id, link);
                }
            }
        }
        addresses
    }

    /// The address that a node's link has now, with the port of `next`. `None` if `next` names another host.
    fn address_in_use(&self, next: &Setup, node: NodeId, link: usize) -> Option<SocketAddr> {
        if written_address(next, node, link) != written_address(&self.setup, node, link) {
            return None;
        }
        let mut address = self.addresses.get(&node)?.get(link).copied().flatten()?;
        if let Some(port) = next.ports.get(link) {
            address.set_port(*port);
        }
        Some(address)
    }
}

/// The links for which `contains` is true, with one bit for each.
fn link_mask(contains: impl Fn(usize) -> bool) -> u8 {
    (0..LINKS_MAX).filter(|link| contains(*link)).fold(0, |mask, link| mask | (1 << link))
}

/// The address or host name of a node's link, as the file has it.
fn written_address(setup: &Setup, node: NodeId, link: usize) -> Option<&str> {
    setup.written.get(&node)?.get(link)?.as_deref()
}

/// Whether two files give the link to a peer the same port, and the same addresses at both ends.
fn has_same_endpoints(old: &Setup, new: &Setup, peer: NodeId, link: usize) -> bool {
    written_address(old, old.id, link) == written_address(new, new.id, link)
        && written_address(old, peer, link) == written_address(new, peer, link)
        && old.ports.get(link) == new.ports.get(link)
}

/// Returns the text with which a reloaded file is in force.
///
/// `decide` chooses its version. Its arguments are the version that the file claims (0 if none), and whether any other
/// setting differs from the file `in_force`. If it chooses the version of `in_force`, nothing is to change, and that
/// file's text is returned.
fn with_version(
    text: &str,
    in_force: &str,
    age: Age,
    decide: impl Fn(u64, bool) -> u64,
) -> anyhow::Result<String> {
    let (new, old) = (Conf::parse(text)?, Conf::parse(in_force)?);
    let claimed = match age {
        Age::AsWritten => Numbering::of(in_force).version_of(new.config_version()),
        Age::Newest => new.config_version().max(old.config_version()),
    };
    let version = decide(claimed, new.unversioned() != old.unversioned());
    Ok(if version == old.config_version() { in_force.to_owned() } else { new.text_as_version(version) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(version: Option<u64>, token: u32) -> String {
        let version = version.map(|number| format!("    config_version: {number}\n")).unwrap_or_default();
        format!("# from a template\ntotem {{\n    token: {token}\n{version}}}\n")
    }

    /// Version 4, of a file that says 2.
    fn in_force() -> String {
        Conf::parse(&file(Some(2), 1000)).unwrap().text_as_version(4)
    }

    #[test]
    fn a_changed_file_is_stale_only_if_its_own_version_has_fallen() {
        for (written, age, claimed) in [
            (None, Age::AsWritten, 4),
            (Some(2), Age::AsWritten, 4),
            (Some(9), Age::AsWritten, 9),
            (Some(1), Age::AsWritten, 1),
            (Some(1), Age::Newest, 4),
        ] {
            let decide = |seen, is_changed| {
                assert_eq!((seen, is_changed), (claimed, true));
                9
            };
            let text = with_version(&file(written, 2000), &in_force(), age, decide).unwrap();
            assert!(text.starts_with(&file(Some(9), 2000)), "{text}");
            assert_eq!(Numbering::of(&text), Numbering::new(9, written.unwrap_or(0)));
        }
    }

    #[test]
    fn the_same_settings_are_no_change() {
        let decide = |_, is_changed| 4 + u64::from(is_changed);
        assert_eq!(with_version(&file(None, 1000), &in_force(), Age::AsWritten, decide).unwrap(), in_force());
    }
}

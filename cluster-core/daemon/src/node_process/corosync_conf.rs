//! A changed corosync.conf: read for a client who wants it in force, and put in force here when the
//! members have agreed on it.

use super::setup::{self, Setup};
use super::{Shell, authkey, discovery};
use crate::links::{Addresses, Secret};
use crate::log;
use crate::node_process::socket::ClientId;
use anyhow::{Context, bail};
use rhapsody_conf::Conf;
use rhapsody_host::files;
use rhapsody_node::Input;
use rhapsody_node::NodeId;
use rhapsody_node::config::CorosyncConf;

impl Shell {
    /// A client wants this node's file to be in force.
    pub fn reload(&mut self, client: ClientId, id: u64) -> Option<i32> {
        match self.read_again() {
            Ok(next) => {
                // With a changed file the key follows when the members have accepted that.
                if next.text == self.setup.text {
                    self.use_key(&next.authkey);
                }
                let corosync = next.corosync();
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
    fn read_again(&self) -> anyhow::Result<Setup> {
        let mut next = Setup::read(&self.paths, Some(&self.setup.name), &self.setup.text)?;
        // The version of a file without a nodelist also counts the nodes that were found.
        if next.places.is_empty() {
            next.text = versioned(&next.text, &self.setup.text)?;
            next.version = Conf::parse(&next.text)?.config_version();
        }
        let settings = |text: &str| Conf::parse(text).map(|conf| conf.settings());
        let stops = rhapsody_conf::needs_stop(&settings(&self.setup.text)?, &settings(&next.text)?);
        if !stops.is_empty() {
            bail!("a running cluster cannot change {}; stop it on all nodes first", stops.join(", "));
        }
        if let Some(node) = self.would_lose(&next) {
            bail!(
                "no working link to {node} would stay as it is, and a node would be lost; add another link first \
                 ('rhapsody cluster link add'), or stop the cluster"
            );
        }
        Ok(next)
    }

    /// A running node never goes back to having no key.
    fn use_key(&mut self, key: &[u8]) {
        if key == self.setup.authkey {
            self.setup.has_former_key = false;
        } else if key != authkey::NO_KEY {
            self.links.set_secret(Secret::new(key, self.setup.encrypted));
        }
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
            searching.in_force(discovery::listed(&corosync.text));
        }
        let addresses = self.addresses_of(&next);
        self.setup = next;
        self.setup.note_in_force(&self.paths);
        self.keep_addresses(&addresses);
        let consensus_ms = self.setup.usable_consensus_ms(self.feeder.as_ref());
        self.links.set_corosync_conf(corosync.clone(), consensus_ms, addresses, self.setup.routing);
        match Conf::parse(&corosync.text)
            .map_err(anyhow::Error::new)
            .and_then(|conf| authkey::read(&self.paths, &conf))
        {
            Ok(key) => self.use_key(&key),
            Err(error) => {
                log::error(format!("{error:#}; the former key stays in use"));
                self.setup.has_former_key = true;
            }
        }
        self.names.watch(&self.setup, &self.addresses);
    }

    /// On the disk, unless a file that is as new is there already.
    fn keep(&self, corosync: &CorosyncConf) -> anyhow::Result<()> {
        if let Some(found) = discovery::listed(&corosync.text) {
            return discovery::keep(&self.paths, &found);
        }
        let path = self.paths.corosync_conf();
        let there = rhapsody_host::text_file::read_settings(&path).unwrap_or_default();
        if Conf::parse(&there).is_ok_and(|conf| conf.config_version() >= corosync.version) {
            return Ok(());
        }
        files::write_whole(&path, corosync.text.as_bytes(), 0o600)
            .with_context(|| format!("cannot write {}", path.display()))?;
        // As pcsd writes it.
        let mode = Conf::parse(&corosync.text)?.file_mode();
        use std::os::unix::fs::PermissionsExt;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode))?;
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

/// Members order files by `config_version`, which pcs, crmsh and templates leave out or leave alone. Such a file gets the
/// next version if it changes anything. One that names an earlier version is stale, and stays so.
fn versioned(text: &str, in_force: &str) -> anyhow::Result<String> {
    let (mut new, mut old) = (Conf::parse(text)?, Conf::parse(in_force)?);
    let version = old.config_version();
    if ![0, version].contains(&new.config_version()) {
        return Ok(text.to_owned());
    }
    let settings = |conf: &mut Conf| {
        conf.remove("totem", "config_version");
        conf.canonical()
    };
    if settings(&mut new.clone()) == settings(&mut old) {
        return Ok(in_force.to_owned());
    }
    new.succeed(version);
    Ok(new.to_text())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(version: Option<u64>, token: u32) -> String {
        let version = version.map(|number| format!("    config_version: {number}\n")).unwrap_or_default();
        format!("# from a template\ntotem {{\n    token: {token}\n{version}}}\n")
    }

    #[test]
    fn a_changed_file_gets_the_next_version_unless_it_names_another() {
        for (in_force, written, expected) in [
            (None, None, 1),
            (Some(4), None, 5),
            (Some(4), Some(4), 5),
            (Some(4), Some(9), 9),
            (Some(4), Some(3), 3),
        ] {
            assert_eq!(
                versioned(&file(written, 2000), &file(in_force, 1000)).unwrap(),
                file(Some(expected), 2000)
            );
        }
    }

    #[test]
    fn the_same_settings_are_no_change() {
        for in_force in [file(None, 1000), file(Some(4), 1000)] {
            assert_eq!(versioned(&file(None, 1000), &in_force).unwrap(), in_force);
        }
    }
}

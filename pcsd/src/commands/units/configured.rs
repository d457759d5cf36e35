//! What a node knows of the cluster's units without a running cluster: its stored CIB, and what it has learnt since.

use super::resources::unit_resources;
use anyhow::Context;
use rhapsody_cib::constraints::{Discovery, Location};
use rhapsody_cib::{Cib, bans};
use rhapsody_engine::Engines;
use rhapsody_host::Paths;
use rhapsody_host::state::StateFile;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The names of the resources' units in one configuration.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub struct Configured {
    /// The configuration's `admin_epoch` and `epoch`.
    pub version: (u64, u64),
    pub single: BTreeSet<String>,
    pub cloned: BTreeSet<String>,
}

impl Configured {
    /// Leaves out the units that the cluster neither runs nor probes on this host, as on a node that only gives quorum.
    /// Early in a boot, the host's name is all that shows which node it is.
    pub fn of(cib: &Cib, host: &str) -> Configured {
        let mut all = Configured { version: cib.version().base(), ..Configured::default() };
        let resources = Vec::from_iter(unit_resources(cib));
        let primitives = Vec::from_iter(resources.iter().map(|it| it.primitive));
        let bans =
            node_of(cib, host).map(|node| bans::lasting_on(cib, &primitives, node)).unwrap_or_default();
        let hides = |ban: &Location| ban.discovery().value() == Some(Discovery::Never);
        for (index, resource) in resources.into_iter().enumerate() {
            if bans.get(index).is_some_and(|bans| bans.iter().any(hides)) {
                continue;
            }
            if resource.is_single { &mut all.single } else { &mut all.cloned }.insert(resource.unit);
        }
        all
    }

    /// The newer of the sources that can be read, unless this host has no cluster or no source. The error of a source
    /// comes beside that, because the other one is still better than none.
    pub fn newest(paths: &Paths) -> (Option<Configured>, anyhow::Result<()>) {
        match paths.corosync_conf().try_exists() {
            Ok(true) => {}
            other => return (None, other.map(drop).map_err(Into::into)),
        }
        let (mut found, mut outcome) = (Vec::new(), Ok(()));
        for source in [Self::learnt(paths).into_result().map_err(Into::into), Self::stored(paths)] {
            outcome = outcome.and(source.map(|units| found.extend(units)));
        }
        // Of equal versions the last one wins, which is the stored one.
        (found.into_iter().max_by_key(|units| units.version), outcome)
    }

    fn stored(paths: &Paths) -> anyhow::Result<Option<Configured>> {
        let Some(xml) = Engines::new(paths)?.current().stored_cib()? else { return Ok(None) };
        Ok(Some(Configured::of(
            &Cib::parse(&xml).context("cannot read the stored configuration")?,
            &paths.host_name(),
        )))
    }

    pub fn learnt(paths: &Paths) -> StateFile<Configured> {
        StateFile::read_json(&paths.cluster_units(), rhapsody_host::format::CURRENT)
    }

    pub fn store_as_learnt(&self, paths: &Paths) -> anyhow::Result<()> {
        let path = paths.cluster_units();
        rhapsody_host::files::write_whole(&path, &serde_json::to_vec(self)?, 0o600)
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

/// The only node that has the host's name, with or without a domain.
fn node_of<'a>(cib: &'a Cib, host: &str) -> Option<&'a str> {
    let short = |name: &str| name.split('.').next().map(str::to_ascii_lowercase);
    let mut nodes =
        rhapsody_fencing::nodes::members(cib).into_iter().filter(|node| short(node) == short(host));
    nodes.next().filter(|_| nodes.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::files;

    fn xml(epoch: u64, unit: &str) -> String {
        format!(
            "<cib admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration><resources>
             <primitive id='r' class='systemd' type='{unit}'/></resources></configuration></cib>"
        )
    }

    #[test]
    fn a_unit_is_left_out_only_where_it_is_neither_run_nor_probed() {
        for (constraint, host, is_held) in [
            ("node='n3' score='-INFINITY' resource-discovery='never'", "n3.example.com", false),
            ("node='n3' score='-INFINITY' resource-discovery='never'", "n1", true),
            ("node='n3' score='-INFINITY' resource-discovery='never'", "other", true),
            ("node='n3' score='-INFINITY'", "n3", true),
            ("node='n3' score='0' resource-discovery='never'", "n3", true),
        ] {
            let more = format!(
                "<nodes><node id='1' uname='n1'/><node id='3' uname='n3'/></nodes>\
                 <constraints><rsc_location id='l' rsc='r' {constraint}/></constraints><resources>"
            );
            let cib = Cib::parse(&xml(1, "web").replace("<resources>", &more)).unwrap();
            assert_eq!(
                Configured::of(&cib, host).single.len(),
                usize::from(is_held),
                "{constraint} on {host}"
            );
        }
    }

    #[test]
    fn the_newer_source_counts_and_a_damaged_one_is_an_error() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let learn = |epoch| {
            Configured::of(&Cib::parse(&xml(epoch, "late")).unwrap(), "n1").store_as_learnt(&paths).unwrap();
        };
        let newest = || {
            let (found, outcome) = Configured::newest(&paths);
            (String::from_iter(found.unwrap_or_default().single), outcome.is_ok())
        };
        learn(1);
        assert_eq!(newest(), (String::new(), true), "the host has no cluster");
        files::write_volatile(&paths.corosync_conf(), b"", 0o600).unwrap();
        assert_eq!(newest(), ("late.service".to_owned(), true), "the node has never run");

        Engines::new(&paths).unwrap().current().store_cib(&xml(5, "early")).unwrap();
        let (_, epoch) = Configured::stored(&paths).unwrap().unwrap().version;
        for (learnt, expected) in [(epoch - 1, "early"), (epoch, "early"), (epoch + 1, "late")] {
            learn(learnt);
            assert_eq!(newest(), (format!("{expected}.service"), true), "{learnt} against {epoch}");
        }
        files::write_volatile(&paths.cluster_units(), b"{", 0o600).unwrap();
        assert_eq!(newest(), ("early.service".to_owned(), false));
    }
}

//! Gives a cluster that was just set up the default stickiness of its distribution.

use super::cib::{Recovered, Store};
use rhapsody_cib::{Cib, default_stickiness};
use rhapsody_host::{Paths, cib_copy, files};
use rhapsody_node::membership::view::ViewId;
use rhapsody_node::replica::config::{Configuration, PersistentState};

/// Stores the first configuration, if the setup has asked for it and the node has got no other since.
///
/// It has the version and the view of an empty one. So it loses without a conflict to a peer's prepared file, and to
/// whatever a cluster has used. As a descendant of the empty one, it wins over that.
pub fn begin(paths: &Paths, store: &mut Store, recovered: &mut Recovered) -> anyhow::Result<()> {
    if !paths.default_stickiness().exists() {
        return Ok(());
    }
    let other_origins = [cib_copy::path(paths), paths.added(), paths.switch_state()];
    if recovered.document.is_none() && !recovered.lost && !other_origins.iter().any(|path| path.exists()) {
        let (empty, mut cib) = (Configuration::new(Cib::empty(), ViewId::default(), None), Cib::empty());
        default_stickiness::add(&mut cib);
        let first = Configuration::new(cib, ViewId::default(), Some(&empty.lineage));
        store.write(recovered.document.insert(first.document(&PersistentState::default())))?;
    }
    // A file that stays has no effect beside a stored configuration.
    let _ = files::remove(&paths.default_stickiness());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    fn is_sticky_with(present: &[fn(&Paths) -> PathBuf]) -> bool {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        present.iter().for_each(|path| files::write_volatile(&path(&paths), b"", 0o600).unwrap());
        let (mut store, mut recovered) = Store::open(&paths.cib()).unwrap();
        begin(&paths, &mut store, &mut recovered).unwrap();
        assert!(!paths.default_stickiness().exists());
        store.current_xml().is_some_and(|xml| xml.contains("resource-stickiness"))
    }

    #[test]
    fn only_an_untouched_node_of_a_setup_gets_the_default() {
        assert!(is_sticky_with(&[Paths::default_stickiness]) && !is_sticky_with(&[]));
        let damaged: fn(&Paths) -> PathBuf = |paths| paths.cib().join("bad-1.xml");
        for other in [damaged, cib_copy::path, Paths::added, Paths::switch_state] {
            assert!(!is_sticky_with(&[Paths::default_stickiness, other]));
        }
    }
}

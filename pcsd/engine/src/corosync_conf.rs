//! This host's corosync.conf as a state file, and the configuration in force, which a typing error does not change.

use crate::embedded;
use rhapsody_conf::Conf;
use rhapsody_host::state::{Damage, StateFile};
use rhapsody_host::{Paths, files, text_file};
use rhapsody_text::input::{self, Kind};
use std::path::Path;

/// Reads the file on disk. It is damaged unless it can be parsed, and lists its nodes or says how to discover them.
pub fn on_disk(paths: &Paths) -> StateFile<Conf> {
    read(paths, &paths.corosync_conf())
}

fn read(paths: &Paths, path: &Path) -> StateFile<Conf> {
    StateFile::read(path, |bytes| parse(paths, bytes))
}

fn parse(paths: &Paths, bytes: &[u8]) -> Result<Conf, String> {
    let written = input::stream(bytes, Kind::Settings).map_err(|error| error.to_string())?;
    // Without a usable list, the core discovers the nodes again.
    let discovered = text_file::read_settings(paths.found_nodes()).ok();
    let conf = Conf::parse(&rhapsody_conf::in_force(written, discovered.as_deref()));
    let conf = conf.map_err(|error| error.to_string())?;
    if conf.settings().nodes.is_empty() && conf.searches().is_empty() {
        return Err("it lists no nodes".to_owned());
    }
    Ok(conf)
}

/// The configuration from which to take the members and their addresses. It is `None` outside a cluster.
///
/// That is the file which the running core uses, unless a command has just replaced it. Otherwise it is the file on disk,
/// or its [last intact version](keep_intact_copy).
pub fn in_force(paths: &Paths) -> Result<Option<Conf>, Damage> {
    if paths.corosync_conf().exists()
        && embedded::is_running(paths)
        && !is_from_command(paths)
        && let StateFile::Intact(conf) = read(paths, &paths.corosync_conf_in_force())
    {
        return Ok(Some(conf));
    }
    on_disk(paths).into_result().or_else(|damage| match read(paths, &paths.corosync_conf_intact()) {
        StateFile::Intact(conf) => Ok(Some(conf)),
        _ => Err(damage),
    })
}

fn is_from_command(paths: &Paths) -> bool {
    let read = |path| std::fs::read(path).ok();
    read(paths.corosync_conf_changed()).is_some_and(|recorded| Some(recorded) == read(paths.corosync_conf()))
}

/// Copies the file on disk if it is intact. Neither a stopped node nor Corosync has another record of the members.
pub fn keep_intact_copy(paths: &Paths) -> std::io::Result<()> {
    let copy = paths.corosync_conf_intact();
    match files::read_optional(&paths.corosync_conf())? {
        Some(bytes)
            if files::read_optional(&copy)?.as_ref() != Some(&bytes) && parse(paths, &bytes).is_ok() =>
        {
            files::write_whole(&copy, &bytes, 0o600)
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str =
        "totem {\n version: 2\n}\nnodelist {\n node {\n  name: n1\n  nodeid: 1\n  ring0_addr: a\n }\n}\n";

    #[test]
    fn a_damaged_file_does_not_change_the_members() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let write =
            |text: &str| files::write_volatile(&paths.corosync_conf(), text.as_bytes(), 0o600).unwrap();
        write("totem {");
        assert!(in_force(&paths).is_err());
        write(CONF);
        keep_intact_copy(&paths).unwrap();
        for length in 0..CONF.trim_end().len() {
            write(&CONF[..length]);
            keep_intact_copy(&paths).unwrap();
            assert!(on_disk(&paths).damage().is_some(), "{length}");
            assert_eq!(in_force(&paths).unwrap().unwrap().settings().nodes[0].name, "n1");
        }
        files::remove(&paths.corosync_conf()).unwrap();
        assert!(in_force(&paths).unwrap().is_none());
    }
}

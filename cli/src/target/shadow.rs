//! `CIB_shadow`, with which a script has pcs edit a shadow CIB instead of the live one.

use crate::Done;
use crate::failure::Failure;
use crate::options::Options;
use rhapsody_requests::{self as requests, Effect};
use rhapsody_text::printable;

/// The shadow's name. An agent can inherit the variable from the shell that has started the cluster.
fn name() -> Option<String> {
    let name = std::env::var_os("CIB_shadow").filter(|name| !name.is_empty())?;
    (!crate::tools::store::is_called_by_agent()).then(|| name.to_string_lossy().into_owned())
}

/// Gives a command that works on a CIB the shadow's file, as `-f` would.
pub fn divert(options: &mut Options, words: &[String]) -> Done {
    let is_diverted = crate::commands::find(words).is_some_and(|verb| verb.works_on_cib())
        && !["-f", "--help", "--version"].iter().any(|option| options.has(option));
    let Some(name) = name().filter(|_| is_diverted) else { return Ok(()) };
    let (path, name) = (rhapsody_host::shadow::path(&name), printable::line(&name));
    if options.has("--host") || options.has("--context") {
        return Err(Failure::Message(format!(
            "CIB_shadow names the shadow CIB '{name}', and an option names a cluster; unset CIB_shadow, or leave the \
             option out"
        )));
    }
    if let Err(error) = path.metadata() {
        return Err(Failure::Message(format!(
            "unable to read the shadow CIB '{name}' at {}: {error}; create it with crm_shadow, or unset CIB_shadow",
            path.display()
        )));
    }
    eprintln!("Using the shadow CIB '{name}' instead of the live cluster, because CIB_shadow is set");
    options.set("-f", Some(&path.to_string_lossy()));
    Ok(())
}

/// The commands that write the CIB in several steps, and so are declared as actions. Those that only end such work are
/// absent, because a forgotten variable must not block them.
const STEPWISE_CHANGES: [&str; 11] = [
    requests::RESOURCE_DISABLE_SAFE.name,
    requests::RESOURCE_MOVE_AUTOCLEAN.name,
    requests::RESOURCE_RESTART.name,
    requests::RESOURCE_RELOCATE_RUN.name,
    requests::RESOURCE_RELOCATE_CLEAR.name,
    requests::NODE_DRAIN.name,
    requests::NODE_RETURN.name,
    requests::CLUSTER_REBOOT.name,
    requests::CLUSTER_REBOOT_RESUME.name,
    requests::CLUSTER_REHEARSE.name,
    requests::VOLUME_CREATE.name,
];

/// Refuses a command of pcsd that changes the live CIB while a shadow is in use.
pub fn refuse_live_change(command: &str) -> Done {
    let is_change = STEPWISE_CHANGES.contains(&command)
        || requests::declaration(command).is_some_and(|it| it.effect == Effect::Cib);
    match name().filter(|_| is_change) {
        Some(name) => Err(Failure::Message(format!(
            "this command changes the live CIB, and cannot work on the shadow CIB '{}'; unset CIB_shadow first",
            printable::line(&name)
        ))),
        None => Ok(()),
    }
}

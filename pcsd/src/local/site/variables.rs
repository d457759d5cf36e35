//! The effect of the variables that a site gives to the originals' daemons.

use super::{Effect, LIMITS_FIX, List, kept, variable_files};
use crate::local::pcs_defaults::PcsDefaults;
use indexmap::{IndexMap, IndexSet};
use rhapsody_agents_run::environment_file;
use rhapsody_host::Paths;

/// The values that the originals' files come with, or that are their defaults. It is `None` where that differs by
/// distribution.
const DEFAULTS: &[(&str, Option<&str>)] = &[
    ("PCSD_DEBUG", Some("false")),
    ("PCSD_DISABLE_GUI", Some("false")),
    ("PCSD_SESSION_LIFETIME", Some("3600")),
    ("PCSD_SSL_CERT_SYNC_ENABLED", Some("false")),
    ("RACK_ENV", Some("production")),
    ("COROSYNC_INIT_TIMEOUT", Some("60")),
    ("VALGRIND_OPTS", None),
];
const OVERRIDDEN: Effect = Effect::Ignored("/etc/rhapsody/pcsd.toml takes precedence");
const UNSUPPORTED: Effect = Effect::Ignored("Rhapsody has no such setting");

pub(super) fn is_changed(name: &str, value: &str) -> bool {
    !value.is_empty() && !DEFAULTS.contains(&(name, Some(value))) && !DEFAULTS.contains(&(name, None))
}

pub(super) fn add_pcsd(list: &mut List, paths: &Paths) {
    variable_files("pcsd").iter().for_each(|file| list.add_saved_by_rpm(paths, file));
    let defaults = match PcsDefaults::load(paths) {
        Ok(defaults) => defaults,
        Err(error) => return list.ignore("pcsd:variables", &format!("pcsd {error:#}"), "repair it"),
    };
    let overridden = rhapsody_host::text_file::read_settings(paths.pcsd_toml()).unwrap_or_default();
    let overridden: toml::Table = toml::from_str(&overridden).unwrap_or_default();
    let resolves_names = list.resolves_names;
    let are_addresses_valid =
        || defaults.has_well_formed_addresses() && (!resolves_names || defaults.addresses().is_ok());
    let effect = |name: &str| match name {
        "PCSD_PORT" if overridden.contains_key("port") => OVERRIDDEN,
        "PCSD_PORT" if defaults.port().is_err() => {
            Effect::Ignored("pcsd cannot listen with it, so give a port from 1 to 65535")
        }
        "PCSD_BIND_ADDR" if overridden.contains_key("addresses") => OVERRIDDEN,
        "PCSD_BIND_ADDR" if !are_addresses_valid() => Effect::Ignored(
            "pcsd cannot listen with it, so give addresses or names that resolve, with commas between them",
        ),
        "PCSD_PORT" | "PCSD_BIND_ADDR" => Effect::Applies,
        "PCSD_DISABLE_GUI" if defaults.disables_console() => Effect::Applies,
        "PCSD_DISABLE_GUI" => Effect::Ignored("set it to true or false"),
        "PCSD_SSL_CIPHERS" | "PCSD_SSL_OPTIONS" => {
            Effect::Ignored("only TLS 1.2 and 1.3 with AEAD ciphers are offered")
        }
        _ if name.starts_with("PCSD_") => UNSUPPORTED,
        _ => Effect::Ignored(
            "if the programs that pcsd runs need that, use a drop-in for rhapsody-pcsd.service",
        ),
    };
    let in_force = defaults.variables.iter().map(|(name, it)| (name, it, effect(name)));
    let held_back = defaults.held_back.iter().map(|(name, it)| (name, it, Effect::Ignored(LIMITS_FIX)));
    let changed =
        Vec::from_iter(in_force.chain(held_back).filter(|(name, it, _)| is_changed(name, &it.value)));
    let files: IndexSet<_> = changed.iter().map(|(_, it, _)| &it.file).collect();
    // A missing file has one item for all of its variables.
    for file in files.into_iter().filter(|file| kept::in_use(paths, file).is_none()) {
        let of_file = changed.iter().filter(|(_, it, _)| it.file == *file);
        list.add_settings(file, of_file.map(|(name, _, effect)| (name.as_str(), *effect)));
    }
}

pub(super) fn add_core(list: &mut List, paths: &Paths, daemon: &str) {
    // All of Pacemaker's variables reach the agents, but those with its prefix are meant for its daemons.
    let is_start_state =
        |value: &str| ["standby", "online", "default"].contains(&&*value.to_ascii_lowercase());
    let effect = |name: &str, value: &str| match name {
        _ if daemon != "pacemaker" => UNSUPPORTED,
        "PCMK_node_start_state" if is_start_state(value) => Effect::Applies,
        "PCMK_node_start_state" => Effect::Ignored("set it to standby, online or default"),
        "TZ" if rhapsody_cib::time::named_zone(value).is_none() => {
            Effect::Ignored("it names no time zone, so rules use UTC; see 'timedatectl list-timezones'")
        }
        _ if name.starts_with("PCMK_") => UNSUPPORTED,
        _ => Effect::Applies,
    };
    for file in variable_files(daemon) {
        list.add_saved_by_rpm(paths, &file);
        let variables: IndexMap<_, _> =
            environment_file::parse(&list.text_of(paths, &file)).into_iter().collect();
        let changed = variables.iter().filter(|(name, value)| is_changed(name, value));
        list.add_settings(&file, changed.map(|(name, value)| (name.as_str(), effect(name, value))));
    }
}

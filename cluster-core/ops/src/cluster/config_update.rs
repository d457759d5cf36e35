//! `cluster config update`: options of totem, its transport, compression and encryption.

use super::config::transport;
use crate::conf::ConfWork;
use crate::conf::tables;
use crate::options::{Check, Options, Table};
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_api::messages;
use rhapsody_conf::{Conf, Transport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    #[serde(default)]
    pub transport_options: Options,
    #[serde(default)]
    pub compression_options: Options,
    #[serde(default)]
    pub crypto_options: Options,
    #[serde(default)]
    pub totem_options: Options,
}

pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    let Request { transport_options, compression_options, crypto_options, totem_options } = request;
    let transport = transport(work)?;
    check_options("totem", tables::TOTEM, &totem_options, work);
    let kind = format!("{} transport", tables::family(transport));
    check_options(&kind, tables::transport(transport), &transport_options, work);
    if transport == Transport::Knet {
        check_options("compression", tables::COMPRESSION, &compression_options, work);
        check_options("crypto", tables::CRYPTO, &crypto_options, work);
        if !crypto_options.is_empty() {
            let value_after_update = |name: &str| match crypto_options.get(name) {
                Some(value) => Some(value.as_str()).filter(|value| !value.is_empty()),
                None => work.conf.get("totem", &format!("crypto_{name}")),
            };
            cipher_needs_hash(value_after_update("cipher"), value_after_update("hash"), &mut work.reports);
        }
    } else {
        only_with_knet("compression", &compression_options, &mut work.reports);
        only_with_knet("crypto", &crypto_options, &mut work.reports);
    }
    work.reports.check()?;
    for (prefix, options) in [
        ("", totem_options),
        ("", transport_options),
        ("knet_compression_", compression_options),
        ("crypto_", crypto_options),
    ] {
        set_totem_options(&mut work.conf, prefix, options);
    }
    Ok(())
}

fn check_options(kind: &str, table: &'static Table, options: &Options, work: &mut ConfWork<'_>) {
    Check { kind, table, update: true, force: None }.run(options, &mut work.reports);
}

/// Writes the options to `totem`, each name with `prefix` in front. An empty value removes the option.
fn set_totem_options(conf: &mut Conf, prefix: &str, mut options: Options) {
    options.sort_keys();
    for (name, value) in options {
        let key = format!("{prefix}{name}");
        if value.is_empty() {
            conf.remove("totem", &key);
        } else {
            conf.set("totem", &key, &value);
        }
    }
}

/// Reports a cipher without a hash. Encryption without authentication is unsafe, and Corosync refuses it.
pub(super) fn cipher_needs_hash(cipher: Option<&str>, hash: Option<&str>, reports: &mut Reports) {
    let is_enabled = |value: Option<&str>| value.is_some_and(|value| value != "none");
    if is_enabled(cipher) && !is_enabled(hash) {
        reports.error(messages::prerequisite_option_must_be_enabled_as_well("crypto", "cipher", "hash"));
    }
}

/// Reports options of a `kind` that only the knet transport supports, if any are given.
pub(super) fn only_with_knet(kind: &str, options: &Options, reports: &mut Reports) {
    if !options.is_empty() {
        reports.error(messages::corosync_transport_unsupported_options(kind, "udp/udpu", &["knet"]));
    }
}

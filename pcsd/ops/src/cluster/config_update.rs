//! `cluster config update`: options of totem, its transport, compression and encryption.

use super::config::transport;
use crate::conf::{ConfWork, tables};
use crate::options::{Check, Options, Table};
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_conf::{Conf, Transport};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The options to change. An empty value removes the option.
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

/// Validates all options, and then writes them to `totem`.
pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    let transport = transport(work)?;
    check_request(&request, &work.conf, transport, &mut work.reports);
    work.reports.check()?;
    let conf = &mut work.conf;
    set_totem_options(conf, "", request.totem_options);
    set_totem_options(conf, "", request.transport_options);
    set_totem_options(conf, tables::COMPRESSION_PREFIX, request.compression_options);
    set_totem_options(conf, tables::CRYPTO_PREFIX, request.crypto_options);
    Ok(())
}

fn check_request(request: &Request, conf: &Conf, transport: Transport, reports: &mut Reports) {
    let Request { transport_options, compression_options, crypto_options, totem_options } = request;
    check_options("totem", tables::TOTEM, totem_options, reports);
    let kind = format!("{} transport", tables::family(transport));
    check_options(&kind, tables::transport(transport), transport_options, reports);
    if transport != Transport::Knet {
        refuse_knet_options("compression", compression_options, reports);
        refuse_knet_options("crypto", crypto_options, reports);
        return;
    }
    check_options("compression", tables::COMPRESSION, compression_options, reports);
    check_options("crypto", tables::CRYPTO, crypto_options, reports);
    if !crypto_options.is_empty() {
        let value_after_update = |name: &str| match crypto_options.get(name) {
            Some(value) => Some(value.as_str()).filter(|value| !value.is_empty()),
            None => conf.get("totem", &format!("{}{name}", tables::CRYPTO_PREFIX)),
        };
        check_cipher_has_hash(value_after_update("cipher"), value_after_update("hash"), reports);
    }
}

fn check_options(kind: &str, table: &Table, options: &Options, reports: &mut Reports) {
    Check { update: true, ..Check::new(kind, table) }.run(options, reports);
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
pub(super) fn check_cipher_has_hash(cipher: Option<&str>, hash: Option<&str>, reports: &mut Reports) {
    let is_enabled = |value: Option<&str>| value.is_some_and(|value| value != "none");
    if is_enabled(cipher) && !is_enabled(hash) {
        reports.error(messages::prerequisite_option_must_be_enabled_as_well("crypto", "cipher", "hash"));
    }
}

/// Reports the `options`, if there are any, because only the knet transport supports their `kind`.
pub(super) fn refuse_knet_options(kind: &str, options: &Options, reports: &mut Reports) {
    if !options.is_empty() {
        reports.error(messages::corosync_transport_unsupported_options(kind, "udp/udpu", &["knet"]));
    }
}

//! `cluster config`: shows corosync.conf as text, JSON or a `cluster setup` command, and updates its options.

use super::config_output::{print_text, setup_command};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::grammar::{self, Groups};
use crate::output::json;
use crate::target::conf_file;
use rhapsody_ops::cluster::{config_update, uuid};
use rhapsody_ops::conf;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;

/// The keywords of `cluster config update`, each of which is followed by options.
const GROUPS: &[&str] = &["transport", "compression", "crypto", "totem"];

pub fn show(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let format = context.format(&["cmd", "json", "text"])?;
    let conf = conf_file::run(context, conf::CLUSTER_GET_COROSYNC_CONF_STRUCT, &Default::default())?;
    match format {
        "json" => context.line(json::line(&conf)),
        "cmd" => {
            if conf.quorum_device.is_some() {
                eprintln!("Warning: The quorum device is left out of this output");
            }
            context.line(setup_command(&conf));
        }
        _ => print_text(context, &conf),
    }
    Ok(())
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    let groups = Groups::split(words, GROUPS);
    if !groups.head.is_empty() {
        return Err(usage());
    }
    let pairs_of = |group| grammar::pairs(&groups.flat(group));
    let request = config_update::Request {
        transport_options: pairs_of("transport")?,
        compression_options: pairs_of("compression")?,
        crypto_options: pairs_of("crypto")?,
        totem_options: pairs_of("totem")?,
    };
    conf_file::run(context, conf::CLUSTER_CONFIG_UPDATE, &request)
}

pub fn write(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    context.run(requests::CLUSTER_CONFIG_WRITE, &Nothing {})
}

pub fn uuid_generate(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let request = uuid::Request { force_flags: context.force_flags() };
    conf_file::run(context, conf::CLUSTER_GENERATE_CLUSTER_UUID, &request)
}

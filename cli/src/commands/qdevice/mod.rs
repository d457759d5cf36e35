//! `qdevice`: manages the quorum device server on this host, and the certificates of its client.

use super::{Acts, Noun, Verb, no_arguments, usage};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_reports::messages;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::ServiceAction::{self, Disable, Enable, Kill, Start, Stop};
use rhapsody_requests::daemons::{
    ControlServer, DestroyServer, ImportCertificate, ServerStatus, SetupClient, SetupServer,
};
use rhapsody_text::input::{self, Kind};

pub const NOUN: Noun = Noun {
    name: "qdevice",
    verbs: &[
        Verb::new("setup", Acts::Node, &["--enable", "--start"], setup),
        Verb::new("destroy", Acts::Node, &["--force"], destroy),
        Verb::new("status", Acts::Node, &["--full", "--json"], status),
        Verb::new("start", Acts::Node, &[], |context, words| control(context, words, Start)),
        Verb::new("stop", Acts::Node, &["--force"], |context, words| control(context, words, Stop)),
        Verb::new("kill", Acts::Node, &[], |context, words| control(context, words, Kill)),
        Verb::new("enable", Acts::Node, &[], |context, words| control(context, words, Enable)),
        Verb::new("disable", Acts::Node, &[], |context, words| control(context, words, Disable)),
        Verb::new("net-client setup", Acts::Node, &[], client_setup),
        Verb::new("net-client import-certificate", Acts::Node, &[], client_import),
        Verb::new("net-client destroy", Acts::Node, &[], client_destroy),
    ],
};

/// Accepts `net`, which is the only model of quorum device.
fn check_model(model: &str) -> Done {
    if model == "net" {
        return Ok(());
    }
    Err(Failure::Message(messages::invalid_option_value("model", model, &["net"]).message))
}

fn setup(context: &mut Context, words: &[String]) -> Done {
    match words {
        [keyword, model] if keyword == "model" => check_model(model)?,
        _ => return Err(usage()),
    }
    let request =
        SetupServer { enable: context.options.has("--enable"), start: context.options.has("--start") };
    context.run(requests::QDEVICE_SETUP, &request)
}

fn destroy(context: &mut Context, words: &[String]) -> Done {
    let [model] = words else { return Err(usage()) };
    check_model(model)?;
    context.run(requests::QDEVICE_DESTROY, &DestroyServer { force_flags: context.force_flags() })
}

fn control(context: &mut Context, words: &[String], action: ServiceAction) -> Done {
    let [model] = words else { return Err(usage()) };
    check_model(model)?;
    context.run(requests::QDEVICE_CONTROL, &ControlServer { action, force_flags: context.force_flags() })
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    let (model, cluster) = match words {
        [model] => (model, None),
        [model, cluster] => (model, Some(cluster.clone())),
        _ => return Err(usage()),
    };
    check_model(model)?;
    let request = ServerStatus { verbose: context.options.has("--full"), cluster };
    let text = context.run(requests::QDEVICE_STATUS, &request)?;
    context.text(text.trim_end())
}

fn client_setup(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let ca_certificate = certificate_from_stdin()?;
    context.run(requests::QDEVICE_CLIENT_SETUP, &SetupClient { ca_certificate })
}

fn client_import(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let certificate = certificate_from_stdin()?;
    context.run(requests::QDEVICE_CLIENT_IMPORT, &ImportCertificate { certificate })
}

fn client_destroy(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::QDEVICE_CLIENT_DESTROY, &Nothing {})
}

fn certificate_from_stdin() -> Result<String, Failure> {
    input::stdin(Kind::Settings)
        .map_err(|error| Failure::Message(format!("Unable to read the certificate: {error}")))
}

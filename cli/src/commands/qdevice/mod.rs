//! `qdevice`: manages the quorum device server on this host, and the certificates of its client.

use super::{Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_api::messages;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::daemons::ServiceAction::{self, Disable, Enable, Kill, Start, Stop};
use rhapsody_rest::daemons::{
    ControlServer, DestroyServer, ImportCertificate, ServerStatus, SetupClient, SetupServer,
};
use rhapsody_text::input::{self, Kind};

pub const NOUN: Noun = Noun {
    name: "qdevice",
    verbs: &[
        Verb { words: "setup", options: &["--enable", "--start"], run: setup },
        Verb { words: "destroy", options: &["--force"], run: destroy },
        Verb { words: "status", options: &["--full"], run: status },
        Verb { words: "start", options: &[], run: |context, words| control(context, words, Start) },
        Verb { words: "stop", options: &["--force"], run: |context, words| control(context, words, Stop) },
        Verb { words: "kill", options: &[], run: |context, words| control(context, words, Kill) },
        Verb { words: "enable", options: &[], run: |context, words| control(context, words, Enable) },
        Verb { words: "disable", options: &[], run: |context, words| control(context, words, Disable) },
        Verb { words: "net-client setup", options: &[], run: client_setup },
        Verb { words: "net-client import-certificate", options: &[], run: client_import },
        Verb { words: "net-client destroy", options: &[], run: client_destroy },
    ],
};

fn check_model(words: &[String]) -> Done {
    match words {
        [model] if model == "net" => Ok(()),
        [model] => Err(Failure::Message(messages::invalid_option_value("model", model, &["net"]).message)),
        _ => Err(usage()),
    }
}

fn setup(context: &mut Context, words: &[String]) -> Done {
    check_model(words.strip_prefix(&["model".to_owned()]).ok_or_else(usage)?)?;
    let request =
        SetupServer { enable: context.options.has("--enable"), start: context.options.has("--start") };
    context.run(rest::QDEVICE_SETUP, &request)
}

fn destroy(context: &mut Context, words: &[String]) -> Done {
    check_model(words)?;
    context.run(rest::QDEVICE_DESTROY, &DestroyServer { force_flags: context.force_flags() })
}

fn control(context: &mut Context, words: &[String], action: ServiceAction) -> Done {
    check_model(words)?;
    context.run(rest::QDEVICE_CONTROL, &ControlServer { action, force_flags: context.force_flags() })
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    check_model(if words.len() == 2 { &words[..1] } else { words })?;
    let request = ServerStatus { verbose: context.options.has("--full"), cluster: words.get(1).cloned() };
    let text = context.run(rest::QDEVICE_STATUS, &request)?;
    context.line(text.trim_end());
    Ok(())
}

fn certificate_from_stdin(words: &[String]) -> Result<String, Failure> {
    if !words.is_empty() {
        return Err(usage());
    }
    input::stdin(Kind::Settings)
        .map_err(|error| Failure::Message(format!("Unable to read the certificate: {error}")))
}

fn client_setup(context: &mut Context, words: &[String]) -> Done {
    context.run(rest::QDEVICE_CLIENT_SETUP, &SetupClient { ca_certificate: certificate_from_stdin(words)? })
}

fn client_import(context: &mut Context, words: &[String]) -> Done {
    context
        .run(rest::QDEVICE_CLIENT_IMPORT, &ImportCertificate { certificate: certificate_from_stdin(words)? })
}

fn client_destroy(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    context.run(rest::QDEVICE_CLIENT_DESTROY, &Nothing {})
}

//! `cluster config get`, `set` and `edit`: read and change corosync.conf by key path or in an editor.

use super::edit::{edit_copy, editor, remove_copy, write_copy};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target_conf;
use rhapsody_conf::Conf;
use rhapsody_ops::cluster::config_replace;
use rhapsody_ops::conf;

pub fn get(context: &mut Context, words: &[String]) -> Done {
    let [path] = words else { return Err(usage()) };
    let conf = parse(&target_conf::text_of(context)?)?;
    for value in conf.values(path) {
        context.line(value);
    }
    Ok(())
}

pub fn set(context: &mut Context, words: &[String]) -> Done {
    let [path, value] = words else { return Err(usage()) };
    let original = target_conf::text_of(context)?;
    let mut conf = parse(&original)?;
    conf.set_value(path, value).map_err(Failure::Message)?;
    replace(context, original, conf.to_text())
}

pub fn edit(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let editor = editor()?;
    let original = target_conf::text_of(context)?;
    let copy = write_copy(&original, "corosync", "conf")?;
    let text = edit_copy(&editor, &copy).inspect_err(|_| remove_copy(&copy))?;
    if text == original {
        remove_copy(&copy);
        eprintln!("corosync.conf not updated, no changes detected");
        return Ok(());
    }
    let replaced = replace(context, original, text);
    match &replaced {
        Ok(()) => remove_copy(&copy),
        Err(_) => eprintln!("The edited copy is kept in '{}'", copy.display()),
    }
    replaced
}

/// Replaces the file on all nodes, as every change of it does. A running cluster applies the new file.
fn replace(context: &mut Context, original: String, text: String) -> Done {
    let request = config_replace::Request { text, was: original };
    target_conf::run(context, conf::CLUSTER_CONFIG_REPLACE, &request)
}

fn parse(text: &str) -> Result<Conf, Failure> {
    Conf::parse(text)
        .map_err(|error| Failure::Message(format!("Unable to parse the Corosync configuration: {error}")))
}

//! The commands that create, show and edit a booth configuration on this host.

use super::instance::{self, Files};
use super::with_reports;
use crate::Done;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::output::text_diff;
use crate::settings;
use rhapsody_host::text_file;
use rhapsody_ops::booth::file::BoothConf;
use rhapsody_ops::booth::{self, setup};
use rhapsody_ops::reports::Reports;
use rhapsody_ops::work::Stop;
use std::fs;

/// Writes a new configuration and a new key.
pub fn setup(context: &mut Context, words: &[String]) -> Done {
    let groups = Groups::split(words, &["sites", "arbitrators"]);
    groups.once(&["sites", "arbitrators"])?;
    let sites = groups.flat("sites");
    if sites.is_empty() || !groups.head.is_empty() {
        return Err(usage());
    }
    let paths = Files::from_options(context)?;
    let request =
        setup::Request { sites, arbitrators: groups.flat("arbitrators"), authfile: paths.key.clone() };
    let conf = with_reports(context, |reports| setup::run(&request, reports))?;
    // An empty file may be overwritten without `--force`.
    let has_content = |path: &String| fs::metadata(path).is_ok_and(|file| file.len() > 0);
    if let Some(path) = [&paths.conf, &paths.key].into_iter().find(|path| has_content(path))
        && !context.options.force()
    {
        return Err(Failure::Message(format!("Booth file '{path}' already exists, use --force to override")));
    }
    if context.options.has("--dry-run") {
        let before = text_file::read_settings(&paths.conf).unwrap_or_default();
        show_change(context, &paths.conf, &before, &conf);
        crate::dry_run::show_action(context, format!("Booth key '{}' would be regenerated.", paths.key));
        return Ok(());
    }
    instance::write_key(&paths.key)?;
    instance::write_conf(&paths.conf, &conf)
}

pub fn show(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words.get(1..).unwrap_or_default())?;
    if !words.is_empty() || context.remote.is_some() {
        let text = super::nodes::config_text(context, words.first().cloned())?;
        context.line(text.trim_end());
        return Ok(());
    }
    let path = booth::config_path(&instance::name(context)?);
    let conf = instance::read_conf(&path)?;
    context.line(conf.to_text().trim_end());
    Ok(())
}

pub fn ticket_add(context: &mut Context, words: &[String]) -> Done {
    let [name, options @ ..] = words else { return Err(usage()) };
    let mut options = grammar::pairs(options)?;
    let (force, is_live) = (context.options.force(), !context.options.has("--booth-conf"));
    let mut has_default = false;
    edit(context, |conf, reports| {
        has_default = is_live && booth::ticket::add_acquire_after(conf, &mut options);
        booth::ticket::add(conf, name, options, force, reports)
    })?;
    if has_default && !context.options.has("--dry-run") {
        let seconds = booth::ticket::ACQUIRE_AFTER_S;
        eprintln!(
            "The ticket has acquire-after={seconds}, so its services must stop within {seconds} seconds."
        );
    }
    Ok(())
}

pub fn ticket_remove(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    edit(context, |conf, reports| booth::ticket::remove(conf, name, reports))
}

pub fn enable_authfile(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    check_enabled("booth_enable_authfile_set_enabled")?;
    edit(context, |conf, _| {
        conf.set_first("enable-authfile", "yes");
        Ok(())
    })
}

pub fn clean_enable_authfile(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    check_enabled("booth_enable_authfile_unset_enabled")?;
    edit(context, |conf, _| {
        conf.remove("enable-authfile");
        Ok(())
    })
}

/// Fails if a setting disables the command, as it does for distributions whose booth lacks `enable-authfile`.
fn check_enabled(setting: &str) -> Done {
    if settings::setting(setting).as_deref() == Some("False") { Err(usage()) } else { Ok(()) }
}

/// Reads, changes and replaces the configuration.
fn edit(
    context: &mut Context,
    change: impl FnOnce(&mut BoothConf, &mut Reports) -> Result<(), Stop>,
) -> Done {
    let paths = Files::from_options(context)?;
    let mut conf = instance::read_conf(&paths.conf)?;
    let before = conf.to_text();
    with_reports(context, |reports| change(&mut conf, reports))?;
    if context.options.has("--dry-run") {
        show_change(context, &paths.conf, &before, &conf);
        return Ok(());
    }
    instance::write_conf(&paths.conf, &conf)
}

/// Prints the difference that a dry run would have written.
fn show_change(context: &mut Context, path: &str, before: &str, conf: &BoothConf) {
    let lines = text_diff::lines(before, &conf.to_text());
    if lines.is_empty() {
        context.line("Nothing would change.");
        return;
    }
    crate::dry_run::show_diff(context, &format!("Booth configuration '{path}'"), lines);
}

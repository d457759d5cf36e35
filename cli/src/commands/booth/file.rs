//! The commands that edit booth's files: those of an instance in /etc/booth, or those given with `--booth-conf` and
//! `--booth-key`.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::output::{reports, text_diff};
use crate::settings;
use rhapsody_host::{files, text_file};
use rhapsody_ops::booth::file::BoothConf;
use rhapsody_ops::booth::{self, setup};
use rhapsody_ops::reports::Reports;
use rhapsody_ops::work::Stop;
use std::fs;
use std::path::Path;

/// The key length that booth recommends, which is also its maximum.
const KEY_BYTES: usize = 64;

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
        context.line(format!("Booth key '{}' would be regenerated.", paths.key));
        return Ok(());
    }
    write_key(&paths.key)?;
    write(&paths.conf, &conf)
}

pub fn show(context: &mut Context, words: &[String]) -> Done {
    if let [node] = words {
        return super::nodes::config(context, node);
    }
    if !words.is_empty() {
        return Err(usage());
    }
    let path = booth::config_path(&instance(context)?);
    let conf = read(&path)?;
    context.line(conf.to_text().trim_end());
    Ok(())
}

pub fn ticket_add(context: &mut Context, words: &[String]) -> Done {
    let [name, options @ ..] = words else { return Err(usage()) };
    let options = grammar::pairs(options)?;
    let force = context.options.force();
    edit(context, |conf, reports| booth::ticket::add(conf, name, options, force, reports))
}

pub fn ticket_remove(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    edit(context, |conf, reports| booth::ticket::remove(conf, name, reports))
}

pub fn enable_authfile(context: &mut Context, words: &[String]) -> Done {
    check_enabled(words, "booth_enable_authfile_set_enabled")?;
    edit(context, |conf, _| {
        conf.set_first("enable-authfile", "yes");
        Ok(())
    })
}

pub fn clean_enable_authfile(context: &mut Context, words: &[String]) -> Done {
    check_enabled(words, "booth_enable_authfile_unset_enabled")?;
    edit(context, |conf, _| {
        conf.remove("enable-authfile");
        Ok(())
    })
}

/// Fails if a setting disables the command, as it does for distributions whose booth lacks `enable-authfile`.
fn check_enabled(words: &[String], setting: &str) -> Done {
    if words.is_empty() && settings::setting(setting).is_none_or(|value| value != "False") {
        Ok(())
    } else {
        Err(usage())
    }
}

/// Returns the name of the instance: the value of `--name`, or the default.
pub fn instance(context: &Context) -> Result<String, Failure> {
    let name = context.options.value("--name").unwrap_or(booth::DEFAULT_NAME);
    with_reports(context, |reports| {
        booth::check_name(name, reports);
        reports.check()
    })?;
    Ok(name.to_owned())
}

/// The paths of an instance's configuration and key.
struct Files {
    conf: String,
    key: String,
}

impl Files {
    fn from_options(context: &Context) -> Result<Files, Failure> {
        let named = |option| context.options.value(option).map(str::to_owned);
        match (named("--booth-conf"), named("--booth-key")) {
            (Some(conf), Some(key)) => Ok(Files { conf, key }),
            (Some(_), None) => {
                Err(Failure::message("When --booth-conf is specified, --booth-key must be specified as well"))
            }
            (None, Some(_)) => {
                Err(Failure::message("When --booth-key is specified, --booth-conf must be specified as well"))
            }
            (None, None) => {
                let name = instance(context)?;
                let at = |path: String| rhapsody_host::Paths::from_env().at(&path).display().to_string();
                Ok(Files { conf: at(booth::config_path(&name)), key: at(booth::key_path(&name)) })
            }
        }
    }
}

/// Runs an operation of `rhapsody_ops::booth` in this process, and prints its reports.
fn with_reports<T>(
    context: &Context,
    run: impl FnOnce(&mut Reports) -> Result<T, Stop>,
) -> Result<T, Failure> {
    let mut collected = Reports::default();
    let result = run(&mut collected);
    reports::print(collected.list(), context.options.has("--debug"));
    result.map_err(|Stop| Failure::Reported)
}

/// Reads, changes and replaces the configuration.
fn edit(
    context: &mut Context,
    change: impl FnOnce(&mut BoothConf, &mut Reports) -> Result<(), Stop>,
) -> Done {
    let paths = Files::from_options(context)?;
    let mut conf = read(&paths.conf)?;
    let before = conf.to_text();
    with_reports(context, |reports| change(&mut conf, reports))?;
    if context.options.has("--dry-run") {
        show_change(context, &paths.conf, &before, &conf);
        return Ok(());
    }
    write(&paths.conf, &conf)
}

/// Prints the difference that a dry run would have written.
fn show_change(context: &mut Context, path: &str, before: &str, conf: &BoothConf) {
    let lines = text_diff::lines(before, &conf.to_text());
    if lines.is_empty() {
        context.line("Nothing would change.");
        return;
    }
    context.line(format!("Booth configuration '{path}' would change:"));
    for line in lines {
        context.line(line);
    }
}

pub fn read(path: &str) -> Result<BoothConf, Failure> {
    let text = text_file::read_settings(path)
        .map_err(|error| Failure::Message(format!("Unable to read Booth configuration '{path}': {error}")))?;
    BoothConf::parse(&text)
        .map_err(|error| Failure::Message(format!("unexpected line in booth config '{path}':\n{}", error.0)))
}

fn write(path: &str, conf: &BoothConf) -> Done {
    create_booth_directory(path);
    text_file::replace(Path::new(path), &conf.to_text())
        .map_err(|error| Failure::Message(format!("Unable to write Booth configuration '{path}': {error}")))
}

/// Writes a new random key that only its owner can read.
fn write_key(path: &str) -> Done {
    create_booth_directory(path);
    let unable = |error: &dyn std::fmt::Display| {
        Failure::Message(format!("Unable to write Booth key '{path}': {error}"))
    };
    let mut key = [0u8; KEY_BYTES];
    getrandom::fill(&mut key).map_err(|error| unable(&error))?;
    // `write_whole` would create a missing directory, but only /etc/booth may be created.
    let directory = Path::new(path).parent().filter(|directory| !directory.as_os_str().is_empty());
    directory
        .map_or(Ok(()), |directory| fs::metadata(directory).map(drop))
        .map_err(|error| unable(&error))?;
    files::write_whole(Path::new(path), &key, 0o600).map_err(|error| unable(&error))
}

/// Creates /etc/booth if `path` is in it. Errors are ignored here, because writing the file then reports them.
fn create_booth_directory(path: &str) {
    if let Some(directory) =
        Path::new(path).parent().filter(|directory| *directory == rhapsody_host::Paths::from_env().booth())
    {
        let _ = fs::create_dir_all(directory);
    }
}

//! The `cib` level: shadow CIBs, which are copies of the configuration that can be edited without affecting the
//! cluster.
//!
//! A copy is a file in `CIB_shadow_dir`, else `~/.cib`; while one is used, all commands act on it.

use crate::levels::{Command, command};
use crate::say;
use crate::shell::{CommandResult, Failure, Shell, code};
use rhapsody_cib::{Cib, patch};
use std::path::PathBuf;

pub static COMMANDS: [Command; 8] = [
    command(
        "new",
        (1, 4),
        "<name> [withstatus] [empty] [force]",
        "copy the configuration, and use the copy",
        new,
    ),
    command("use", (0, 2), "[<name>] [withstatus]", "act on a copy, or on the cluster again", use_copy),
    command("list", (0, 0), "", "copies there are", list),
    command("delete", (1, 1), "<name>", "delete a copy", delete),
    command("reset", (1, 1), "<name>", "copy the configuration again", reset),
    command("commit", (0, 1), "[<name>]", "make the cluster's configuration what the copy is", commit),
    command("diff", (0, 0), "", "what is different in the copy", diff),
    command("import", (1, 2), "<file> [<name>]", "a copy of a file", import),
];

fn directory() -> Result<PathBuf, Failure> {
    let configured =
        std::env::var_os("CIB_shadow_dir").filter(|directory| !directory.is_empty()).map(PathBuf::from);
    let home = || Some(PathBuf::from(std::env::var_os("HOME")?).join(".cib"));
    configured.or_else(home).ok_or_else(|| "there is no home directory to keep copies in".into())
}

fn path(name: &str) -> Result<PathBuf, Failure> {
    if name.is_empty() || name.contains('/') {
        return Err(format!("'{name}' is not a valid name for a copy").into());
    }
    Ok(directory()?.join(format!("shadow.{name}")))
}

/// Returns the path of a shadow CIB. Fails if there is none of this name.
pub fn existing(name: &str) -> Result<PathBuf, Failure> {
    let path = path(name)?;
    if path.is_file() { Ok(path) } else { Err(format!("{name}: no such copy; 'cib list' shows them").into()) }
}

pub fn write(name: &str, cib: &Cib) -> CommandResult {
    let path = path(name)?;
    let failed = |error: std::io::Error| format!("cannot write {}: {error}", path.display());
    std::fs::create_dir_all(directory()?).map_err(failed)?;
    std::fs::write(&path, cib.to_xml()).map_err(failed)?;
    Ok(())
}

/// Reads the cluster's CIB, even while a shadow CIB is in use.
fn read_live(shell: &mut Shell) -> Result<Cib, Failure> {
    let file = shell.host.file();
    shell.host.act_on(None);
    let cib = shell.host.read();
    shell.host.act_on(file.as_deref());
    Ok(cib?)
}

fn new(shell: &mut Shell, words: &[String]) -> CommandResult {
    let name = &words[1];
    let has = |word: &str| words[2..].iter().any(|given| given.trim_start_matches("--") == word);
    if path(name)?.exists() && !has("force") && !shell.settings.force {
        return Err(format!("A copy '{name}' already exists; 'new {name} force' replaces it").into());
    }
    let cib = if has("empty") { Cib::empty() } else { shell.host.read()? };
    write(name, &cib)?;
    say::info(format!("{name} shadow CIB created"));
    shell.host.act_on(Some(&path(name)?));
    Ok(())
}

fn use_copy(shell: &mut Shell, words: &[String]) -> CommandResult {
    match words.get(1).map(String::as_str) {
        None | Some("live" | "withstatus") => shell.host.act_on(None),
        Some(name) => {
            let path = existing(name)?;
            shell.host.act_on(Some(&path));
        }
    }
    Ok(())
}

fn list(_: &mut Shell, _: &[String]) -> CommandResult {
    let files = std::fs::read_dir(directory()?).into_iter().flatten().flatten();
    let mut names: Vec<String> = files
        .filter_map(|file| Some(file.file_name().to_str()?.strip_prefix("shadow.")?.to_owned()))
        .collect();
    names.sort();
    names.iter().for_each(say::line);
    Ok(())
}

fn delete(shell: &mut Shell, words: &[String]) -> CommandResult {
    let path = existing(&words[1])?;
    if shell.host.file().is_some_and(|file| file == path) {
        return Err(format!("{} is in use; 'cib use' goes back to the cluster", words[1]).into());
    }
    std::fs::remove_file(&path).map_err(|error| format!("cannot delete {}: {error}", path.display()))?;
    Ok(())
}

fn reset(shell: &mut Shell, words: &[String]) -> CommandResult {
    existing(&words[1])?;
    let cib = read_live(shell)?;
    write(&words[1], &cib)
}

/// Returns the path of the named copy, or else of the copy in use.
fn copy_path(shell: &Shell, words: &[String]) -> Result<PathBuf, Failure> {
    match words.get(1) {
        Some(name) => existing(name),
        None => shell.host.file().ok_or_else(|| "no copy is in use; name one".into()),
    }
}

fn read_copy(shell: &Shell, words: &[String]) -> Result<Cib, Failure> {
    let path = copy_path(shell, words)?;
    let text = rhapsody_host::text_file::read(&path)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(Cib::parse(&text).map_err(|error| error.to_string())?)
}

fn commit(shell: &mut Shell, words: &[String]) -> CommandResult {
    let path = copy_path(shell, words)?;
    let shadow = read_copy(shell, words)?;
    let file = shell.host.file();
    shell.host.act_on(None);
    let result = match shell.host.file() {
        // The host acts on a file even without a shadow CIB, so there is no cluster to push to.
        Some(_) => {
            shell.host.write(&|current| Ok(with_configuration(current, &shadow))).map_err(Failure::from)
        }
        // Pushing a whole copy may undo changes made since it was taken. `cib-push` decides whether to allow that.
        None => {
            let path = path.to_string_lossy();
            let force = shell.settings.force.then_some("--force");
            let words: Vec<&str> = ["cluster", "cib-push", &path].into_iter().chain(force).collect();
            code(shell.host.command(&words))
        }
    };
    shell.host.act_on(file.as_deref());
    result
}

/// Returns `current` with the configuration section of `shadow`. The status section is unchanged.
fn with_configuration(current: &Cib, shadow: &Cib) -> Cib {
    let mut after = current.clone();
    if let (Some(old), Some(new)) = (after.configuration(), shadow.configuration()) {
        let root = after.root();
        after.copy_before(root, Some(old), shadow, new);
        after.remove(old);
    }
    after
}

fn diff(shell: &mut Shell, words: &[String]) -> CommandResult {
    let copy = read_copy(shell, words)?;
    let live = read_live(shell)?;
    match patch::diff(&live, &copy) {
        Some(text) => say::line(text.trim_end()),
        None => say::info("there is no difference"),
    }
    Ok(())
}

fn import(shell: &mut Shell, words: &[String]) -> CommandResult {
    let file = std::path::Path::new(&words[1]);
    let text = rhapsody_host::text_file::read(file)
        .map_err(|error| format!("cannot read {}: {error}", file.display()))?;
    let cib = Cib::parse(&text).map_err(|error| error.to_string())?;
    let default_name = file.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let name = words.get(2).unwrap_or(&default_name);
    write(name, &cib)?;
    shell.host.act_on(Some(&path(name)?));
    Ok(())
}

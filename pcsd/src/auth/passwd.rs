//! `rhapsody-pcsd passwd USER`: sets the passwords of local accounts, on hosts without PAM.

use crate::auth::{self, local};
use crate::local::pam;
use anyhow::{Context, bail};
use rhapsody_host::Paths;
use std::io::{BufRead, IsTerminal, Read};

/// The longest line that is read from stdin.
const LINE_BYTES_MAX: u64 = 4096;
const NAME_BYTES_MAX: usize = 256;

/// Sets a user's password, which is typed on a terminal or is the first line of stdin.
pub fn set(user: &str) -> anyhow::Result<()> {
    let paths = Paths::from_env();
    check_local_account(&paths, user)?;
    let password = if std::io::stdin().is_terminal() { prompt_twice(user)? } else { read_line()? };
    local::set_password(&paths, user, &password)
}

/// Refuses the user's logins from now on.
pub fn lock(user: &str) -> anyhow::Result<()> {
    let paths = Paths::from_env();
    check_local_account(&paths, user)?;
    local::lock(&paths, user)
}

fn prompt_twice(user: &str) -> anyhow::Result<String> {
    let first = rpassword::prompt_password(format!("New password of {user}: "))
        .context("cannot read the password")?;
    let second = rpassword::prompt_password("Again: ").context("cannot read the password")?;
    if first != second {
        bail!("the passwords differ; nothing was changed");
    }
    Ok(first)
}

fn read_line() -> anyhow::Result<String> {
    let mut line = String::new();
    std::io::BufReader::new(std::io::stdin().lock().take(LINE_BYTES_MAX))
        .read_line(&mut line)
        .context("cannot read the password from stdin")?;
    Ok(line.trim_end_matches(['\n', '\r']).to_owned())
}

/// Checks that the name is valid and that the host uses local accounts.
fn check_local_account(paths: &Paths, user: &str) -> anyhow::Result<()> {
    if user.is_empty() || user.len() > NAME_BYTES_MAX || user.chars().any(|c| c.is_control() || c == ':') {
        bail!("'{}' is not a user name", user.escape_default());
    }
    if pam::is_used(paths) {
        bail!(
            "this host checks passwords with PAM ({} exists); use 'passwd {user}', and put the user into \
             the group {}",
            paths.pam_service().display(),
            auth::GROUP
        );
    }
    Ok(())
}

//! `rhapsody-pcsd passwd USER`: sets the passwords of local accounts, on hosts without PAM.

use crate::auth::{self, local};
use anyhow::{Context, bail};
use rhapsody_host::Paths;
use std::io::{BufRead, IsTerminal, Read};

const LINE_BYTES_MAX: u64 = 4096;

pub fn set(user: &str) -> anyhow::Result<()> {
    let paths = check_local_account(user)?;
    let password = if std::io::stdin().is_terminal() {
        let first = rpassword::prompt_password(format!("New password of {user}: "))
            .context("cannot read the password")?;
        let second = rpassword::prompt_password("Again: ").context("cannot read the password")?;
        if first != second {
            bail!("the passwords differ; nothing was changed");
        }
        first
    } else {
        let mut line = String::new();
        std::io::BufReader::new(std::io::stdin().lock().take(LINE_BYTES_MAX))
            .read_line(&mut line)
            .context("cannot read the password from stdin")?;
        line.trim_end_matches(['\n', '\r']).to_owned()
    };
    local::set_password(&paths, user, &password)
}

pub fn lock(user: &str) -> anyhow::Result<()> {
    local::lock(&check_local_account(user)?, user)
}

/// Returns the paths of this host, if the name is valid and the host uses local accounts.
fn check_local_account(user: &str) -> anyhow::Result<Paths> {
    let paths = Paths::from_env();
    if user.is_empty() || user.len() > 256 || user.chars().any(|c| c.is_control() || c == ':') {
        bail!("'{}' is not a user name", user.escape_default());
    }
    if auth::uses_pam(&paths) {
        bail!(
            "this host checks passwords with PAM ({} exists); use 'passwd {user}', and put the user into the group {}",
            paths.pam_service().display(),
            auth::GROUP
        );
    }
    Ok(paths)
}

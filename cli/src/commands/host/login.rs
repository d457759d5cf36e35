//! The user name and password for pcsd, from `-u` and `-p` or from standard input.

use crate::client::known_hosts::Destination;
use crate::failure::Failure;
use crate::options::Options;
use rhapsody_requests::hosts::Credentials;
use std::io::{IsTerminal, Write};

pub struct Login {
    pub username: String,
    pub password: String,
}

impl Login {
    /// Takes the values from the options, and prompts for those that are missing.
    pub fn read(options: &Options) -> Result<Login, Failure> {
        let username = match options.value("-u") {
            Some(username) => username.to_owned(),
            None => prompt_username()?,
        };
        let password = match options.value("-p") {
            Some(password) => password.to_owned(),
            None => prompt_password()?,
        };
        Ok(Login { username, password })
    }

    /// Returns the credentials with which pcsd logs in to the host at these addresses.
    pub fn credentials(&self, dest_list: Vec<Destination>) -> Credentials {
        Credentials { username: self.username.clone(), password: self.password.clone(), dest_list }
    }
}

fn prompt_username() -> Result<String, Failure> {
    if std::io::stdin().is_terminal() {
        eprint!("Username: ");
        let _ = std::io::stderr().flush();
    }
    read_line("a user name", "-u USER")
}

fn prompt_password() -> Result<String, Failure> {
    read_secret("Password", "a password", "-p PASSWORD, or the password on stdin")
}

/// Prompts with `label` on a terminal, without an echo. Elsewhere it is like [`read_line`].
fn read_secret(label: &str, subject: &str, hint: &str) -> Result<String, Failure> {
    if std::io::stdin().is_terminal() {
        return rpassword::prompt_password(format!("{label}: "))
            .map_err(|error| Failure::Message(format!("cannot read the {}: {error}", label.to_lowercase())));
    }
    read_line(subject, hint)
}

/// Reads a non-empty line from standard input. `subject` and `hint` are for the error message.
fn read_line(subject: &str, hint: &str) -> Result<String, Failure> {
    let line = rhapsody_text::input::stdin_line()
        .map_err(|error| Failure::Message(format!("cannot read {subject}: {error}")))?;
    if line.is_empty() {
        return Err(Failure::Message(format!("{subject} is needed, give {hint}")));
    }
    Ok(line)
}

//! The standing of an account: a fingerprint that stays the same while the account is not locked and has the same
//! password. A token is valid only while the standing equals that at its login. It is read from the local files at each
//! request, so a change takes effect at once. Only [`User::of_login`](super::User::of_login) asks a directory.

use super::{SECONDS_PER_DAY, local};
use crate::local::pam;
use rhapsody_host::Paths;
use rhapsody_tls::fingerprint;

// The positions of the fields in shadow(5). Dates are days since 1970, and periods are days.
const PASSWORD: usize = 1;
const LAST_CHANGE: usize = 2;
const MAXIMUM_AGE: usize = 4;
const INACTIVITY_PERIOD: usize = 6;
const EXPIRATION: usize = 7;

/// Returns a fingerprint that changes with the password, or `None` if the account cannot log in.
pub fn current(paths: &Paths, user: &str) -> Option<String> {
    if !pam::is_used(paths) {
        return local::salted_hash(paths, user).map(|hash| fingerprint(hash.as_bytes()));
    }
    password_fingerprint(user, &read_shadow())
}

/// Returns the standing for a token of format 0, which has none, or `None` if the account is locked.
pub fn for_old_token(paths: &Paths, user: &str) -> Option<String> {
    if !pam::is_used(paths) {
        return current(paths, user);
    }
    let shadow = read_shadow();
    // Locking an account puts `!` in front of its password hash, which begins with `$`.
    let is_locked = shadow.lines().any(|line| line.starts_with(&format!("{user}:!$")));
    password_fingerprint(user, &shadow).filter(|_| !is_locked)
}

fn read_shadow() -> String {
    std::fs::read_to_string(rhapsody_host::system::SHADOW).unwrap_or_default()
}

fn password_fingerprint(user: &str, shadow: &str) -> Option<String> {
    match shadow.lines().find(|line| line.split(':').next() == Some(user)) {
        Some(line) => entry_fingerprint(line, rhapsody_host::unix_seconds() / SECONDS_PER_DAY),
        // The password is stored elsewhere, such as on a directory server.
        None => Some(fingerprint(user.as_bytes())),
    }
}

/// The fingerprint of the password in a line of `/etc/shadow`, or `None` if the account has expired.
fn entry_fingerprint(line: &str, today: u64) -> Option<String> {
    let fields: Vec<&str> = line.split(':').collect();
    // `*` and `!` rule out a Unix password, but another PAM module may accept the user. Locking an account still
    // ends its tokens, because it changes this field.
    let password = fields.get(PASSWORD)?;
    let end_days = [days(&fields, EXPIRATION), first_inactive_day(&fields)];
    let is_active = end_days.into_iter().flatten().all(|end_day| today < end_day);
    is_active.then(|| fingerprint(password.as_bytes()))
}

/// The day from which an account is disabled because its expired password was not changed.
fn first_inactive_day(fields: &[&str]) -> Option<u64> {
    // A last change of 0 is no date: it makes the user change the password at the next login.
    let last_change = days(fields, LAST_CHANGE).filter(|day| *day > 0)?;
    Some(last_change + days(fields, MAXIMUM_AGE)? + days(fields, INACTIVITY_PERIOD)? + 1)
}

/// The value of a numeric field; `None` if it is empty.
fn days(fields: &[&str], position: usize) -> Option<u64> {
    fields.get(position)?.parse::<u32>().ok().map(u64::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changing_locking_or_expiring_an_account_changes_its_standing() {
        let standing = |line: &str| entry_fingerprint(line, 20_000);
        let before = standing("joe:$y$a:19000:0:99999:7:::").unwrap();
        assert_eq!(standing("joe:$y$a:19001:0:99999:7::20001:"), Some(before.clone()));
        assert_ne!(standing("joe:$y$b:19000:0:99999:7:::"), Some(before));
        assert!(
            standing("joe:$y$a:19990:0:5:7:5::").is_some() && standing("joe:$y$a:19990:0:5:7:4::").is_none()
        );
        assert_ne!(standing("joe:!$y$a:19000:0:99999:7:::"), standing("joe:$y$a:19000:0:99999:7:::"));
        for line in ["joe:*:1:::::20000:", "joe:$y$a:19000:0:99999:7::20000:", "joe"] {
            assert_eq!(standing(line), None, "{line}");
        }
    }

    #[test]
    fn account_without_a_unix_password_can_hold_a_token() {
        for field in ["*", "!", "!!", "!*"] {
            assert!(
                entry_fingerprint(&format!("anna:{field}:19000:0:99999:7:::"), 20_000).is_some(),
                "{field}"
            );
        }
        assert_ne!(entry_fingerprint("anna:*:1::::::", 20_000), entry_fingerprint("anna:!*:1::::::", 20_000));
    }
}

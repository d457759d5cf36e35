//! The standing of an account: a fingerprint that stays the same while the account exists, is not locked, has the same
//! password and may log in. A token is valid only while the standing equals that at its login. It is read from the
//! account files at each request, so a change takes effect at once.

use super::{accounts, local, may_log_in, uses_pam};
use rhapsody_host::Paths;
use rhapsody_tls::fingerprint;

/// Returns a fingerprint that changes with the password, or `None` if the account cannot log in.
pub fn current(paths: &Paths, user: &str) -> Option<String> {
    if !uses_pam(paths) {
        return local::secret_of(paths, user).map(|secret| fingerprint(secret.as_bytes()));
    }
    accounts::user_ids(user)?;
    of_account(user, &accounts::groups_of(user), &shadow())
}

/// The value to record for a token that was issued without one; `None` if the account is locked. It does not ask
/// the name service, which may be unreachable at startup: [`current`] checks the account at each request.
pub fn for_old_token(paths: &Paths, user: &str) -> Option<String> {
    if !uses_pam(paths) {
        return current(paths, user);
    }
    let shadow = shadow();
    let is_locked = shadow.lines().any(|line| line.starts_with(&format!("{user}:!$")));
    of_password(user, &shadow).filter(|_| !is_locked)
}

fn shadow() -> String {
    std::fs::read_to_string(rhapsody_host::system::SHADOW).unwrap_or_default()
}

fn of_account(user: &str, groups: &[String], shadow: &str) -> Option<String> {
    of_password(user, shadow).filter(|_| may_log_in(user, groups))
}

fn of_password(user: &str, shadow: &str) -> Option<String> {
    match shadow.lines().find(|line| line.split(':').next() == Some(user)) {
        Some(line) => in_shadow(line, rhapsody_host::unix_seconds() / 86_400),
        // The password is stored elsewhere, such as on a directory server, so only the account's existence is known.
        None => Some(fingerprint(user.as_bytes())),
    }
}

/// The fingerprint of the password in a line of `/etc/shadow`, or `None` if the account has expired.
fn in_shadow(line: &str, today: u64) -> Option<String> {
    let fields: Vec<&str> = line.split(':').collect();
    // `*` and `!` rule out a Unix password, but another PAM module may accept the user. Locking an account still
    // ends its tokens, because it changes this field.
    let password = fields.get(1)?;
    let days = |field: usize| fields.get(field)?.parse::<u32>().ok().map(u64::from);
    // The fields of shadow(5): the day of the last change, the maximum password age, and the inactivity period.
    // Field 7 is the day on which the account expires.
    let inactive = || Some(days(2).filter(|day| *day > 0)? + days(4)? + days(6)? + 1);
    [days(7), inactive()]
        .into_iter()
        .flatten()
        .all(|day| today < day)
        .then(|| fingerprint(password.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_outside_the_group_has_no_standing() {
        let of = |user: &str, groups: &[&str]| {
            let groups: Vec<String> = groups.iter().map(|group| (*group).to_owned()).collect();
            of_account(user, &groups, "joe:$y$a:19000:0:99999:7:::\n")
        };
        assert!(of("joe", &["staff", "haclient"]).is_some());
        assert_eq!(of("joe", &["staff"]), None);
        assert!(of("elsewhere", &["haclient"]).is_some() && of("elsewhere", &[]).is_none());
        assert!(of("hacluster", &[]).is_some());
    }

    #[test]
    fn changing_locking_or_expiring_an_account_changes_its_standing() {
        let of = |line: &str| in_shadow(line, 20_000);
        let before = of("joe:$y$a:19000:0:99999:7:::").unwrap();
        assert_eq!(of("joe:$y$a:19001:0:99999:7::20001:"), Some(before.clone()));
        assert_ne!(of("joe:$y$b:19000:0:99999:7:::"), Some(before));
        assert!(of("joe:$y$a:19990:0:5:7:5::").is_some() && of("joe:$y$a:19990:0:5:7:4::").is_none());
        assert_ne!(of("joe:!$y$a:19000:0:99999:7:::"), of("joe:$y$a:19000:0:99999:7:::"));
        for line in ["joe:*:1:::::20000:", "joe:$y$a:19000:0:99999:7::20000:", "joe"] {
            assert_eq!(of(line), None, "{line}");
        }
    }

    #[test]
    fn account_without_a_unix_password_can_hold_a_token() {
        for field in ["*", "!", "!!", "!*"] {
            assert!(in_shadow(&format!("anna:{field}:19000:0:99999:7:::"), 20_000).is_some(), "{field}");
        }
        assert_ne!(in_shadow("anna:*:1::::::", 20_000), in_shadow("anna:!*:1::::::", 20_000));
    }
}

//! Authentication: passwords (by PAM, or by a local file without it), tokens, and the effective user of a request.
//!
//! Every failed login gets the same response after the same delay, whatever the cause.

pub mod accounts;
pub mod api_tokens;
pub mod changes;
pub mod cluster_key;
pub mod cookies;
pub mod expired;
pub mod limit;
pub mod local;
mod pam;
pub mod pcs_users;
pub mod refusals;
pub mod standing;
pub mod throttle;
pub mod token_sync;
pub mod tokens;

use limit::Limit;
use rhapsody_host::Paths;
use rhapsody_rest::tokens::Scope;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The account that has all permissions. Hosts also use it for requests to each other.
pub const SUPERUSER: &str = "hacluster";
/// The group whose members may log in.
pub const GROUP: &str = "haclient";

pub const SECONDS_PER_DAY: u64 = 86_400;

/// Longer names and passwords are refused without being checked.
const CREDENTIAL_BYTES_MAX: usize = 512;
/// A refused login is answered after at least this long, and at whole multiples of it.
const REFUSAL_STEP: Duration = Duration::from_millis(1000);
/// The most password checks at a time. They are slow on purpose, and more at once would only take memory.
const CONCURRENT_CHECKS_MAX: usize = 2;

/// The identity under which a request runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    pub name: String,
    /// The groups that a superuser sent when it acted for this user. If `None`, they are looked up on demand.
    pub groups: Option<Vec<String>>,
    /// True only for this machine's root on the local socket. A remote account named root is an ordinary user.
    is_root: bool,
    pub origin: Origin,
}

/// Where a request comes from. That is no part of a user's identity, so all origins are equal.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    /// The client's address; `None` on the local socket.
    pub address: Option<Arc<str>>,
    /// Another node has sent the request as a part of a command, which has its audit record there.
    pub is_relayed: bool,
}

impl PartialEq for Origin {
    fn eq(&self, _: &Origin) -> bool {
        true
    }
}

impl Eq for Origin {}

/// The first group of a limited token. No release takes it for a scope.
const LIMITED: &str = "scope:limited";

impl User {
    pub fn named(name: &str) -> Self {
        Self::in_groups(name, None)
    }

    pub fn in_groups(name: &str, groups: Option<Vec<String>>) -> Self {
        User { name: name.to_owned(), groups, is_root: false, origin: Origin::default() }
    }

    /// Local root. It has the permissions of hacluster, but logs and audit records show its own name.
    pub fn root() -> Self {
        User { is_root: true, ..Self::named("root") }
    }

    pub fn superuser() -> Self {
        Self::named(SUPERUSER)
    }

    /// The holder of an API token. The colons keep it distinct from every account and group. As a name and a group,
    /// this identity reaches other nodes and the ACLs like that of any user.
    pub fn of_token(name: &str, scope: Scope) -> Self {
        Self::in_groups(&format!("token:{name}"), Some(vec![format!("scope:{}", scope.as_str())]))
    }

    /// The holder of a token for some resources. Its groups carry them to other nodes.
    pub fn of_limited_token(name: &str, resources: &[String]) -> Self {
        let groups =
            [LIMITED.to_owned()].into_iter().chain(resources.iter().map(|id| format!("resource:{id}")));
        Self::in_groups(&format!("token:{name}"), Some(groups.collect()))
    }

    /// The limit, if this user holds a token for some resources. Such a user has no permission, and no ACL applies.
    pub fn limit(&self) -> Option<Limit> {
        self.name.strip_prefix("token:")?;
        let (_, resources) = self.groups.as_ref()?.split_first().filter(|(first, _)| *first == LIMITED)?;
        Some(Limit(
            resources.iter().filter_map(|group| group.strip_prefix("resource:")).map(str::to_owned).collect(),
        ))
    }

    /// The scope, if this user holds an API token. It replaces the permission list.
    pub fn scope(&self) -> Option<Scope> {
        self.name.strip_prefix("token:")?;
        Scope::parse(self.groups.as_ref()?.first()?.strip_prefix("scope:")?)
    }

    pub fn is_superuser(&self) -> bool {
        self.is_root || self.name == SUPERUSER
    }

    /// Switches to the named user if this one is a superuser. For other users the name is ignored.
    pub fn acting_as(self, name: Option<&str>, groups: Option<Vec<String>>) -> Self {
        match name {
            Some(name) if self.is_superuser() && !name.is_empty() => {
                User { origin: self.origin, ..User::in_groups(name, groups) }
            }
            _ => self,
        }
    }

    /// The groups that the permission list may name.
    pub fn groups(&self, paths: &Paths) -> Vec<String> {
        if let Some(groups) = &self.groups {
            return groups.clone();
        }
        let mut groups = accounts::groups_of(&self.name);
        if uses_pam(paths) {
            return groups;
        }
        // Root created the local account in order to let it log in, so it counts as a member of the group.
        if local::exists(paths, &self.name) && !groups.iter().any(|group| group == GROUP) {
            groups.push(GROUP.to_owned());
        }
        groups
    }
}

/// Whether PAM checks passwords, which needs its service file. A tree below `RHAPSODY_ROOT` has its own users.
pub fn uses_pam(paths: &Paths) -> bool {
    paths.is_system() && paths.pam_service().exists() && pam::available()
}

/// Says how to create the superuser's account, if this host has neither that nor PAM.
pub fn missing_account(paths: &Paths) -> Option<String> {
    (!uses_pam(paths) && local::is_absent(paths, SUPERUSER)).then(|| {
        format!(
            "{} has no account {SUPERUSER} yet; create it there with 'rhapsody-pcsd passwd {SUPERUSER}'",
            paths.host_name()
        )
    })
}

/// Checks passwords, with throttling and limited concurrency.
pub struct Logins {
    paths: Paths,
    throttle: throttle::Throttle,
    /// One permit for each password check that may run.
    slots: tokio::sync::Semaphore,
}

/// The result of a login attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Login {
    Accepted,
    Refused,
    /// Too many attempts for this user from this address are waiting already.
    TooMany,
}

impl Logins {
    pub fn new(paths: Paths) -> Self {
        Logins {
            paths,
            throttle: throttle::Throttle::default(),
            slots: tokio::sync::Semaphore::new(CONCURRENT_CHECKS_MAX),
        }
    }

    /// Checks a password from the client at `address`. The response is delayed after earlier failures, and on refusal.
    pub async fn login(&self, address: &str, user: &str, password: &str) -> Login {
        self.attempt(address, user, self.check(user, password)).await
    }

    /// The same for any other credential, which `check` verifies.
    pub async fn attempt(&self, address: &str, user: &str, check: impl Future<Output = bool>) -> Login {
        let started = Instant::now();
        let Some(attempt) = self.throttle.enter(address, user) else {
            return Login::TooMany;
        };
        tokio::time::sleep(attempt.delay()).await;
        let accepted = check.await;
        attempt.finish(accepted);
        if accepted {
            return Login::Accepted;
        }
        let steps = started.elapsed().as_millis() / REFUSAL_STEP.as_millis() + 1;
        tokio::time::sleep_until(started + REFUSAL_STEP * steps as u32).await;
        Login::Refused
    }

    async fn check(&self, user: &str, password: &str) -> bool {
        // Check malformed credentials as empty ones, so that they take as long as valid ones.
        let is_well_formed = !user.is_empty() && is_acceptable(user) && is_acceptable(password);
        let (user, password) = if is_well_formed { (user, password) } else { ("", "") };
        let (user, password, paths) = (user.to_owned(), password.to_owned(), self.paths.clone());
        let Ok(_slot) = self.slots.acquire().await else { return false };
        let checking = tokio::task::spawn_blocking(move || check_password(&paths, &user, &password));
        checking.await.unwrap_or(false) && is_well_formed
    }
}

/// Whether a user name or password is short enough, and can be passed to PAM as a C string.
fn is_acceptable(credential: &str) -> bool {
    credential.len() <= CREDENTIAL_BYTES_MAX && !credential.contains('\0')
}

/// Checks a password with PAM, or against the local accounts. Blocks.
fn check_password(paths: &Paths, user: &str, password: &str) -> bool {
    if uses_pam(paths) {
        pam::check(user, password) && may_log_in(user, &accounts::groups_of(user))
    } else {
        local::check(paths, user, password)
    }
}

fn may_log_in(user: &str, groups: &[String]) -> bool {
    user == SUPERUSER || groups.iter().any(|group| group == GROUP)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_superuser_acts_as_others() {
        let groups = || Some(vec!["admins".to_owned()]);
        let joe = User::superuser().acting_as(Some("joe"), groups());
        assert_eq!((joe.name.as_str(), joe.groups), ("joe", groups()));
        assert_eq!(User::named("joe").acting_as(Some("hacluster"), None), User::named("joe"));
        assert!(User::superuser().acting_as(Some(""), groups()).is_superuser());
        assert!(User::superuser().acting_as(None, groups()).is_superuser());
    }

    #[test]
    fn only_the_local_root_is_a_superuser() {
        assert!(User::root().is_superuser() && !User::named("root").is_superuser());
        assert_eq!(User::root().acting_as(Some("root"), None), User::named("root"));
    }
}

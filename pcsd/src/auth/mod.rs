//! Who a caller is, and what it may do: passwords (by PAM, or by a local file without it), tokens, permissions and ACLs.
//!
//! Every failed login gets the same response after the same delay, whatever the cause.

pub mod accounts;
pub mod acl_filter;
pub mod api_tokens;
pub mod changes;
pub mod cluster_key;
pub mod cookies;
pub mod expired;
pub mod limit;
pub mod local;
pub mod passwd;
pub mod pcs_users;
pub mod permissions;
pub mod refusals;
pub mod standing;
pub mod throttle;
pub mod tls;
pub mod token_sync;
pub mod tokens;

use crate::local::pam;
use accounts::{Lookup, Queue};
use limit::Limit;
use rhapsody_host::Paths;
use rhapsody_requests::tokens::Scope;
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
/// A second factor may wait for the user's telephone.
const CHECK_TIMEOUT: Duration = Duration::from_secs(180);

static CHECKS: Queue = Queue::new(CONCURRENT_CHECKS_MAX, CHECK_TIMEOUT);
/// The checks of other users may hang with the directory.
static SUPERUSER_CHECKS: Queue = Queue::new(CONCURRENT_CHECKS_MAX, CHECK_TIMEOUT);

/// The identity under which a request runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    pub name: String,
    /// The groups that permissions and ACLs may name. A superuser needs none.
    pub groups: Vec<String>,
    /// The groups are this host's, and not those of a token or those that a superuser has sent.
    is_looked_up: bool,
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
    /// See [`tokens::Tokens::expiry`].
    pub login_expires: Option<u64>,
    /// Who has become root with sudo. Only root's own word is taken for that.
    pub sudo_user: Option<String>,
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
    /// A user without groups. The caller of a request comes from [`User::look_up`] instead.
    pub fn named(name: &str) -> Self {
        Self::in_groups(name, Vec::new())
    }

    pub fn in_groups(name: &str, groups: Vec<String>) -> Self {
        User { name: name.to_owned(), groups, is_looked_up: false, is_root: false, origin: Origin::default() }
    }

    /// An account of this host, with its present groups.
    pub async fn look_up(paths: &Paths, name: &str) -> Lookup<Self> {
        if name == SUPERUSER {
            return Ok(Self::superuser());
        }
        let (subject, account) = (format!("the groups of {}", refusals::short(name)), name.to_owned());
        let mut groups = accounts::CALLERS.run(&subject, move || accounts::groups_of(&account)).await?;
        // Root created the local account in order to let it log in, so it counts as a member of the group.
        if !pam::is_used(paths) && local::exists(paths, name) && !groups.iter().any(|group| group == GROUP) {
            groups.push(GROUP.to_owned());
        }
        Ok(User { is_looked_up: true, ..Self::in_groups(name, groups) })
    }

    /// The user of the local socket, unless the id has no name.
    pub async fn of_uid(paths: &Paths, uid: u32) -> Lookup<Option<Self>> {
        if paths.is_administrator(uid) {
            return Ok(Some(Self::root()));
        }
        if accounts::own_uid(SUPERUSER) == Some(uid) {
            return Ok(Some(Self::superuser()));
        }
        let subject = format!("the user with the id {uid}");
        let Some(name) = accounts::CALLERS.run(&subject, move || accounts::name_of(uid)).await? else {
            return Ok(None);
        };
        Self::look_up(paths, &name).await.map(Some)
    }

    /// The owner of a password or of a login's token, if that account may log in.
    pub async fn of_login(paths: &Paths, name: &str) -> Lookup<Option<Self>> {
        Ok(Some(Self::look_up(paths, name).await?).filter(Self::may_log_in))
    }

    pub fn may_log_in(&self) -> bool {
        self.name == SUPERUSER || self.groups.iter().any(|group| group == GROUP)
    }

    /// Looks the groups up again, for a request that has no end.
    pub async fn refresh(&mut self, paths: &Paths) -> Lookup<()> {
        if self.is_looked_up {
            self.groups = Self::look_up(paths, &self.name).await?.groups;
        }
        Ok(())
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
        Self::in_groups(&format!("token:{name}"), vec![format!("scope:{}", scope.as_str())])
    }

    /// The holder of a token for some resources. Its groups carry them to other nodes.
    pub fn of_limited_token(name: &str, resources: &[String]) -> Self {
        let groups =
            [LIMITED.to_owned()].into_iter().chain(resources.iter().map(|id| format!("resource:{id}")));
        Self::in_groups(&format!("token:{name}"), groups.collect())
    }

    /// The limit, if this user holds a token for some resources. Such a user has no permission, and no ACL applies.
    pub fn limit(&self) -> Option<Limit> {
        self.name.strip_prefix("token:")?;
        let (_, resources) = self.groups.split_first().filter(|(first, _)| *first == LIMITED)?;
        Some(Limit(
            resources.iter().filter_map(|group| group.strip_prefix("resource:")).map(str::to_owned).collect(),
        ))
    }

    /// The scope, if this user holds an API token. It replaces the permission list.
    pub fn scope(&self) -> Option<Scope> {
        self.name.strip_prefix("token:")?;
        Scope::parse(self.groups.first()?.strip_prefix("scope:")?)
    }

    pub fn is_superuser(&self) -> bool {
        self.is_root || self.name == SUPERUSER
    }

    /// Switches to the named user if this one is a superuser. For other users the name is ignored.
    pub async fn acting_as(
        self,
        paths: &Paths,
        name: Option<&str>,
        groups: Option<Vec<String>>,
    ) -> Lookup<Self> {
        let Some(name) = name.filter(|name| self.is_superuser() && !name.is_empty()) else { return Ok(self) };
        let user = match groups {
            Some(groups) => Self::in_groups(name, groups),
            None => Box::pin(Self::look_up(paths, name)).await?,
        };
        Ok(User { origin: self.origin, ..user })
    }
}

/// Says how to create the superuser's account, if this host has neither that nor PAM.
pub fn missing_account(paths: &Paths) -> Option<String> {
    (!pam::is_used(paths) && local::is_absent(paths, SUPERUSER)).then(|| {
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
        Logins { paths, throttle: throttle::Throttle::default() }
    }

    /// Checks a password from the client at `address`. The response is delayed after earlier failures, and on refusal.
    pub async fn login(&self, address: &str, user: &str, password: &str) -> Lookup<Login> {
        let mut checked = Ok(false);
        let check = async {
            checked = self.check(user, password).await;
            checked == Ok(true)
        };
        let login = self.attempt(address, user, check).await;
        checked.map(|_| login)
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

    async fn check(&self, user: &str, password: &str) -> Lookup<bool> {
        // Check malformed credentials as empty ones, so that they take as long as valid ones.
        let is_well_formed = !user.is_empty() && is_acceptable(user) && is_acceptable(password);
        let (user, password) = if is_well_formed { (user, password) } else { ("", "") };
        // A failure of the directory shows before the password is checked, and so says nothing about that.
        User::look_up(&self.paths, user).await?;
        let (name, password, paths) = (user.to_owned(), password.to_owned(), self.paths.clone());
        let queue = if user == SUPERUSER { &SUPERUSER_CHECKS } else { &CHECKS };
        let is_right =
            queue.run("the password", move || Ok(check_password(&paths, &name, &password))).await?;
        // Some directories learn a user's groups only at a login.
        Ok(is_right && is_well_formed && User::of_login(&self.paths, user).await?.is_some())
    }
}

/// Whether a user name or password is short enough, and can be passed to PAM as a C string.
fn is_acceptable(credential: &str) -> bool {
    credential.len() <= CREDENTIAL_BYTES_MAX && !credential.contains('\0')
}

/// Checks a password with PAM, or against the local accounts. Blocks.
fn check_password(paths: &Paths, user: &str, password: &str) -> bool {
    if pam::is_used(paths) { pam::check(paths, user, password) } else { local::check(paths, user, password) }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn acting(user: User, name: Option<&str>, groups: Option<Vec<String>>) -> User {
        user.acting_as(&Paths::below(tempfile::tempdir().unwrap().path()), name, groups).await.unwrap()
    }

    #[tokio::test]
    async fn only_a_superuser_acts_as_others() {
        let groups = || Some(vec!["admins".to_owned()]);
        let joe = acting(User::superuser(), Some("joe"), groups()).await;
        assert_eq!((joe.name.as_str(), Some(joe.groups)), ("joe", groups()));
        assert_eq!(acting(User::named("joe"), Some("hacluster"), None).await, User::named("joe"));
        assert!(acting(User::superuser(), Some(""), groups()).await.is_superuser());
        assert!(acting(User::superuser(), None, groups()).await.is_superuser());
    }

    #[tokio::test]
    async fn only_the_local_root_is_a_superuser() {
        assert!(User::root().is_superuser() && !User::named("root").is_superuser());
        let other = acting(User::root(), Some("root"), None).await;
        assert!(!other.is_superuser() && other.groups.contains(&"root".to_owned()));
    }

    #[test]
    fn only_the_superuser_and_the_group_may_log_in() {
        let may = |name, group: &str| User::in_groups(name, vec![group.to_owned()]).may_log_in();
        assert!(may("joe", GROUP) && may(SUPERUSER, "staff") && !may("joe", "staff"));
    }
}

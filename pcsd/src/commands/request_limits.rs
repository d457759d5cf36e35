//! Limits on concurrent commands, so that one user's flood of requests delays only that user. The superuser,
//! which includes the other nodes, is exempt.

use crate::auth::User;
use crate::permissions::Permission;
use rhapsody_rest::{Declaration, Waits};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// The most concurrent read requests of one user.
const READS_MAX: usize = 2;
/// The most concurrent read requests of all users, since each holds several copies of the CIB. After [`SHARED_TIME`] a
/// request is assumed to be waiting, and stops counting.
const ALL_READS_MAX: usize = 2;
const SHARED_TIME: Duration = Duration::from_secs(2);
/// The most concurrent changes and waiting commands of one user.
const OTHERS_MAX: usize = 32;

pub struct RequestLimits {
    /// The limits by user name, and by whether they are for reads.
    per_user: Mutex<HashMap<(String, bool), Arc<Semaphore>>>,
    all_reads: Arc<Semaphore>,
}

impl Default for RequestLimits {
    fn default() -> RequestLimits {
        RequestLimits { per_user: Mutex::default(), all_reads: Arc::new(Semaphore::new(ALL_READS_MAX)) }
    }
}

/// Counts against the limits until it is dropped.
pub struct Permit {
    _user_permit: OwnedSemaphorePermit,
    _release_shared: oneshot::Sender<()>,
}

impl RequestLimits {
    /// Waits until the command may run. The superuser needs no permit.
    pub async fn acquire(&self, user: &User, command: &Declaration) -> Option<Permit> {
        if user.is_superuser() {
            return None;
        }
        let is_read = command.signature.permission == Permission::Read
            && command.waits == Waits::OnRequest
            && !command.nested;
        let limits = {
            let mut by_user = self.per_user.lock().unwrap_or_else(PoisonError::into_inner);
            // Forget idle users.
            by_user.retain(|_, limits| Arc::strong_count(limits) > 1);
            let max = if is_read { READS_MAX } else { OTHERS_MAX };
            by_user
                .entry((user.name.clone(), is_read))
                .or_insert_with(|| Arc::new(Semaphore::new(max)))
                .clone()
        };
        let user_permit = limits.acquire_owned().await.ok()?;
        let (release, released) = oneshot::channel();
        if is_read {
            let shared_permit = self.all_reads.clone().acquire_owned().await;
            tokio::spawn(async move {
                let _ = tokio::time::timeout(SHARED_TIME, released).await;
                drop(shared_permit);
            });
        }
        Some(Permit { _user_permit: user_permit, _release_shared: release })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_busy_user_does_not_block_others() {
        let limits = RequestLimits::default();
        let command = &rhapsody_rest::declared::STATUS;
        let acquire = async |user: &str| {
            let (user, timeout) = (User::named(user), Duration::from_millis(20));
            tokio::time::timeout(timeout, limits.acquire(&user, command)).await
        };
        let first = (acquire("joe").await.unwrap(), acquire("joe").await.unwrap());
        assert!(first.0.is_some() && acquire("joe").await.is_err());
        assert!(acquire("ann").await.is_err(), "there is room for two reads");
        assert!(limits.acquire(&User::named("ann"), command).await.is_some(), "but not for long");
        assert!(acquire("hacluster").await.unwrap().is_none());
        drop(first);
        assert!(acquire("joe").await.is_ok());
    }
}

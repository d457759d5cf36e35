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
    of_user: Mutex<HashMap<(String, bool), Arc<Semaphore>>>,
    of_all: Arc<Semaphore>,
}

impl Default for RequestLimits {
    fn default() -> RequestLimits {
        RequestLimits { of_user: Mutex::default(), of_all: Arc::new(Semaphore::new(ALL_READS_MAX)) }
    }
}

/// Counts against the limits until it is dropped.
pub struct Permit {
    _own: OwnedSemaphorePermit,
    _shared: oneshot::Sender<()>,
}

impl RequestLimits {
    pub async fn acquire(&self, user: &User, command: &Declaration) -> Option<Permit> {
        if user.is_superuser() {
            return None;
        }
        let is_read = command.signature.permission == Permission::Read
            && command.waits == Waits::OnRequest
            && !command.nested;
        let limits = {
            let mut all = self.of_user.lock().unwrap_or_else(PoisonError::into_inner);
            // Forget idle users.
            all.retain(|_, limits| Arc::strong_count(limits) > 1);
            let max = if is_read { READS_MAX } else { OTHERS_MAX };
            all.entry((user.name.clone(), is_read)).or_insert_with(|| Arc::new(Semaphore::new(max))).clone()
        };
        let own = limits.acquire_owned().await.ok()?;
        let (shared, over) = oneshot::channel();
        if is_read {
            let room = self.of_all.clone().acquire_owned().await;
            tokio::spawn(async move { drop((tokio::time::timeout(SHARED_TIME, over).await, room)) });
        }
        Some(Permit { _own: own, _shared: shared })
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

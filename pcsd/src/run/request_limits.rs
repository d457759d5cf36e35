//! Limits on concurrent commands, so that one user's flood of requests delays only that user. The superuser,
//! which includes the other nodes, is exempt.

use crate::auth::User;
use crate::auth::permissions::Permission;
use rhapsody_requests::{Declaration, Waits};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// The most concurrent read requests of one user.
const USER_READS_MAX: usize = 2;
/// The most concurrent changes and waiting commands of one user.
const USER_OTHERS_MAX: usize = 32;
/// The most concurrent read requests of all users, since each holds several copies of the CIB.
const ALL_READS_MAX: usize = 2;
/// After this time a read request is assumed to be waiting, and stops counting against [`ALL_READS_MAX`].
const SHARED_PERMIT_TIME: Duration = Duration::from_secs(2);

/// The classes of commands, each of which has its own limit for every user.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Class {
    Read,
    /// Changes, commands that always wait, and reads that serve another request and so must not queue behind it.
    Other,
}

impl Class {
    fn of(command: &Declaration) -> Class {
        let is_read = command.signature.permission == Permission::Read
            && command.waits == Waits::OnRequest
            && !command.nested;
        if is_read { Class::Read } else { Class::Other }
    }

    fn limit(self) -> usize {
        match self {
            Class::Read => USER_READS_MAX,
            Class::Other => USER_OTHERS_MAX,
        }
    }
}

pub struct RequestLimits {
    /// The limits by user name and class.
    per_user: Mutex<HashMap<(String, Class), Arc<Semaphore>>>,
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
    /// Dropping this ends the task that holds a read's share of [`ALL_READS_MAX`].
    _release_shared: oneshot::Sender<()>,
}

impl RequestLimits {
    /// Waits until the command may run. The superuser needs no permit.
    pub async fn acquire(&self, user: &User, command: &Declaration) -> Option<Permit> {
        if user.is_superuser() {
            return None;
        }
        let class = Class::of(command);
        let user_permit = self.user_semaphore(user, class).acquire_owned().await.ok()?;
        let (release, released) = oneshot::channel();
        if class == Class::Read {
            let shared_permit = self.all_reads.clone().acquire_owned().await;
            tokio::spawn(async move {
                let _ = tokio::time::timeout(SHARED_PERMIT_TIME, released).await;
                drop(shared_permit);
            });
        }
        Some(Permit { _user_permit: user_permit, _release_shared: release })
    }

    fn user_semaphore(&self, user: &User, class: Class) -> Arc<Semaphore> {
        let mut per_user = self.per_user.lock().unwrap_or_else(PoisonError::into_inner);
        // Forget idle users.
        per_user.retain(|_, semaphore| Arc::strong_count(semaphore) > 1);
        let entry = per_user.entry((user.name.clone(), class));
        entry.or_insert_with(|| Arc::new(Semaphore::new(class.limit()))).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_requests::declared::STATUS;
    use tokio::time::error::Elapsed;

    /// Starts a read request, and fails if it has to wait.
    async fn read_at_once(limits: &RequestLimits, user: &str) -> Result<Option<Permit>, Elapsed> {
        tokio::time::timeout(Duration::from_millis(20), limits.acquire(&User::named(user), &STATUS)).await
    }

    /// Takes all read permits of joe, which are also all the shared ones.
    async fn keep_joe_busy(limits: &RequestLimits) -> [Permit; 2] {
        let read = async || read_at_once(limits, "joe").await.unwrap().unwrap();
        [read().await, read().await]
    }

    #[tokio::test]
    async fn a_third_read_waits_for_the_earlier_ones_of_its_user() {
        let limits = RequestLimits::default();
        let permits = keep_joe_busy(&limits).await;
        assert!(read_at_once(&limits, "joe").await.is_err());
        drop(permits);
        assert!(read_at_once(&limits, "joe").await.is_ok());
    }

    #[tokio::test]
    async fn a_busy_user_delays_others_only_briefly() {
        let limits = RequestLimits::default();
        let _permits = keep_joe_busy(&limits).await;
        assert!(read_at_once(&limits, "ann").await.is_err());
        assert!(limits.acquire(&User::named("ann"), &STATUS).await.is_some());
    }

    #[tokio::test]
    async fn the_superuser_needs_no_permit() {
        let limits = RequestLimits::default();
        let _permits = keep_joe_busy(&limits).await;
        assert!(read_at_once(&limits, "hacluster").await.unwrap().is_none());
    }
}

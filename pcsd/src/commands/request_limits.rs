//! How much one user may have running at a time. Whoever asks without end waits for himself, not
//! others for him; only the superuser, who is also all other nodes, is not counted.

use crate::auth::User;
use crate::permissions::{Access, Permission};
use rhapsody_rest as rest;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// Questions that are being answered.
const QUESTIONS_MAX: usize = 2;
/// Of all users together, for each holds several copies of the CIB. One that takes longer than [`SHARED_TIME`] waits for
/// something, and makes room.
const ALL_QUESTIONS_MAX: usize = 2;
const SHARED_TIME: Duration = Duration::from_secs(2);
/// Commands that mostly wait, and changes.
const OTHERS_MAX: usize = 32;
/// Questions that mostly wait, or are a part of another one of the same user.
const WAITS: &[&str] = &[
    rest::CLUSTER_WAIT_FOR_PCMK_IDLE.name,
    rest::LOG_PART.name,
    rest::NODE_WAIT.name,
    rest::SBD_LOCAL_CONFIG.name,
];

pub struct Turns {
    of_user: Mutex<HashMap<(String, bool), Arc<Semaphore>>>,
    of_all: Arc<Semaphore>,
}

impl Default for Turns {
    fn default() -> Turns {
        Turns { of_user: Mutex::default(), of_all: Arc::new(Semaphore::new(ALL_QUESTIONS_MAX)) }
    }
}

/// It lasts until it is dropped.
pub struct Turn {
    _own: OwnedSemaphorePermit,
    _shared: oneshot::Sender<()>,
}

impl Turns {
    pub async fn next(&self, user: &User, command: &str, access: Access) -> Option<Turn> {
        if user.is_superuser() {
            return None;
        }
        let question = access == Access::Needs(Permission::Read) && !WAITS.contains(&command);
        let turns = {
            let mut all = self.of_user.lock().unwrap_or_else(PoisonError::into_inner);
            // Of users who ask nothing at the moment nothing is known.
            all.retain(|_, turns| Arc::strong_count(turns) > 1);
            let max = if question { QUESTIONS_MAX } else { OTHERS_MAX };
            all.entry((user.name.clone(), question)).or_insert_with(|| Arc::new(Semaphore::new(max))).clone()
        };
        let own = turns.acquire_owned().await.ok()?;
        let (shared, over) = oneshot::channel();
        if question {
            let room = self.of_all.clone().acquire_owned().await;
            tokio::spawn(async move { drop((tokio::time::timeout(SHARED_TIME, over).await, room)) });
        }
        Some(Turn { _own: own, _shared: shared })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_user_waits_for_himself_only() {
        let turns = Turns::default();
        let (read, command) = (Access::Needs(Permission::Read), rest::STATUS.name);
        let next = async |user: &str| {
            let (user, patience) = (User::named(user), Duration::from_millis(20));
            tokio::time::timeout(patience, turns.next(&user, command, read)).await
        };
        let first = (next("joe").await.unwrap(), next("joe").await.unwrap());
        assert!(first.0.is_some() && next("joe").await.is_err());
        assert!(next("ann").await.is_err(), "there is room for two questions");
        assert!(turns.next(&User::named("ann"), command, read).await.is_some(), "but not for long");
        assert!(next("hacluster").await.unwrap().is_none());
        drop(first);
        assert!(next("joe").await.is_ok());
    }
}

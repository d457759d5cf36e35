//! How much one user may have running at a time. Whoever asks without end waits for himself, not
//! others for him; only the superuser, who is also all other nodes, is not counted.

use crate::auth::User;
use crate::permissions::{Access, Permission};
use rhapsody_rest as rest;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Questions that are being answered.
const QUESTIONS_MAX: usize = 2;
/// Commands that mostly wait, and changes.
const OTHERS_MAX: usize = 32;
/// Questions that mostly wait, or are a part of another one of the same user.
const WAITS: &[&str] = &[
    rest::CLUSTER_WAIT_FOR_PCMK_IDLE.name,
    rest::LOG_PART.name,
    rest::NODE_WAIT.name,
    rest::SBD_LOCAL_CONFIG.name,
];

#[derive(Default)]
pub struct Turns {
    of_user: Mutex<HashMap<(String, bool), Arc<Semaphore>>>,
}

impl Turns {
    pub async fn next(&self, user: &User, command: &str, access: Access) -> Option<OwnedSemaphorePermit> {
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
        turns.acquire_owned().await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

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
        assert!(next("ann").await.unwrap().is_some());
        assert!(next("hacluster").await.unwrap().is_none());
        drop(first);
        assert!(next("joe").await.is_ok());
    }
}

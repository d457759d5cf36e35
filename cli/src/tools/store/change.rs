//! Changes the CIB of a [`Store`]: rewrites its file, or sends a patch to the live cluster.

use super::guards::Reviewed;
use super::{
    Store, acl_user, guards, is_called_by_agent, parse_cib, refused, switch_guard, system_groups,
    write_cib_file,
};
use crate::tools::exit::{Exit, Problem};
use crate::tools::{tickets, transient};
use rhapsody_cib::acl::{self, Who};
use rhapsody_cib::{Cib, patch, secrets};
use rhapsody_client::ClientError;
use rhapsody_engine::turn::{self, Turn};
use rhapsody_reports::core::{ConfigVersion, CoreError, Precedence, Request};
use rhapsody_reports::messages;
use std::path::Path;

/// The cluster's response to a patch.
#[derive(PartialEq, Eq)]
enum PatchResult {
    /// The patch was applied, or there was nothing to apply.
    Done,
    /// Another change came first.
    Conflict,
}

/// The user whose ACLs apply to a change.
struct Author {
    /// The value of `CIB_user`.
    user: Option<String>,
    groups: Vec<String>,
}

impl Author {
    /// The groups are looked up only if the ACLs of `cib` need them, because that can fail.
    fn from_env(cib: &Cib) -> Result<Author, Problem> {
        let user = acl_user();
        let groups = user.as_deref().filter(|user| acl::concern(cib, user)).map(system_groups).transpose()?;
        Ok(Author { user, groups: groups.unwrap_or_default() })
    }

    fn check_acls(&self, old: &Cib, new: &Cib) -> Result<(), Problem> {
        let who = Who { user: self.user.as_deref().unwrap_or_default(), groups: &self.groups };
        if acl::concern(old, who.user) && acl::check(old, new, who).is_err() {
            return Err(Problem::denied());
        }
        Ok(())
    }

    /// As in pcsd, any change of the status needs write access to that whole section.
    fn check_status_acls(&self, cib: &Cib) -> Result<(), Problem> {
        let who = Who { user: self.user.as_deref().unwrap_or_default(), groups: &self.groups };
        let path = if cib.status().is_some() { "/cib/status" } else { "/cib" };
        if acl::concern(cib, who.user) && acl::may_write(cib, who, path).is_err() {
            return Err(Problem::denied());
        }
        Ok(())
    }
}

impl Store {
    /// Applies `change` to the CIB and stores the result. After a conflict, `change` runs again on the new CIB.
    ///
    /// A live cluster gets the changes of tickets and transient attributes first, as separate requests. They are not
    /// rolled back if the cluster then refuses the patch.
    pub fn change<T>(&mut self, change: impl Fn(&mut Cib) -> Result<T, Problem>) -> Result<T, Problem> {
        self.change_reviewed(Reviewed::default(), change)
    }

    /// As [`Store::change`]. The caller has shown the objections that `reviewed` has.
    pub fn change_reviewed<T>(
        &mut self,
        reviewed: Reviewed,
        change: impl Fn(&mut Cib) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let mut turn = Turn::begin();
        let result = self.attempt_until_done(&mut turn, reviewed, change);
        self.end_turn(&mut turn);
        result
    }

    fn end_turn(&mut self, turn: &mut Turn) {
        if std::mem::take(&mut turn.is_granted) {
            // A turn runs out by itself if this fails.
            let _ = self.send(turn.end());
        }
    }

    fn attempt_until_done<T>(
        &mut self,
        turn: &mut Turn,
        mut reviewed: Reviewed,
        change: impl Fn(&mut Cib) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let mut has_had_conflict = false;
        loop {
            let old = parse_cib(&self.unfiltered_text()?)?;
            let author = Author::from_env(&old)?;
            let mut new = old.clone();
            let result = change(&mut new)?;
            // The user's input may come from a copy in which secrets were hidden. Restore their real values.
            secrets::put_back(&old, &mut new).map_err(|lost| {
                Problem::new(Exit::Config, messages::secret_is_hidden(&lost.name, &lost.owner).message)
            })?;
            if let Store::File(path) = self {
                commit_to_file(path, &old, new, &author)?;
                return Ok(result);
            }
            if !is_called_by_agent() {
                guards::complete(&old, &mut new);
            }
            let status_requests = take_status_changes(&old, &mut new, &author)?;
            switch_guard().check_change(&old, &new).map_err(refused)?;
            // An agent's change must not wait for pcsd, and nobody would read its warnings. A trial runs the command of
            // a health check, so the user must be allowed to make the change.
            if !is_called_by_agent() && author.check_acls(&old, &new).is_ok() {
                guards::review(&old, &new, &mut reviewed)?;
                guards::send_secrets(&old, &new);
            }
            for request in status_requests {
                self.request(request)?;
            }
            if !has_had_conflict {
                // The time that the guards have taken is no wait for others.
                *turn = Turn::begin();
            }
            if !is_called_by_agent() && !guards::is_called_by_drbd() {
                self.await_turn(turn, turn::precedence(&old, &new))?;
            } else if has_had_conflict {
                self.await_turn(turn, Precedence::Agent)?;
            }
            if self.send_patch(&old, &new, &author)? == PatchResult::Done {
                if !is_called_by_agent() && !rhapsody_ops::resource::tree::replaced(&old, &new).is_empty() {
                    // pcsd may need a turn of its own.
                    self.end_turn(turn);
                    guards::clear_inherited_failures(&old);
                }
                return Ok(result);
            }
            has_had_conflict = true;
            let Some(pause) = turn.after_conflict() else {
                let text = "this change has waited too long for others, and was not made; try again";
                return Err(Problem::new(Exit::Timeout, text));
            };
            std::thread::sleep(pause);
        }
    }

    /// A change can be made without a turn, so this fails only if the cluster cannot be reached.
    fn await_turn(&mut self, turn: &mut Turn, precedence: Precedence) -> Result<(), Problem> {
        let response = self.send(turn.request(precedence));
        turn.is_granted = response.is_ok();
        match response {
            Ok(_) | Err(ClientError::Core(_)) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Changes the status section of a file. In a live cluster, the core does that through specific requests.
    pub fn change_status(&mut self, change: impl Fn(&mut Cib) -> Result<(), Problem>) -> Result<(), Problem> {
        // The file must keep the parts that ACLs hide from the user.
        let mut cib = parse_cib(&self.unfiltered_text()?)?;
        Author::from_env(&cib)?.check_status_acls(&cib)?;
        change(&mut cib)?;
        let Store::File(path) = self else {
            return Err(Problem::new(Exit::Error, "the status of a live cluster cannot be edited"));
        };
        let mut version = cib.version();
        version.num_updates += 1;
        cib.set_version(version);
        write_cib_file(path, &cib.to_xml())
    }

    /// Sends the difference between `old` and `new` to the live cluster, and prints the warnings about it.
    fn send_patch(&mut self, old: &Cib, new: &Cib, author: &Author) -> Result<PatchResult, Problem> {
        let patch = patch::diff(old, new).unwrap_or_default();
        let is_empty = patch.is_empty();
        // An empty patch only shows that this node's copy already has the change, and that copy may be stale. So the
        // patch is sent anyway, for the DC to check its version. Resource agents skip this check, because it fails
        // without quorum, and an agent must still be able to stop its resource then.
        if is_empty && is_called_by_agent() {
            return Ok(PatchResult::Done);
        }
        let version = old.version();
        let request = Request::Apply {
            patch,
            base: ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch },
            force: false,
            user: author.user.clone(),
            groups: author.groups.clone(),
        };
        match self.send(request) {
            Ok(_) => {
                if !is_empty && rhapsody_engine::node_state::lacks_quorum(old) {
                    eprintln!("Warning: {}", messages::changed_before_quorum().message);
                }
                if !is_empty && !is_called_by_agent() {
                    let is_live = true;
                    guards::warn(old, new, is_live);
                }
                Ok(PatchResult::Done)
            }
            // An empty patch cannot be the cause of a validation error.
            Err(ClientError::Core(CoreError::Invalid { .. })) if is_empty => Ok(PatchResult::Done),
            Err(ClientError::Core(CoreError::NoQuorum)) if is_empty => {
                Err(Problem::new(Exit::Quorum, messages::no_quorum_to_be_sure().message))
            }
            Err(ClientError::Core(CoreError::Stale { .. })) => Ok(PatchResult::Conflict),
            Err(
                error
                @ (ClientError::Io(_) | ClientError::Timeout(_) | ClientError::Core(CoreError::Timeout)),
            ) if !is_empty => {
                let mut problem = Problem::from(error);
                problem.text += "; check whether the change took effect";
                Err(problem)
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Writes `new` with the next epoch, unless it equals `old`. It checks ACLs and validity as a live cluster does.
fn commit_to_file(path: &Path, old: &Cib, mut new: Cib, author: &Author) -> Result<(), Problem> {
    if patch::diff(old, &new).unwrap_or_default().is_empty() {
        return Ok(());
    }
    author.check_acls(old, &new)?;
    if let Some(error) = new.errors_since(old).first() {
        return Err(Problem::invalid_update(error));
    }
    let mut version = old.version();
    version.admin_epoch = version.admin_epoch.max(new.version().admin_epoch);
    version.epoch += 1;
    version.num_updates = 0;
    new.set_version(version);
    write_cib_file(path, &new.to_xml())?;
    let is_live = false;
    guards::warn(old, &new, is_live);
    Ok(())
}

/// Removes the changes of tickets and transient attributes from `new`, and returns them as requests. A patch changes
/// only the configuration. The requests name no user, so the ACLs are checked here.
fn take_status_changes(old: &Cib, new: &mut Cib, author: &Author) -> Result<Vec<Request>, Problem> {
    let requested = new.clone();
    let mut requests = tickets::take_changes(old, new);
    requests.extend(transient::take_changes(old, new));
    if !requests.is_empty() {
        author.check_acls(old, &requested)?;
    }
    Ok(requests)
}

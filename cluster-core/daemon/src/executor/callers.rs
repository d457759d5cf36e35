//! Recognises the processes of running operations. Their environment proves nothing, because daemons inherit it.

use super::operation_files::{self, OperationFiles};
use procfs_core::FromRead;
use procfs_core::process::Stat;
use rhapsody_host::Process;
use std::ffi::CStr;
use std::path::Path;

/// Bounds the walk, during which pids can be reused.
const ANCESTORS_MAX: usize = 64;

/// The process name of a supervisor whose operation has no files.
const SUPERVISOR_NAME: &CStr = c"rhapsody-op";

/// Stands for the id of such an operation. No operation has it.
const UNKNOWN_OPERATION: u64 = 0;

/// Makes the descendants of this process belong to an operation, although no file names its agent.
pub(super) fn mark_this_supervisor() {
    let _ = rustix::thread::set_name(SUPERVISOR_NAME);
}

/// The id of the operation whose agent is this process, or its ancestor. `directory` has the operations' files.
pub fn operation_of(directory: &Path, pid: i32) -> Option<u64> {
    // Alerts and fence agents have no tag.
    let operations = operation_files::list(directory).into_iter().filter(|run| !run.tag.is_empty());
    let agents: Vec<(u64, Process)> = operations
        .filter_map(|run| Some((run.id, OperationFiles::new(directory, run.id).agent()?)))
        .collect();
    let stat = |pid: i32| Stat::from_file(format!("/proc/{pid}/stat")).ok();
    std::iter::successors(stat(pid), |child| stat(child.ppid)).take(ANCESTORS_MAX).find_map(|stat| {
        let process = Process { pid: stat.pid.unsigned_abs(), started: stat.starttime };
        let known = agents.iter().find(|(_, agent)| *agent == process).map(|(id, _)| *id);
        known.or((stat.comm.as_bytes() == SUPERVISOR_NAME.to_bytes()).then_some(UNKNOWN_OPERATION))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use operation_files::Description;

    #[test]
    fn only_the_descendants_of_a_resources_agent_belong_to_it() {
        let parent = Process::of(std::os::unix::process::parent_id()).unwrap();
        let reused_pid = Process { started: parent.started + 1, ..parent };
        for (tag, agent, belongs) in [("{}", parent, true), ("", parent, false), ("{}", reused_pid, false)] {
            let directory = tempfile::tempdir().unwrap();
            let files = OperationFiles::new(directory.path(), 1);
            files.create_locked(&Description { id: 1, tag: tag.to_owned(), label: String::new() }).unwrap();
            files.write_supervisor(agent).unwrap()(agent);
            let pid = std::process::id().try_into().unwrap();
            assert_eq!(operation_of(directory.path(), pid), belongs.then_some(1), "{tag} {agent}");
        }
    }
}

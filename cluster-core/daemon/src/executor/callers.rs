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

/// Makes the descendants of this process belong to an operation, although no file names its agent.
pub(super) fn mark_this_supervisor() {
    let _ = rustix::thread::set_name(SUPERVISOR_NAME);
}

/// Whether the process is a resource's running agent, or descends from one. `directory` has the operations' files.
pub fn belongs_to_operation(directory: &Path, pid: i32) -> bool {
    // Alerts and fence agents have no tag.
    let operations = operation_files::list(directory).into_iter().filter(|run| !run.tag.is_empty());
    let agents: Vec<Process> =
        operations.filter_map(|run| OperationFiles::new(directory, run.id).agent()).collect();
    let stat = |pid: i32| Stat::from_file(format!("/proc/{pid}/stat")).ok();
    std::iter::successors(stat(pid), |child| stat(child.ppid)).take(ANCESTORS_MAX).any(|stat| {
        stat.comm.as_bytes() == SUPERVISOR_NAME.to_bytes()
            || agents.contains(&Process { pid: stat.pid.unsigned_abs(), started: stat.starttime })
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
            assert_eq!(belongs_to_operation(directory.path(), pid), belongs, "{tag} {agent}");
        }
    }
}

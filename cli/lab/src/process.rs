//! Finding processes: in a namespace, or by their arguments.

use rhapsody_host::Process;
use std::fs;
use std::path::Path;

/// Whether a process has this program name, which the kernel truncates to 15 bytes.
pub fn is_called(process: Process, name: &str) -> bool {
    fs::read_to_string(format!("/proc/{}/comm", process.pid)).is_ok_and(|comm| comm.trim_end() == name)
}

/// Returns the kernel's name for one of a process's namespaces, such as `net:[4026532]`.
pub fn namespace(pid: u32, kind: &str) -> Option<String> {
    let link = fs::read_link(format!("/proc/{pid}/ns/{kind}")).ok()?;
    Some(link.to_string_lossy().into_owned())
}

/// All pids of the machine.
fn pids() -> Vec<u32> {
    let Ok(entries) = fs::read_dir("/proc") else {
        return Vec::new();
    };
    entries.filter_map(|e| e.ok()?.file_name().to_str()?.parse().ok()).collect()
}

/// Every process in the namespace of this kind and name.
pub fn in_namespace(kind: &str, name: &str) -> Vec<Process> {
    pids()
        .into_iter()
        .filter(|pid| namespace(*pid, kind).as_deref() == Some(name))
        .filter_map(Process::of)
        .collect()
}

/// Finds a lab's own processes: those with one of `words` followed by `dir` in their arguments. This includes processes
/// that were never recorded in the state because their parent was killed.
pub fn working_for(dir: &Path, words: &[&str]) -> Vec<Process> {
    let dir = dir.to_string_lossy();
    find_by_args(|args| args.windows(2).any(|w| words.contains(&w[0]) && w[1] == dir))
}

/// Finds the `nsenter` processes that have entered a node. Each waits for a child in the node, so while one is stopped,
/// the node's PID 1 cannot exit.
pub fn visitors(init: Process) -> Vec<Process> {
    let pid = init.pid.to_string();
    find_by_args(|args| args.windows(3).any(|w| w[0] == "nsenter" && w[1] == "-t" && w[2] == pid))
}

/// Finds the processes whose arguments satisfy `is_match`.
fn find_by_args(is_match: impl Fn(&[&str]) -> bool) -> Vec<Process> {
    pids()
        .into_iter()
        .filter(|pid| {
            let Ok(line) = fs::read(format!("/proc/{pid}/cmdline")) else {
                return false;
            };
            let line = String::from_utf8_lossy(&line).into_owned();
            is_match(&line.split('\0').collect::<Vec<&str>>())
        })
        .filter_map(Process::of)
        .collect()
}

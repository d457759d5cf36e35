//! Tests the limits and the process state of a run, with shell scripts.

use super::*;
use rustix::process::{Pid, Signal};
use std::time::Duration;

/// Far more than load can add, and far less than the scripts' `sleep 600`.
const PATIENCE_MS: u64 = 60_000;

fn sh(script: &str) -> Command {
    let mut command = Command::new("/bin/sh").arg("-c").arg(script).timeout_ms(PATIENCE_MS);
    command.grace_ms = 200;
    command
}

fn alive(pid: u32) -> bool {
    let state = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // A zombie only waits to be reaped, and does not count as alive.
    state.rsplit(')').next().is_some_and(|rest| !rest.is_empty() && !rest.trim_start().starts_with('Z'))
}

/// Waits for a killed process to disappear, which the kernel does asynchronously.
fn gone(pid: u32) -> bool {
    let deadline = Instant::now() + Duration::from_millis(PATIENCE_MS);
    while alive(pid) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(1));
    }
    !alive(pid)
}

#[test]
fn the_exit_code_stdout_and_last_exit_reason_are_returned() {
    let script = "echo out; echo err >&2; \
                  echo 'ocf-exit-reason: first' >&2; echo 'ocf-exit-reason:no disk' >&2; exit 5";
    let done = run(&sh(script));
    assert_eq!(done.end, End::Exited(5));
    assert_eq!(done.stdout, "out\n");
    assert_eq!(done.exit_reason(), Some("no disk"));
}

#[test]
fn a_fatal_signal_is_reported() {
    assert_eq!(run(&sh("kill -9 $$")).end, End::Signaled(9));
}

#[test]
fn stdin_is_fed_even_when_large_and_echoed() {
    let mut command = sh("cat");
    command.stdin = Some("x".repeat(300_000));
    command.stdout_bytes_max = 1 << 20;
    let done = run(&command);
    assert_eq!((done.end, done.stdout.len(), done.cut), (End::Exited(0), 300_000, false));
    // A program that does not read its stdin is no error.
    let mut command = sh("exec <&-; exit 3");
    command.stdin = Some("x".repeat(300_000));
    assert_eq!(run(&command).end, End::Exited(3));
}

#[test]
fn a_flood_is_read_but_not_kept() {
    let script = "head -c 20000000 /dev/zero | tr '\\0' a; echo; \
                  echo end >&2; (yes | head -c 9000000) >&2; echo ocf-exit-reason:last >&2";
    let done = run(&sh(script));
    assert_eq!(done.end, End::Exited(0));
    assert_eq!((done.stdout.len(), done.stderr.len(), done.cut), (64 << 10, 64 << 10, true));
    assert_eq!(done.exit_reason(), Some("last"));
}

#[test]
fn invalid_utf8_in_the_output_is_replaced() {
    let done = run(&sh("printf '\\377\\376ok'"));
    assert!(done.stdout.ends_with("ok"), "{:?}", done.stdout);
}

/// Runs a script into its timeout, and asserts that it and the child whose pid it prints are gone. The timeout grows
/// until the shell has had the time to print.
fn assert_timeout_ends(script: &str) {
    let pids = [100, 500, 2500, 12_500].into_iter().find_map(|timeout_ms| {
        let mut pid = 0;
        let done = run_announced(&sh(script).timeout_ms(timeout_ms), |started| pid = started);
        assert_eq!(done.end, End::TimedOut);
        assert!(done.elapsed_ms < PATIENCE_MS, "{}", done.elapsed_ms);
        Some([pid, done.stdout.trim().parse().ok()?])
    });
    assert!(pids.expect("the pid of the child").into_iter().all(gone));
}

#[test]
fn a_timeout_ends_the_whole_group() {
    assert_timeout_ends("sleep 600 & echo $!; wait");
}

#[test]
fn a_timeout_ends_a_program_that_ignores_sigterm_or_is_stopped() {
    assert_timeout_ends("trap '' TERM; (trap '' TERM; sleep 600) & echo $!; while :; do sleep 600; done");
    assert_eq!(run(&sh("kill -STOP $$").timeout_ms(100)).end, End::TimedOut);
}

#[test]
fn a_daemon_left_behind_is_not_waited_for_nor_killed() {
    let done = run(&sh("sleep 600 & echo $!"));
    assert_eq!(done.end, End::Exited(0));
    assert!(done.elapsed_ms < PATIENCE_MS);
    let pid: u32 = done.stdout.trim().parse().unwrap();
    assert!(alive(pid));
    rustix::process::kill_process(Pid::from_raw(pid as i32).unwrap(), Signal::KILL).unwrap();
}

/// The trimmed output of a script that gets no variables.
fn output_of(script: &str) -> String {
    run(&Command { env: BTreeMap::new(), ..sh(script) }).stdout.trim().to_owned()
}

#[test]
fn the_child_has_the_default_umask_and_oom_score() {
    assert_eq!(output_of("umask"), "0022");
    assert_eq!(output_of("cat /proc/self/oom_score_adj"), "0");
}

#[test]
fn the_child_blocks_and_ignores_no_signal() {
    // Signals 1 to 31. The next two belong to the C library, which does not allow setting them.
    const NAMED_SIGNALS: u64 = 0x7fff_ffff;
    assert_eq!(output_of("grep ^SigBlk /proc/self/status"), "SigBlk:\t0000000000000000");
    let line = output_of("grep ^SigIgn /proc/self/status");
    let ignored = u64::from_str_radix(line.strip_prefix("SigIgn:\t").unwrap(), 16).unwrap();
    assert_eq!(ignored & NAMED_SIGNALS, 0);
}

#[test]
fn the_child_inherits_only_the_standard_descriptors() {
    let inheritable = std::fs::File::open("/dev/null").unwrap();
    rustix::io::fcntl_setfd(&inheritable, rustix::io::FdFlags::empty()).unwrap();
    // These are stdin, stdout, stderr and the directory that ls reads.
    assert_eq!(output_of("ls /proc/self/fd | wc -l"), "4");
}

#[test]
fn the_child_leads_its_own_process_group() {
    let output = output_of("echo $$; cut -d ' ' -f 5 /proc/$$/stat");
    let (pid, group) = output.split_once('\n').unwrap();
    assert_eq!(group.trim(), pid);
}

#[test]
fn the_child_gets_only_the_given_environment() {
    let done = run(&Command { env: BTreeMap::new(), ..sh("env") }.env("ONLY", "this"));
    assert!(done.stdout.lines().any(|line| line == "ONLY=this"));
    assert!(!done.stdout.contains("CARGO"));
}

#[test]
fn a_program_that_cannot_be_run_has_a_reason() {
    assert!(
        matches!(run(&Command::new("/no/such/agent")).end, End::Missing(t) if t.contains("/no/such/agent"))
    );
    assert!(matches!(run(&Command::new("/etc/passwd")).end, End::Denied(_)));
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("agent");
    std::fs::write(&path, "#!/no/such/interpreter\n").unwrap();
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    assert!(matches!(run(&Command::new(&path)).end, End::Missing(t) if t.contains("interpreter")));
}

#[test]
fn a_bare_name_is_searched_in_the_commands_path_and_needs_no_interpreter_line() {
    let temp = tempfile::tempdir().unwrap();
    // Another process writes the script, so that no concurrent test's child holds it open for writing.
    let script = temp.path().join("agent");
    run(&sh(&format!("echo 'echo \"$1\" \"$PWD\"' > {0} && chmod +x {0}", script.display())));
    let command = Command::new("agent").arg("two words");
    assert!(matches!(run(&command).end, End::Missing(_)));
    assert_eq!(run(&command.env("PATH", temp.path().to_string_lossy())).stdout, "two words /\n");
}

#[test]
fn a_zero_byte_in_the_environment_is_refused() {
    assert!(matches!(run(&sh("true").env("NAME", "a\0b")).end, End::NotStarted(_)));
}

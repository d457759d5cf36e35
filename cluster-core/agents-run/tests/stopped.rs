//! This test is a separate program, because it stops its whole process with SIGSTOP.

use rhapsody_agents_run::exec::{Command, End, run};

#[test]
fn a_timeout_keeps_running_while_the_caller_is_stopped() {
    let script = "sleep 0.2; kill -STOP $PPID; sleep 4; kill -CONT $PPID; sleep 3; echo late";
    let done = run(&Command::new("/bin/sh").arg("-c").arg(script).timeout_ms(4000));
    assert_eq!((done.end, done.stdout.as_str()), (End::TimedOut, ""));
}

//! A program of its own: all of it is stopped for a while.

use rhapsody_agents_run::exec::{Command, End, run};

#[test]
fn a_timeout_runs_on_while_the_one_who_waits_is_stopped() {
    let script = "sleep 0.2; kill -STOP $PPID; sleep 4; kill -CONT $PPID; sleep 3; echo late";
    let done = run(&Command::new("/bin/sh").arg("-c").arg(script).timeout_ms(4000));
    assert_eq!((done.end, done.stdout.as_str()), (End::TimedOut, ""));
}

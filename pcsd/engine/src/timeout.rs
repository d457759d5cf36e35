//! The timeouts that both engines share, and the one that the user may give a command in place of the defaults.

use std::time::Duration;

/// A fence device may have to power-cycle a machine.
pub(crate) const FENCE_TIMEOUT: Duration = Duration::from_secs(600);
/// Resources may be slow to stop. The client's own timeout is usually shorter.
pub(crate) const STOP_TIMEOUT: Duration = Duration::from_secs(3600);
/// The longest wait for systemd to stop a unit whose daemons were killed.
pub(crate) const KILL_TIMEOUT: Duration = Duration::from_secs(120);

tokio::task_local! {
    static REQUESTED: Option<Duration>;
}

/// Runs `work` with `timeout` in place of the default timeouts of the engine calls that it makes.
pub async fn with_request_timeout<T>(timeout: Option<Duration>, work: impl Future<Output = T>) -> T {
    REQUESTED.scope(timeout, work).await
}

/// The user's timeout for the current task, or `default` if there is none.
pub(crate) fn requested_or(default: Duration) -> Duration {
    REQUESTED.try_with(|timeout| *timeout).ok().flatten().unwrap_or(default)
}

/// The longer of the user's timeout and `minimum`.
pub(crate) fn at_least(minimum: Duration) -> Duration {
    requested_or(minimum).max(minimum)
}

//! The timeout that the user gave a command, for the daemons and tools that an engine waits for.

use std::time::Duration;

tokio::task_local! {
    static REQUESTED: Option<Duration>;
}

/// Runs `work` with `timeout` in place of the default timeouts of the engine calls that it makes.
pub async fn with_request_timeout<T>(timeout: Option<Duration>, work: impl Future<Output = T>) -> T {
    REQUESTED.scope(timeout, work).await
}

/// The user's timeout for the current task, or `default` if there is none.
pub(crate) fn or(default: Duration) -> Duration {
    REQUESTED.try_with(|timeout| *timeout).ok().flatten().unwrap_or(default)
}

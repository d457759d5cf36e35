//! The timeout that the user gave a command, for the daemons and tools that an engine waits for.

use std::time::Duration;

tokio::task_local! {
    static REQUESTED: Option<Duration>;
}

pub async fn with_request_timeout<T>(timeout: Option<Duration>, work: impl Future<Output = T>) -> T {
    REQUESTED.scope(timeout, work).await
}

pub(crate) fn or(default: Duration) -> Duration {
    REQUESTED.try_with(|timeout| *timeout).ok().flatten().unwrap_or(default)
}

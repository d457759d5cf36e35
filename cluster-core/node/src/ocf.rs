//! Tasks and their results. They are serialized as the strings and numbers that the CIB has.

use crate::{Executed, OpStatus, OperationId};
use rhapsody_transition::Action;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The history's key for the last operation that is neither recurring nor a migration.
pub(crate) const LAST_SLOT: &str = "last_0";
/// The history's key for the last operation that has failed.
pub(crate) const LAST_FAILURE_SLOT: &str = "last_failure_0";

/// Declares [`Task`], with its conversions from and to the names in the CIB.
macro_rules! tasks {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// The task of an action in a transition.
        #[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
        #[serde(from = "String")]
        pub enum Task {
            $($(#[$doc])* $variant,)*
            /// A pseudo action, or an agent's own recurring action.
            Other(String),
        }

        impl Task {
            /// The task's name in the CIB and in a transition.
            pub fn as_str(&self) -> &str {
                match self {
                    $(Task::$variant => $name,)*
                    Task::Other(name) => name,
                }
            }
        }

        impl From<&str> for Task {
            fn from(name: &str) -> Task {
                match name {
                    $($name => Task::$variant,)*
                    _ => Task::Other(name.to_owned()),
                }
            }
        }
    };
}

tasks! {
    Monitor = "monitor",
    Start = "start",
    Stop = "stop",
    Promote = "promote",
    Demote = "demote",
    Notify = "notify",
    MigrateTo = "migrate_to",
    MigrateFrom = "migrate_from",
    Reload = "reload",
    ReloadAgent = "reload-agent",
    /// A failure that was reported with `crm_resource --fail`. No agent runs for it.
    ReportedFailure = "asyncmon",
    /// Ends a recurring operation.
    Cancel = "cancel",
    Fence = "stonith",
    /// Lets a node leave the cluster, after its resources have stopped.
    Shutdown = "do_shutdown",
    ClearFailcount = "clear_failcount",
    /// Erases a resource's history on a node.
    LrmDelete = "lrm_delete",
    /// Has the same effect as `LrmDelete`.
    Delete = "delete",
}

impl Task {
    /// The task of this action.
    pub fn of(action: &Action) -> Task {
        action.task.as_str().into()
    }

    /// Whether this is either half of a live migration.
    pub(crate) fn is_migration(&self) -> bool {
        matches!(self, Task::MigrateTo | Task::MigrateFrom)
    }

    /// Whether this is `reload` or `reload-agent`.
    pub(crate) fn is_reload(&self) -> bool {
        matches!(self, Task::Reload | Task::ReloadAgent)
    }

    /// Whether its result goes into the operation history.
    pub fn is_recorded(&self) -> bool {
        !matches!(self, Task::Notify | Task::Cancel)
    }

    /// Whether it changes the state of its resource.
    pub(crate) fn changes_state(&self) -> bool {
        self.is_recorded() && *self != Task::Monitor
    }

    /// The key of its entry in the operation history.
    pub fn slot(&self, interval_ms: u64) -> String {
        if interval_ms > 0 || self.is_migration() {
            format!("{self}_{interval_ms}")
        } else {
            LAST_SLOT.to_owned()
        }
    }
}

impl Default for Task {
    fn default() -> Task {
        Task::Other(String::new())
    }
}

impl From<String> for Task {
    fn from(name: String) -> Task {
        name.as_str().into()
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for Task {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

/// Declares an enum of numeric codes. The first variant is the default, and unknown numbers are preserved.
macro_rules! codes {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $code:literal,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(from = "i32", into = "i32")]
        pub enum $name {
            #[default]
            $($(#[$variant_doc])* $variant,)*
            /// A code that has no name here.
            Other(i32),
        }

        impl From<i32> for $name {
            fn from(code: i32) -> $name {
                match code {
                    $($code => $name::$variant,)*
                    _ => $name::Other(code),
                }
            }
        }

        impl From<$name> for i32 {
            fn from(code: $name) -> i32 {
                match code {
                    $($name::$variant => $code,)*
                    $name::Other(code) => code,
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                i32::from(*self).fmt(f)
            }
        }
    };
}

codes! {
    /// An agent's exit code: `rc-code` in the history.
    OcfCode {
        Success = 0,
        Error = 1,
        InvalidArguments = 2,
        Unimplemented = 3,
        NoPermission = 4,
        NotInstalled = 5,
        NotConfigured = 6,
        NotRunning = 7,
        /// The resource runs in the promoted role.
        Promoted = 8,
        /// The resource runs, but the agent sees signs of a coming failure.
        Degraded = 190,
        /// Like `Degraded`, in the promoted role.
        DegradedPromoted = 191,
        /// The placeholder in the record of an operation that has not ended.
        Pending = 193,
    }
}

codes! {
    /// Whether the agent ran to its end: `op-status` in the history.
    ExecStatus {
        Done = 0,
        Pending = -1,
        Cancelled = 1,
        Timeout = 2,
        /// The agent was not run, or its result was lost.
        Error = 4,
        /// The agent was not found.
        NotInstalled = 7,
    }
}

impl OcfCode {
    /// Whether a monitor with this result has found the resource running, in either role.
    pub fn is_active(self) -> bool {
        matches!(self, OcfCode::Success | OcfCode::Promoted)
    }

    /// Whether this is an error that leaves it unknown whether the resource runs.
    pub fn is_error(self) -> bool {
        let errors = i32::from(OcfCode::Error)..=i32::from(OcfCode::NotConfigured);
        errors.contains(&i32::from(self))
    }
}

impl Executed {
    /// The result of an operation whose agent did not run, or was not seen to end.
    pub(crate) fn synthetic(id: OperationId, status: OpStatus, rc: OcfCode, reason: &str) -> Executed {
        let (rc, exit_reason) = (rc.into(), reason.to_owned());
        Executed { id, status, rc, exit_reason, stderr: String::new(), exec_ms: 0, queue_ms: 0 }
    }

    /// The exit code; `None` unless the agent exited by itself.
    pub(crate) fn code(&self) -> Option<OcfCode> {
        (self.status == OpStatus::Done).then(|| self.rc.into())
    }
}

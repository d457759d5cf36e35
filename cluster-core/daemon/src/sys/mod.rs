//! System calls, above all the few that have no safe wrapper in our dependencies. Each `unsafe` block states why it is
//! sound.

#![allow(unsafe_code)]

mod machine;
mod memory;
mod process;
mod time;

pub use machine::{boot_id, load_percent, random_bytes};
pub use memory::{limit_malloc, lock_code, lock_memory, lock_within_limit};
pub use process::{
    Forked, exit_now, exit_status, fork_single_threaded, next_signal, set_highest_ordinary_priority,
    set_real_time_priority, signals,
};
pub use time::format_time;

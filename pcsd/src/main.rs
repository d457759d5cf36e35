//! `rhapsody-pcsd`, the management daemon of one node. It serves HTTPS and a local socket, runs commands on the
//! cluster's engine, and sends requests to other nodes. Resources keep running and fail over without it. What it
//! does unattended is in `duties/table.rs`.
//!
//! A request goes down the layers: `server` accepts it, a route in `http` turns it into a command, and `run` runs that
//! with its handler from `commands/handlers.rs`. `app.rs` has the state that they share. ARCHITECTURE.md has all layers.

mod app;
mod auth;
mod commands;
mod detectors;
mod duties;
mod http;
mod local;
mod peers;
mod replication;
mod run;
mod server;
mod status;

use crate::local::settings::Settings;
use anyhow::Context;
use app::App;
use rhapsody_host::Paths;
use std::process::ExitCode;
use tokio::signal::unix::{SignalKind, signal};

// Cargo otherwise warns that these dependencies are unused.
use rhapsody_features as _;
#[cfg(test)]
use rhapsody_workspace_hack as _;

/// The runtime has the same size on every host, whatever its number of cores.
const WORKER_THREADS: usize = 2;
const BLOCKING_THREADS_MAX: usize = 16;
/// The threads for blocking work are kept, so that commands still work while the host allows no new thread.
const BLOCKING_THREAD_LIFETIME: std::time::Duration = std::time::Duration::from_secs(u32::MAX as u64);

const HELP: &str = "\
Usage: rhapsody-pcsd            serve in the foreground until SIGTERM
       rhapsody-pcsd passwd USER          set USER's password, read from stdin
       rhapsody-pcsd passwd --lock USER   refuse USER from now on
       rhapsody-pcsd site-settings        list the site's settings for the originals, and their effect
       rhapsody-pcsd site-settings keep   copy the site's limits on pcsd, so that they outlive a purge
       rhapsody-pcsd hold-units           early in a boot, drop the start of the units that the cluster runs
       rhapsody-pcsd --stdio              serve one rhapsody command that has started it
       rhapsody-pcsd --version [--full] | --help

Settings: /etc/rhapsody/pcsd.toml (port, addresses, [limits]).
RHAPSODY_ROOT=DIR moves all files below DIR.
";

fn main() -> ExitCode {
    rhapsody_host::files::reset_umask();
    rhapsody_agents_run::assume_cluster_zone();
    rhapsody_inspect::reader::use_processes();
    if let Err(error) = rhapsody_host::default_host::restart_without() {
        eprintln!("Error: {error}");
        return ExitCode::FAILURE;
    }
    let words: Vec<String> =
        std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let result = match words.as_slice() {
        [] => run_daemon(),
        ["--stdio"] => crate::server::stdio::serve(),
        [rhapsody_inspect::reader::WORKER_OPTION] => rhapsody_inspect::reader::serve_stdin(),
        ["--help" | "-h" | "help"] => {
            print!("{HELP}");
            Ok(())
        }
        ["--version" | "-V"] => {
            println!("rhapsody-pcsd {}", env!("CARGO_PKG_VERSION"));
            Ok(())
        }
        ["--version", "--full"] | ["--full", "--version"] => {
            println!(
                "{}\n{}",
                rhapsody_requests::capabilities::PCS_VERSION,
                crate::local::host_info::CAPABILITIES.join(" ")
            );
            Ok(())
        }
        ["hold-units"] => crate::commands::units::boot_hold::run(),
        ["site-settings"] => {
            print!("{}", crate::local::site::text(&Paths::from_env()));
            Ok(())
        }
        ["site-settings", "keep"] => crate::local::site::kept::renew_all(&Paths::from_env()),
        ["passwd", "--lock", user] => crate::auth::passwd::lock(user),
        ["passwd", user] if !user.starts_with('-') => crate::auth::passwd::set(user),
        other => {
            eprintln!("Error: unknown arguments: {}\n\n{HELP}", other.join(" "));
            return ExitCode::FAILURE;
        }
    };
    let code = match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let text = format!("{error:#}");
            crate::server::logging::print_error(&format!("Error: {text}"));
            // `systemctl status` shows this text.
            let _ = sd_notify::notify(&[sd_notify::NotifyState::Status(&text)]);
            ExitCode::FAILURE
        }
    };
    crate::server::logging::flush();
    code
}

fn run_daemon() -> anyhow::Result<()> {
    crate::server::allocator::limit();
    crate::server::logging::init().context("cannot start the log")?;
    let paths = Paths::from_env();
    let settings = Settings::load(&paths)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(WORKER_THREADS)
        .max_blocking_threads(BLOCKING_THREADS_MAX)
        .thread_keep_alive(BLOCKING_THREAD_LIFETIME)
        .enable_all()
        .build()
        .context("cannot start")?;
    runtime.spawn_blocking(|| ());
    let result = runtime.block_on(serve_until_signal(paths, settings));
    // Do not wait for work that still runs, such as a password check or a request to a peer. The runtime is not shut
    // down, because the timers of a duty's running step would panic.
    std::mem::forget(runtime);
    result
}

async fn serve_until_signal(paths: Paths, settings: Settings) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let pcs_files = crate::replication::pcs_files::PcsFiles::load(&paths, settings.port);
    let app = App::new(paths, settings)?;
    // The duty `check-files` repeats this, and reports an error.
    let _ = crate::local::site::kept::renew_all(&app.paths);
    let listeners = crate::server::Listeners::bind(&app)?;
    crate::replication::pcs_files::start(&app, pcs_files);
    peers::look_up_known_hosts(&app);
    let _ = rhapsody_host::files::remove(&app.paths.certificate_never_served());
    for address in listeners.addresses() {
        tracing::info!("listening on {address}");
    }
    if let Some(advice) = auth::missing_account(&app.paths) {
        tracing::info!("{advice}");
    }
    duties::driver::start(&app);
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let serving = tokio::spawn(listeners.serve(app.clone(), stopped));
    // Connections are accepted from here on.
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
        () = feed_watchdog() => {}
    }
    tracing::info!("shutting down");
    let _ = stop.send(true);
    app.digests.close();
    let _ = serving.await;
    app.audit_log.report_unwritten();
    rhapsody_inspect::reader::kill_stuck_workers();
    Ok(())
}

/// Feeds systemd's watchdog three times within each timeout. systemd then restarts a hung daemon, which would keep
/// every command waiting.
async fn feed_watchdog() {
    let Some(timeout) = sd_notify::watchdog_enabled() else { return std::future::pending().await };
    let mut ticks = tokio::time::interval(timeout / 3);
    loop {
        ticks.tick().await;
        // A worker does it, because those serve the requests.
        let _ = tokio::spawn(async { sd_notify::notify(&[sd_notify::NotifyState::Watchdog]) }).await;
    }
}

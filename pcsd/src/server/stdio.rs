//! `rhapsody-pcsd --stdio`: runs root's commands for one `rhapsody` process, on a cluster where the daemon does not
//! run. It opens no socket. Each line of stdin is a command, and each line of stdout its result.

use crate::app::App;
use crate::auth::User;
use crate::local::settings::Settings;
use crate::peers::known_hosts::KnownHosts;
use crate::replication::pcs_files::PCS_DIRECTORY;
use crate::run::Sink;
use anyhow::{Context, ensure};
use rhapsody_host::{Paths, files};
use rhapsody_reports::task::Command;
use std::io::Write;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};

pub fn serve() -> anyhow::Result<()> {
    ensure!(rustix::process::geteuid().is_root(), "only root can use --stdio");
    let (sender, mut lines) = mpsc::channel(1);
    // `connection` is dropped at the end of stdin, which is how a command learns that the client has left.
    let (connection, client) = watch::channel(());
    std::thread::spawn(move || {
        let _ =
            std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.blocking_send(line));
        drop(connection);
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(async {
        let app = open_app(Paths::from_env())?;
        while let Some(line) = lines.recv().await {
            let command = serde_json::from_str(&line).context("the input is not a command")?;
            let Some(response) = run_command(&app, command, client.clone()).await? else { break };
            writeln!(std::io::stdout(), "{response}")?;
        }
        Ok(())
    });
    runtime.shutdown_background();
    result
}

fn open_app(paths: Paths) -> anyhow::Result<Arc<App>> {
    // Several processes may start at once. With the lock, only the first creates pcsd's files.
    files::private_folder(&paths.state())?;
    let lock = std::fs::File::open(paths.state())?;
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive)?;
    let mut app = App::new(paths.clone(), Settings::load(&paths)?)?;
    if let Some((app, hosts)) = Arc::get_mut(&mut app).zip(hosts_of_pcs(&paths)?) {
        app.known_hosts = hosts;
    }
    Ok(app)
}

/// Returns pcs's known hosts, whose tokens are valid for its pcsd on the other nodes. It uses a copy of the file,
/// because certificate pins are added to it. Returns `None` if Rhapsody has its own file, or pcs has none.
fn hosts_of_pcs(paths: &Paths) -> anyhow::Result<Option<KnownHosts>> {
    let (original, copy) = (paths.at(PCS_DIRECTORY).join("known-hosts"), paths.known_hosts_of_pcs());
    if paths.known_hosts().exists() || !original.exists() {
        return Ok(None);
    }
    let [original_time, copy_time] =
        [&original, &copy].map(|path| path.metadata().and_then(|file| file.modified()).ok());
    if original_time > copy_time {
        std::fs::read(&original)
            .and_then(|bytes| files::write_whole(&copy, &bytes, 0o600))
            .with_context(|| format!("cannot copy {}", original.display()))?;
    }
    Ok(Some(KnownHosts::new(copy, None)))
}

/// Runs a command and returns its result, or `None` if the client left during a read. A change is always completed.
async fn run_command(
    app: &Arc<App>,
    command: Command,
    mut client: watch::Receiver<()>,
) -> anyhow::Result<Option<String>> {
    let (reports, redacted) = (Sink::for_client(client.clone()), crate::run::without_secrets(&command));
    let is_read = crate::run::is_read(&command.command_name);
    let mut root = User::root();
    root.origin.sudo_user = rhapsody_host::home::sudo_user();
    let (finish, result) = tokio::select! {
        done = crate::run::run(app.clone(), root, command, reports.clone()) => done,
        _ = client.changed(), if is_read => return Ok(None),
    };
    let result = reports.serialized_result().map_or(Ok(result), |json| serde_json::from_str(&json))?;
    let response = crate::run::task_result(String::new(), redacted, reports, finish, result);
    Ok(Some(serde_json::to_string(&response)?))
}

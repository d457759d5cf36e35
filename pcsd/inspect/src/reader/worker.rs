//! The process that makes a [`Reader`](super::Reader)'s system calls. A thread would not do, because pcsd could not
//! exit while that hangs in the kernel.
//!
//! A request and a response each have two parts: JSON, and bytes. The bytes of a request are its path.

use super::account::Account;
use super::{Metadata, Miss};
use crate::files;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::io::{self, BufReader, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

/// Makes `rhapsody-pcsd` a worker.
pub const OPTION: &str = "--reader";
/// The start has a limit of its own, so that a busy machine does not make a path seem to hang.
const START_TIMEOUT: Duration = Duration::from_secs(20);

static USES_PROCESSES: AtomicBool = AtomicBool::new(false);

#[derive(Serialize, Deserialize)]
pub enum Call {
    /// Returns the [`Metadata`], and the text of a link as the bytes.
    Stat,
    Head(u64),
    Names,
    AllNames,
    Unwritable,
    Capabilities,
    Tail(Account, u64),
    /// Hangs until someone opens this FIFO for writing.
    #[cfg(test)]
    Open(std::path::PathBuf),
}

#[derive(Serialize, Deserialize)]
pub enum TailError {
    Denied,
    Other(String),
}

pub struct Worker {
    stream: BufReader<UnixStream>,
    runner: Runner,
}

impl Worker {
    pub fn start() -> io::Result<Worker> {
        let (stream, other_end) = UnixStream::pair()?;
        stream.set_read_timeout(Some(START_TIMEOUT))?;
        let mut worker = Worker { stream: BufReader::new(stream), runner: Runner::start(other_end)? };
        receive::<()>(&mut worker.stream)?;
        Ok(worker)
    }

    /// After an error, the worker must be abandoned.
    pub fn call<T: DeserializeOwned>(
        &mut self,
        call: &Call,
        path: &Path,
        timeout: Duration,
    ) -> io::Result<(T, Vec<u8>)> {
        self.stream.get_ref().set_read_timeout(Some(timeout))?;
        send(self.stream.get_ref(), call, path.as_os_str().as_bytes())?;
        receive(&mut self.stream)
    }

    /// Makes the worker end as soon as its call returns.
    pub fn abandon(&self) {
        let _ = self.stream.get_ref().shutdown(Shutdown::Both);
    }

    pub fn has_ended(&mut self) -> bool {
        match &mut self.runner {
            Runner::Process(child) => !matches!(child.try_wait(), Ok(None)),
            Runner::Thread(thread) => thread.is_finished(),
        }
    }

    pub fn kill(&mut self) {
        if let Runner::Process(child) = &mut self.runner {
            let _ = child.kill();
        }
    }
}

enum Runner {
    Process(Child),
    Thread(JoinHandle<io::Result<()>>),
}

impl Runner {
    fn start(stream: UnixStream) -> io::Result<Runner> {
        if !USES_PROCESSES.load(Ordering::Relaxed) {
            return std::thread::Builder::new().spawn(move || serve(&stream)).map(Runner::Thread);
        }
        // This path still leads to the running version after an upgrade.
        let mut command = Command::new("/proc/self/exe");
        command.arg0("rhapsody-reader").arg(OPTION).current_dir("/");
        command.stdin(OwnedFd::from(stream)).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().map(Runner::Process)
    }
}

/// One that hangs is never dropped, so this wait is short.
impl Drop for Runner {
    fn drop(&mut self) {
        if let Runner::Process(child) = self {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Declares that this program calls [`serve_stdin`] if it gets [`OPTION`]. A program of unit tests does not, so threads
/// stand in for its workers.
pub fn use_processes() {
    USES_PROCESSES.store(true, Ordering::Relaxed);
}

/// The body of a worker process, whose stdin is its socket.
pub fn serve_stdin() -> anyhow::Result<()> {
    Ok(serve(&UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?))?)
}

fn serve(stream: &UnixStream) -> io::Result<()> {
    let mut requests = BufReader::new(stream);
    send(stream, &(), &[])?;
    while let Ok((call, path)) = receive::<Call>(&mut requests) {
        match perform(call, Path::new(OsStr::from_bytes(&path))) {
            Ok((value, bytes)) => send(stream, &Ok::<_, Miss>(value), &bytes)?,
            Err(miss) => send(stream, &Err::<(), _>(miss), &[])?,
        }
    }
    Ok(())
}

fn perform(call: Call, path: &Path) -> Result<(Value, Vec<u8>), Miss> {
    Ok(match call {
        Call::Stat => {
            let metadata = Metadata::from(path.symlink_metadata()?);
            let text = metadata.is_symlink().then(|| path.read_link()).transpose()?.unwrap_or_default();
            (json!(metadata), text.into_os_string().into_vec())
        }
        Call::Head(bytes_max) => (Value::Null, files::head(path, bytes_max).ok_or(Miss::Failed)?),
        Call::Names => (json!(files::entries(path)), Vec::new()),
        Call::AllNames => {
            let names = path.read_dir()?.flatten().filter_map(|entry| entry.file_name().into_string().ok());
            (json!(Vec::from_iter(names)), Vec::new())
        }
        Call::Unwritable => (json!(files::unwritable(path)), Vec::new()),
        Call::Capabilities => {
            let mut value = [0; 32];
            let length = rustix::fs::getxattr(path, "security.capability", &mut value[..]).unwrap_or(0);
            (Value::Null, value[..length].to_vec())
        }
        Call::Tail(account, bytes_max) => {
            let tail = account.tail(path, bytes_max).map_err(|error| match error.kind() {
                io::ErrorKind::PermissionDenied => TailError::Denied,
                _ => TailError::Other(error.to_string()),
            });
            (
                json!(tail.as_ref().map(|tail| tail.modified_s)),
                tail.map(|tail| tail.bytes).unwrap_or_default(),
            )
        }
        #[cfg(test)]
        Call::Open(fifo) => (Value::Null, std::fs::read(fifo)?),
    })
}

fn send(mut stream: &UnixStream, value: &impl Serialize, bytes: &[u8]) -> io::Result<()> {
    let json = serde_json::to_vec(value)?;
    stream.write_all(&[&json.len().to_ne_bytes()[..], &json, &bytes.len().to_ne_bytes(), bytes].concat())
}

fn receive<T: DeserializeOwned>(stream: &mut impl Read) -> io::Result<(T, Vec<u8>)> {
    let mut part = || -> io::Result<Vec<u8>> {
        let mut length = [0; size_of::<usize>()];
        stream.read_exact(&mut length)?;
        let mut bytes = vec![0; usize::from_ne_bytes(length)];
        stream.read_exact(&mut bytes).map(|()| bytes)
    };
    Ok((serde_json::from_slice(&part()?)?, part()?))
}

//! Supervisors: small processes, forked from the executor without exec, that each run one agent at a time.
//!
//! A supervisor enforces the timeout, reads the output and records the result in the [`OperationFiles`]. It finishes
//! that even if the executor dies. A fork and an exit cost more than a short agent, so a supervisor then waits for
//! another job on its socket. It exits when the executor closes that socket or dies. A successor of the executor can
//! therefore simply wait for its exit.

use super::callers;
use super::operation_files::OperationFiles;
use super::protocol::OperationResult;
use crate::{clock, sys};
use anyhow::Context;
use rhapsody_agents_run::exec;
use rhapsody_host::Process;
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, SocketFlags, SocketType, recv, recvmsg, send, sendmsg, socketpair,
};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{IoSlice, IoSliceMut, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// A larger job is not sent over a socket, but inherited by a new supervisor.
const JOB_BYTES_MAX: usize = 32 << 10;
/// A supervisor is ended after this time without a job, so that a quiet node does not pay for its memory.
const IDLE_TIMEOUT: Duration = Duration::from_millis(500);
/// A supervisor's message that it has recorded the result, and accepts another job.
const READY: [u8; 1] = [1];

/// The work for a supervisor. It comes with the locked `run` file, if that could be written.
#[derive(Serialize, Deserialize)]
pub struct Job {
    pub id: u64,
    pub command: exec::Command,
    /// See [`Run`](super::protocol::Run). The supervisor checks it, because it may have stalled itself.
    pub start_before_mono_ms: Option<u64>,
    /// It is an operation on a resource, and neither an alert nor a fencing.
    pub is_of_resource: bool,
}

/// The executor's handle of a supervisor that it has forked.
pub struct Supervisor {
    socket: OwnedFd,
    /// Takes the place of the files that cannot be written, as on a full /run. It has a line with the agent's process,
    /// and then one with the result.
    memory: File,
}

/// The supervisors that have no job.
pub struct Pool {
    /// The directory of the operations' files.
    directory: PathBuf,
    /// Each with the time at which it is ended, the earliest first.
    idle: Vec<(Supervisor, Instant)>,
    /// The last operation had no files. Only the first of a series is logged.
    pub lacks_files: bool,
}

impl Pool {
    pub fn new(directory: &Path) -> Pool {
        Pool { directory: directory.to_owned(), idle: Vec::new(), lacks_files: false }
    }

    /// Gives the job to an idle supervisor, or else to a new one.
    pub fn assign(&mut self, job: Job, lock: Option<File>) -> anyhow::Result<Supervisor> {
        let packet = serde_json::to_vec(&job)?;
        // A packet arrives whole or not at all, so the job cannot run twice after a failed send.
        if packet.len() <= JOB_BYTES_MAX
            && let Some(lock) = &lock
            && let Some((supervisor, _)) = self.idle.pop()
            && supervisor.send_job(&packet, lock).is_ok()
        {
            return Ok(supervisor);
        }
        Supervisor::fork(&self.directory, job, lock)
    }

    /// Takes back a supervisor whose job has ended, unless it has exited.
    pub fn release(&mut self, supervisor: Supervisor) {
        let received = recv(&supervisor.socket, &mut [0; READY.len()], RecvFlags::DONTWAIT);
        if received.is_ok_and(|(length, _)| length == READY.len()) {
            self.idle.push((supervisor, Instant::now() + IDLE_TIMEOUT));
        }
    }

    /// When [`end_idle`](Self::end_idle) has work to do.
    pub fn deadline(&self) -> Option<Instant> {
        self.idle.first().map(|(_, ends_at)| *ends_at)
    }

    pub fn end_idle(&mut self, now: Instant) {
        self.idle.retain(|(_, ends_at)| now < *ends_at);
    }
}

impl Supervisor {
    fn fork(directory: &Path, job: Job, lock: Option<File>) -> anyhow::Result<Supervisor> {
        let (socket, child_socket) =
            socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?;
        let memory = File::from(memfd_create("result", MemfdFlags::CLOEXEC).context("no memory")?);
        let inherited_fds =
            [lock.as_ref().unwrap_or(&memory).as_raw_fd(), child_socket.as_raw_fd(), memory.as_raw_fd()];
        match sys::fork_single_threaded(inherited_fds).context("cannot fork")? {
            sys::Forked::Parent => Ok(Supervisor { socket, memory }),
            sys::Forked::Child => {
                serve(directory, (job, lock.map(OwnedFd::from)), &child_socket, &memory);
                sys::exit_now(0)
            }
        }
    }

    fn send_job(&self, packet: &[u8], lock: &File) -> rustix::io::Result<usize> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let (fds, mut control) = ([lock.as_fd()], SendAncillaryBuffer::new(&mut space));
        control.push(SendAncillaryMessage::ScmRights(&fds));
        sendmsg(
            &self.socket,
            &[IoSlice::new(packet)],
            &mut control,
            SendFlags::DONTWAIT | SendFlags::NOSIGNAL,
        )
    }

    /// Becomes readable when the supervisor has finished its job, or has died.
    pub fn watch(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }

    /// The agent that the supervisor could not name in a file.
    pub fn agent_in_memory(&self) -> Option<Process> {
        self.text_in_memory()?.split_once('\n')?.0.parse().ok()
    }

    /// The result that the supervisor could not write to its file.
    pub fn result_in_memory(&self) -> Option<OperationResult> {
        serde_json::from_str(self.text_in_memory()?.lines().next_back()?).ok()
    }

    /// The supervisor shares the offset of the descriptor, so this must not move it.
    fn text_in_memory(&self) -> Option<String> {
        let mut bytes = vec![0; usize::try_from(self.memory.metadata().ok()?.len()).ok()?];
        self.memory.read_exact_at(&mut bytes, 0).ok()?;
        String::from_utf8(bytes).ok()
    }
}

/// The body of a supervisor process. It exits after any job that has used `memory`, so that nothing there is taken for
/// a later job's.
fn serve(directory: &Path, first: (Job, Option<OwnedFd>), socket: &OwnedFd, mut memory: &File) {
    let this_process = Process::current();
    let mut buffer = vec![0; JOB_BYTES_MAX];
    let mut next = Some(first);
    while let Some((job, lock)) = next {
        let files = OperationFiles::new(directory, job.id);
        let write_agent = lock.as_ref().and_then(|_| files.write_supervisor(this_process).ok());
        let has_files = write_agent.is_some();
        if !has_files && job.is_of_resource {
            callers::mark_this_supervisor();
        }
        let result = run_agent(&job, |agent| match write_agent {
            Some(write) => write(agent),
            None => drop(memory.write_all(format!("{agent}\n").as_bytes())),
        });
        let Ok(json) = serde_json::to_vec(&result) else { return };
        if lock.is_none() || files.write_result(&json).is_err() {
            let _ = memory.write_all(&json);
            return;
        }
        drop(lock);
        // After any other end, a child that is stuck in the kernel may be left.
        let is_reusable = has_files && matches!(result.finished.end, exec::End::Exited(_));
        if !is_reusable || send(socket, &READY, SendFlags::NOSIGNAL).is_err() {
            return;
        }
        next = receive_job(socket, &mut buffer).map(|(job, lock)| (job, Some(lock)));
    }
}

fn run_agent(job: &Job, announce: impl FnOnce(Process)) -> OperationResult {
    let (started_mono_ms, started_wall_ms) = (clock::mono_ms(), clock::wall_ms());
    if job.start_before_mono_ms.is_some_and(|limit| started_mono_ms > limit) {
        return OperationResult::refused("came too late: this node had stalled");
    }
    let finished = exec::run_announced(&job.command, |pid| {
        if let Some(agent) = Process::of(pid) {
            announce(agent);
        }
    });
    OperationResult { finished, started_mono_ms, started_wall_ms, lost: false, refused: false }
}

/// Waits for the next job and its lock. `None` if the executor has closed the socket.
fn receive_job(socket: &OwnedFd, buffer: &mut [u8]) -> Option<(Job, OwnedFd)> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let receive = || recvmsg(socket, &mut [IoSliceMut::new(buffer)], &mut control, RecvFlags::CMSG_CLOEXEC);
    let length = rustix::io::retry_on_intr(receive).ok()?.bytes;
    let RecvAncillaryMessage::ScmRights(mut fds) = control.drain().next()? else { return None };
    Some((serde_json::from_slice(&buffer[..length]).ok()?, fds.next()?))
}

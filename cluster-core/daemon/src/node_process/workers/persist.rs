//! The thread that writes the CIB, corosync.conf and caches.

use super::STACK_BYTES;
use super::cib_copy::CibCopy;
use crate::node_process::conf_file::{self, ConfStore};
use crate::node_process::{LoopEvent, authkey};
use crate::store::cib::Store;
use crate::{log, threads};
use rhapsody_conf::Conf;
use rhapsody_event_log::disk_error;
use rhapsody_host::{Paths, files};
use rhapsody_node::Document;
use rhapsody_node::config::CorosyncConf;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};

pub(super) enum Job {
    /// Writes a version of the configuration.
    Write {
        seq: u64,
        document: Document,
    },
    /// Saves a configuration that lost in a merge.
    Loser {
        origin: String,
        document: Document,
    },
    Cache {
        path: PathBuf,
        bytes: Vec<u8>,
    },
    CorosyncConf(CorosyncConf),
    /// The sender is dropped when the thread has reached this job. An earlier `Write` may still be pending then.
    Barrier(Sender<()>),
    /// Has the stop recorded, after all earlier jobs.
    Stop(Sender<()>),
}

pub(super) fn start(
    paths: Paths,
    store: Store,
    conf_store: ConfStore,
    cib_copy: Arc<CibCopy>,
    to_loop: SyncSender<LoopEvent>,
) -> std::io::Result<Sender<Job>> {
    let (queue, jobs) = channel();
    let mut worker = Worker { paths, store, conf_store, cib_copy, to_loop, last_error: None };
    threads::spawn("persist", STACK_BYTES, move || {
        let _ = worker.run(&jobs);
    })?;
    Ok(queue)
}

/// Its methods return [`ControlFlow::Break`] when the loop has ended.
struct Worker {
    paths: Paths,
    store: Store,
    conf_store: ConfStore,
    cib_copy: Arc<CibCopy>,
    to_loop: SyncSender<LoopEvent>,
    /// The error of the last write. The node keeps trying, and the log needs each error once.
    last_error: Option<String>,
}

impl Worker {
    fn run(&mut self, jobs: &Receiver<Job>) -> ControlFlow<()> {
        while let Ok(first) = jobs.recv() {
            // Of the configurations that have queued up during the last write, only the newest is written.
            let (mut newest, mut stop) = (None, None);
            let mut seqs = Vec::new();
            for job in std::iter::once(first).chain(jobs.try_iter()) {
                match job {
                    Job::Write { seq, document } => {
                        seqs.push(seq);
                        newest = Some(document);
                    }
                    Job::Loser { origin, document } => self.save_loser(&origin, &document)?,
                    Job::Cache { path, bytes } => drop(files::write_volatile(&path, &bytes, 0o600)),
                    Job::CorosyncConf(corosync) => self.store_corosync_conf(&corosync),
                    Job::Barrier(barrier) => drop(barrier),
                    Job::Stop(done) => stop = Some(done),
                }
            }
            if let Some(document) = newest {
                self.write_configuration(document, &seqs)?;
            }
            if let Some(done) = stop {
                self.cib_copy.record_stop(done);
            }
        }
        ControlFlow::Continue(())
    }

    /// Reports the result for each of the `seqs`, whose configurations this one includes.
    fn write_configuration(&mut self, document: Document, seqs: &[u64]) -> ControlFlow<()> {
        let result = self.store.write(&document);
        let cause = result.as_ref().err().map(|error| disk_error::cause_of(error.downcast_ref()));
        let result = result.map_err(|error| format!("{error:#}"));
        match &result {
            Ok(()) => self.cib_copy.update(document.xml),
            Err(error) if self.last_error.as_ref() == Some(error) => {}
            Err(error) => log::error(format!("the configuration is not on disk: {error}")),
        }
        self.last_error = result.clone().err();
        seqs.iter()
            .try_for_each(|&seq| self.report(LoopEvent::Persisted { seq, result: result.clone(), cause }))
    }

    fn save_loser(&mut self, origin: &str, document: &Document) -> ControlFlow<()> {
        match self.store.keep_loser(origin, document) {
            Ok(name) => {
                log::warning(format!("configuration of {origin} lost in a merge; kept as {name}"));
                if self.cib_copy.report_if_prepared(&document.xml) {
                    return ControlFlow::Continue(());
                }
                self.report(LoopEvent::LoserSaved { name })
            }
            Err(error) => {
                log::error(format!("cannot keep the configuration of {origin}: {error:#}"));
                ControlFlow::Continue(())
            }
        }
    }

    /// Also reads the key that the file names, because the loop must not wait for the disk.
    fn store_corosync_conf(&mut self, corosync: &CorosyncConf) {
        let result = self.conf_store.store(corosync).map_err(|error| format!("{error:#}"));
        let conf = Conf::parse(&corosync.text).map_err(anyhow::Error::new);
        let key = conf.and_then(|conf| authkey::read(&self.paths, &conf));
        let _ = self.report(LoopEvent::CorosyncConfStored { version: corosync.version, result, key });
        let _ = self.report(LoopEvent::ConfOnDisk(conf_file::settings_on_disk(&self.paths)));
    }

    fn report(&self, event: LoopEvent) -> ControlFlow<()> {
        if self.to_loop.send(event).is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }
}

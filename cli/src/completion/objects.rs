//! Gets the names of objects for completion, from a file or from the cluster.

use super::line::Line;
use super::{REMOTE_TIMEOUT, TIMEOUT};
use crate::client::{Live, Remote, Selection};
use rhapsody_cib::Cib;
use rhapsody_engine::session::Session;
use rhapsody_reports::core::{Request, Response};
use rhapsody_reports::task::TaskResult;
use rhapsody_requests::names::{Names, NamesOf};
use rhapsody_requests::{self as requests, Call};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::PathBuf;

/// The file given with `-f`, or else the live cluster. Every error is `None`, so that nothing disturbs the prompt.
pub struct Source<'a> {
    file: Option<&'a str>,
    pub remote: Option<Remote>,
}

impl<'a> Source<'a> {
    pub fn new(line: &Line<'a>) -> Self {
        let Line { file, host, context, .. } = *line;
        let selection = Selection { host, context, has_defaults: file.is_none() };
        let remote = selection.remote().map(|remote| remote.within(REMOTE_TIMEOUT));
        Source { file, remote }
    }

    pub fn names(&self, request: &NamesOf) -> Option<Names> {
        let cib = if let Some(path) = self.file {
            rhapsody_host::text_file::read(&expand_home(path)).ok()?
        } else if let Some(cib) = self.cib_of_engine() {
            cib
        } else {
            return self.ask(requests::CLUSTER_NAMES, request);
        };
        Some(Names::of(&Cib::parse(&cib).ok()?, request))
    }

    /// The engine's socket works without pcsd, but only root may use it.
    fn cib_of_engine(&self) -> Option<String> {
        if self.remote.is_some() || !crate::client::is_root() {
            return None;
        }
        let mut core = Session::connect("rhapsody completion").ok()?;
        core.set_timeout(TIMEOUT).ok()?;
        let Ok(Response::Snapshot { cib }) = core.request(Request::Snapshot) else { return None };
        Some(cib)
    }

    /// Runs a read on the remote host, or without one on this machine.
    pub fn ask<R: Serialize, T: DeserializeOwned>(&self, call: Call<R, T>, request: &R) -> Option<T> {
        call.answer(self.run(call, request)?.result).ok()
    }

    fn run<R: Serialize, T>(&self, call: Call<R, T>, request: &R) -> Option<TaskResult> {
        match &self.remote {
            Some(remote) => remote.run_for(call, request, REMOTE_TIMEOUT).ok(),
            None => Live::local().ok()?.run_for(call, request, TIMEOUT).ok(),
        }
    }
}

/// The shells pass the words as they are typed.
fn expand_home(path: &str) -> PathBuf {
    match (path.strip_prefix("~/"), std::env::var_os("HOME")) {
        (Some(rest), Some(home)) => PathBuf::from(home).join(rest),
        _ => path.into(),
    }
}

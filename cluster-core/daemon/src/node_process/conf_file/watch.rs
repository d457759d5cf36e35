//! Acts on a corosync.conf on disk that is not the one in force.
//!
//! A node that starts with a changed file may have to use the running cluster's, so restarts in turn would never apply
//! the change. Each node therefore publishes which file it has started with. Once all have started with the same one,
//! it is reloaded, with the checks of any reload.

use crate::log;
use crate::node_process::Shell;
use crate::node_process::corosync_conf::Age;
use rhapsody_cib::digest::md5_hex;
use rhapsody_conf::Conf;
use rhapsody_host::Paths;
use rhapsody_host::text_file::read_settings;
use rhapsody_node::NodeId;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::membership::corosync_conf::{OTHER_CONF, STARTED_WITH};
use rhapsody_protocol::Response;

/// The [settings](Conf::unversioned) of the file on disk; `None` if it cannot be read or parsed.
pub fn settings_on_disk(paths: &Paths) -> Option<String> {
    settings(&read_settings(paths.corosync_conf()).ok()?)
}

fn settings(text: &str) -> Option<String> {
    Some(Conf::parse(text).ok()?.unversioned())
}

pub struct ConfWatch {
    started_with: Option<String>,
    /// The nodelist of that file.
    started_nodes: Vec<NodeId>,
    /// The settings of an adopted file, until the disk has them too.
    awaited: Option<String>,
    /// The number of the unanswered reload that this module has requested.
    request: Option<u64>,
    /// Why the last such reload has failed. It is retried, and the same reason is logged only once.
    failure: Option<String>,
}

impl ConfWatch {
    pub fn new(started_with: &CorosyncConf) -> ConfWatch {
        ConfWatch {
            started_with: settings(&started_with.text),
            started_nodes: started_with.nodes.iter().map(|peer| peer.id).collect(),
            awaited: None,
            request: None,
            failure: None,
        }
    }

    /// The value of [`STARTED_WITH`]. Every user can read it, so it does not depend on the cluster's key.
    pub fn digest(&self) -> Option<String> {
        let mut conf = Conf::parse(self.started_with.as_ref()?).ok()?;
        conf.remove("totem", "key");
        Some(md5_hex(conf.canonical().as_bytes()))
    }

    pub fn on_adopted(&mut self, corosync: &CorosyncConf) {
        // A discovered nodelist is never in the file.
        self.awaited = settings(&corosync.text).filter(|_| !corosync.found);
    }

    /// Handles the driver's response to a request, if that is this module's.
    pub fn on_response(&mut self, number: u64, response: &Response) {
        if self.request.take_if(|request| *request == number).is_some()
            && let Response::Error(error) = response
        {
            self.report_failure(rhapsody_client::refusal(error));
        }
    }

    fn report_failure(&mut self, reason: String) {
        if self.failure.as_ref() != Some(&reason) {
            log::warning(format!(
                "all nodes have started with another corosync.conf, but it is not applied: {reason}"
            ));
            self.failure = Some(reason);
        }
    }
}

impl Shell {
    /// Handles the settings that were just read from the disk.
    pub(in crate::node_process) fn on_conf_on_disk(&mut self, on_disk: Option<String>) -> Option<i32> {
        if self.driver.is_storing_corosync_conf() {
            return None;
        }
        let watch = &mut self.conf_watch;
        watch.awaited.take_if(|awaited| on_disk.as_ref() == Some(awaited));
        let differs = watch.awaited.is_some();
        let is_due = differs
            && on_disk == watch.started_with
            && watch.request.is_none()
            && self.driver.node().have_all_started_alike(&watch.started_nodes);
        self.set_attribute_if_changed(OTHER_CONF, differs.then(|| "1".to_owned()));
        if is_due {
            self.reload_after_restarts();
        }
        self.carry_out_effects()
    }

    /// Publishes which file this process has started with. The caller must carry out the effects.
    pub(in crate::node_process) fn publish_started_with(&mut self) {
        self.set_attribute(STARTED_WITH, self.conf_watch.digest());
    }

    fn reload_after_restarts(&mut self) {
        match self.read_for_reload(Age::Newest) {
            // The file has changed just now, and no node has started with it.
            Ok(next) if settings(&next.text) != self.conf_watch.started_with => {}
            Ok(next) => {
                let request = self.requests.next_number();
                self.conf_watch.request = Some(request);
                self.submit_reload(request, &next);
            }
            Err(error) => self.conf_watch.report_failure(format!("{error:#}")),
        }
    }
}

//! Starts the node process: reads its files and the state that the executor has kept, and starts the threads around
//! the loop.

use super::agents::{Agents, Descriptions};
use super::authkey::KeyReader;
use super::conf_file::{ConfStore, ConfWatch};
use super::executor_link::{ExecutorLink, Greeting};
use super::feeder_link::FeederLink;
use super::link_watch::LinkWatch;
use super::names::{self, NameResolver};
use super::notices::Notices;
use super::requests::Requests;
use super::setup::Setup;
use super::snapshots::Snapshots;
use super::workers::Workers;
use super::{LoopEvent, Options, Shell, discovery, now, permits, sbd, socket};
use crate::agent::AgentLocations;
use crate::alerts::Alerts;
use crate::links::search::Discovery;
use crate::links::{Addresses, Links, Secret, Sessions};
use crate::service_events::ServiceEvents;
use crate::stand_in::handover::StandIn;
use crate::store::cib::Store;
use crate::store::journal::RecentEvents;
use crate::store::{fence_history, incarnation, new_cluster, prepared};
use crate::{clock, links, log, sys, systemd, threads, witness};
use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::{Paths, Process, files, last_engine, reset};
use rhapsody_node::driver::{Driver, OWN_KEYS, Resumed};
use rhapsody_node::links::PeerLinks;
use rhapsody_node::{Config, Document, Start};
use rhapsody_protocol::EventData;
use rustix::event::{PollFd, PollFlags, poll};
use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};

/// The capacity of the loop's event queue.
const QUEUED_EVENTS_MAX: usize = 16 << 10;
const SIGNALS_STACK_BYTES: usize = 128 << 10;
/// The transient attribute that marks a `standby` as coming from `PCMK_node_start_state`.
const START_STATE_ATTRIBUTE: &str = "#start-state";

/// The files that were read and the processes that were reached before the links start.
struct Prepared {
    paths: Paths,
    setup: Setup,
    addresses: Addresses,
    resumed: Resumed,
    store: Store,
    cib_file: prepared::Found,
    conf_store: ConfStore,
    stand_in: Option<StandIn>,
    feeder: Option<FeederLink>,
    executor: ExecutorLink,
    discovery: Option<Discovery>,
    inbox: Receiver<LoopEvent>,
}

impl Shell {
    pub(super) fn start(options: Options, signals: OwnedFd) -> anyhow::Result<Shell> {
        let Options { paths, node_name, args } = options;
        let stand_in = StandIn::find(&paths);
        create_directories(&paths)?;
        let earlier_error = paths.core_error();
        reset::set_aside_if_wiped(&paths).context("cannot set the configuration of this wiped node aside")?;
        // A detached node has been ours all along, and its resources still run.
        if stand_in.is_none() {
            last_engine::check(&paths).map_err(anyhow::Error::msg)?;
        }
        prepared::refuse_ambiguous_start(&paths)?;
        let mut setup = Setup::read_at_start(&paths, node_name.as_deref())?;
        // This is checked before connecting to the executor, which would afterwards treat the failure as a crash and
        // retry.
        if stand_in.is_none() {
            links::check_free(setup.id, &setup.own_addresses_to_check(&paths))
                .context("cannot start the links")?;
        }
        let feeder =
            FeederLink::attach(&paths, &setup.name, setup.id).context("cannot arm the watchdog (sbd)")?;
        write_pid_file(&paths)?;

        let (to_loop, inbox) = sync_channel(QUEUED_EVENTS_MAX);
        let (executor, greeting) = ExecutorLink::connect(&paths.executor_socket(), &args, to_loop.clone())?;
        let discovery = discovery::search(&paths, &mut setup, &to_loop)?;
        let (mut store, mut recovered) = Store::open(&paths.cib())?;
        let is_store_empty = recovered.document.is_none();
        let cib_file = prepared::take(&paths, &mut store, &mut recovered)?;
        new_cluster::begin(&paths, &mut store, &mut recovered)?;
        let unusable_cib_file = cib_file.problem.clone();
        let last_quorate = recovered.document.as_ref().and_then(Document::last_quorate_corosync_conf);
        let conf_store = ConfStore::open(&paths, &mut setup, last_quorate.as_ref());
        let stored = Start { lost: recovered.lost, ..read_stored_state(&paths, &setup, recovered.document)? };
        let resumed = begin_incarnation(&paths, &greeting);
        let incarnation = resumed.incarnation();
        let last_addresses = greeting.remembered.get(&names::addresses_key()).map(String::as_str);
        let addresses = names::with_remembered(setup.literal_addresses(), last_addresses);

        let prepared = Prepared {
            paths,
            setup,
            addresses,
            resumed,
            store,
            cib_file,
            conf_store,
            stand_in,
            feeder,
            executor,
            discovery,
            inbox,
        };
        let mut shell = Shell::start_threads(prepared, signals, to_loop)?;
        let Setup { name, cluster_name, .. } = &shell.setup;
        log::info(format!("node {name} of cluster '{cluster_name}', incarnation {incarnation}"));
        for file_name in recovered.set_aside {
            let text = format!("stored configuration was damaged: set aside as {file_name}");
            shell.publish_warning(text, EventData::ConfigDamaged);
        }
        if let Some(reason) = &unusable_cib_file {
            let text = format!("this node starts without /var/lib/pacemaker/cib/cib.xml: {reason}");
            shell.publish_warning(text, EventData::ConfigDamaged);
        }
        shell.notices.unusable_cib_file = unusable_cib_file;
        if is_store_empty && let Some(file) = shell.workers.before_reset() {
            let text = format!(
                "this node was reset, because /var/lib/pacemaker/cib/cib.xml was deleted; \
                 'rhapsody cluster cib-push {file} --config --force' restores its former configuration"
            );
            shell.publish_warning(text, EventData::ConfigDamaged);
        }
        if let Some(code) = shell.start_driver(stored, recovered.missed, greeting) {
            super::abort(code);
        }
        let _ = std::fs::remove_file(earlier_error);
        systemd::ready();
        Ok(shell)
    }

    /// Starts the links, the sockets and the other threads that send events to the loop.
    fn start_threads(
        prepared: Prepared,
        signals: OwnedFd,
        to_loop: SyncSender<LoopEvent>,
    ) -> anyhow::Result<Shell> {
        let Prepared {
            paths,
            setup,
            addresses,
            resumed,
            store,
            cib_file,
            conf_store,
            stand_in,
            feeder,
            executor,
            discovery,
            inbox,
        } = prepared;
        let incarnation = resumed.incarnation();
        let config = node_config(&setup, incarnation);
        let agents = load_agents(&paths, incarnation);
        let locations = agents.locations();
        let links = start_links(&setup, stand_in, addresses.clone(), &config, feeder.as_ref(), &to_loop)?;
        let witness = witness_link(&paths, to_loop.clone());
        let recent_events = Arc::new(RecentEvents::open(&paths.journal()));
        let clients = socket::listen(&paths, &setup.name, recent_events.clone(), to_loop.clone())?;
        permits::listen(&paths.permit_socket(), to_loop.clone())?;
        let snapshots = Snapshots::start(clients.clone(), to_loop.clone())?;
        let workers = Workers::start(&paths, &setup.name, store, cib_file, conf_store, locations, &to_loop)?;
        watch_signals(signals, to_loop.clone())?;
        let service_events = watch_services(locations, to_loop.clone());
        if paths.root().is_none() && locations.systemd_runs {
            watch_shutdown(to_loop.clone())?;
        }
        setup.record_in_force(&paths);
        let key_reader = KeyReader::start(paths.clone(), to_loop.clone())?;
        let sbd_disks = match &feeder {
            Some(feeder) => feeder.disks(),
            None => sbd::watch(to_loop.clone())?,
        };
        let mut name_resolver = NameResolver::new(&paths, to_loop);
        name_resolver.watch(&setup, &addresses);
        sys::lock_memory();
        Ok(Shell {
            conf_watch: ConfWatch::new(&config.corosync),
            driver: Driver::new(config, resumed),
            alerts: Alerts::new(locations.surroundings.clone(), incarnation),
            link_watch: LinkWatch::default(),
            notices: Notices::new(sbd_disks),
            permits: permits::Holders::default(),
            requests: Requests::of_incarnation(incarnation),
            paths,
            setup,
            addresses,
            name_resolver,
            links,
            witness,
            key_reader,
            discovery,
            executor,
            feeder,
            agents,
            service_events,
            workers,
            clients,
            snapshots,
            recent_events,
            inbox,
        })
    }

    /// Starts the driver, and then gives it the results that the executor has kept. `missed` is the `admin_epoch` and
    /// `epoch` of a configuration that the disk has lost. Returns the exit code if the process is to end.
    fn start_driver(&mut self, stored: Start, missed: Option<(u64, u64)>, greeting: Greeting) -> Option<i32> {
        let is_first_process = !greeting.remembered.contains_key(&format!("{OWN_KEYS}incarnation"));
        let mut start = Start {
            watchdog: self.feeder.as_ref().and_then(FeederLink::announcement),
            remembered: decode_node_values(greeting.remembered),
            ..stored
        };
        start.set_sbd_disks(self.notices.sbd_disks.as_deref());
        for id in Agents::orphans(&greeting.operations) {
            self.executor.cancel(id);
        }
        for (id, purpose) in self.agents.adopt(&greeting.operations) {
            self.driver.adopt(id, purpose);
        }
        for description in self.agents.descriptions.all() {
            let has_metadata = true;
            self.driver.on_description(now(), description.agent.clone(), has_metadata);
        }
        self.driver.start(now(), start, missed);
        self.report_unresolved_peers();
        self.publish_started_with();
        self.publish_time_zone();
        if is_first_process {
            self.apply_start_state();
        }
        let exit_code = self.carry_out_effects().or_else(|| self.handle_earlier_results(greeting.operations));
        self.resume_service_watches();
        exit_code.or_else(|| if self.is_stopping() { self.shut_down() } else { None })
    }

    /// Sets `standby` as `PCMK_node_start_state` asks, before the node joins. pcsd then stores it in the configuration,
    /// as Pacemaker does.
    fn apply_start_state(&mut self) {
        let Some(standby) = self.agents.locations().surroundings.standby_at_start() else { return };
        for name in ["standby", START_STATE_ATTRIBUTE] {
            self.set_attribute(name, Some(standby.to_owned()));
        }
    }

    /// Watches the resources that the last node process has left stopped or monitored.
    fn resume_service_watches(&mut self) {
        let node = self.driver.node();
        for resource in node.stopped() {
            self.service_events.watch_stopped(&resource);
        }
        for (resource, params) in node.monitored() {
            self.service_events.watch(resource, params);
        }
    }
}

fn create_directories(paths: &Paths) -> anyhow::Result<()> {
    let state = paths.state();
    files::private_folder(&state).with_context(|| format!("cannot make {}", state.display()))?;
    if let Err(error) = files::private_folder(&paths.log()) {
        log::warning(format!("cannot make {}: {error}", paths.log().display()));
    }
    rhapsody_host::format::mark_directories(paths);
    Ok(())
}

fn write_pid_file(paths: &Paths) -> anyhow::Result<()> {
    let path = paths.node_pid();
    let text = format!("{}\n", Process::current());
    // On a full /run the old file can still be overwritten in place. Failing here would get the node fenced.
    files::write_volatile(&path, text.as_bytes(), 0o600)
        .or_else(|_| std::fs::write(&path, &text))
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Completes the stored configuration with the other files that the driver starts from. corosync.conf counts as
/// manually edited unless it equals the copy that the last command has left, and so also if that copy is unreadable.
fn read_stored_state(paths: &Paths, setup: &Setup, document: Option<Document>) -> anyhow::Result<Start> {
    let fence_history = fence_history::load(paths, &setup.name, document.as_ref())?;
    let added = paths.added().exists();
    let written_by_command = rhapsody_host::text_file::read_settings(paths.corosync_conf_changed()).ok();
    let edited = written_by_command.is_none_or(|text| text != setup.text);
    Ok(Start { document, added, edited, fence_history, ..Start::default() })
}

/// Chooses the incarnation of this process, and stores it for the next one.
fn begin_incarnation(paths: &Paths, greeting: &Greeting) -> Resumed {
    let remembered = |key: &str| greeting.remembered.get(key).cloned();
    let resumed = Resumed::new(clock::wall_ms(), incarnation::read(paths), remembered);
    incarnation::write(paths, resumed.incarnation());
    // The new incarnation alone makes the record void.
    let _ = files::remove(&paths.stop_record());
    resumed
}

/// The node's values among those that the executor has stored. The others, under [`OWN_KEYS`], are not base64.
fn decode_node_values(remembered: BTreeMap<String, String>) -> BTreeMap<String, Vec<u8>> {
    remembered
        .into_iter()
        .filter(|(key, _)| !key.starts_with(OWN_KEYS))
        .filter_map(|(key, value)| Some((key, BASE64_STANDARD.decode(value).ok()?)))
        .collect()
}

fn node_config(setup: &Setup, incarnation: u64) -> Config {
    Config {
        id: setup.id,
        cluster_name: setup.cluster_name.clone(),
        incarnation,
        corosync: setup.corosync(),
        version: format!("{}-rhapsody", env!("CARGO_PKG_VERSION")),
        // The driver learns of a watchdog from `Start::watchdog`.
        have_watchdog: false,
        speaks: rhapsody_node::format::SPEAKS,
        cores: std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32),
        bug: None,
    }
}

/// Locates the agents, and reads the cache of their metadata. An unreadable cache counts as empty.
fn load_agents(paths: &Paths, incarnation: u64) -> Agents {
    let mut agents = Agents::new(AgentLocations::find(paths), incarnation);
    let cache = std::fs::read(paths.descriptions()).unwrap_or_default();
    agents.descriptions = Descriptions::read(&cache, agents.locations());
    agents
}

fn start_links(
    setup: &Setup,
    stand_in: Option<StandIn>,
    addresses: Addresses,
    config: &Config,
    feeder: Option<&FeederLink>,
    to_loop: &SyncSender<LoopEvent>,
) -> anyhow::Result<Links> {
    let mut sessions = Sessions::new(
        setup.id,
        config.incarnation,
        &setup.cluster_name,
        setup.nodes.iter().map(|node| node.id),
        Secret::new(&setup.authkey, setup.encrypted),
        Box::new(sys::random_bytes),
    );
    sessions.set_boot(sys::boot_id());
    sessions.set_token(setup.token_ms);
    let to_loop = to_loop.clone();
    #[allow(clippy::result_large_err, reason = "the links get the event back if the queue is full")]
    let forward = move |event| match to_loop.try_send(LoopEvent::Link(event)) {
        Err(TrySendError::Full(LoopEvent::Link(event))) => Err(event),
        _ => Ok(()),
    };
    let links_setup = links::Setup {
        id: setup.id,
        addresses,
        sessions,
        peers: PeerLinks::new(config, setup.usable_consensus_ms(feeder)),
        routing: setup.routing,
        inherited: stand_in.map(StandIn::take_over).unwrap_or_default(),
    };
    Links::start(links_setup, forward).context("cannot start the links")
}

fn witness_link(paths: &Paths, to_loop: SyncSender<LoopEvent>) -> witness::link::Link {
    witness::link::Link::new(paths.clone(), move |input| drop(to_loop.send(LoopEvent::Witness(input))))
}

fn watch_services(locations: &AgentLocations, to_loop: SyncSender<LoopEvent>) -> ServiceEvents {
    ServiceEvents::new(locations.systemd_runs, move |resource, reason| {
        let _ = to_loop.send(LoopEvent::ServiceEvent { resource: resource.to_owned(), reason });
    })
}

/// Treats a shutdown of the machine like SIGTERM.
fn watch_shutdown(to_loop: SyncSender<LoopEvent>) -> std::io::Result<()> {
    systemd::shutdown::watch(move || drop(to_loop.send(LoopEvent::Signal(libc::SIGTERM))))
}

fn watch_signals(signals: OwnedFd, to_loop: SyncSender<LoopEvent>) -> std::io::Result<()> {
    threads::spawn("signals", SIGNALS_STACK_BYTES, move || {
        loop {
            let _ = poll(&mut [PollFd::new(&signals, PollFlags::IN)], None);
            while let Some(signal) = sys::next_signal(&signals) {
                if to_loop.send(LoopEvent::Signal(signal)).is_err() {
                    return;
                }
            }
        }
    })
}

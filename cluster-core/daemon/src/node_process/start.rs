//! Starts the node process: reads its files and the state that the executor has kept, and starts the threads around
//! the loop.

use super::agents::{Agents, Descriptions};
use super::authkey::KeyReader;
use super::executor_link::{ExecutorLink, Greeting};
use super::feeder_link::FeederLink;
use super::link_watch::LinkWatch;
use super::names::{self, Names};
use super::notices::Notices;
use super::requests::Requests;
use super::setup::Setup;
use super::snapshots::Snapshots;
use super::workers::Workers;
use super::{LoopEvent, Options, Shell, discovery, now, sbd, socket};
use crate::agent::AgentLocations;
use crate::alerts::Alerts;
use crate::links::{Links, Secret, Sessions};
use crate::service_events::ServiceEvents;
use crate::stand_in::handover::StandIn;
use crate::store::cib::Store;
use crate::store::journal::Recent;
use crate::store::{fence_history, incarnation};
use crate::{clock, links, log, sys, systemd};
use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::{Process, files};
use rhapsody_node::driver::{Driver, OWN_KEYS, Resumed};
use rhapsody_node::links::PeerLinks;
use rhapsody_node::{Config, Start};
use rhapsody_protocol::{EventData, Hello, PROTOCOL};
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};

/// The capacity of the loop's event queue.
const QUEUED_EVENTS_MAX: usize = 16 << 10;

impl Shell {
    pub(super) fn start(options: Options, signals: std::os::fd::OwnedFd) -> anyhow::Result<Shell> {
        let paths = &options.paths;
        let stand_in = StandIn::find(paths);
        for directory in [paths.state(), paths.log()] {
            files::private_folder(&directory)
                .with_context(|| format!("cannot make {}", directory.display()))?;
        }
        rhapsody_host::format::mark_directories(paths);
        let mut setup = Setup::read_at_start(paths, options.node_name.as_deref())?;
        // This is checked before connecting to the executor, which would afterwards treat the failure as a crash and
        // retry.
        if stand_in.is_none() {
            links::check_free(setup.id, &setup.own_addresses_to_check()).context("cannot start the links")?;
        }
        let feeder =
            FeederLink::attach(paths, &setup.name, setup.id).context("cannot arm the watchdog (sbd)")?;
        let pid_file = paths.run().join("node.pid");
        let pid = format!("{}\n", Process::current());
        // On a full /run the old file can still be overwritten in place. Failing here would get the node fenced.
        files::write_volatile(&pid_file, pid.as_bytes(), 0o600)
            .or_else(|_| std::fs::write(&pid_file, &pid))
            .with_context(|| format!("cannot write {}", pid_file.display()))?;
        let (to_loop, inbox) = sync_channel(QUEUED_EVENTS_MAX);
        let (executor, greeting) =
            ExecutorLink::connect(&paths.executor_socket(), &options.args, to_loop.clone())?;
        let searching = discovery::search(paths, &mut setup, &to_loop)?;
        let (store, on_disk) = Store::open(&paths.cib())?;
        let fence_history = fence_history::load(paths, &setup.name, on_disk.document.as_ref())?;
        let added = paths.added().exists();
        let edited = rhapsody_host::text_file::read_settings(paths.corosync_conf_changed())
            .ok()
            .is_none_or(|text| text != setup.text);
        let remembered = |key: &str| greeting.remembered.get(key).cloned();
        let resumed = Resumed::new(clock::wall_ms(), incarnation::read(&paths.state()), remembered);
        let incarnation = resumed.incarnation();
        incarnation::write(&paths.state(), incarnation);
        let known_addresses = remembered(&format!("{OWN_KEYS}{}", names::ADDRESSES_KEY));
        let addresses = names::with_remembered(setup.addresses(false), known_addresses.as_deref());
        let config = Config {
            id: setup.id,
            cluster_name: setup.cluster_name.clone(),
            incarnation,
            corosync: setup.corosync(),
            version: format!("{}-rhapsody", env!("CARGO_PKG_VERSION")),
            have_watchdog: false,
            speaks: rhapsody_node::format::SPEAKS,
            cores: std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32),
            bug: None,
        };
        let hello = Hello {
            protocol: PROTOCOL,
            build: format!("rhapsody-core {}", env!("CARGO_PKG_VERSION")),
            name: setup.name.clone(),
        };
        let locations = AgentLocations::find(paths);
        let alerts = Alerts::new(locations.surroundings.clone(), incarnation);
        let mut agents = Agents::new(locations, incarnation);
        let described = std::fs::read(paths.descriptions()).unwrap_or_default();
        agents.descriptions = Descriptions::read(&described, agents.locations());
        let links = start_links(&setup, stand_in, addresses.clone(), &config, feeder.as_ref(), &to_loop)?;
        let sender = to_loop.clone();
        let witness = crate::witness::link::Link::new(paths.clone(), move |input| {
            drop(sender.send(LoopEvent::Witness(input)))
        });
        let recent = Arc::new(Recent::open(&paths.journal()));
        let clients = socket::listen(&paths.core_socket(), hello, recent.clone(), to_loop.clone())?;
        super::permits::listen(&paths.permit_socket(), to_loop.clone())?;
        let snapshots = Snapshots::start(clients.clone(), to_loop.clone())?;
        let workers = Workers::start(paths, &setup.name, store, agents.locations(), &to_loop)?;
        watch_signals(signals, to_loop.clone())?;
        let events = to_loop.clone();
        let service_events = ServiceEvents::new(agents.locations().systemd_runs, move |resource, reason| {
            let _ = events.send(LoopEvent::ServiceEvent { resource: resource.to_owned(), reason });
        });
        if options.paths.root().is_none() && agents.locations().systemd_runs {
            let to_loop = to_loop.clone();
            systemd::shutdown::watch(move || drop(to_loop.send(LoopEvent::Signal(libc::SIGTERM))))?;
        }
        setup.record_in_force(paths);
        let key_reader = KeyReader::start(paths.clone(), to_loop.clone())?;
        let notices = Notices::new(match &feeder {
            Some(feeder) => feeder.disks(),
            None => sbd::watch(to_loop.clone())?,
        });
        let names = Names::new(to_loop);
        names.watch(&setup, &addresses);
        sys::lock_memory();
        let mut shell = Shell {
            paths: options.paths,
            addresses,
            names,
            driver: Driver::new(config, resumed),
            links,
            witness,
            searching,
            link_watch: LinkWatch::default(),
            key_reader,
            notices,
            executor,
            feeder,
            agents,
            service_events,
            alerts,
            workers,
            clients,
            permits: Default::default(),
            requests: Requests::of_incarnation(incarnation),
            snapshots,
            recent,
            inbox,
            setup,
        };
        log::info(format!(
            "node {} of cluster '{}', incarnation {incarnation}",
            shell.setup.name, shell.setup.cluster_name
        ));
        for file_name in on_disk.set_aside {
            shell.warning_event(
                format!("stored configuration was damaged: set aside as {file_name}"),
                EventData::ConfigDamaged,
            );
        }
        let stored = Start {
            document: on_disk.document,
            lost: on_disk.lost,
            added,
            edited,
            watchdog: shell.feeder.as_ref().and_then(FeederLink::announcement),
            fence_history,
            ..Start::default()
        };
        shell.start_driver(stored, on_disk.missed, greeting);
        systemd::ready();
        Ok(shell)
    }

    /// Starts the driver, and then gives it the results that the executor has kept.
    fn start_driver(&mut self, stored: Start, missed: Option<(u64, u64)>, greeting: Greeting) {
        let is_fresh = !greeting.remembered.contains_key(&format!("{OWN_KEYS}incarnation"));
        let mut remembered = greeting.remembered;
        remembered.retain(|key, _| !key.starts_with(OWN_KEYS));
        let remembered = remembered
            .into_iter()
            .filter_map(|(key, value)| Some((key, BASE64_STANDARD.decode(value).ok()?)))
            .collect();
        Agents::orphans(&greeting.operations).for_each(|id| self.executor.cancel(id));
        for (id, purpose) in self.agents.adopt(&greeting.operations) {
            self.driver.adopt(id, purpose);
        }
        for known in self.agents.descriptions.all() {
            self.driver.on_description(now(), known.agent.clone(), true);
        }
        let mut start = Start { remembered, ..stored };
        start.set_sbd_disks(self.notices.sbd_disks.as_deref());
        self.driver.start(now(), start, missed);
        // This is set before the node joins. pcsd then stores it in the configuration, as Pacemaker does.
        let standby = self.agents.locations().surroundings.standby_at_start().filter(|_| is_fresh);
        for name in standby.iter().flat_map(|_| ["standby", "#start-state"]) {
            let input = self.own_attribute(name, standby.map(str::to_owned));
            self.driver.on_input(now(), input);
        }
        self.carry_out_effects();
        self.handle_known_results(greeting.operations);
        self.driver.node().stopped().for_each(|resource| self.service_events.watch_stopped(&resource));
        self.driver
            .node()
            .monitored()
            .for_each(|(resource, params)| self.service_events.watch(resource, params));
    }
}

fn start_links(
    setup: &Setup,
    stand_in: Option<StandIn>,
    addresses: links::Addresses,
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
    sessions.set_boot(sys::boot());
    sessions.set_token(setup.token_ms);
    let to_loop = to_loop.clone();
    #[allow(clippy::result_large_err, reason = "the links keep what the queue has no room for")]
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

fn watch_signals(signals: std::os::fd::OwnedFd, to_loop: SyncSender<LoopEvent>) -> anyhow::Result<()> {
    let work = move || {
        loop {
            let mut wait = [rustix::event::PollFd::new(&signals, rustix::event::PollFlags::IN)];
            let _ = rustix::event::poll(&mut wait, None);
            while let Some(signal) = sys::next_signal(&signals) {
                if to_loop.send(LoopEvent::Signal(signal)).is_err() {
                    return;
                }
            }
        }
    };
    std::thread::Builder::new().name("signals".to_owned()).stack_size(128 << 10).spawn(work)?;
    Ok(())
}

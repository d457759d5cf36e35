//! Judges a mirror from what its nodes have read. It does no I/O.

use super::newest::{self, Lone};
use super::protection;
use super::survey::Reading;
use crate::commands::replicas::{self, Comparison};
use rhapsody_cib::Cib;
use rhapsody_inspect::drbd::state::{CLIENT, CONNECTED, DISKLESS, STAND_ALONE, State, UP_TO_DATE};
use rhapsody_ops::volume::{self, Mirror};
use rhapsody_procedures::volume::Reply;
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_requests::volume::{Volume, VolumeCopy, VolumeState, size_text};
use std::collections::{BTreeMap, BTreeSet};

/// By the node's name.
pub type Readings = BTreeMap<String, Reply<Reading>>;

#[derive(Debug, Clone, PartialEq)]
pub struct Diagnosis {
    pub volume: Volume,
    pub conditions: Vec<Condition>,
}

/// A mirror, with the readings of the nodes on which the cluster runs it.
struct Case<'a> {
    mirror: &'a Mirror,
    readings: &'a Readings,
    /// The ids of the constraints of DRBD's handler.
    bars: Vec<&'a str>,
    /// The only node that they allow.
    unbarred: Option<&'a str>,
    /// The nodes that are online and do not run the mirror.
    idle: &'a Readings,
}

/// `readings` are those of the nodes on which the cluster runs the mirror, and `idle` those of other nodes.
pub fn diagnose(
    cib: &Cib,
    mirror: &Mirror,
    members: &[&str],
    readings: &Readings,
    idle: &Readings,
) -> Diagnosis {
    let bars = mirror.bars(cib).map(|bar| bar.id()).collect();
    let case = Case { mirror, readings, bars, unbarred: mirror.unbarred_node(cib), idle };
    let configs = case.answers().filter_map(|(_, reading)| reading.config.as_ref().ok()?.as_ref());
    // A host of DRBD's file may be outside the cluster, such as that of a remote copy.
    let hosts = configs.flat_map(|config| &config.hosts).flat_map(|host| &host.names).map(String::as_str);
    let nodes: BTreeSet<&str> =
        hosts.filter(|host| members.contains(host)).chain(readings.keys().map(String::as_str)).collect();
    let copies: Vec<VolumeCopy> = nodes.into_iter().map(|node| case.copy(node)).collect();

    let mut conditions = case.split().map_or_else(
        || copies.iter().filter_map(|copy| case.fault_of(copy, &copies)).collect(),
        |split| vec![split],
    );
    let has = |kind: Kind| conditions.iter().any(|condition| condition.kind == kind);
    let behind: Vec<&VolumeCopy> = copies.iter().filter(|copy| !copy.is_current).collect();
    let state = match (has(Kind::MirrorDegraded), behind.is_empty()) {
        _ if readings.is_empty() => VolumeState::Stopped,
        _ if has(Kind::MirrorSplit) => VolumeState::Split,
        (false, true) => VolumeState::Mirrored,
        (false, false) => VolumeState::Unknown,
        (true, false) if behind.iter().all(|copy| copy.resync_percent.is_some()) => VolumeState::Resyncing,
        (true, _) => VolumeState::Degraded,
    };
    if state == VolumeState::Mirrored {
        conditions.extend(case.bars.iter().map(|id| case.stale_bar(id)));
    }
    // An idle node counts only if its file makes it a host of the mirror.
    let is_host = |reading: &&Reading| matches!(&reading.config, Ok(Some(config)) if config.host(&reading.host).is_some());
    let idle = idle
        .iter()
        .filter_map(|(node, reading)| Some((node.as_str(), reading.as_ref().ok().filter(is_host)?)));
    conditions.extend(
        case.answers()
            .chain(idle)
            .flat_map(|(node, reading)| case.faults_of_configuration(cib, node, reading)),
    );
    let mut mounts = case.mount_points(cib).into_iter();
    let mut volume = Volume::new(&mirror.name, mounts.next(), state);
    volume.other_mounts = mounts.collect();
    volume.newest = match state {
        VolumeState::Split => Vec::new(),
        VolumeState::Stopped => Vec::from_iter(case.unbarred.map(str::to_owned)),
        _ => newest::nodes(&copies, case.unbarred, case.ahead()).into_iter().map(str::to_owned).collect(),
    };
    (volume.resource, volume.copies) = (Some(mirror.clone_id.clone()), copies);
    volume.problems = conditions.iter().map(describe).collect();
    Diagnosis { volume, conditions }
}

/// A condition of a mirror with its advice, as one sentence.
pub fn describe(condition: &Condition) -> String {
    format!("{}; {}", condition.text, condition.fix.clone().unwrap_or_default())
}

impl Case<'_> {
    fn answers(&self) -> impl Iterator<Item = (&str, &Reading)> {
        self.readings.iter().filter_map(|(node, reading)| Some((node.as_str(), reading.as_ref().ok()?)))
    }

    fn states(&self) -> impl Iterator<Item = (&str, &Reading, &State)> {
        self.answers()
            .filter_map(|(node, reading)| Some((node, reading, reading.state.as_ref().ok()?.as_ref()?)))
    }

    /// One group may have the file systems of several mirrors, which only DRBD's file tells apart.
    fn mount_points(&self, cib: &Cib) -> Vec<String> {
        let configs = self.answers().filter_map(|(_, reading)| reading.config.as_ref().ok()?.as_ref());
        let volumes = configs.flat_map(|config| &config.hosts).flat_map(|host| &host.volumes);
        let minors: BTreeSet<u32> = volumes.filter_map(|volume| volume.minor).collect();
        let is_foreign = |device: String| {
            let minor = device.strip_prefix("/dev/drbd").and_then(|minor| minor.parse().ok());
            minor.is_some_and(|minor| !minors.is_empty() && !minors.contains(&minor))
        };
        let mut filesystems = self.mirror.filesystems(cib);
        if filesystems.len() > 1 {
            filesystems.retain(|it| !volume::parameter(cib, *it, "device").is_some_and(is_foreign));
        }
        filesystems.into_iter().filter_map(|it| volume::parameter(cib, it, "directory")).collect()
    }

    fn primary(&self) -> Option<(&str, &Reading, &State)> {
        self.states().find(|(.., state)| state.is_primary())
    }

    fn copy(&self, node: &str) -> VolumeCopy {
        let mut copy = VolumeCopy::new(node);
        let reading = self.readings.get(node).map(|reading| reading.as_ref().map(|it| &it.state));
        if let Some(Err(reason) | Ok(Err(reason))) = reading {
            copy.error = Some(reason.clone());
        }
        let Some((_, reading, state)) = self.states().find(|(name, ..)| *name == node) else { return copy };
        (copy.role, copy.disk) = (state.own.role.clone(), Some(state.disk().to_owned()));
        copy.connection = Some(state.connection().to_owned());
        if state.disk() != UP_TO_DATE {
            copy.resync_percent = state.peers.iter().filter_map(|peer| peer.resync_percent).reduce(f64::min);
        }
        let has_data = matches!(state.disk(), UP_TO_DATE | CLIENT);
        copy.is_current = match self.primary() {
            // A secondary that is cut off calls itself up to date, so only a primary is believed.
            _ if state.is_primary() => has_data,
            Some((_, on_primary, primary)) => {
                let [primary, replica] = [(primary, on_primary), (state, reading)]
                    .map(|(state, it)| replicas::drbd::reading(state, &it.host));
                replicas::compare(&primary, &replica) == Comparison::CaughtUp
            }
            None => has_data && state.connection() == CONNECTED,
        } && self.differing_bytes(state) == 0;
        copy
    }

    fn condition(&self, kind: Kind, text: String, advice: impl Into<Advice>) -> Condition {
        let advice = advice.into();
        kind.says(text).of(&self.mirror.id).advice(advice.as_sentence("")).fix(advice)
    }

    fn faults_of_configuration(&self, cib: &Cib, node: &str, reading: &Reading) -> Vec<Condition> {
        let faults = protection::faults(cib, self.mirror, node, reading).into_iter();
        faults.map(|(kind, text, advice)| self.condition(kind, text, advice).on(node)).collect()
    }

    /// How much of a secondary is marked as different from the copy that it follows, on either side.
    fn differing_bytes(&self, state: &State) -> u64 {
        let followed =
            state.peers.iter().filter(|it| state.peers.len() == 1 || it.role.as_deref() == Some("Primary"));
        let by_primary = self.primary().into_iter().flat_map(|(.., primary)| {
            primary.peers.iter().filter(|it| it.id == state.own.id).map(|it| primary.differing_bytes(it))
        });
        let marked = followed.map(|peer| state.differing_bytes(peer)).chain(by_primary);
        marked.max().filter(|_| !state.is_primary()).unwrap_or(0)
    }

    /// The fault of a copy that the states of its disk and its connection do not show, with the advice.
    fn hidden_fault(&self, node: &str) -> Option<(String, Advice)> {
        let (word, (.., state)) = (quote(&self.mirror.name), self.states().find(|(name, ..)| *name == node)?);
        let (fault, advice) = match (state.own.suspended.as_deref(), self.differing_bytes(state)) {
            (Some(reasons), _) => {
                let advice = match reasons {
                    "user" => {
                        format!("once that has served its purpose, run 'drbdadm resume-io {word}' on {node}")
                    }
                    "fencing" => format!(
                        "if that lasts, read why the fence handler has failed in the journal of {node}"
                    ),
                    _ => "bring the other copies back".to_owned(),
                };
                (format!("has suspended all writes ({reasons})"), advice)
            }
            _ if state.own.lacks_quorum => (
                "lacks DRBD's quorum, and cannot be used".to_owned(),
                "bring the other copies back".to_owned(),
            ),
            (_, 0) => return None,
            (_, bytes) => {
                let repair = match state.own.id {
                    Some(_) => format!("drbdadm invalidate --reset-bitmap=no {word}"),
                    None => format!("drbdadm disconnect {word}; drbdadm connect {word}"),
                };
                let advice = match self.primary() {
                    Some((primary, ..)) => format!(
                        "check both disks for errors; to overwrite these blocks with those of {primary}, run '{repair}' \
                         on {node}"
                    ),
                    None => "check both disks for errors, and promote the better copy".to_owned(),
                };
                (
                    format!("differs from its peer in {}, as a verification has found", size_text(bytes)),
                    advice,
                )
            }
        };
        Some((fault, advice.into()))
    }

    /// The node whose generations follow from those of all other copies. They are read only without a connection.
    fn ahead(&self) -> Option<&str> {
        let leads = |a: &Reading, b: &Reading| {
            let mut pairs = a.generations.iter().zip(&b.generations).peekable();
            pairs.peek().is_some() && pairs.all(|(a, b)| a.is_newer_than(*b))
        };
        let others = |node| self.answers().filter(move |(other, _)| *other != node);
        let found =
            self.answers().find(|(node, reading)| others(*node).all(|(_, other)| leads(reading, other)));
        found.filter(|_| self.answers().count() > 1).map(|(node, _)| node)
    }

    fn is_online(&self, node: &str) -> bool {
        self.readings.contains_key(node) || self.idle.contains_key(node)
    }

    fn lone<'a>(&'a self, copy: &'a VolumeCopy, all: &'a [VolumeCopy]) -> Option<Lone<'a>> {
        let others: Vec<&VolumeCopy> = all.iter().filter(|it| it.node != copy.node).collect();
        let is_absent =
            |it: &&VolumeCopy| it.error.is_none() && it.disk.as_deref().is_none_or(|disk| disk == DISKLESS);
        (self.primary().is_none() && !others.is_empty() && others.iter().all(is_absent)).then(|| Lone {
            name: &self.mirror.name,
            copy,
            offline: others.iter().map(|it| it.node.as_str()).filter(|node| !self.is_online(node)).collect(),
            others,
            is_barred: self.unbarred.is_some_and(|node| node != copy.node),
        })
    }

    fn fault_of(&self, copy: &VolumeCopy, all: &[VolumeCopy]) -> Option<Condition> {
        let (name, node) = (&self.mirror.name, &copy.node);
        let word = quote(name);
        let inspect = Advice::from(format!("run 'drbdsetup status {word}' on {node}"));
        if let Some(reason) = &copy.error {
            let text = format!("The state of the mirror {name} on {node} is not known: {reason}");
            return Some(self.condition(Kind::MirrorUnknown, text, inspect).on(node));
        }
        let alone = self.states().filter(|(.., state)| state.connection() == STAND_ALONE);
        let reconnect = Advice::from(match alone.map(|(node, ..)| node).collect::<Vec<_>>().join(" and ") {
            none if none.is_empty() => {
                "repair the network between the nodes; DRBD then connects by itself".to_owned()
            }
            nodes => format!("DRBD does not try to connect; run 'drbdadm connect {word}' on {nodes}"),
        });
        let is_connected = copy.connection.as_deref() == Some(CONNECTED);
        // A secondary that is cut off has no quorum either, and its advice is about the connection.
        let hidden = self
            .hidden_fault(node)
            .filter(|_| is_connected || copy.role.as_deref() == Some("Primary") || self.primary().is_none());
        let lone = self.lone(copy, all).filter(|it| it.is_barred || !copy.is_current);
        let (fault, advice) = match (copy.disk.as_deref(), copy.resync_percent) {
            (None, _) if !self.is_online(node) => (
                "is down, because that node is not online".to_owned(),
                Advice::after(
                    format!("once {node} is up and sound, run"),
                    format!("rhapsody cluster start {}", quote(node)),
                ),
            ),
            (None, _) => ("is down".to_owned(), self.why("to see why, run")),
            (_, Some(percent)) => (
                format!("is not up to date: its resync is at {}%", percent.floor()),
                "wait for the resync".into(),
            ),
            (Some(DISKLESS), _) => {
                let line = format!("rhapsody volume attach {word} {node} disk=/dev/disk/by-id/NEW-DISK");
                ("has lost its disk".to_owned(), Advice::after("once it has a blank disk, run", line))
            }
            _ if hidden.is_some() => hidden?,
            _ if lone.is_some() => {
                let lone = lone?;
                (lone.fault(), lone.advice(format!("rhapsody resource why {}", self.mirror.clone_id)))
            }
            // The other copies have faults of their own, unless their nodes are not known.
            _ if copy.is_current
                && (is_connected || self.readings.len() > 1 || self.knows_hosts_as_nodes(node)) =>
            {
                return None;
            }
            _ if copy.is_current => ("is connected to no other".to_owned(), reconnect),
            _ if !is_connected => ("is not connected, and may lack writes".to_owned(), reconnect),
            (Some(UP_TO_DATE), _) => ("is not up to date in the view of its primary".to_owned(), inspect),
            (Some(disk), _) => (format!("is {disk}"), inspect),
        };
        let text = format!("The copy of the mirror {name} on {node} {fault}");
        Some(self.condition(Kind::MirrorDegraded, text, advice).on(node))
    }

    fn why(&self, precondition: &str) -> Advice {
        Advice::after(precondition, format!("rhapsody resource why {}", self.mirror.clone_id))
    }

    /// Whether DRBD's file on this node has its name, so that the other copies are known by theirs.
    fn knows_hosts_as_nodes(&self, node: &str) -> bool {
        self.answers()
            .any(|(_, reading)| matches!(&reading.config, Ok(Some(config)) if config.host(node).is_some()))
    }

    fn split(&self) -> Option<Condition> {
        let pairs = self.states().flat_map(|a| self.states().filter(move |b| a.0 < b.0).map(move |b| (a, b)));
        let (a, b) = pairs.into_iter().find(|((_, on_a, a), (_, on_b, b))| {
            [a, b].iter().any(|state| state.connection() == STAND_ALONE)
                && on_a.generations.iter().zip(&on_b.generations).any(|(a, b)| a.has_diverged_from(*b))
        })?;
        let Mirror { name, clone_id, .. } = self.mirror;
        let word = quote(name);
        // A primary cannot discard its data.
        let choice = |start: Advice, kept: &str, (lost, _, state): (&str, &Reading, &State)| {
            let mut advice = start.end(format!(
                "to keep the data of {kept}, and discard all that {lost} has written since the split, "
            ));
            if state.is_primary() {
                advice = advice
                    .and("run", format!("rhapsody resource ban {clone_id} {lost} --promoted --wait"))
                    .end(", then ");
            }
            advice = advice.end(format!(
                "run 'drbdadm disconnect {word}; drbdadm connect --discard-my-data {word}' on {lost}, \
                 then 'drbdadm disconnect {word}; drbdadm connect {word}' on {kept}"
            ));
            if state.is_primary() {
                advice = advice
                    .and(", and after the resync", format!("rhapsody resource clear {clone_id} {lost}"));
            }
            advice
        };
        let text = format!(
            "The mirror {name} has a split brain: {} and {} each have writes that the other lacks",
            a.0, b.0
        );
        let [first, second] = [(a, b), (b, a)].map(|(kept, lost)| choice(Advice::default(), kept.0, lost));
        let condition = Kind::MirrorSplit.says(text).of(&self.mirror.id).on_all([a.0, b.0]);
        Some(condition.advice(first.as_sentence("")).advice(second.as_sentence("")).fix(choice(
            first.end(". Or, "),
            b.0,
            a,
        )))
    }

    /// A constraint of the handler while all copies are up to date.
    fn stale_bar(&self, id: &str) -> Condition {
        let advice = match self.primary() {
            Some((primary, ..)) => Advice::after(
                format!("while {primary} sees all disks UpToDate, as it does now, run"),
                format!("rhapsody constraint delete {id}"),
            ),
            None => self.why("keep it until a node is promoted; to see why none is, run"),
        };
        let text = format!(
            "The constraint {id} has outlived the resync of the mirror {}, and bars a failover",
            self.mirror.name
        );
        self.condition(Kind::MirrorBarred, text, advice)
    }
}

/// `tied` are the nodes to which the CIB confines the mirror, if it does.
pub fn obstacle_to_removal(volume: &Volume, tied: &[String], removed: &[String]) -> Option<String> {
    let holders: BTreeSet<&String> = volume.copies.iter().map(|copy| &copy.node).chain(tied).collect();
    let leaving = holders.into_iter().find(|node| removed.contains(node))?;
    let has_data = |copy: &VolumeCopy| copy.is_current && copy.disk.as_deref() == Some(UP_TO_DATE);
    if volume.copies.iter().any(|copy| has_data(copy) && !removed.contains(&copy.node)) {
        return None;
    }
    Some(format!(
        "{leaving} has a copy of the volume {}, and no node that stays is known to be UpToDate; \
         wait until 'rhapsody volume list' shows that, or give the volume up with 'rhapsody resource delete {}'",
        volume.name,
        volume.resource.as_deref().unwrap_or_default()
    ))
}

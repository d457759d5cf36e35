//! The state that passes from one incarnation to the next: its number, the numbers of operations, and the stand-in.

use super::{Driver, Effect, OWN_KEYS, OWN_REQUEST, agents};
use crate::coverage::cover;
use crate::replica::records;
use crate::{Config, Exit, Incarnation, Input, NodeId, Now, OperationId, Start, journal};
use rhapsody_protocol::{EventData, Request};

/// The executor's key for the highest incarnation that was used.
const INCARNATION: &str = "incarnation";
/// The executor's key for the first operation number that is not reserved.
const NEXT_OPERATION: &str = "next_operation";
/// Operation numbers are reserved in blocks of this size, so that not each one has to be saved.
const OPERATION_STEP: u64 = 1000;
/// The node attribute with the version of a configuration that no member has any more. `status` warns of it.
const MISSED_CONFIGURATION: &str = "#missed-configuration";

/// The state that a new node process restores from the executor and the disk.
#[derive(Debug)]
pub struct Resumed {
    incarnation: Incarnation,
    first_operation: OperationId,
    /// Operation numbers below this one may be used without saving anything.
    reserved_operations: OperationId,
    /// The started fence devices, separated by commas.
    pub(super) devices: String,
    /// The `admin_epoch` and `epoch` of a configuration that this disk has lost, until it is known whether a member has
    /// it.
    missed: Option<(u64, u64)>,
}

impl Resumed {
    /// `stored` is the last incarnation on disk, and `remembered` looks up a key in the executor.
    ///
    /// The new incarnation is taken from three sources, because each may fail: the file may be lost or not written on a
    /// full disk, the clock may be set back, and the executor forgets at a reboot.
    pub fn new(
        wall_ms: u64,
        stored: Option<Incarnation>,
        remembered: impl Fn(&str) -> Option<String>,
    ) -> Resumed {
        let text = |key: &str| remembered(&format!("{OWN_KEYS}{key}"));
        let number = |key: &str| text(key).and_then(|text| text.parse::<u64>().ok());
        let last_incarnation = stored.max(number(INCARNATION)).unwrap_or(0);
        let first_operation = number(NEXT_OPERATION).unwrap_or(1);
        Resumed {
            incarnation: wall_ms.max(last_incarnation + 1),
            first_operation,
            reserved_operations: first_operation + OPERATION_STEP,
            devices: text(agents::DEVICES).unwrap_or_default(),
            missed: None,
        }
    }

    /// The new incarnation. The caller must store it for the next process.
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }
}

/// The process that sends the heartbeats of a detached node.
#[derive(Debug)]
pub struct StandIn {
    /// For [`PeerLinks::of_stand_in`](crate::links::PeerLinks::of_stand_in).
    pub config: Config,
    /// The members of the view that the node has left.
    pub members: Vec<NodeId>,
}

impl Driver {
    /// Starts the node. The driver fills in the operations of `start`. `missed` is the `admin_epoch` and `epoch` of a
    /// configuration that the disk has lost.
    pub fn start(&mut self, now: Now, start: Start, missed: Option<(u64, u64)>) {
        self.resumed.missed = missed;
        self.fencing.has_feeder = start.watchdog.is_some();
        let (running, next_operation) = (self.agents.running(), self.resumed.first_operation);
        self.on_input(now, Input::Start(Box::new(Start { running, next_operation, ..start })));
    }

    pub(super) fn remember_numbers(&mut self) {
        self.remember(INCARNATION, self.resumed.incarnation.to_string());
        self.remember(NEXT_OPERATION, self.resumed.reserved_operations.to_string());
    }

    /// Reserves the next block of operation numbers when `id` is beyond the current one.
    pub(super) fn reserve_operation(&mut self, id: OperationId) {
        if id >= self.resumed.reserved_operations {
            self.resumed.reserved_operations = id + OPERATION_STEP;
            self.remember_numbers();
        }
    }

    pub(super) fn exit(&mut self, exit: Exit) {
        let effect = match exit {
            Exit::Left => {
                let event = |text| journal::event_at(self.now, text, records::event_data());
                self.effects.extend(self.node.warnings_at_shutdown().map(event).map(Effect::Warning));
                Effect::Leave
            }
            Exit::Detached => Effect::Detach(self.prepare_stand_in()),
            Exit::Restart { reason } => Effect::Restart(reason),
            Exit::Outlive(known_to_others) => {
                self.remember(INCARNATION, known_to_others.to_string());
                Effect::Restart("the other nodes know a later incarnation of this node".to_owned())
            }
        };
        self.effects.push_back(effect);
    }

    /// Reserves the next incarnation for a stand-in of this node, if it is in a view.
    fn prepare_stand_in(&mut self) -> Option<Box<StandIn>> {
        let view = self.node.belief().view?;
        let (incarnation, corosync) = (self.config.incarnation + 1, self.node.corosync().clone());
        self.remember(INCARNATION, incarnation.to_string());
        let config = Config { incarnation, corosync, ..self.config.clone() };
        Some(Box::new(StandIn { config, members: view.members.into_keys().collect() }))
    }

    /// Reports a configuration that this disk has lost and that the first quorate view has not restored. It may have
    /// been acknowledged.
    pub(super) fn report_lost_configuration(&mut self) {
        let Some(missed) = self.resumed.missed.take_if(|_| self.node.is_quorate()) else { return };
        if self.node.belief().config >= missed {
            return;
        }
        cover!(LostConfigurationReported);
        let (admin_epoch, epoch) = missed;
        let version = format!("{admin_epoch}.{epoch}");
        let text = format!("no member has the configuration {version} any more");
        self.effects.push_back(Effect::Warning(journal::event_at(self.now, text, EventData::ConfigDamaged)));
        let name = MISSED_CONFIGURATION.to_owned();
        let request = Request::SetAttribute { node: None, name, value: Some(version), dampen_ms: None };
        self.inputs.push_back(Input::Request { id: OWN_REQUEST, request });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_incarnation_only_grows() {
        let next = |wall_ms, stored, remembered: Option<u64>| {
            Resumed::new(wall_ms, stored, |key| {
                remembered.filter(|_| key == "shell.incarnation").map(|n| n.to_string())
            })
            .incarnation()
        };
        assert_eq!(next(100, None, None), 100, "the clock is all that is known");
        assert_eq!(next(50, Some(100), None), 101, "the clock was set back");
        assert_eq!(next(50, Some(101), Some(900)), 901, "the disk has missed a write");
    }
}

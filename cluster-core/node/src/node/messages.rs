//! Messages between nodes: into their channels, and out of them to who handles each.

use super::Node;
use crate::channel::Channel;
use crate::wire::Message;
use crate::{NodeId, Output, format};

impl Node {
    pub(crate) fn send(&mut self, to: NodeId, message: &Message) {
        let bytes = format::write(message);
        self.send_bytes(to, &bytes);
    }

    pub(crate) fn send_bytes(&mut self, to: NodeId, bytes: &[u8]) {
        self.said_in_step += 1;
        if let Some(channel) = self.channels.get_mut(&to) {
            #[cfg(debug_assertions)]
            let later = (self.config.speaks.1 > format::SPEAKS.1).then(|| format::with_more(bytes));
            #[cfg(debug_assertions)]
            let bytes = later.as_deref().map_or(bytes, |later| {
                // And a message that is not known yet.
                let _ = channel.send(&format::write(&"Later"));
                later
            });
            if channel.send(bytes).is_err() {
                channel.reset();
                self.break_view(format!("{} accepts no more messages", self.config.name_of(to)));
            }
        }
    }

    pub(crate) fn channel_mut(&mut self, peer: NodeId) -> Option<&mut Channel> {
        self.channels.get_mut(&peer)
    }

    pub(super) fn take_datagram(&mut self, from: NodeId, bytes: &[u8]) {
        let now = self.now.mono_ms;
        let messages = self.channels.get_mut(&from).map(|c| c.receive(now, bytes)).unwrap_or_default();
        for bytes in messages {
            match Message::read(&bytes) {
                Some(message) if self.started => self.take_message(from, message),
                Some(_) => {}
                None => self.counters.unreadable += 1,
            }
        }
    }

    fn take_message(&mut self, from: NodeId, message: Message) {
        match message {
            Message::Propose(proposal) => self.take_propose(from, *proposal),
            Message::CorosyncConf(corosync) => self.take_corosync_conf_of(from, &corosync),
            Message::Refuse { view, promised, unreachable } => {
                self.take_refuse(from, view, promised, &unreachable)
            }
            Message::Flush { view, state } => self.take_flush(from, view, *state),
            Message::Install(install) => self.take_install(from, *install),
            Message::Ordered { view, number, entry } => self.take_ordered(from, view, number, entry),
            Message::Submit { view, submission } => self.take_submission(from, view, submission),
            Message::Stored { view, stamp, ok } => self.take_stored(from, view, &stamp, ok),
            Message::Answer { request, response } => self.take_answer(request, &response),
            Message::Transition { number, actions, ended } => {
                self.transition_event(from, number, actions, ended)
            }
            Message::NotTaken { view, request } => self.take_back_request(view, request),
            Message::Have { view, number } => self.take_have(from, view, number),
            Message::Has { view, number } => self.take_has(from, view, number),
            Message::Capacity(capacity) => self.take_capacity(from, capacity),
            Message::Leave => self.take_leave(from),
            Message::WillWait { view, incarnation } => self.take_will_wait(from, view, incarnation),
            Message::YouWereFenced { incarnation } => self.take_you_were_fenced(from, incarnation),
            Message::FenceCall(call) => self.take_fence_call(from, *call),
            Message::FenceEnd { id, end } => self.take_fence_end(from, id, end),
        }
        // What is ordered takes effect before the next message of the same datagram.
        self.apply_ordered();
    }

    pub(super) fn flush_channels(&mut self) {
        if self.exited {
            return;
        }
        let now = self.now.mono_ms;
        for (to, channel) in &mut self.channels {
            for bytes in channel.poll(now) {
                self.outputs.push_back(Output::Datagram { to: *to, bytes });
            }
        }
    }
}

//! The textbook layouts, and the options that are added to them. Each function adds its resources and constraints.

use super::blocks::Expression;
use super::{ANY_ROLE, Builder, Resource, UNPROMOTED};
use crate::cluster::TICKET;

/// The clones of a cluster file system. Both are the same clone if it contains a group.
struct SharedStorage {
    lock_manager: Resource,
    file_system: Resource,
}

impl Builder<'_> {
    /// A group on replicated storage, as with DRBD.
    pub(super) fn add_group_on_promoted(&mut self) {
        let group = self.add_group();
        self.stack_on_promoted(group);
    }

    /// Like `add_group_on_promoted`, with constraints between primitives in place of the group.
    pub(super) fn add_chain_on_promoted(&mut self) {
        let mut lower = self.add_primitive("fs");
        self.stack_on_promoted(lower);
        // The chain is `fs`, `ip`, `app`, or only `fs`, `app`.
        for name in &["ip", "app"][self.dice.below(2)..] {
            let upper = self.add_primitive(name);
            self.stack(lower, upper);
            lower = upper;
        }
        self.services.push(lower);
    }

    /// Stacks `service` on a new promotable clone, and sometimes on a second.
    fn stack_on_promoted(&mut self, service: Resource) {
        let first = self.add_promotable();
        self.stack(first, service);
        if self.dice.one_in(3) {
            let second = self.add_promotable();
            self.stack(second, service);
            if self.dice.one_in(2) {
                self.add_colocation(second, first, "INFINITY");
            }
        }
    }

    /// A clone that is promoted where a group runs.
    pub(super) fn add_promoted_following_group(&mut self) {
        let (data, group) = (self.add_promotable(), self.add_group());
        self.add_colocation(data, group, "INFINITY");
        if !self.dice.one_in(3) {
            self.add_order(group, data);
        }
    }

    /// One or two groups on a cluster file system.
    pub(super) fn add_clones_below_group(&mut self) {
        let storage = self.add_shared_storage();
        for _ in 0..=self.dice.below(2) {
            let group = self.add_group();
            self.stack(storage.file_system, group);
        }
    }

    /// Virtual machines that migrate between two promoted instances, sometimes with a cluster file system in between.
    pub(super) fn add_machines_on_dual_primary(&mut self) {
        let mut storage = self.add_promotable();
        self.cib.set_meta(storage.element, "promoted-max", "2");
        if self.dice.one_in(2) {
            let shared = self.add_shared_storage();
            self.stack(storage, shared.lock_manager);
            storage = shared.file_system;
        }
        for _ in 0..=self.dice.below(3) {
            let machine = self.add_primitive("vm");
            self.cib.set_meta(machine.element, "allow-migrate", "true");
            self.stack(storage, machine);
            self.services.push(machine);
        }
    }

    fn add_shared_storage(&mut self) -> SharedStorage {
        if self.dice.one_in(2) {
            let both = self.add_clone(&["dlm", "gfs"], "Dummy");
            return SharedStorage { lock_manager: both, file_system: both };
        }
        let lock_manager = self.add_clone(&["dlm"], "Dummy");
        let file_system = self.add_clone(&["gfs"], "Dummy");
        if self.dice.one_in(3) {
            self.cib.set_meta(lock_manager.element, "ordered", "true");
        }
        self.stack(lock_manager, file_system);
        SharedStorage { lock_manager, file_system }
    }

    /// Two services that avoid each other, each with a rule about one of two server rooms.
    pub(super) fn add_separated_services(&mut self) {
        let (first, second) = (self.add_group_or_primitive(), self.add_group_or_primitive());
        let score = self.dice.pick(&["-INFINITY", "-INFINITY", "-5000", "-50"]);
        self.add_colocation(second, first, score);
        let rooms = ["east", "west"];
        for (&node, room) in self.nodes.iter().zip(rooms.into_iter().cycle()) {
            self.cib.set_pair(node, "instance_attributes", "room", room);
        }
        for service in [first, second] {
            let score = self.dice.pick(&["50", "200", "2000", "-INFINITY"]);
            let is_in_room = Expression { attribute: "room", operation: "eq", value: self.dice.pick(&rooms) };
            self.add_rule(service, &[("score", score)], &[is_in_room]);
        }
        // Sometimes the second stops only after the first has started, as with SAP's enqueue server and its replica.
        if self.dice.one_in(3) {
            let order = self.add_order(first, second);
            self.cib
                .set_attrs(order, &[("then-action", "stop"), ("kind", "Optional"), ("symmetrical", "false")]);
        }
        self.services.push(first);
    }

    fn add_group_or_primitive(&mut self) -> Resource {
        if self.dice.one_in(2) { self.add_group() } else { self.add_primitive("dns") }
    }

    /// Exports that run with their volume and start after it, written with resource sets.
    pub(super) fn add_exports_with_sets(&mut self) {
        let volume = if self.dice.one_in(2) { self.add_promotable() } else { self.add_primitive("volume") };
        let exports: Vec<Resource> =
            (0..2 + self.dice.below(2)).map(|_| self.add_primitive("export")).collect();
        self.services.push(self.dice.pick(&exports));
        let sequential = ("sequential", self.dice.pick(&["true", "false"]));

        let order = self.cib.add_constraint("order", &[]);
        let colocation = self.cib.add_constraint("colocation", &[("score", "INFINITY")]);
        self.add_set(order, &[sequential, ("action", volume.action())], &[volume]);
        self.add_set(order, &[sequential, ("action", "start")], &exports);
        self.add_set(colocation, &[sequential, ("role", ANY_ROLE)], &exports);
        self.add_set(colocation, &[sequential, ("role", volume.role)], &[volume]);
    }

    /// One or two addresses that follow a cloned proxy.
    pub(super) fn add_address_with_clone(&mut self) {
        let proxy = self.add_clone(&["proxy"], "Dummy");
        if self.dice.one_in(3) {
            self.cib.set_meta(proxy.element, "clone-max", "2");
        }
        for _ in 0..=self.dice.below(2) {
            let address = self.add_primitive("vip");
            self.add_colocation(address, proxy, self.dice.pick(&["INFINITY", "INFINITY", "1000"]));
            let order = self.add_order(address, proxy);
            self.cib.set_attrs(order, &[("kind", "Optional")]);
            self.services.push(address);
        }
    }

    /// A replicated database, as PostgreSQL is set up. The address for writers starts after the promotion, and stops
    /// only after the demotion. The address for readers runs with an unpromoted instance.
    pub(super) fn add_replica_address(&mut self) {
        let data = self.add_promotable();
        let (writer, reader) = (self.add_primitive("vip"), self.add_primitive("vip"));
        self.add_colocation(writer, data, self.dice.pick(&["INFINITY", "INFINITY", "2000"]));
        self.add_colocation(reader, data.in_role(UNPROMOTED), self.dice.pick(&["INFINITY", "2000"]));
        for (first, then) in [("promote", "start"), ("demote", "stop")] {
            let order = self.add_order(data, writer);
            self.cib.set_attrs(
                order,
                &[("first-action", first), ("then-action", then), ("symmetrical", "false")],
            );
        }
        self.services.push(writer);
    }

    /// A ping clone, and a service that prefers the best connectivity or is banned where there is none.
    pub(super) fn add_ping_rule(&mut self) {
        self.add_clone(&["ping"], "ping");
        let service = self.dice.pick(&self.services);
        let pingd = |operation, value| Expression { attribute: "pingd", operation, value };
        if self.dice.one_in(3) {
            self.add_rule(service, &[("score-attribute", "pingd")], &[pingd("defined", "")]);
        } else {
            let is_disconnected = [pingd("not_defined", ""), pingd("lt", "1")];
            self.add_rule(service, &[("score", "-INFINITY"), ("boolean-op", "or")], &is_disconnected);
        }
    }

    /// Makes one service depend on the ticket.
    pub(super) fn add_ticket(&mut self) {
        let Resource { element, role } = self.dice.pick(&self.services);
        let id = self.cib.id(element);
        let policy = self.dice.pick(&["stop", "demote", "fence", "freeze"]);
        let attributes =
            [("ticket", TICKET), ("rsc", id.as_str()), ("rsc-role", role), ("loss-policy", policy)];
        self.cib.add_constraint("ticket", &attributes);
    }

    /// Gives most nodes a capacity, and half of the OCF primitives a utilization.
    pub(super) fn add_utilization(&mut self) {
        let Builder { cib, dice, nodes, .. } = self;
        cib.set_property(
            "placement-strategy",
            dice.pick(&["utilization", "balanced", "balanced", "minimal"]),
        );
        // Half of the cases use both attributes, and the others only `memory`.
        for name in &["cpu", "memory"][dice.below(2)..] {
            for &node in nodes.iter() {
                if !dice.one_in(6) {
                    cib.set_pair(node, "utilization", name, dice.pick(&["4", "8", "8", "16"]));
                }
            }
            for primitive in cib.elements("primitive") {
                if cib.attr(primitive, "class") == "ocf" && dice.one_in(2) {
                    cib.set_pair(primitive, "utilization", name, dice.pick(&["1", "2", "4"]));
                }
            }
        }
    }
}

//! Generates realistic configurations: one or two textbook layouts on two to five nodes.

use crate::dice::Dice;
use crate::edit::Cib;
use rhapsody_xml::Element;

/// The name of a pattern of resources and constraints, and the function that adds it.
type Layout = (&'static str, fn(&mut Builder));

const LAYOUTS: [Layout; 9] = [
    ("group on promoted", |builder| builder.group_on_promoted()),
    ("chain on promoted", |builder| builder.chain_on_promoted()),
    ("promoted follows group", |builder| builder.promoted_follows_group()),
    ("clones below group", |builder| builder.clones_below_group()),
    ("machines on dual primary", |builder| builder.machines_on_dual_primary()),
    ("pair apart", |builder| builder.pair_apart()),
    ("sets", |builder| builder.sets()),
    ("address with clone", |builder| builder.address_with_clone()),
    ("replica address", |builder| builder.replica_address()),
];

/// Options that are added to the layouts at random.
const ADDITIONS: [Layout; 3] = [
    ("ping rule", |builder| builder.ping_rule()),
    ("ticket", |builder| builder.ticket()),
    ("utilization", |builder| builder.utilization()),
];

/// A resource and a role. An empty role stands for any.
type InRole = (Element, &'static str);

const PROMOTED: &str = "Promoted";

struct Builder<'a> {
    cib: Cib,
    dice: &'a Dice,
    nodes: Vec<Element>,
    /// The resources on which an operator would put a location or a ticket.
    services: Vec<InRole>,
}

/// A configuration without a status, and the names of its layouts.
pub fn generate(dice: &Dice) -> (Cib, Vec<&'static str>) {
    let mut builder = Builder { cib: Cib::empty(), dice, nodes: Vec::new(), services: Vec::new() };
    builder.cluster();
    let mut layouts: Vec<Layout> = (0..dice.pick(&[1, 1, 1, 2])).map(|_| dice.pick(&LAYOUTS)).collect();
    layouts.extend(ADDITIONS.into_iter().filter(|_| dice.one_in(6)));
    layouts.iter().for_each(|(_, build)| build(&mut builder));
    for service in builder.services.clone().into_iter().filter(|_| dice.one_in(4)) {
        let (location, node) = (builder.location(service), builder.cib.id(dice.pick(&builder.nodes)));
        builder.cib.set(location, &[("node", &node), ("score", dice.pick(&["50", "50", "500", "INFINITY"]))]);
    }
    (builder.cib, layouts.into_iter().map(|(name, _)| name).collect())
}

impl Builder<'_> {
    fn cluster(&mut self) {
        let Builder { cib, dice, .. } = self;
        for number in 1..=dice.pick(&[2, 2, 3, 3, 4, 5]) {
            self.nodes.push(cib.add(cib.section("nodes"), "node", "n", &[("uname", &format!("n{number}"))]));
        }
        let defaults = cib.section("rsc_defaults");
        cib.meta(defaults, "resource-stickiness", dice.pick(&["0", "1", "100", "100", "INFINITY"]));
        if dice.one_in(2) {
            cib.meta(defaults, "migration-threshold", dice.pick(&["1", "1", "3"]));
        }
        // The judges have different defaults.
        cib.property("concurrent-fencing", "true");
        if dice.one_in(5) {
            cib.property("stonith-enabled", "false");
        } else {
            let agent = [("class", "stonith"), ("type", "fence_dummy")];
            cib.add(cib.section("resources"), "primitive", "fence", &agent);
        }
    }

    fn primitive_in(&mut self, parent: Element, name: &str, agent: &str) -> Element {
        let cib = &mut self.cib;
        let primitive = cib.add(
            parent,
            "primitive",
            name,
            &[("class", "ocf"), ("provider", "pacemaker"), ("type", agent)],
        );
        let operations = cib.child(primitive, "operations", "");
        let monitors: &[_] =
            if agent == "Stateful" { &[("10s", PROMOTED), ("11s", "Unpromoted")] } else { &[("10s", "")] };
        for (interval, role) in monitors {
            cib.add(operations, "op", "op", &[("name", "monitor"), ("interval", interval), ("role", role)]);
        }
        primitive
    }

    fn primitive(&mut self, name: &str) -> InRole {
        (self.primitive_in(self.cib.section("resources"), name, "Dummy"), "")
    }

    fn group(&mut self) -> InRole {
        let group = self.cib.add(self.cib.section("resources"), "group", "group", &[]);
        for name in &["fs", "ip", "app"][..2 + self.dice.below(2)] {
            self.primitive_in(group, name, "Dummy");
        }
        self.services.push((group, ""));
        (group, "")
    }

    /// Adds a clone of a primitive, or of a group if there are several names.
    fn clone_of(&mut self, names: &[&str], agent: &str) -> InRole {
        let clone = self.cib.add(self.cib.section("resources"), "clone", &format!("{}-clone", names[0]), &[]);
        let parent = if names.len() > 1 { self.cib.add(clone, "group", "base", &[]) } else { clone };
        for name in names {
            self.primitive_in(parent, name, agent);
        }
        if !self.dice.one_in(3) {
            self.cib.meta(clone, "interleave", "true");
        }
        (clone, "")
    }

    fn promotable(&mut self) -> InRole {
        let (clone, _) = self.clone_of(&["data"], "Stateful");
        self.cib.meta(clone, "promotable", "true");
        for (name, value) in [("notify", "true"), ("clone-max", "2")] {
            if self.dice.one_in(2) {
                self.cib.meta(clone, name, value);
            }
        }
        self.services.push((clone, PROMOTED));
        (clone, PROMOTED)
    }

    fn location(&mut self, (resource, role): InRole) -> Element {
        self.cib.constraint("location", &[("rsc", &self.cib.id(resource)), ("role", role)])
    }

    /// Adds a location rule. `effect` has the rule's attributes, and each of `tests` is an expression's attribute,
    /// operation and value.
    fn rule(&mut self, resource: InRole, effect: &[(&str, &str)], tests: &[[&str; 3]]) {
        let location = self.location((resource.0, ""));
        let rule = self.cib.add(location, "rule", "rule", effect);
        self.cib.set(rule, &[("role", resource.1)]);
        for [attribute, operation, value] in tests {
            let test = [("attribute", *attribute), ("operation", operation), ("value", value)];
            self.cib.add(rule, "expression", "test", &test);
        }
    }

    fn colocate(&mut self, dependent: InRole, primary: InRole, score: &str) {
        let (rsc, with) = (self.cib.id(dependent.0), self.cib.id(primary.0));
        let colocation = self.cib.constraint("colocation", &[("rsc", &rsc), ("rsc-role", dependent.1)]);
        self.cib.set(colocation, &[("with-rsc", &with), ("with-rsc-role", primary.1), ("score", score)]);
    }

    fn order(&mut self, first: InRole, then: InRole) -> Element {
        let order = self.cib.constraint("order", &[]);
        for (side, (resource, role)) in [("first", first), ("then", then)] {
            let action = if role == PROMOTED { "promote" } else { "start" };
            self.cib.set(order, &[(side, &self.cib.id(resource)), (&format!("{side}-action"), action)]);
        }
        order
    }

    /// Makes `upper` run with `lower` and start after it.
    fn stack(&mut self, lower: InRole, upper: InRole) {
        self.colocate(upper, lower, "INFINITY");
        self.order(lower, upper);
    }

    /// Stacks `service` on one promotable clone, and sometimes on a second.
    fn on_promoted(&mut self, service: InRole) {
        let first = self.promotable();
        self.stack(first, service);
        if self.dice.one_in(3) {
            let second = self.promotable();
            self.stack(second, service);
            if self.dice.one_in(2) {
                self.colocate(second, first, "INFINITY");
            }
        }
    }

    fn group_on_promoted(&mut self) {
        let group = self.group();
        self.on_promoted(group);
    }

    fn chain_on_promoted(&mut self) {
        let mut lower = self.primitive("fs");
        self.on_promoted(lower);
        for name in &["ip", "app"][self.dice.below(2)..] {
            let upper = self.primitive(name);
            self.stack(lower, upper);
            lower = upper;
        }
        self.services.push(lower);
    }

    fn promoted_follows_group(&mut self) {
        let (data, group) = (self.promotable(), self.group());
        self.colocate(data, group, "INFINITY");
        if !self.dice.one_in(3) {
            self.order(group, data);
        }
    }

    /// Adds a lock manager and a cluster file system, as one clone or two. Returns the clones that contain them, in
    /// that order.
    fn shared_storage(&mut self) -> (InRole, InRole) {
        if self.dice.one_in(2) {
            let both = self.clone_of(&["dlm", "gfs"], "Dummy");
            return (both, both);
        }
        let (locks, files) = (self.clone_of(&["dlm"], "Dummy"), self.clone_of(&["gfs"], "Dummy"));
        if self.dice.one_in(3) {
            self.cib.meta(locks.0, "ordered", "true");
        }
        self.stack(locks, files);
        (locks, files)
    }

    fn clones_below_group(&mut self) {
        let (_, files) = self.shared_storage();
        for _ in 0..=self.dice.below(2) {
            let group = self.group();
            self.stack(files, group);
        }
    }

    fn machines_on_dual_primary(&mut self) {
        let mut storage = self.promotable();
        self.cib.meta(storage.0, "promoted-max", "2");
        if self.dice.one_in(2) {
            let (locks, files) = self.shared_storage();
            self.stack(storage, locks);
            storage = files;
        }
        for _ in 0..=self.dice.below(3) {
            let machine = self.primitive("vm");
            self.cib.meta(machine.0, "allow-migrate", "true");
            self.stack(storage, machine);
            self.services.push((machine.0, ""));
        }
    }

    fn pair_apart(&mut self) {
        let pair = [(); 2].map(|()| if self.dice.one_in(2) { self.group() } else { self.primitive("dns") });
        self.colocate(pair[1], pair[0], self.dice.pick(&["-INFINITY", "-INFINITY", "-5000", "-50"]));
        let rooms = ["east", "west"];
        for (&node, room) in self.nodes.iter().zip(rooms.into_iter().cycle()) {
            self.cib.pair(node, "instance_attributes", "room", room);
        }
        for service in pair {
            let score = self.dice.pick(&["50", "200", "2000", "-INFINITY"]);
            self.rule(service, &[("score", score)], &[["room", "eq", self.dice.pick(&rooms)]]);
        }
        // As between SAP's enqueue server and its replica.
        if self.dice.one_in(3) {
            let order = self.order(pair[0], pair[1]);
            self.cib.set(order, &[("then-action", "stop"), ("kind", "Optional"), ("symmetrical", "false")]);
        }
        self.services.push(pair[0]);
    }

    fn sets(&mut self) {
        let base = vec![if self.dice.one_in(2) { self.promotable() } else { self.primitive("volume") }];
        let members: Vec<InRole> = (0..2 + self.dice.below(2)).map(|_| self.primitive("export")).collect();
        self.services.push(self.dice.pick(&members));
        let sequential = self.dice.pick(&["true", "false"]);
        let order = self.cib.constraint("order", &[]);
        let colocation = self.cib.constraint("colocation", &[("score", "INFINITY")]);
        for (constraint, resources) in
            [(order, &base), (order, &members), (colocation, &members), (colocation, &base)]
        {
            let role = resources[0].1;
            let action = if role == PROMOTED { "promote" } else { "start" };
            let meaning = if constraint == order { ("action", action) } else { ("role", role) };
            let set = self.cib.add(constraint, "resource_set", "set", &[("sequential", sequential), meaning]);
            for &(member, _) in resources {
                self.cib.child(set, "resource_ref", &self.cib.id(member));
            }
        }
    }

    fn address_with_clone(&mut self) {
        let proxy = self.clone_of(&["proxy"], "Dummy");
        if self.dice.one_in(3) {
            self.cib.meta(proxy.0, "clone-max", "2");
        }
        for _ in 0..=self.dice.below(2) {
            let address = self.primitive("vip");
            self.colocate(address, proxy, self.dice.pick(&["INFINITY", "INFINITY", "1000"]));
            let order = self.order(address, proxy);
            self.cib.set(order, &[("kind", "Optional")]);
            self.services.push(address);
        }
    }

    /// As PostgreSQL is set up: the address outlasts the demote, and another one serves readers.
    fn replica_address(&mut self) {
        let (data, writer, reader) = (self.promotable(), self.primitive("vip"), self.primitive("vip"));
        self.colocate(writer, data, self.dice.pick(&["INFINITY", "INFINITY", "2000"]));
        self.colocate(reader, (data.0, "Unpromoted"), self.dice.pick(&["INFINITY", "2000"]));
        for (first, then) in [("promote", "start"), ("demote", "stop")] {
            let order = self.order(data, writer);
            self.cib.set(order, &[("first-action", first), ("then-action", then), ("symmetrical", "false")]);
        }
        self.services.push(writer);
    }

    fn ping_rule(&mut self) {
        self.clone_of(&["ping"], "ping");
        let service = self.dice.pick(&self.services);
        if self.dice.one_in(3) {
            self.rule(service, &[("score-attribute", "pingd")], &[["pingd", "defined", ""]]);
        } else {
            let tests = [["pingd", "not_defined", ""], ["pingd", "lt", "1"]];
            self.rule(service, &[("score", "-INFINITY"), ("boolean-op", "or")], &tests);
        }
    }

    fn ticket(&mut self) {
        let (resource, role) = self.dice.pick(&self.services);
        let (id, policy) = (self.cib.id(resource), self.dice.pick(&["stop", "demote", "fence", "freeze"]));
        let attributes = [("ticket", "site"), ("rsc", &id), ("rsc-role", role), ("loss-policy", policy)];
        self.cib.constraint("ticket", &attributes);
    }

    fn utilization(&mut self) {
        let Builder { cib, dice, .. } = self;
        cib.property("placement-strategy", dice.pick(&["utilization", "balanced", "balanced", "minimal"]));
        for name in &["cpu", "memory"][dice.below(2)..] {
            for &node in self.nodes.iter().filter(|_| !dice.one_in(6)) {
                cib.pair(node, "utilization", name, dice.pick(&["4", "8", "8", "16"]));
            }
            for primitive in cib.all("primitive") {
                if cib.attr(primitive, "class") == "ocf" && dice.one_in(2) {
                    cib.pair(primitive, "utilization", name, dice.pick(&["1", "2", "4"]));
                }
            }
        }
    }
}

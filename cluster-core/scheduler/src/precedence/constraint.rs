//! `rsc_order` with its sets, tags and templates, as pairs of changes
//! (Pacemaker Explained, "Specifying the Order in which Resources Should Start/Stop", "Ordering Sets of Resources").

use crate::config::{Config, ResourceIdx};
use crate::lower::references;
use crate::steps::Verb;
use crate::{Cluster, Input, Issue};
use rhapsody_cib::boolean;
use rhapsody_xml::{Document, Element};
use smol_str::SmolStr;

/// An action of a resource, as one side of an order constraint names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
    pub resource: ResourceIdx,
    pub verb: Verb,
}

/// One pair of an order constraint: `first` happens before `then`.
#[derive(Debug, Clone, Copy)]
pub struct Order {
    pub first: Change,
    pub then: Change,
    pub strength: Strength,
    /// It holds between the instances on each node.
    pub interleaved: bool,
    pub source: Element,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strength {
    /// Also `Serialize`: it holds only if both happen anyway.
    Optional,
    Mandatory,
    /// The opposite changes of a mandatory order, in the opposite sequence.
    Inverse,
    /// Mandatory with `symmetrical=false`: `then` cannot happen without `first`, but what has happened stays.
    OneWay,
}

/// `then` may happen once `needed` of the alternatives have: `require-all=false` and `clone-min`.
#[derive(Debug, Clone)]
pub struct Barrier {
    pub id: SmolStr,
    pub counts_instances: bool,
    pub alternatives: Vec<Change>,
    pub needed: u32,
    pub then: Vec<Change>,
    pub strength: Strength,
}

/// All order constraints, expanded.
#[derive(Debug, Default)]
pub struct Orders {
    pub pairs: Vec<Order>,
    pub barriers: Vec<Barrier>,
}

/// The `kind` and `symmetrical` options of a constraint or set.
#[derive(Debug, Clone, Copy)]
struct OrderOptions {
    strength: Strength,
    symmetrical: bool,
    serialize: bool,
    source: Element,
}

struct Set {
    id: SmolStr,
    members: Vec<Change>,
    sequential: bool,
    require_all: bool,
    options: OrderOptions,
}

/// A constraint that cannot be used is left out as a whole.
pub fn read_orders(input: &Input, cluster: &Cluster) -> (Orders, Vec<Issue>) {
    let doc = input.doc;
    let (mut orders, mut issues) = (Orders::default(), Vec::new());
    for constraint in input.entries("constraints").filter(|&e| doc.name(e) == "rsc_order") {
        let id = doc.attr(constraint, "id").unwrap_or_default();
        if let Some(kind) = doc.attr(constraint, "kind").filter(|kind| !KINDS.contains(kind)) {
            let text = format!("Order '{id}' has the unknown kind '{kind}' and is taken as mandatory");
            issues.push(Issue::error(id, text));
        }
        let read = if doc.child(constraint, "resource_set").is_some() { read_sets } else { read_pair };
        let first_new = orders.pairs.len();
        if let Err(problem) = read(input, cluster, constraint, &mut orders) {
            issues.push(references::ignored(id, &problem));
        }
        if let Some(order) = orders.pairs[first_new..].iter().find(|order| order.first == order.then) {
            let (verb, name) = (order.first.verb.name(), &cluster.config[order.first.resource].id);
            issues.push(Issue::warning(id, format!("Order '{id}' puts the {verb} of '{name}' after itself")));
        }
    }
    (orders, issues)
}

const KINDS: [&str; 3] = ["Mandatory", "Optional", "Serialize"];

/// A set may override the options of its constraint.
fn options(doc: &Document, config: &Config, constraint: Element, set: Option<Element>) -> OrderOptions {
    let elements = || set.into_iter().chain([constraint]);
    let kind = elements().find_map(|e| {
        let by_score = |score| if config.settings.score(score) == Some(0) { "Optional" } else { "Mandatory" };
        doc.attr(e, "kind").or_else(|| doc.attr(e, "score").map(by_score))
    });
    let serialize = kind == Some("Serialize");
    let symmetrical = !serialize && elements().find_map(|e| flag(doc, e, "symmetrical")).unwrap_or(true);
    let strength = match kind {
        Some("Optional" | "Serialize") => Strength::Optional,
        _ if symmetrical => Strength::Mandatory,
        _ => Strength::OneWay,
    };
    OrderOptions { strength, symmetrical, serialize, source: constraint }
}

fn flag(doc: &Document, e: Element, name: &str) -> Option<bool> {
    doc.attr(e, name).and_then(boolean::parse)
}

fn verb(doc: &Document, e: Element, name: &str, default: Verb) -> Result<Verb, String> {
    let parse =
        |text| Verb::parse(text).ok_or_else(|| format!("'{text}' is not an action that can be ordered"));
    doc.attr(e, name).map_or(Ok(default), parse)
}

fn read_pair(
    input: &Input,
    cluster: &Cluster,
    constraint: Element,
    orders: &mut Orders,
) -> Result<(), String> {
    let (doc, config) = (input.doc, &cluster.config);
    let side = |name: &str, verb| {
        let id = doc.attr(constraint, name).ok_or_else(|| format!("it has no '{name}'"))?;
        let resources = references::resources(cluster, id).map_err(references::unknown)?;
        let mut changes: Vec<Change> =
            resources.into_iter().map(|resource| Change { resource, verb }).collect();
        if let Some(number) = doc.attr(constraint, &format!("{name}-instance")) {
            for change in &mut changes {
                let mut instances = config[change.resource].children.iter().copied();
                let instance =
                    instances.find(|&rsc| config[rsc].instance.is_some_and(|n| number.parse() == Ok(n)));
                change.resource = instance.ok_or_else(|| format!("'{id}' has no instance '{number}'"))?;
            }
        }
        Ok::<_, String>(changes)
    };
    let first_verb = verb(doc, constraint, "first-action", Verb::Start)?;
    let (firsts, thens) =
        (side("first", first_verb)?, side("then", verb(doc, constraint, "then-action", first_verb)?)?);
    let options = options(doc, config, constraint, None);
    for &first in &firsts {
        let any_will_do = flag(doc, constraint, "require-all") == Some(false);
        let needed = config[first.resource].as_clone().map_or(0, |clone| clone.min.max(any_will_do.into()));
        if needed > 0 {
            let instances = config[first.resource].children.iter();
            orders.barriers.push(Barrier {
                id: doc.attr(constraint, "id").unwrap_or_default().into(),
                counts_instances: true,
                alternatives: instances.map(|&resource| Change { resource, ..first }).collect(),
                needed,
                then: thens.clone(),
                strength: options.strength,
            });
        }
        for &then in &thens {
            if needed == 0 {
                orders.add_forward(config, first, then, options);
            }
            let strength = if needed == 0 { options.strength } else { Strength::Optional };
            orders.add_inverse(config, first, then, OrderOptions { strength, ..options });
        }
    }
    Ok(())
}

fn read_set(
    doc: &Document,
    config: &Config,
    constraint: Element,
    listed: references::Set,
) -> Result<Set, String> {
    let set = listed.element;
    let verb = verb(doc, set, "action", Verb::Start)?;
    let members = listed.members.into_iter().map(|resource| Change { resource, verb }).collect();
    Ok(Set {
        id: doc.attr(set, "id").unwrap_or_default().into(),
        members,
        sequential: flag(doc, set, "sequential").unwrap_or(true),
        require_all: flag(doc, set, "require-all").unwrap_or(true),
        options: options(doc, config, constraint, Some(set)),
    })
}

fn read_sets(
    input: &Input,
    cluster: &Cluster,
    constraint: Element,
    orders: &mut Orders,
) -> Result<(), String> {
    let (doc, config) = (input.doc, &cluster.config);
    let sets = references::sets(input, cluster, constraint)?
        .into_iter()
        .map(|set| read_set(doc, config, constraint, set));
    let sets = sets.collect::<Result<Vec<Set>, String>>()?;
    for set in &sets {
        for (at, &first) in set.members.iter().enumerate() {
            let followers = if set.options.serialize { usize::MAX } else { set.sequential.into() };
            for &then in set.members[at + 1..].iter().take(followers) {
                orders.add_forward(config, first, then, set.options);
                orders.add_inverse(config, first, then, set.options);
            }
        }
    }
    let options = options(doc, config, constraint, None);
    for (earlier, later) in sets.iter().zip(sets.iter().skip(1)) {
        if !earlier.require_all {
            orders.barriers.push(Barrier {
                id: earlier.id.clone(),
                counts_instances: false,
                alternatives: earlier.members.clone(),
                needed: 1,
                then: later.members.clone(),
                strength: options.strength,
            });
        }
        let ends = earlier.members.iter().rev().take(if earlier.sequential { 1 } else { usize::MAX });
        for &first in ends {
            for &then in later.members.iter().take(if later.sequential { 1 } else { usize::MAX }) {
                if earlier.require_all {
                    orders.add_forward(config, first, then, options);
                }
                let strength = if earlier.require_all { options.strength } else { Strength::Optional };
                orders.add_inverse(config, first, then, OrderOptions { strength, ..options });
            }
        }
    }
    Ok(())
}

impl Orders {
    fn add_forward(&mut self, config: &Config, first: Change, then: Change, options: OrderOptions) {
        let interleaved = is_interleaved(config, first, then);
        self.pairs.push(Order {
            first,
            then,
            strength: options.strength,
            interleaved,
            source: options.source,
        });
    }

    /// For a symmetrical constraint, adds the opposite actions in the opposite sequence.
    fn add_inverse(&mut self, config: &Config, first: Change, then: Change, options: OrderOptions) {
        let inverse = |change: Change| Change { verb: change.verb.inverse(), ..change };
        if options.symmetrical {
            self.pairs.push(Order {
                first: inverse(then),
                then: inverse(first),
                strength: if options.strength == Strength::Optional {
                    Strength::Optional
                } else {
                    Strength::Inverse
                },
                interleaved: is_interleaved(config, first, then),
                source: options.source,
            });
        }
    }
}

/// The dependent side decides (Pacemaker Explained, "Clone Options": `interleave`).
fn is_interleaved(config: &Config, first: Change, then: Change) -> bool {
    let (first, then) = (&config[first.resource], &config[then.resource]);
    let asks = match then.as_clone() {
        Some(clone) => clone.interleave,
        None => then.as_bundle().is_some() && then.meta("interleave").is_some_and(boolean::is_true),
    };
    asks && (first.as_clone().is_some() || first.as_bundle().is_some())
}

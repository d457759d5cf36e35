//! `rhapsody lab list`: shows the labs and their nodes.

use crate::lab::Lab;
use crate::paths::Dir;
use crate::power;
use crate::state::{NodeState, State};

/// Prints all labs of this user, or the one named `only`.
pub fn run(only: Option<&str>) {
    let mut names = Lab::list();
    names.retain(|name| only.is_none_or(|only| only == name));
    if names.is_empty() {
        println!("no labs; make one with: rhapsody lab up");
    }
    for name in names {
        match State::load(&Dir::for_lab(&name)) {
            Ok(state) => print_lab(&name, &state),
            Err(_) => println!("{name}: its state is damaged; end it with: rhapsody lab down --name {name}"),
        }
    }
}

fn print_lab(name: &str, state: &State) {
    if state.supervisor.is_some_and(|supervisor| supervisor.is_alive()) {
        println!("{name}");
    } else {
        println!("{name} (supervisor dead: nodes cannot be fenced)");
    }
    for (node_name, node) in &state.nodes {
        println!(
            "  {node_name}  {}  {}",
            node.address,
            describe_node(node, power::is_on(state, node_name).unwrap_or(false))
        );
    }
    if !state.cuts.is_empty() {
        let cuts: Vec<String> = state.cuts.iter().map(|(from, to)| format!("{from}->{to}")).collect();
        println!("  cut: {}", cuts.join(" "));
    }
}

/// The node's power state and faults, such as `on, link down`.
fn describe_node(node: &NodeState, is_on: bool) -> String {
    let mut conditions = vec![if is_on { "on" } else { "off" }];
    conditions.extend(node.watchdog_expired.then_some("watchdog expired"));
    conditions.extend(node.paused.then_some("paused"));
    conditions.extend((!node.link).then_some("link down"));
    conditions.join(", ")
}

//! Warns of a node that was added and has never joined. The CIB lacks it, so the status would not show its vote.

use crate::app::App;
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_reports::conditions::{Advice, Condition, Kind};

pub fn warnings(app: &App, cib: &Cib) -> Vec<Condition> {
    let text = crate::local::corosync::text(&app.paths).ok().flatten();
    text.and_then(|text| Conf::parse(&text).ok()).map(|conf| compare(&conf, cib)).unwrap_or_default()
}

fn compare(conf: &Conf, cib: &Cib) -> Vec<Condition> {
    let listed: Vec<_> =
        cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node")).collect();
    let has =
        |attribute: &str, value: &str| listed.iter().any(|node| cib.attr(*node, attribute) == Some(value));
    let mut absent = conf.settings().nodes;
    // A new cluster lists no node at first. Pacemaker may know a node under another name.
    absent.retain(|node| !listed.is_empty() && !has("uname", &node.name) && !has("id", &node.id.to_string()));
    let warning = |name: &str| {
        let name = rhapsody_text::printable::line(name);
        let join =
            Advice::after("; open the links' ports and run", format!("rhapsody cluster enable {name}"))
                .and(" and", format!("rhapsody cluster start {name}"))
                .and(", or run", format!("rhapsody cluster node remove {name} --skip-offline"));
        let text = format!("Node {name} was added and its vote is expected, but it has not joined");
        Kind::NotJoined.says(text).on(name).sequel(join)
    };
    absent.iter().map(|node| warning(&node.name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_that_the_cib_lacks_by_name_and_id_is_named() {
        let node = |id| format!("node {{\nname: n{id}\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
        let conf = Conf::parse(&format!("nodelist {{\n{}}}\n", [1, 2, 3].map(node).concat())).unwrap();
        let warnings = |nodes: &str| {
            let text = format!("<cib><configuration><nodes>{nodes}</nodes></configuration></cib>");
            compare(&conf, &Cib::parse(&text).unwrap())
        };
        assert!(warnings("").is_empty());
        let found = warnings("<node id='7' uname='n1'/><node id='2' uname='other'/>");
        assert!(found.len() == 1 && found[0].text.starts_with("Node n3 was added"));
    }
}

//! Warns of an upgrade that has replaced no core. The cores then agree with each other, so nothing else would show it.

use crate::app::App;
use rhapsody_cib::Cib;
use rhapsody_reports::conditions::{Advice, Condition, Kind};

pub fn warning(app: &App, cib: &Cib) -> Option<Condition> {
    compare(cib, &crate::local::cluster_files::own_name(app), env!("CARGO_PKG_VERSION"))
}

fn compare(cib: &Cib, here: &str, installed: &str) -> Option<Condition> {
    let versions = rhapsody_status::node_versions(cib);
    let running = *versions.get(here)?;
    // Cores that differ have a warning of their own.
    if running == installed || versions.values().any(|other| *other != running) {
        return None;
    }
    let text = format!("{here} has version {installed} installed, but the cluster still runs {running}");
    let replace = Advice::after(
        "; on each upgraded node in turn, run",
        "rhapsody-core detach && systemctl start rhapsody-core",
    );
    Some(Kind::VersionsDiffer.says(text).on(here).sequel(replace))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_warns_while_all_cores_have_another_version_than_pcsd() {
        let warning = |versions: [&str; 2]| {
            let state = |(node, version): (&str, &str)| {
                format!(
                    "<node_state uname='{node}' crmd='online'><transient_attributes><instance_attributes>\
                     <nvpair name='#program' value='{version}-rhapsody'/></instance_attributes>\
                     </transient_attributes></node_state>"
                )
            };
            let states: String = ["n1", "n2"].into_iter().zip(versions).map(state).collect();
            let cib = Cib::parse(&format!("<cib><configuration/><status>{states}</status></cib>")).unwrap();
            compare(&cib, "n1", "0.8.0").map(|condition| condition.text)
        };
        let found = warning(["0.7.0", "0.7.0"]).unwrap();
        assert!(found.starts_with("n1 has version 0.8.0 installed, but the cluster still runs 0.7.0"));
        assert_eq!([warning(["0.8.0", "0.8.0"]), warning(["0.7.0", "0.8.0"])], [None, None]);
    }
}

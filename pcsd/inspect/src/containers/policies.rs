//! Reads the restart policies of Compose files, and of the files of `podman kube play`.

use crate::settings;
use std::collections::BTreeMap;

/// The kinds of Kubernetes objects whose containers restart unless their file says otherwise.
const LASTING_KINDS: [&str; 3] = ["Pod", "Deployment", "DaemonSet"];

pub(super) fn restarts(policy: &str) -> bool {
    ["always", "unless-stopped", "any"].contains(&policy) || policy.starts_with("on-failure")
}

/// The indentation, the name and the value of each line with a key.
fn entries(text: &str) -> impl Iterator<Item = (usize, String, String)> {
    text.lines().filter_map(|raw| {
        let line = settings::lines(raw).next()?.replace(['"', '\''], "");
        let (name, value) = line.split_once(':')?;
        Some((raw.len() - raw.trim_start().len(), name.to_owned(), value.trim().to_owned()))
    })
}

/// The policies of the files of one Compose project. A later file replaces a service's value.
#[derive(Default)]
pub(super) struct Compose {
    /// The values of `restart` and of the `condition` in `deploy`, for each service.
    services: BTreeMap<String, BTreeMap<String, String>>,
    /// A policy outside the services, which they can take by an anchor.
    shared: Option<String>,
}

impl Compose {
    pub(super) fn add_file(&mut self, text: &str) {
        let (mut is_in_services, mut service_indent, mut service) = (false, None, None);
        for (indent, name, value) in entries(text) {
            let is_policy = ["restart", "condition"].contains(&name.as_str())
                && (restarts(&value)
                    || ["no", "none"].contains(&value.as_str())
                    || value.starts_with("!reset"));
            if indent == 0 {
                (is_in_services, service) = (name == "services", None);
            } else if is_in_services && indent == *service_indent.get_or_insert(indent) {
                self.services.entry(name.clone()).or_default();
                service = Some(name);
            } else if is_policy && let Some(service) = &service {
                self.services.entry(service.clone()).or_default().insert(name, value);
            } else if is_policy && restarts(&value) {
                self.shared = Some(value);
            }
        }
    }

    /// A policy that restarts a container. One that also does so after a clean exit is preferred.
    pub(super) fn policy(&self) -> Option<String> {
        let is_shared = self.services.is_empty() || self.services.values().any(BTreeMap::is_empty);
        let all =
            self.services.values().flat_map(BTreeMap::values).chain(self.shared.iter().filter(|_| is_shared));
        all.filter(|policy| restarts(policy)).min_by_key(|policy| policy.starts_with("on-failure")).cloned()
    }
}

/// The policy that restarts a pod of this file.
pub(super) fn of_pods(text: &str) -> Option<String> {
    let of_document = |document: &str| {
        let entries = Vec::from_iter(entries(document));
        let is_lasting = entries
            .iter()
            .any(|(at, name, kind)| (*at, &**name) == (0, "kind") && LASTING_KINDS.contains(&&**kind));
        match entries.iter().find(|(_, name, _)| name == "restartPolicy").map(|(.., policy)| policy.as_str())
        {
            Some("Never") => None,
            Some("OnFailure") => Some("on-failure"),
            _ => is_lasting.then_some("always"),
        }
    };
    text.split("\n---").filter_map(of_document).min().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_compose_file_replaces_the_policy_of_its_own_service() {
        let vendor =
            "services:\n  web:\n    # restart: no\n    restart: 'always' # why\n  db:\n    image: db\n";
        let anchored = "x-all: &all\n  restart: always\nservices:\n  web:\n    <<: *all\n";
        let no = |service: &str| format!("services:\n    {service}:\n        restart: \"no\"\n");
        let waits = "services:\n  web:\n    depends_on:\n      db:\n        restart: true\n";
        for (first, second, expected) in [
            (vendor, "", Some("always")),
            (vendor, &no("web"), None),
            (vendor, &no("db"), Some("always")),
            (vendor, waits, Some("always")),
            (anchored, "", Some("always")),
            (anchored, &no("web"), None),
        ] {
            let mut project = Compose::default();
            [first, second].iter().for_each(|text| project.add_file(text));
            assert_eq!(project.policy().as_deref(), expected, "{first}{second}");
        }
    }

    #[test]
    fn a_pod_restarts_unless_its_file_says_otherwise() {
        let never = "kind: Pod\nspec:\n  restartPolicy: Never\n";
        for (text, expected) in [
            ("kind: Pod\n", Some("always")),
            (never, None),
            (&format!("{never}---\nkind: ConfigMap\n"), None),
            (&format!("{never}---\nkind: Deployment\n"), Some("always")),
            ("kind: Pod\nspec:\n  restartPolicy: OnFailure\n", Some("on-failure")),
        ] {
            assert_eq!(of_pods(text).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn any_text_gives_only_a_policy_that_restarts() {
        let pieces = ["services:", "\n", " ", "restart:", "always", "no", "kind: Pod", "---", "é", "\u{a0}"];
        for text in crate::random_texts(&pieces) {
            let mut project = Compose::default();
            project.add_file(&text);
            assert!(project.policy().into_iter().chain(of_pods(&text)).all(|it| restarts(&it)), "{text}");
        }
    }
}

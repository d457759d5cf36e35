//! Finds the secrets that have to follow a renamed resource. Their files are named after the resource.

use crate::target::file::now;
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_requests::secrets::SecretName;
use rhapsody_status::Status;
use std::collections::BTreeMap;

/// Returns the old and the new name of each secret whose resource was renamed between `before` and `after`.
///
/// Secrets are matched by the id of their `<nvpair>`, which a rename does not change.
pub fn renamed(before: &Cib, after: &Cib) -> Vec<(SecretName, SecretName)> {
    let mut old_names = secrets_by_nvpair_id(before);
    secrets_by_nvpair_id(after)
        .into_iter()
        .filter_map(|(id, new)| Some((old_names.remove(id)?, new)))
        .filter(|(old, new)| old.parameter == new.parameter && tree::find(after, &old.resource).is_none())
        .collect()
}

/// Returns whether the secret's resource is active. A resource that still runs under its old name needs its secrets to
/// stop.
pub fn is_in_use(cib: &Cib, name: &SecretName) -> bool {
    let status = Status::new(cib, now());
    status
        .resources
        .iter()
        .flat_map(|entry| entry.primitives())
        .any(|primitive| primitive.id == name.resource && primitive.active)
}

/// Finds the parameters whose value is the placeholder of a secret.
fn secrets_by_nvpair_id(cib: &Cib) -> BTreeMap<&str, SecretName> {
    let mut secrets = BTreeMap::new();
    for primitive in tree::primitives(cib) {
        let nvpairs = cib.children_named(primitive, "instance_attributes").flat_map(|set| cib.children(set));
        for nvpair in nvpairs.filter(|nvpair| cib.attr(*nvpair, "value") == Some(PLACEHOLDER)) {
            if let (Some(id), Some(parameter)) = (cib.attr(nvpair, "id"), cib.attr(nvpair, "name")) {
                let resource = tree::id(cib, primitive);
                secrets.insert(id, SecretName { resource, parameter: parameter.to_owned() });
            }
        }
    }
    secrets
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A CIB with one resource, which has the secret `key` and the ordinary parameter `port`.
    fn cib(resource: &str) -> Cib {
        let xml = format!(
            "<cib><configuration><resources><primitive id='{resource}'><instance_attributes id='a'>\
             <nvpair id='a1' name='key' value='lrm://'/><nvpair id='a2' name='port' value='1'/>\
             </instance_attributes></primitive></resources></configuration></cib>"
        );
        Cib::parse(&xml).unwrap()
    }

    #[test]
    fn only_the_secret_of_a_renamed_resource_moves() {
        let name = |resource: &str| SecretName { resource: resource.into(), parameter: "key".into() };
        assert!(renamed(&cib("db"), &cib("store")) == [(name("db"), name("store"))]);
        assert!(renamed(&cib("db"), &cib("db")).is_empty());
    }
}

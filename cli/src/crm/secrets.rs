//! Finds the secrets that have to follow a renamed resource. Their files are named after the resource.

use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_rest::secrets::SecretName;
use std::collections::BTreeMap;

/// Returns the old and the new name of each such secret. They are matched by the parameter's id, which a rename does
/// not change.
pub fn renamed(before: &Cib, after: &Cib) -> Vec<(SecretName, SecretName)> {
    let mut old = by_id(before);
    let moved = by_id(after).into_iter().filter_map(|(id, new)| Some((old.remove(id)?, new)));
    moved
        .filter(|(old, new)| old.parameter == new.parameter && tree::find(after, &old.resource).is_none())
        .collect()
}

/// Returns whether the resource is active. One that still runs under its old name needs its secrets for the stop.
pub fn is_in_use(cib: &Cib, name: &SecretName) -> bool {
    let status = rhapsody_status::Status::new(cib, rhapsody_host::unix_seconds() as i64);
    status
        .resources
        .iter()
        .flat_map(|entry| entry.primitives())
        .any(|primitive| primitive.id == name.resource && primitive.active)
}

fn by_id(cib: &Cib) -> BTreeMap<&str, SecretName> {
    let mut secrets = BTreeMap::new();
    for primitive in tree::primitives(cib) {
        let pairs = cib.children_named(primitive, "instance_attributes").flat_map(|set| cib.children(set));
        for pair in pairs.filter(|pair| cib.attr(*pair, "value") == Some(PLACEHOLDER)) {
            let name =
                |name: &str| SecretName { resource: tree::id(cib, primitive), parameter: name.to_owned() };
            secrets.extend(cib.attr(pair, "id").zip(cib.attr(pair, "name").map(name)));
        }
    }
    secrets
}

#[cfg(test)]
mod tests {
    use super::*;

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

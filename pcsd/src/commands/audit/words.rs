//! Writes a request as a command line, such as `resource disable shop`. The line follows from the command's row.
//!
//! Without [`Declaration::words`], it is the command's name and its first field, if that names a target. The other
//! fields follow unless they have their default. Readers see the log, so every kind of secret is masked.

use rhapsody_cib::secrets::{self, HIDDEN};
use rhapsody_ops::cib_diff::masked;
use rhapsody_ops::values::quoted_word;
use rhapsody_rest::Declaration;
use rhapsody_text::printable;
use serde_json::{Map, Value};

/// The fields of a request that name a target.
const TARGETS: &[&str] = &[
    "action",
    "engine",
    "force_flags",
    "host",
    "hosts",
    "id",
    "ids",
    "kind",
    "level",
    "name",
    "node",
    "nodes",
    "node_identifier",
    "node_list",
    "parameter",
    "resource",
    "resources",
    "scope",
    "type",
];
/// A field with one of these suffixes names a target too.
const TARGET_SUFFIXES: &[&str] = &["_id", "_ids", "_id_list", "_name", "_names"];
/// Flags that the CLI sets unless the user says otherwise.
const USUAL_FLAGS: &[&str] = &["put_after_adjacent", "use_default_operations"];
// These limits bound the size of a record.
const VALUE_BYTES_MAX: usize = 300;
const LINE_CHARS_MAX: usize = 2000;
const ITEMS_MAX: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Only the targets and flags, and the names of the other fields.
    Targets,
    Values,
}

pub fn of_command(command: &Declaration, params: &Value, detail: Detail) -> String {
    let defaults = (command.signature.blank)();
    let given = params.as_object().into_iter().flatten();
    // The summary of the change stands for a whole configuration.
    let mut fields: Vec<(&String, &Value)> =
        given.filter(|(_, value)| !command.replaces_cib || value.is_boolean()).collect();
    let writer = Writer { secret: command.secret, detail, parent: "", is_recipient: false };
    let mut words = Vec::new();
    for word in template(command, params, &defaults).split(' ') {
        let Some(name) = word.strip_prefix('{').and_then(|word| word.strip_suffix('}')) else {
            words.push(word.to_owned());
            continue;
        };
        let index = fields.iter().position(|(field, _)| *field == name);
        match index.map_or(&defaults[name], |index| fields.remove(index).1) {
            Value::Bool(is_on) => words.push(format!("{}{name}", if *is_on { "" } else { "un" })),
            value if is_empty(value) => {}
            value => words.push(writer.value(name, value, params)),
        }
    }
    fields.retain(|(name, value)| !is_empty(value) && **value != defaults[name.as_str()]);
    // The fingerprint of a confirmed plan is nothing that a user types.
    fields.retain(|(name, _)| *name != "plan" || !command.secret.contains(&"plan"));
    fields.retain(|(name, value)| !(USUAL_FLAGS.contains(&name.as_str()) && **value == true));
    words.extend(fields.into_iter().take(ITEMS_MAX).map(|(name, value)| match (name.as_str(), value) {
        // pcs's API has a field for each error that `--force` overrides.
        (name, Value::Bool(true)) if name.starts_with("allow_") => flag("force"),
        (_, Value::Bool(true)) => flag(name),
        ("force_flags", Value::Array(flags)) => join(flags.iter().filter_map(Value::as_str).map(flag), " "),
        _ => writer.pair(name, value, params),
    }));
    words.dedup_by(|word, previous| word == previous && word.starts_with("--"));
    let line = words.join(" ");
    let end = line.char_indices().nth(LINE_CHARS_MAX).map_or(line.len(), |(end, _)| end);
    format!("{}{}", printable::line(&line[..end]), if end < line.len() { "..." } else { "" })
}

fn template(command: &Declaration, params: &Value, defaults: &Value) -> String {
    if let Some(words) = command.words {
        let Some((full, other)) = words.split_once(" | ") else { return words.to_owned() };
        let mut fields = full.split(' ').filter_map(|word| word.strip_prefix('{')?.strip_suffix('}'));
        return if fields.any(|field| is_empty(&params[field])) { other } else { full }.to_owned();
    }
    let name = crate::commands::words(command.name());
    match defaults.as_object().and_then(|fields| fields.keys().next()) {
        Some(first) if is_target(first) && first != "force_flags" => format!("{name} {{{first}}}"),
        _ => name,
    }
}

fn is_target(field: &str) -> bool {
    TARGETS.contains(&field) || TARGET_SUFFIXES.iter().any(|suffix| field.ends_with(suffix))
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}

fn flag(name: &str) -> String {
    format!("--{}", quoted_word(&name.to_lowercase().replace('_', "-")))
}

fn join(words: impl Iterator<Item = String>, separator: &str) -> String {
    let mut words: Vec<String> = words.take(ITEMS_MAX + 1).collect();
    if let Some(excess) = words.get_mut(ITEMS_MAX) {
        *excess = "...".to_owned();
    }
    words.join(separator)
}

#[derive(Clone, Copy)]
struct Writer<'a> {
    /// The secret fields of the command's row.
    secret: &'a [&'a str],
    detail: Detail,
    /// The field that contains the current one; empty at the top.
    parent: &'a str,
    /// The current field is within an alert's recipient, whose address may be a key.
    is_recipient: bool,
}

impl Writer<'_> {
    /// `name=value`, or `name(...)` for a structure. `owner` is the object that has the field.
    fn pair(&self, name: &str, value: &Value, owner: &Value) -> String {
        let (label, text) = (quoted_word(name), self.value(name, value, owner));
        match value {
            Value::Object(_) => format!("{label}({text})"),
            Value::Array(items) if items.len() > 1 || items.iter().any(Value::is_object) => {
                format!("{label}({text})")
            }
            _ => format!("{label}={text}"),
        }
    }

    fn value(&self, name: &str, value: &Value, owner: &Value) -> String {
        let is_recipient = self.is_recipient || name.contains("recipient");
        match value {
            _ if self.secret.contains(&name) => HIDDEN.to_owned(),
            Value::Null => String::new(),
            Value::Object(fields) => Writer { parent: name, is_recipient, ..*self }.pairs(fields, value),
            Value::Array(items) => {
                let separator = if items.iter().any(Value::is_object) { ", " } else { " " };
                join(items.iter().map(|item| self.value(name, item, owner)), separator)
            }
            Value::String(text) => Writer { is_recipient, ..*self }.text(name, text, owner),
            scalar => self.text(name, &scalar.to_string(), owner),
        }
    }

    fn pairs(&self, fields: &Map<String, Value>, owner: &Value) -> String {
        join(fields.iter().map(|(name, value)| self.pair(name, value, owner)), " ")
    }

    fn text(&self, name: &str, text: &str, owner: &Value) -> String {
        if self.is_secret(name, text, owner) {
            return if text.is_empty() { String::new() } else { HIDDEN.to_owned() };
        }
        let is_target = is_target(name) && (self.parent.is_empty() || is_target(self.parent));
        if self.detail == Detail::Targets && !is_target {
            return "...".to_owned();
        }
        // The secrets in a document cannot be recognised.
        if text.len() > VALUE_BYTES_MAX || text.contains('\n') || text.trim_start().starts_with(['<', '{']) {
            return format!("({} bytes)", text.len());
        }
        quoted_word(&masked(if self.is_recipient { "" } else { "value" }, text))
    }

    fn is_secret(&self, name: &str, text: &str, owner: &Value) -> bool {
        // Corosync's `token` is a timeout.
        if self.parent == "totem_options" && text.parse::<u32>().is_ok() {
            return false;
        }
        // An option may be an object that has its name beside its value.
        let is_named_secret = |field: &str| owner[field].as_str().is_some_and(secrets::is_secret);
        let is_value = matches!(name, "value" | "spec");
        secrets::is_secret(name)
            || name == "key"
            || (is_value && (is_named_secret("name") || is_named_secret("id")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn line(command: &str, params: &Value, detail: Detail) -> String {
        of_command(rhapsody_rest::declaration(command).unwrap(), params, detail)
    }

    fn declarations() -> impl Iterator<Item = &'static Declaration> {
        let operations = rhapsody_ops::signatures().chain(rhapsody_ops::conf::signatures());
        let signatures = operations.chain(rhapsody_rest::COMMANDS.iter().map(|row| row.signature));
        signatures.filter_map(|signature| rhapsody_rest::declaration(signature.name))
    }

    #[test]
    fn a_request_reads_like_its_command_line() {
        for (command, params, expected) in [
            ("resource.disable", json!({"resource_or_tag_ids": ["shop", "db"]}), "resource disable shop db"),
            (
                "rhapsody.permissions.set",
                json!({"type": "user", "name": "joe", "allow": []}),
                "permission remove user joe",
            ),
            (
                "rhapsody.resource.ungroup",
                json!({"group_id": "shop", "resource_ids": ["db"]}),
                "resource group remove shop db",
            ),
            ("rhapsody.cluster.stop", json!({"all": true, "nodes": [], "wait": false}), "cluster stop --all"),
            (
                "rhapsody.cluster.stop",
                json!({"nodes": ["n3"], "force_flags": ["FORCE"]}),
                "cluster stop n3 --force",
            ),
            (
                "resource.move_autoclean",
                json!({"resource_id": "shop", "node": "n2"}),
                "resource move shop n2",
            ),
            (
                "node.standby_unstandby_list",
                json!({"node_names": ["n1"], "standby": true}),
                "node standby n1",
            ),
            (
                "node.standby_unstandby_list",
                json!({"node_names": ["n1"], "standby": false}),
                "node unstandby n1",
            ),
            (
                "cluster_property.set_properties",
                json!({"cluster_properties": {"a": "1", "b": ""}}),
                "property set a=1 b=",
            ),
            (
                "rhapsody.cluster.config_update",
                json!({"totem_options": {"token": "3000"}}),
                "cluster config update totem_options(token=3000)",
            ),
            (
                "rhapsody.node.drain",
                json!({"node": "n1", "reason": "new disks"}),
                "node drain n1 reason=\"new disks\"",
            ),
            (
                "resource.create",
                json!({"allow_absent_agent": true, "allow_invalid_operation": true, "use_default_operations": true}),
                "resource create --force",
            ),
            (
                "resource.create",
                json!({"resource_id": "vip", "resource_agent_name": "IPaddr2", "instance_attributes": {"ip": "192.0.2.1"}}),
                "resource create vip IPaddr2 ip=192.0.2.1",
            ),
        ] {
            assert_eq!(line(command, &params, Detail::Values), expected);
        }
    }

    #[test]
    fn no_kind_of_secret_is_shown() {
        for (command, params) in [
            ("stonith.create", json!({"instance_attributes": {"passwd": "tiger"}})),
            (
                "resource.create",
                json!({"instance_attributes": {"dsn": "pg://joe:tiger@db", "o": "a=b password=tiger"}}),
            ),
            (
                "rhapsody.object.put",
                json!({"kind": "resource", "spec": {"parameters": {"api_key": ["tiger"]}}}),
            ),
            ("rhapsody.object.put", json!({"kind": "property", "id": "db_password", "spec": "tiger"})),
            ("rhapsody.object.put", json!({"spec": {"nvpairs": [{"name": "password", "value": "tiger"}]}})),
            ("alert.add_recipient", json!({"recipient_value": "https://chat.example/hooks/tiger"})),
            ("rhapsody.item.put", json!({"spec": {"recipients": [{"value": "https://chat.example/tiger"}]}})),
            ("rhapsody.cluster.cib_push", json!({"cib": "<nvpair name='password' value='tiger'/>"})),
            ("cluster.set_corosync_conf", json!({"file_content": "totem {\nkey: tiger\n}"})),
            ("rhapsody.secret.set", json!({"resource": "db", "parameter": "magic", "value": "tiger"})),
        ] {
            for detail in [Detail::Targets, Detail::Values] {
                let line = line(command, &params, detail);
                assert!(!line.contains("tiger"), "{line}");
            }
        }
    }

    #[test]
    fn every_row_hides_its_secret_fields_and_names_only_fields_that_it_has() {
        for command in declarations() {
            for field in command.secret {
                let params = json!({*field: "tiger", "inner": [{*field: {"name": "tiger"}}]});
                assert!(
                    !of_command(command, &params, Detail::Values).contains("tiger"),
                    "{}",
                    command.name()
                );
            }
            let defaults = (command.signature.blank)();
            for word in command.words.unwrap_or_default().split(' ').filter(|word| word.starts_with('{')) {
                assert!(defaults.get(word.trim_matches(['{', '}'])).is_some(), "{}: {word}", command.name());
            }
        }
    }

    #[test]
    fn a_request_that_was_not_accepted_shows_only_its_targets() {
        let params =
            json!({"stonith_id": "board", "instance_attributes": {"pasword": "tiger", "name": "tiger"}});
        assert_eq!(
            line("stonith.create", &params, Detail::Targets),
            "stonith create board pasword=... name=..."
        );
    }

    #[test]
    fn a_request_cannot_forge_another_line_or_fill_the_log() {
        let params = json!({"name": "a\rroot: b", "x\ny": 1, "ids": vec!["é".repeat(100); 5000]});
        let line = line("rhapsody.token.revoke", &params, Detail::Values);
        assert!(!line.contains(['\n', '\r']) && line.chars().count() < 2 * LINE_CHARS_MAX, "{line}");
    }
}

//! Checks options against an agent's metadata and returns reports.
//!
//! With `force`, the errors that pcs lets users override become warnings.

use crate::metadata::{Metadata, Parameter};
use rhapsody_api::{Report, messages};

/// The context of a check. `kind` names the options in messages: `resource`, `stonith` or `cluster property`.
#[derive(Debug, Clone, Copy)]
pub struct Subject<'a> {
    pub kind: &'a str,
    /// Turns the errors that a user may override into warnings.
    pub force: bool,
}

/// Reports the `invalid` options, if there are any, and lists the allowed ones.
pub fn invalid_options(subject: Subject<'_>, invalid: &[String], allowed: &[String]) -> Option<Report> {
    if invalid.is_empty() {
        return None;
    }
    Some(Report::unless_forced(subject.force, messages::invalid_options(subject.kind, invalid, allowed)))
}

/// Checks the `given` options of a new resource. `extra` lists the parameters that are allowed besides the agent's own.
pub fn new_options(
    subject: Subject<'_>,
    metadata: &Metadata,
    extra: &[Parameter],
    given: &[(String, String)],
) -> Vec<Report> {
    let mut reports = known_only(subject, metadata, extra, given);
    reports.extend(required(subject, metadata, |name| {
        given.iter().any(|(known, value)| known == name && !value.is_empty())
    }));
    reports.extend(deprecated(subject, metadata, given));
    reports
}

/// Reports the given options that are neither in the metadata nor in `extra`.
pub fn known_only(
    subject: Subject<'_>,
    metadata: &Metadata,
    extra: &[Parameter],
    given: &[(String, String)],
) -> Vec<Report> {
    let known = || metadata.parameters.iter().chain(extra);
    let invalid: Vec<String> = given
        .iter()
        .filter(|(name, _)| !known().any(|parameter| parameter.name == *name))
        .map(|(name, _)| name.clone())
        .collect();
    // Deprecated names are suggested only for fence devices.
    let allowed: Vec<String> = known()
        .filter(|parameter| subject.kind == "stonith" || !parameter.deprecated)
        .map(|parameter| parameter.name.clone())
        .collect();
    invalid_options(subject, &invalid, &allowed).into_iter().collect()
}

/// Reports the given options that are deprecated, with their replacements.
pub fn deprecated(subject: Subject<'_>, metadata: &Metadata, given: &[(String, String)]) -> Vec<Report> {
    let stonith = subject.kind == "stonith";
    // The cluster chooses a fence device's action, so `action` must not be set or recommended as a replacement.
    let about_action = |old: &Parameter| {
        stonith && (old.name == "action" || old.deprecated_by.iter().any(|new| new == "action"))
    };
    let mut reports: Vec<Report> = given
        .iter()
        .filter_map(|(name, _)| metadata.parameter(name))
        .filter(|parameter| parameter.deprecated && !about_action(parameter))
        .map(|old| messages::deprecated_option(subject.kind, &old.name, &old.deprecated_by))
        .map(Report::warning)
        .collect();
    if stonith && given.iter().any(|(name, value)| name == "action" && !value.is_empty()) {
        reports.push(Report::unless_forced(subject.force, messages::stonith_deprecated_action()));
    }
    reports
}

/// Reports missing required options. `is_given` tells whether the user has set an option. A deprecated name satisfies
/// the requirement for its replacement.
pub fn required(subject: Subject<'_>, metadata: &Metadata, is_given: impl Fn(&str) -> bool) -> Vec<Report> {
    let mut missing: Vec<String> = Vec::new();
    let mut reports: Vec<Report> = Vec::new();
    for parameter in
        metadata.parameters.iter().filter(|parameter| parameter.required && !parameter.deprecated)
    {
        let former_names: Vec<&str> = metadata
            .parameters
            .iter()
            .filter(|old| old.deprecated_by.contains(&parameter.name))
            .map(|old| old.name.as_str())
            .collect();
        if is_given(&parameter.name) || former_names.iter().any(|name| is_given(name)) {
            continue;
        }
        if former_names.is_empty() {
            missing.push(parameter.name.clone());
            continue;
        }
        let message = messages::required_option_of_alternatives_is_missing(
            subject.kind,
            &parameter.name,
            &former_names,
        );
        reports.push(Report::unless_forced(subject.force, message));
    }
    // A required option that is deprecated but has no replacement must still be given under its own name.
    let unreplaced = metadata.parameters.iter().filter(|parameter| {
        parameter.required
            && parameter.deprecated
            && parameter.deprecated_by.is_empty()
            && !is_given(&parameter.name)
    });
    missing.extend(unreplaced.map(|parameter| parameter.name.clone()));
    if missing.is_empty() {
        return reports;
    }
    let message = messages::required_options_are_missing(subject.kind, &missing);
    reports.insert(0, Report::unless_forced(subject.force, message));
    reports
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_missing_options_are_named() {
        let metadata = Metadata {
            name: "x".to_owned(),
            shortdesc: None,
            longdesc: None,
            parameters: vec![
                Parameter { name: "ip".to_owned(), required: true, ..Parameter::default() },
                Parameter {
                    name: "ipaddr".to_owned(),
                    deprecated: true,
                    deprecated_by: vec!["ip".to_owned()],
                    ..Parameter::default()
                },
            ],
            actions: Vec::new(),
            ocf_1_1: true,
        };
        let subject = Subject { kind: "resource", force: false };
        let texts = |given: &[(&str, &str)]| -> Vec<String> {
            let given: Vec<(String, String)> =
                given.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
            new_options(subject, &metadata, &[], &given)
                .into_iter()
                .map(|report| report.message.message)
                .collect()
        };
        assert_eq!(
            texts(&[("x", "1")]),
            [
                "invalid resource option 'x', allowed option is 'ip'",
                "resource option 'ip' or 'ipaddr' (deprecated) has to be specified"
            ]
        );
        assert_eq!(texts(&[("ip", "1")]), Vec::<String>::new());
        assert_eq!(texts(&[("ipaddr", "1")]).len(), 1);
    }
}

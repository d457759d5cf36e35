//! Checks options against an agent's metadata and returns reports.
//!
//! With `force`, the errors that pcs lets users override become warnings.

use crate::metadata::{Metadata, Parameter};
use rhapsody_reports::{Report, messages};

/// The context of a check.
#[derive(Debug, Clone, Copy)]
pub struct Subject<'a> {
    /// The type of the options, as messages name it: `resource`, `stonith` or `cluster property`.
    pub kind: &'a str,
    /// Turns the errors that a user may override into warnings.
    pub force: bool,
}

impl Subject<'_> {
    fn is_fence_device(&self) -> bool {
        self.kind == "stonith"
    }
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
    reports.extend(required(subject, metadata, |name| has_value(given, name)));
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
    let parameters = || metadata.parameters.iter().chain(extra);
    let invalid: Vec<String> = given
        .iter()
        .filter(|(name, _)| !parameters().any(|parameter| parameter.name == *name))
        .map(|(name, _)| name.clone())
        .collect();
    // Deprecated names are suggested only for fence devices.
    let allowed: Vec<String> = parameters()
        .filter(|parameter| subject.is_fence_device() || !parameter.deprecated)
        .map(|parameter| parameter.name.clone())
        .collect();
    invalid_options(subject, &invalid, &allowed).into_iter().collect()
}

/// Reports the given options that are deprecated, with their replacements.
pub fn deprecated(subject: Subject<'_>, metadata: &Metadata, given: &[(String, String)]) -> Vec<Report> {
    // The cluster chooses a fence device's action, so `action` has a report of its own, and is never recommended.
    let mut reports: Vec<Report> = given
        .iter()
        .filter_map(|(name, _)| metadata.parameter(name))
        .filter(|parameter| parameter.deprecated && !(subject.is_fence_device() && selects_action(parameter)))
        .map(|old| messages::deprecated_option(subject.kind, &old.name, &old.deprecated_by))
        .map(Report::warning)
        .collect();
    if subject.is_fence_device() && has_value(given, "action") {
        reports.push(Report::unless_forced(subject.force, messages::stonith_deprecated_action()));
    }
    reports
}

/// Whether this is the parameter `action`, or one of its former names.
fn selects_action(parameter: &Parameter) -> bool {
    parameter.name == "action" || parameter.deprecated_by.iter().any(|replacement| replacement == "action")
}

/// Whether an option is given with a value that is not empty.
fn has_value(given: &[(String, String)], name: &str) -> bool {
    given.iter().any(|(option, value)| option == name && !value.is_empty())
}

/// Reports missing required options. `is_given` returns whether the user has set an option. A deprecated name satisfies
/// the requirement for its replacement.
///
/// The first report lists all missing options that have only one name. Each of the others gets its own report.
pub fn required(subject: Subject<'_>, metadata: &Metadata, is_given: impl Fn(&str) -> bool) -> Vec<Report> {
    let required_parameters = || metadata.parameters.iter().filter(|parameter| parameter.required);
    let mut missing: Vec<&str> = Vec::new();
    let mut reports: Vec<Report> = Vec::new();
    for parameter in required_parameters().filter(|parameter| !parameter.deprecated) {
        let name = parameter.name.as_str();
        let former_names = former_names_of(metadata, parameter);
        if is_given(name) || former_names.iter().copied().any(&is_given) {
            continue;
        }
        if former_names.is_empty() {
            missing.push(name);
        } else {
            let message =
                messages::required_option_of_alternatives_is_missing(subject.kind, name, &former_names);
            reports.push(Report::unless_forced(subject.force, message));
        }
    }
    // A required option that is deprecated but has no replacement must still be given under its own name.
    for parameter in required_parameters() {
        if parameter.deprecated && parameter.deprecated_by.is_empty() && !is_given(&parameter.name) {
            missing.push(&parameter.name);
        }
    }
    if !missing.is_empty() {
        let message = messages::required_options_are_missing(subject.kind, &missing);
        reports.insert(0, Report::unless_forced(subject.force, message));
    }
    reports
}

/// The names of the parameters that `parameter` replaces.
fn former_names_of<'a>(metadata: &'a Metadata, parameter: &Parameter) -> Vec<&'a str> {
    let replaced = metadata.parameters.iter().filter(|old| old.deprecated_by.contains(&parameter.name));
    replaced.map(|old| old.name.as_str()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An agent whose only option is the required `ip`, which used to be `ipaddr`.
    const AGENT: &str = r#"<resource-agent name="x"><parameters>
        <parameter name="ip" required="1" obsoletes="ipaddr"/>
        <parameter name="ipaddr" deprecated="1"/>
    </parameters></resource-agent>"#;

    /// The messages for a new resource that has only this option.
    fn messages_for(option: &str) -> Vec<String> {
        let metadata = Metadata::parse_any(AGENT).unwrap();
        let subject = Subject { kind: "resource", force: false };
        let reports = new_options(subject, &metadata, &[], &[(option.to_owned(), "1".to_owned())]);
        reports.into_iter().map(|report| report.message.message).collect()
    }

    #[test]
    fn unknown_and_missing_options_are_named() {
        assert_eq!(
            messages_for("x"),
            [
                "invalid resource option 'x', allowed option is 'ip'",
                "resource option 'ip' or 'ipaddr' (deprecated) has to be specified"
            ]
        );
    }

    #[test]
    fn a_required_option_may_be_given_under_its_current_or_its_deprecated_name() {
        assert!(messages_for("ip").is_empty());
        assert_eq!(messages_for("ipaddr"), ["resource option 'ipaddr' is deprecated, use 'ip' instead"]);
    }
}

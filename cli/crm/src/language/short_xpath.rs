//! The short names that an ACL role may use for common XPaths, such as `meta:vip:target-role`.

/// Each short name, with its XPath for no, one and two colon-separated arguments. `None` means that the name does not
/// take that many. `{1}` and `{2}` are the placeholders for the first and the second argument.
const SHORT_NAMES: [(&str, [Option<&str>; 3]); 10] = [
    (
        "meta",
        [
            None,
            Some("//primitive[@id='{1}']/meta_attributes"),
            Some("//primitive[@id='{1}']/meta_attributes/nvpair[@name='{2}']"),
        ],
    ),
    (
        "params",
        [
            None,
            Some("//primitive[@id='{1}']/instance_attributes"),
            Some("//primitive[@id='{1}']/instance_attributes/nvpair[@name='{2}']"),
        ],
    ),
    ("utilization", [None, Some("//primitive[@id='{1}']/utilization"), None]),
    ("location", [None, Some("//rsc_location[@id='cli-prefer-{1}' and @rsc='{1}']"), None]),
    (
        "property",
        [
            Some("//crm_config/cluster_property_set"),
            Some("//crm_config/cluster_property_set/nvpair[@name='{1}']"),
            None,
        ],
    ),
    ("nodeutil", [Some("//nodes/node/utilization"), Some("//nodes/node/utilization[@uname='{1}']"), None]),
    (
        "nodeattr",
        [
            Some("//nodes/node/instance_attributes"),
            Some("//nodes/node/instance_attributes/nvpair[@name='{1}']"),
            None,
        ],
    ),
    ("node", [Some("//nodes/node"), Some("//nodes/node[@uname='{1}']"), None]),
    ("status", [Some("/cib/status"), None, None]),
    ("cib", [Some("/cib"), None, None]),
];

/// The largest number of arguments that a short name takes.
const ARGUMENTS_MAX: usize = 2;

/// Returns all short names, without arguments.
pub fn names() -> Vec<&'static str> {
    SHORT_NAMES.iter().map(|(name, _)| *name).collect()
}

/// Returns the XPath for a short name with its arguments. Returns `None` if the name is unknown, or does not take
/// that many arguments.
pub fn expand(word: &str) -> Option<String> {
    let parts: Vec<&str> = word.split(':').collect();
    let (name, arguments) = parts.split_first()?;
    let (_, templates) = SHORT_NAMES.into_iter().find(|(short_name, _)| short_name == name)?;
    let mut xpath = templates.get(arguments.len()).copied().flatten()?.to_owned();
    for (index, argument) in arguments.iter().enumerate() {
        xpath = xpath.replace(&format!("{{{}}}", index + 1), argument);
    }
    Some(xpath)
}

/// Returns the short name with arguments that expands to `xpath`, if there is one.
pub fn abbreviate(xpath: &str) -> Option<String> {
    // The arguments are the only parts of a path in single quotes. The path of `location` adds a prefix to the first.
    let quoted = xpath.split('\'').skip(1).step_by(2).take(ARGUMENTS_MAX);
    let arguments: Vec<&str> = quoted.map(|text| text.strip_prefix("cli-prefer-").unwrap_or(text)).collect();
    for (name, _) in SHORT_NAMES {
        for count in 0..=arguments.len() {
            let word = [[name].as_slice(), &arguments[..count]].concat().join(":");
            if expand(&word).as_deref() == Some(xpath) {
                return Some(word);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expanded_name_is_abbreviated_again() {
        for word in [
            "meta:d0:target-role",
            "params:d0",
            "utilization:d0",
            "location:d0",
            "property",
            "property:a",
            "node",
            "node:n1",
            "nodeattr:a1",
            "nodeutil:n1",
            "status",
            "cib",
        ] {
            let xpath = expand(word).unwrap();
            assert_eq!(abbreviate(&xpath).as_deref(), Some(word), "{xpath}");
        }
    }

    #[test]
    fn an_argument_fills_each_of_its_placeholders() {
        assert_eq!(expand("location:d0").unwrap(), "//rsc_location[@id='cli-prefer-d0' and @rsc='d0']");
    }

    #[test]
    fn a_digit_in_an_argument_is_not_a_placeholder() {
        assert_eq!(
            expand("meta:vip2:target-role").unwrap(),
            "//primitive[@id='vip2']/meta_attributes/nvpair[@name='target-role']"
        );
    }

    #[test]
    fn a_name_without_its_required_argument_is_not_expanded() {
        assert_eq!(expand("meta"), None);
    }

    #[test]
    fn other_paths_are_not_abbreviated() {
        assert_eq!(abbreviate("//nodes//attributes"), None);
    }
}

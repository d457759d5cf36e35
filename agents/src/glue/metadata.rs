//! Generates the fence agent metadata of a [`Plugin`].

use super::Plugin;
use std::fmt::Write;

const ACTIONS: [&str; 6] = ["off", "reboot", "list", "monitor", "metadata", "validate-all"];

pub struct Parameter {
    pub name: &'static str,
    pub is_required: bool,
    description: &'static str,
}

impl Parameter {
    pub const fn required(name: &'static str, description: &'static str) -> Self {
        Parameter { name, is_required: true, description }
    }

    pub const fn optional(name: &'static str, description: &'static str) -> Self {
        Parameter { name, is_required: false, description }
    }
}

/// Renders the XML. All names and texts are constants that need no escaping.
pub fn text(plugin: &Plugin) -> String {
    let (name, description) = (plugin.name, plugin.description);
    let mut text = format!(
        "<?xml version=\"1.0\" ?>\n\
         <resource-agent name=\"{name}\" shortdesc=\"{description}\">\n\
         <longdesc>{description}</longdesc>\n\
         <parameters>\n"
    );
    for Parameter { name, is_required, description } in plugin.parameters {
        let required = u8::from(*is_required);
        let _ = writeln!(
            text,
            "\t<parameter name=\"{name}\" unique=\"0\" required=\"{required}\"><content type=\"string\" />\
             <shortdesc lang=\"en\">{description}</shortdesc></parameter>"
        );
    }
    text.push_str("</parameters>\n<actions>\n");
    for action in ACTIONS {
        let _ = writeln!(text, "\t<action name=\"{action}\" />");
    }
    text.push_str("</actions>\n</resource-agent>\n");
    text
}

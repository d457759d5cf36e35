//! Generates the metadata of a plugin.

use super::Plugin;
use std::fmt::Write;

pub struct Parameter {
    pub name: &'static str,
    pub required: bool,
    pub description: &'static str,
}

/// Renders the XML. All names and texts are constants that need no escaping.
pub fn text(plugin: &Plugin) -> String {
    let (name, description) = (plugin.name, plugin.description);
    let mut text = format!(
        "<?xml version=\"1.0\" ?>\n<resource-agent name=\"{name}\" shortdesc=\"{description}\">\n<longdesc>{description}\
         </longdesc>\n<parameters>\n"
    );
    for Parameter { name, required, description } in plugin.parameters {
        let required = u8::from(*required);
        let _ = writeln!(
            text,
            "\t<parameter name=\"{name}\" unique=\"0\" required=\"{required}\"><content type=\"string\" />\
             <shortdesc lang=\"en\">{description}</shortdesc></parameter>"
        );
    }
    text.push_str("</parameters>\n<actions>\n");
    for action in ["off", "reboot", "list", "monitor", "metadata", "validate-all"] {
        let _ = writeln!(text, "\t<action name=\"{action}\" />");
    }
    text.push_str("</actions>\n</resource-agent>\n");
    text
}

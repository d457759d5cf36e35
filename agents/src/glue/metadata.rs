//! Generates the metadata of a plugin.

use super::Plugin;
use std::fmt::Write;

pub struct Parameter {
    pub name: &'static str,
    pub required: bool,
    pub about: &'static str,
}

/// Renders the XML. All names and texts are constants that need no escaping.
pub fn text(plugin: &Plugin) -> String {
    let (name, about) = (plugin.name, plugin.about);
    let mut text = format!(
        "<?xml version=\"1.0\" ?>\n<resource-agent name=\"{name}\" shortdesc=\"{about}\">\n<longdesc>{about}\
         </longdesc>\n<parameters>\n"
    );
    for Parameter { name, required, about } in plugin.parameters {
        let required = u8::from(*required);
        let _ = writeln!(
            text,
            "\t<parameter name=\"{name}\" unique=\"0\" required=\"{required}\"><content type=\"string\" />\
             <shortdesc lang=\"en\">{about}</shortdesc></parameter>"
        );
    }
    text.push_str("</parameters>\n<actions>\n");
    for action in ["off", "reboot", "list", "monitor", "metadata", "validate-all"] {
        let _ = writeln!(text, "\t<action name=\"{action}\" />");
    }
    text.push_str("</actions>\n</resource-agent>\n");
    text
}

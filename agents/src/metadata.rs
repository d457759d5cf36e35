//! Writes the OCF metadata of an agent whose parameters can all be changed without a restart.

/// The name, the type, the default and the description, which must be valid as XML.
pub type Parameter = (&'static str, &'static str, &'static str, &'static str);

pub const SHELL: Parameter =
    ("shell", "boolean", "false", "Run the command with /bin/sh. Otherwise it is only split into words.");
pub const USER: Parameter = ("user", "string", "", "The local user who runs the command, instead of root.");

/// `actions` are the elements for start, stop and monitor.
pub fn text(name: &str, summary: &str, description: &str, parameters: &[Parameter], actions: &str) -> String {
    let parameter = |(name, kind, default, text): &Parameter| {
        let summary = text.split(". ").next().unwrap_or_default().trim_end_matches('.');
        format!(
            "<parameter name=\"{name}\" reloadable=\"1\">\n<longdesc lang=\"en\">{text}</longdesc>\n\
             <shortdesc lang=\"en\">{summary}</shortdesc>\n<content type=\"{kind}\" default=\"{default}\"/>\n</parameter>\n"
        )
    };
    let parameters: String = parameters.iter().map(parameter).collect();
    format!(
        r#"<?xml version="1.0"?>
<resource-agent name="{name}" version="1.0">
<version>1.1</version>
<longdesc lang="en">{description}</longdesc>
<shortdesc lang="en">{summary}</shortdesc>
<parameters>
{parameters}</parameters>
<actions>
{actions}
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#
    )
}

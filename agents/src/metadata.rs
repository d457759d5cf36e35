//! Writes the OCF metadata of an agent whose parameters can all be changed without a restart.
//!
//! Nothing is escaped, so all names and texts must be valid as XML.

pub const SHELL: Parameter =
    Parameter::boolean("shell", "Run the command with /bin/sh. Otherwise it is only split into words.");
pub const USER: Parameter = Parameter::string("user", "The user who runs the command, instead of root.");

pub struct Metadata<'a> {
    pub name: &'a str,
    pub summary: &'a str,
    pub description: &'a str,
    pub parameters: &'a [Parameter],
    /// The `action` elements for start, stop and monitor. The other actions are the same for all agents.
    pub actions: &'a str,
}

impl Metadata<'_> {
    pub fn to_xml(&self) -> String {
        let Metadata { name, summary, description, parameters, actions } = self;
        let parameters: String = parameters.iter().map(Parameter::element).collect();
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
}

#[derive(Clone, Copy)]
pub struct Parameter {
    name: &'static str,
    content_type: &'static str,
    /// Empty if there is none.
    default: &'static str,
    /// Its first sentence is also the short description.
    description: &'static str,
}

impl Parameter {
    pub const fn string(name: &'static str, description: &'static str) -> Self {
        Parameter { name, content_type: "string", default: "", description }
    }

    pub const fn integer(name: &'static str, description: &'static str) -> Self {
        Parameter { name, content_type: "integer", default: "", description }
    }

    /// A boolean that is false by default.
    pub const fn boolean(name: &'static str, description: &'static str) -> Self {
        Parameter { name, content_type: "boolean", default: "false", description }
    }

    pub const fn with_default(self, default: &'static str) -> Self {
        Parameter { default, ..self }
    }

    fn element(&self) -> String {
        let Parameter { name, content_type, default, description } = self;
        let summary = description.split(". ").next().unwrap_or_default().trim_end_matches('.');
        format!(
            r#"<parameter name="{name}" reloadable="1">
<longdesc lang="en">{description}</longdesc>
<shortdesc lang="en">{summary}</shortdesc>
<content type="{content_type}" default="{default}"/>
</parameter>
"#
        )
    }
}

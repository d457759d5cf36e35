//! The metadata of both checks.

use super::Kind;
use super::target::DEFAULT_HOST;
use crate::metadata::{Metadata, Parameter, SHELL, USER};

const PARAMETERS: &[Parameter] = &[
    Parameter::string(
        "url",
        "An HTTP or HTTPS URL to fetch. Redirects are not followed, and no proxy is used.",
    ),
    Parameter::string("status", "The HTTP statuses that pass, separated by commas. Default: 200 to 399."),
    Parameter::string("text", "A text that the first MiB of the answer must contain."),
    Parameter::string("host_header", "The Host header, instead of the host of the URL."),
    Parameter::string(
        "server_name",
        "The name that the certificate must have. Default: the host of the URL, or that of host_header.",
    ),
    Parameter::string(
        "ca_file",
        "A PEM file with the certificate authorities, instead of the system's. It may be the service's own.",
    ),
    Parameter::boolean("insecure", "Accept any certificate."),
    Parameter::integer("port", "A TCP port that must accept a connection."),
    Parameter::string("host", "The host of the port.").with_default(DEFAULT_HOST),
    Parameter::string("command", "A command that must exit with 0."),
    SHELL,
    USER,
    Parameter::string("interface", "A network interface that must have a carrier."),
    Parameter::string(
        "timeout",
        "The seconds that one attempt may take. At most half of the operation's timeout is used.",
    )
    .with_default("5s"),
    Parameter::integer("fall", "The failures in a row after which the check has failed.").with_default("3"),
    Parameter::boolean(
        "fail_open",
        "Keep the resource running if the check fails on every node that could run it. \
         Do not set it for a check that identifies a primary.",
    ),
];
/// Only a NodeCheck has this parameter.
const RISE: Parameter =
    Parameter::integer("rise", "The passes in a row after which a failed check passes again.")
        .with_default("2");
/// Only a NodeCheck has this parameter.
const LEADER: Parameter = Parameter::boolean(
    "leader",
    "The check passes only on a leader that another program elects. It then never fails open.",
);

const ACTIONS: &str = r#"<action name="start" timeout="60s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="30s" interval="10s"/>"#;

pub fn text(kind: Kind) -> String {
    match kind {
        Kind::Service => Metadata {
            name: "ServiceCheck",
            summary: "Health check that recovers a service",
            description: "Checks a URL, a port, a command or an interface beside the service that the meta \
                          attribute 'container' names. Its start ends when the check passes. If it fails, \
                          the service is recovered. 'rhapsody resource check add' creates it.",
            parameters: PARAMETERS,
            actions: ACTIONS,
        }
        .to_xml(),
        Kind::Node => Metadata {
            name: "NodeCheck",
            summary: "Health check that steers resources between nodes",
            description: "Checks a URL, a port, a command or an interface on every node, as a clone. It sets \
                          the node attribute passes-ID to 1 or 0, for location rules. \
                          'rhapsody resource check steer' creates it.",
            parameters: &[PARAMETERS, &[RISE, LEADER]].concat(),
            actions: ACTIONS,
        }
        .to_xml(),
    }
}

//! The metadata of both checks.

use super::Kind;
use crate::metadata::{self, Parameter, SHELL, USER};

const PARAMETERS: &[Parameter] = &[
    ("url", "string", "", "An HTTP or HTTPS URL to fetch. Redirects are not followed, and no proxy is used."),
    ("status", "string", "", "The HTTP statuses that pass, separated by commas. Default: 200 to 399."),
    ("text", "string", "", "A text that the first MiB of the answer must contain."),
    ("host_header", "string", "", "The Host header, instead of the host of the URL."),
    ("ca_file", "string", "", "A PEM file with the certificate authorities, instead of the system's."),
    ("insecure", "boolean", "false", "Accept any certificate."),
    ("port", "integer", "", "A TCP port that must accept a connection."),
    ("host", "string", "127.0.0.1", "The host of the port."),
    ("command", "string", "", "A command that must exit with 0."),
    SHELL,
    USER,
    ("interface", "string", "", "A network interface that must have a carrier."),
    (
        "timeout",
        "string",
        "5s",
        "The seconds that one attempt may take. At most half of the operation's timeout is used.",
    ),
    ("fall", "integer", "3", "The failures in a row after which the check has failed."),
];
const RISE: Parameter =
    ("rise", "integer", "2", "The passes in a row after which a failed check passes again.");

const ACTIONS: &str = r#"<action name="start" timeout="60s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="30s" interval="10s"/>"#;

pub fn text(kind: Kind) -> String {
    match kind {
        Kind::Service => metadata::text(
            "ServiceCheck",
            "Health check that recovers a service",
            "Checks a URL, a port, a command or an interface beside the service that the meta attribute 'container' \
             names. Its start ends when the check passes. If it fails, the service is recovered. \
             'rhapsody resource check add' creates it.",
            PARAMETERS,
            ACTIONS,
        ),
        Kind::Node => metadata::text(
            "NodeCheck",
            "Health check that steers resources between nodes",
            "Checks a URL, a port, a command or an interface on every node, as a clone. It sets the node attribute \
             passes-ID to 1 or 0, for location rules. 'rhapsody resource check steer' creates it.",
            &[PARAMETERS, &[RISE]].concat(),
            ACTIONS,
        ),
    }
}

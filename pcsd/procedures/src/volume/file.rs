//! DRBD's file for a volume.

use super::{Member, Record, Reply};

/// The first line of each file that a creation has written.
const HEADER: &str = "# Written by 'rhapsody volume create'. Keep it the same on both nodes.\n";
const POLICY: &str = "fencing resource-and-stonith";

pub fn path_of_file(name: &str) -> String {
    format!("/etc/drbd.d/{name}.res")
}

pub fn is_file_of_creation(text: &str) -> bool {
    text.starts_with(HEADER)
}

/// The programs with which DRBD adds and removes its constraint.
pub struct Handlers {
    pub fence: &'static str,
    pub unfence: &'static str,
    /// The name of the handler that runs `unfence`.
    unfence_event: &'static str,
    /// The section that has the fencing policy.
    policy_section: &'static str,
}

impl Handlers {
    pub fn of(version: u8) -> Handlers {
        if version < 9 {
            Handlers {
                fence: "/usr/lib/drbd/crm-fence-peer.sh",
                unfence: "/usr/lib/drbd/crm-unfence-peer.sh",
                unfence_event: "after-resync-target",
                policy_section: "disk",
            }
        } else {
            Handlers {
                fence: "/usr/lib/drbd/crm-fence-peer.9.sh",
                unfence: "/usr/lib/drbd/crm-unfence-peer.9.sh",
                unfence_event: "unfence-peer",
                policy_section: "net",
            }
        }
    }

    /// The embedded engine links its tools here before it runs an agent. The kernel gives a handler only the system's
    /// directories, which may lack those tools or have Pacemaker's.
    pub const TOOLS: &'static str = "/run/rhapsody/sbin";

    /// The shell commands that fence and unfence.
    pub fn commands(&self) -> [String; 2] {
        [self.fence, self.unfence].map(|program| format!("PATH={}:$PATH {program}", Self::TOOLS))
    }

    fn lines(&self, [fence, unfence]: [String; 2]) -> [String; 2] {
        [format!("fence-peer {fence}"), format!("{} {unfence}", self.unfence_event)]
    }

    fn quoted_commands(&self) -> [String; 2] {
        self.commands().map(|command| format!("\"{command}\""))
    }

    /// The policy and the handlers, as one line for a resource of DRBD's file.
    pub fn settings(&self) -> String {
        let [fence, unfence] = self.lines(self.quoted_commands());
        format!("{} {{ {POLICY}; }} handlers {{ {fence}; {unfence}; }}", self.policy_section)
    }
}

impl Record {
    /// The options that could lose writes or prevent a failover are spelled out, because the site's section `common`
    /// may set them.
    pub fn file(&self) -> String {
        self.file_with(Handlers::of(self.version).quoted_commands(), &["auto-promote no", "quorum off"])
    }

    /// Whether this creation has written the text. Version 0.7.0 may have begun it.
    pub(super) fn has_written(&self, text: &str) -> bool {
        let Handlers { fence, unfence, .. } = Handlers::of(self.version);
        text == self.file()
            || text == self.file_with([fence, unfence].map(str::to_owned), &["auto-promote no"])
    }

    fn file_with(&self, commands: [String; 2], options_of_9: &[&str]) -> String {
        let (is_9, handlers) = (self.version >= 9, Handlers::of(self.version).lines(commands));
        let mut net = vec![
            "protocol C".to_owned(),
            "allow-two-primaries no".to_owned(),
            "cram-hmac-alg sha256".to_owned(),
            format!("shared-secret \"{}\"", self.secret),
        ];
        let events = ["after-sb-0pri", "after-sb-1pri", "after-sb-2pri", "rr-conflict"];
        net.extend(events.map(|event| format!("{event} disconnect")));
        let mut disk = vec!["on-io-error detach".to_owned()];
        disk.extend(self.rate.map(|rate| format!("c-max-rate {rate}M")));
        if is_9 { &mut net } else { &mut disk }.push(POLICY.to_owned());

        let mut text = format!("{HEADER}resource \"{}\" {{\n", self.name());
        text += &format!("    device {};\n    meta-disk internal;\n", self.device());
        if is_9 {
            text += &section("options", options_of_9);
        }
        text += &(section("net", &net) + &section("disk", &disk) + &section("handlers", &handlers));
        for (id, Member { disk, address }) in self.members.iter().enumerate() {
            let family = if address.is_ipv4() { "ipv4" } else { "ipv6" };
            let mut lines = vec![disk_line(&disk.path), format!("address {family} {address}")];
            lines.extend(is_9.then(|| format!("node-id {id}")));
            text += &section(&host_title(&disk.node), &lines);
        }
        if is_9 {
            let [source, other] = self.nodes();
            text += &section("connection-mesh", &[format!("hosts \"{source}\" \"{other}\"")]);
        }
        text + "}\n"
    }
}

fn section(title: &str, lines: &[impl std::fmt::Display]) -> String {
    let lines: String = lines.iter().map(|line| format!("        {line};\n")).collect();
    format!("    {title} {{\n{lines}    }}\n")
}

fn host_title(node: &str) -> String {
    format!("on \"{node}\"")
}

fn disk_line(path: &str) -> String {
    format!("disk \"{path}\"")
}

/// Gives a node another disk in a file that a creation has written. All else stays, with the site's edits.
pub fn with_disk(text: &str, node: &str, old: &str, new: &str) -> Reply<String> {
    let opening = |path| format!("    {} {{\n        {};\n", host_title(node), disk_line(path));
    if text.starts_with(HEADER) && text.matches(&opening(old)).count() == 1 {
        return Ok(text.replace(&opening(old), &opening(new)));
    }
    Err(format!(
        "DRBD's file is not as 'volume create' writes it; set the disk of {node} to {new} in it on both nodes, \
         and repeat the command"
    ))
}

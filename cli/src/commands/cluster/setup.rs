//! `cluster setup`: parses the arguments into one request. The operation that generates corosync.conf validates the
//! values.

use super::lifecycle::check_wait_has_start;
use crate::Done;
use crate::client::{self, Live, Remote};
use crate::commands::host::forward;
use crate::commands::{Acts, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::options::Options;
use crate::target::conf_file;
use rhapsody_ops::cluster::setup::{Node, Request};
use rhapsody_ops::conf;
use rhapsody_requests as requests;
use rhapsody_requests::cluster::Setup;

pub const OPTIONS: &[&str] = &[
    "--start",
    "--enable",
    "--engine",
    "--wait",
    "--force",
    "--skip-offline",
    "--no-cluster-uuid",
    "--no-keys-sync",
    "--corosync_conf",
    "--overwrite",
    "--name",
];

/// The options that make sense only when the nodes are contacted.
const LIVE_OPTIONS: &[&str] = &["--enable", "--no-keys-sync", "--start", "--wait"];

/// The older `--local` arrives as `--corosync_conf` with this machine's file.
pub fn acts(options: &Options, _: &[String]) -> Acts {
    match options.value("--corosync_conf").map(std::path::Path::new) {
        Some(path) if path == rhapsody_host::Paths::from_env().corosync_conf() => Acts::Machine,
        Some(_) => Acts::Own,
        None => Acts::Cluster,
    }
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let mut words = words.to_vec();
    // Older versions of pcs take the cluster's name as an option.
    if let Some(name) = context.options.value("--name").map(str::to_owned) {
        deprecated!(
            "'cluster setup --name {name}' is the old spelling, please use 'cluster setup {name}' \
             instead"
        );
        words.insert(0, name);
    }
    let mut request = parse_request(&words)?;
    request.engine =
        context.options.value("--engine").map(str::parse).transpose().map_err(Failure::Message)?;
    request.force_flags = context.force_flags();
    request.no_cluster_uuid = context.options.has("--no-cluster-uuid");
    if let Some(path) = context.options.value("--corosync_conf").map(str::to_owned) {
        return write_conf_only(context, &request.file(), &path);
    }
    set_up_nodes(context, request)
}

/// Has pcsd create the cluster on its nodes.
fn set_up_nodes(context: &mut Context, mut request: Setup) -> Done {
    if context.options.has("--overwrite") {
        let text = "Cannot specify '--overwrite' when '--corosync_conf' is not specified";
        return Err(Failure::message(text));
    }
    if context.options.has("--no-keys-sync") {
        return Err(Failure::message("'cluster setup --no-keys-sync' is not there yet"));
    }
    check_wait_has_start(context)?;
    request.wait = context.wait()?;
    request.start = context.options.has("--start");
    request.enable = context.options.has("--enable");
    let nodes: Vec<&str> = request.nodes.iter().map(|node| node.name.as_str()).collect();
    // The hosts of the variable may be of another cluster, which must not get control of these nodes.
    let goes_to_first_node = match &context.remote {
        Some(remote) => !remote.names_one_node(),
        None => !client::is_node() || Live::local().is_err(),
    };
    if goes_to_first_node {
        context.remote = Some(Remote::logged_in(nodes.first().ok_or_else(usage)?));
    }
    forward::for_setup(context, &nodes)?;
    let is_brief = crate::output::reports::is_for_a_person() && !context.options.has("--debug");
    if is_brief {
        eprintln!("Setting up the cluster '{}' on {}...", request.cluster_name, nodes.join(", "));
    }
    let mut response = context.run_raw(requests::CLUSTER_SETUP, &request)?;
    if is_brief {
        response.reports = super::setup_summary::shorten(response.reports);
    }
    context.handle_response(response)?;
    let new_context = client::contexts::accept(&nodes);
    let list = nodes.join(",");
    if goes_to_first_node && client::environment::default_hosts().as_ref() != Some(&list) {
        let can_choose =
            client::environment::applies() && client::selection::why_no_stored_choice().is_none();
        let line = new_context.as_ref().filter(|_| can_choose).map(client::contexts::line_to_type);
        eprintln!(
            "To work on this cluster from here: {}",
            line.unwrap_or_else(|| format!("export RHAPSODY_HOST={list}"))
        );
    }
    if is_brief {
        let hosts =
            context.remote.as_ref().map(|remote| if goes_to_first_node { &list } else { remote.list() });
        let option = hosts.map(|hosts| format!(" --host {hosts}")).unwrap_or_default();
        eprintln!(
            "Next: rhapsody{option} {}",
            if request.start { "status" } else { "cluster start --all --wait" }
        );
    }
    Ok(())
}

/// Writes only corosync.conf, without contacting any host.
fn write_conf_only(context: &mut Context, request: &Request, path: &str) -> Done {
    if LIVE_OPTIONS.iter().any(|option| context.options.has(option)) {
        let names: Vec<String> = LIVE_OPTIONS.iter().map(|option| format!("'{option}'")).collect();
        return Err(Failure::Message(format!(
            "Cannot specify any of {} when '--corosync_conf' is specified",
            names.join(", ")
        )));
    }
    if !context.options.has("--overwrite") && std::path::Path::new(path).exists() {
        // Report errors in the request before the existing file.
        conf_file::check_new(context, conf::CLUSTER_SETUP_FILE, request)?;
        return Err(Failure::Message(format!(
            "Corosync configuration file '{path}' already exists, \
             use --overwrite to overwrite existing file(s)"
        )));
    }
    conf_file::run_new(context, conf::CLUSTER_SETUP_FILE, request, path)
}

/// Builds the request from the arguments. The caller adds the fields that come from options.
fn parse_request(words: &[String]) -> Result<Setup, Failure> {
    let groups = Groups::split(words, &["transport", "totem", "quorum"]);
    groups.once(&["transport", "totem", "quorum"])?;
    let [name, nodes @ ..] = groups.head.as_slice() else { return Err(usage()) };
    if nodes.is_empty() {
        return Err(usage());
    }
    let mut request = Setup { cluster_name: name.clone(), nodes: parse_nodes(nodes)?, ..Setup::default() };
    if groups.has("transport") {
        parse_transport(&groups.flat("transport"), &mut request)?;
    }
    request.totem_options = options_after(&groups, "totem")?;
    request.quorum_options = options_after(&groups, "quorum")?;
    Ok(request)
}

/// Returns the pairs that follow `keyword`, or `None` if the keyword is absent.
fn options_after(groups: &Groups, keyword: &str) -> Result<Option<grammar::Pairs>, Failure> {
    groups.has(keyword).then(|| grammar::pairs(&groups.flat(keyword))).transpose()
}

/// Parses `TYPE [OPTIONS] [link OPTIONS]... [compression OPTIONS] [crypto OPTIONS]` into `request`.
fn parse_transport(words: &[String], request: &mut Setup) -> Done {
    let groups = Groups::split(words, &["link", "compression", "crypto"]);
    let [kind, options @ ..] = groups.head.as_slice() else {
        return Err(Failure::message("Transport type not defined; write transport knet, udp or udpu"));
    };
    if kind.contains('=') {
        return Err(Failure::Message(format!(
            "transport needs a type before '{kind}': write transport knet {kind}"
        )));
    }
    request.transport_type = Some(kind.clone());
    request.transport_options = Some(grammar::pairs(options)?);
    request.link_list = Some(groups.each("link").map(grammar::pairs).collect::<Result<_, _>>()?);
    request.compression_options = options_after(&groups, "compression")?;
    request.crypto_options = options_after(&groups, "crypto")?;
    Ok(())
}

/// Parses `NAME [addr=ADDRESS]...`, repeated.
fn parse_nodes(words: &[String]) -> Result<Vec<Node>, Failure> {
    let mut nodes: Vec<Node> = Vec::new();
    for word in words {
        match (word.split_once('='), nodes.last_mut()) {
            (None, _) => nodes.push(Node { name: word.clone(), addrs: None }),
            (Some(("addr", address)), Some(node)) => {
                node.addrs.get_or_insert_default().push(address.to_owned())
            }
            (Some((option, _)), Some(Node { name, .. })) => {
                return Err(Failure::Message(format!(
                    "invalid node option '{option}' of '{name}', allowed option is: 'addr'; options of the \
                     cluster follow one of the words 'transport', 'totem', 'quorum'"
                )));
            }
            (Some(_), None) => return Err(usage()),
        }
    }
    Ok(nodes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn parse(line: &str) -> Result<Value, Failure> {
        parse_request(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
            .map(|setup| json!(setup.file()))
    }

    #[test]
    fn each_keyword_group_fills_its_field() {
        let request = parse(
            "linuxha n1 addr=10.0.0.1 addr=10.1.0.1 n2 transport knet ip_version=ipv4 link mcastport=5405 \
             link linknumber=1 crypto cipher=aes256 hash=sha256 totem token=1000 quorum wait_for_all=1",
        )
        .unwrap();
        assert_eq!(
            request,
            json!({
                "cluster_name": "linuxha",
                "nodes": [{"name": "n1", "addrs": ["10.0.0.1", "10.1.0.1"]}, {"name": "n2", "addrs": null}],
                "transport_type": "knet",
                "transport_options": {"ip_version": "ipv4"},
                "link_list": [{"mcastport": "5405"}, {"linknumber": "1"}],
                "crypto_options": {"cipher": "aes256", "hash": "sha256"},
                "totem_options": {"token": "1000"},
                "quorum_options": {"wait_for_all": "1"},
                "compression_options": {},
                "no_cluster_uuid": false,
                "force_flags": [],
            })
        );
    }

    #[test]
    fn invalid_arguments_are_refused() {
        for line in [
            "",
            "linuxha",
            "linuxha n1 token=1000",
            "linuxha addr=1",
            "linuxha n1 transport",
            "linuxha n1 transport ip_version=ipv4",
            "linuxha n1 totem a=1 totem b=2",
            "linuxha n1 totem token",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}

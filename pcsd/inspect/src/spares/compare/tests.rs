//! Tests of the comparison, in which this machine is both the active node `n1` and the spare `n2`.

use super::super::usage::{Account, Input, PathKind, PathUse, Port};
use super::*;
use crate::containers::commands::Commands;
use crate::network;
use crate::processes::Processes;
use crate::reader::Reader;
use rhapsody_scheduler::config::Agent;

/// The resource `svc`.
fn service(parameters: &[(&str, &str)]) -> Candidate {
    Candidate {
        id: "svc".to_owned(),
        agent: Agent { class: "ocf".into(), provider: Some("heartbeat".into()), name: "Dummy".into() },
        parameters: parameters.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        meta: Vec::new(),
        is_single: true,
    }
}

fn host(name: &str) -> Host {
    Host { name: name.to_owned(), ..Host::default() }
}

/// The usage of a service whose only parameter names `/bin/sh`.
fn shell_usage(active: &Host) -> Usage {
    collect::describe_service(active, &service(&[("program", "/bin/sh")]))
}

fn compare_on(spare: &Host, usage: &Usage) -> Comparison {
    let candidate = service(&[]);
    let usage = Usage { parameters: collect::parameters_digest(&candidate), ..copy(usage) };
    compare_service(spare, &candidate, &usage, None)
}

/// The usage as another node receives it.
fn copy(usage: &Usage) -> Usage {
    serde_json::from_value(serde_json::json!(usage)).unwrap()
}

/// The usage of a service that listens on a TCP port at all IPv4 addresses.
fn listening_usage(number: u16) -> Usage {
    let port =
        Port { is_tcp: true, address: [0, 0, 0, 0].into(), number, beside: Vec::new(), is_closed: false };
    Usage { ports: vec![port], ..Usage::default() }
}

#[test]
fn a_spare_with_the_same_files_is_alike() {
    assert!(compare_on(&host("n2"), &shell_usage(&host("n1"))).is_alike());
}

#[test]
fn a_missing_file_is_a_loss_unless_the_file_that_names_it_differs() {
    let mut usage = shell_usage(&host("n1"));
    usage.paths[0].path = "/bin/no-such-program".to_owned();
    assert_eq!(
        compare_on(&host("n2"), &usage).losses,
        ["/bin/no-such-program is missing, which svc uses on n1"]
    );
    usage.paths[0].named_by = Some("/etc/other.conf".to_owned());
    assert!(compare_on(&host("n2"), &usage).losses.is_empty());
}

#[test]
fn a_file_that_moves_with_the_service_is_not_compared() {
    let mut active = host("n1");
    active.reader = Reader::new(&["/bin".to_owned()]);
    assert!(shell_usage(&active).paths.is_empty());
}

#[test]
fn a_taken_port_is_a_loss() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let number = listener.local_addr().unwrap().port();
    let spare = Host { sockets: network::sockets(), processes: Processes::read(), ..host("n2") };
    let losses = compare_on(&spare, &listening_usage(number)).losses;
    assert!(losses.len() == 1 && losses[0].contains(&format!("port {number} is taken")), "{losses:?}");
}

#[test]
fn a_port_on_a_moving_address_is_noted() {
    let mut spare = host("n2");
    spare.layout.moving_addresses.push("0.0.0.0".to_owned());
    assert!(compare_on(&spare, &listening_usage(80)).binds_moving_address);
}

#[test]
fn a_running_instance_must_listen_at_the_address_that_would_move_to_it() {
    let mut spare = host("n2");
    spare.layout.moving_addresses.push("0.0.0.0".to_owned());
    spare.layout.active.insert("svc".to_owned(), vec!["n1".to_owned(), "n2".to_owned()]);
    assert!(compare_on(&spare, &listening_usage(80)).lasting.contains("not-listening@svc:80@n2"));
}

#[test]
fn another_uid_is_a_loss_only_with_shared_storage() {
    let user = Account { name: "root".to_owned(), uid: 4711, gid: 0, groups: Vec::new() };
    let usage = Usage { users: vec![user], ..Usage::default() };
    let mut spare = host("n2");
    assert!(compare_on(&spare, &usage).losses.is_empty());
    spare.layout.after_mount.insert("svc".to_owned());
    assert!(compare_on(&spare, &usage).losses[0].contains("4711"));
}

#[test]
fn a_drop_in_that_only_the_spare_has_gets_a_warning() {
    let files = ["/lib/systemd/system/a.service", "/run/a.service.d/b.conf", "/etc/a.service.d/c.conf"];
    let mut spare = host("n2");
    spare.units.entry("svc".to_owned()).or_default().files = files.map(str::to_owned).into();
    let warnings = compare_on(&spare, &Usage::default()).warnings;
    let ids: Vec<String> = warnings.iter().map(|finding| finding.id()).collect();
    assert_eq!(ids, ["path-extra@/etc/a.service.d/c.conf@n2"]);
}

#[test]
fn a_link_needs_its_directory_and_a_free_name() {
    let losses = |link: &str, backup_suffix: &str| {
        let mut symlink =
            service(&[("link", link), ("target", "/dev/null"), ("backup_suffix", backup_suffix)]);
        symlink.agent.name = "symlink".into();
        let usage = Usage { parameters: collect::parameters_digest(&symlink), ..Usage::default() };
        compare_service(&host("n2"), &symlink, &usage, None).losses.concat()
    };
    assert!(losses("/bin/sh", "").contains("is not the link"));
    assert!(losses("/no-such-directory/link", "").contains("is missing"));
    assert_eq!(losses("/bin/sh", ".old"), "");
    assert_eq!(losses("/bin/no-such-link", ""), "");
}

#[test]
fn a_library_of_another_release_is_no_loss() {
    let mut usage = shell_usage(&host("n1"));
    let mut library = copy(&usage).paths.remove(0);
    (library.path, library.kind, library.is_seen) =
        ("/opt/app-1.4.0/libpack.so".to_owned(), PathKind::Library, true);
    usage.paths.push(library);
    assert_eq!(compare_on(&host("n2"), &usage).losses.len(), 1);
    usage.paths[0].target = "/opt/app-1.4.0/sh".to_owned();
    let comparison = compare_on(&host("n2"), &usage);
    assert!(comparison.losses.is_empty() && comparison.lasting.is_empty() && !comparison.is_alike());
}

#[test]
fn a_missing_part_of_a_site_is_not_outweighed_by_a_run() {
    let mut usage = shell_usage(&host("n1"));
    usage.paths[0].contents = vec!["/bin/sh".to_owned(), "/bin/no-such-page".to_owned()];
    let comparison = compare_on(&host("n2"), &usage);
    assert!(comparison.warnings[0].text.starts_with("/bin/no-such-page is missing on n2"));
    assert!(comparison.lasting.contains(&comparison.warnings[0].id()));
}

#[test]
fn no_run_outweighs_a_different_text_or_binary_file() {
    let mut usage = shell_usage(&host("n1"));
    (usage.paths[0].path, usage.paths[0].digests) = ("/etc/group".to_owned(), vec!["other".to_owned()]);
    assert!(compare_on(&host("n2"), &usage).lasting.contains("file-differs@/etc/group"));

    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    std::fs::write(path, b"\0old").unwrap();
    let input = Input { digests: runs::inputs::digests(&host("n1"), path).unwrap(), ..Input::default() };
    let usage = Usage { inputs: [(path.to_owned(), input)].into(), ..Usage::default() };
    assert!(compare_on(&host("n2"), &usage).is_alike());
    std::fs::write(path, b"\0new").unwrap();
    assert!(compare_on(&host("n2"), &usage).lasting.contains(&format!("file-differs@{path}")));
}

#[test]
fn a_copy_is_the_fix_only_for_a_file_without_settings_of_one_node() {
    let fix = |path: &str, digests: [&str; 3]| {
        let mut usage = Usage { node: "n1".to_owned(), ..shell_usage(&host("n1")) };
        let used = &mut usage.paths[0];
        (used.path, used.target, used.digests) =
            (path.into(), path.into(), digests.map(str::to_owned).into());
        used.need = super::super::usage::Need::Warning;
        compare_on(&host("n2"), &usage).warnings.pop().unwrap().fix.unwrap().to_string()
    };
    assert!(fix("/etc/shells", ["a"; 3]).ends_with(": rhapsody cluster copy /etc/shells --from n1"));
    assert_eq!(fix("/etc/no such", ["a"; 3]), "rhapsody cluster copy '/etc/no such' --from n1");
    assert!(!fix("/etc/shells", ["a", "b", "b"]).contains("cluster copy"));
}

/// A host on which `svc` is a unit with this command.
fn host_with_unit(start: &str, directory: &str) -> (Host, Candidate) {
    let commands =
        Commands { start: vec![start.to_owned()], directory: directory.to_owned(), ..Commands::default() };
    let agent = Agent { class: "systemd".into(), provider: None, name: "svc".into() };
    let commands = BTreeMap::from([("svc".to_owned(), commands)]).into();
    (Host { commands, ..host("n2") }, Candidate { agent, ..service(&[]) })
}

#[test]
fn a_writable_mount_from_the_own_disk_is_local_data_without_an_open_file() {
    for (mode, expected) in [("", &["/srv/orders"][..]), (":ro", &[])] {
        let (host, candidate) =
            host_with_unit(&format!("podman run --cgroups=split -v /srv/orders:/data{mode} i"), "");
        let mounts = Container::of(&host, &candidate).unwrap().local_mounts(&host, "svc");
        assert_eq!(Vec::from_iter(mounts), expected);
    }
}

#[test]
fn a_compose_file_that_only_the_spare_has_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().to_str().unwrap();
    let [usual, extra] = ["compose.yaml", "compose.override.yaml"].map(|name| format!("{directory}/{name}"));
    [&usual, &extra].iter().for_each(|path| std::fs::write(path, "services:\n").unwrap());
    let (spare, candidate) = host_with_unit("docker-compose up", directory);
    let is_reported = |on_active: &[&String]| {
        let mut usage = shell_usage(&host("n1"));
        let example = usage.paths[0].clone();
        usage.paths =
            on_active.iter().map(|path| PathUse { path: path.to_string(), ..example.clone() }).collect();
        usage.parameters = collect::parameters_digest(&candidate);
        compare_service(&spare, &candidate, &usage, None)
            .lasting
            .iter()
            .any(|id| id.starts_with("path-extra@"))
    };
    assert_eq!([&[&usual][..], &[&usual, &extra], &[]].map(is_reported), [true, false, false]);
}

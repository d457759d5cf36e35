use super::*;
use crate::local::settings::Settings;

const PCSD_DROP_IN: &str = "/etc/systemd/system.control/pcsd.service.d/a.conf";

struct Host {
    paths: Paths,
    _root: tempfile::TempDir,
}

impl Host {
    fn new() -> Host {
        let root = tempfile::tempdir().unwrap();
        Host { paths: Paths::below(root.path()), _root: root }
    }

    /// Writes a file, and returns the subjects of all that is then ignored, without their directories.
    fn write(&self, file: &str, text: &str) -> Vec<String> {
        rhapsody_host::files::write_volatile(&self.paths.at(file), text.as_bytes(), 0o644).unwrap();
        let items = ignored(&self.paths, EngineKind::Embedded);
        items.iter().map(|it| it.subject.rsplit('/').next().unwrap().to_owned()).collect()
    }
}

#[test]
fn a_placeholder_ignores_only_the_settings_of_its_process() {
    let text =
        "[Unit]\nAfter=a\n[Service]\n# Nice=1\nExecStartPre=/bin/env \\\n A=b\nLimitNOFILE=9\nLimitNOFILE=8";
    for daemon in ["corosync", "pacemaker", "pcsd"] {
        let (host, file) = (Host::new(), format!("/etc/systemd/system/{daemon}.service.d/a b.conf"));
        assert_eq!(host.write(&file, text), ["a_b.conf:After:ExecStartPre:LimitNOFILE"]);
        assert_eq!(host.write(&format!("/usr/lib/rhapsody/start-{daemon}"), ""), ["a_b.conf:LimitNOFILE"]);
        assert_eq!(ignored(&host.paths, EngineKind::Pacemaker).is_empty(), daemon != "pcsd");
    }
}

#[test]
fn each_changed_variable_is_listed_without_its_value() {
    let host = Host::new();
    assert!(
        host.write("/etc/default/pcsd", "PCSD_DEBUG=false\nPCSD_DISABLE_GUI=false\nPCSD_PORT=1").is_empty()
    );
    assert!(
        host.write("/etc/default/pacemaker", "PCMK_node_start_state=standby\nno_proxy=secret").is_empty()
    );
    host.write("/etc/sysconfig/pacemaker", "PCMK_new=secret");
    host.write("/etc/default/corosync", "OPTIONS=secret\nCOROSYNC_OPTIONS=''");
    let all = host.write(PCSD_DROP_IN, "[Service]\nEnvironment=PCSD_NEW=secret");
    assert_eq!(all, ["a.conf:PCSD_NEW", "corosync:OPTIONS", "pacemaker:PCMK_new"]);
    let text = text(&host.paths);
    assert!(text.contains("PCSD_PORT in /etc/default/pcsd applies") && !text.contains("secret"), "{text}");
}

#[test]
fn after_an_upgrade_new_limits_are_only_named() {
    let host = Host::new();
    let limits = || {
        let settings = Settings::load(&host.paths).unwrap();
        let is_denied = !settings.site.clients.admit([192, 0, 2, 1].into());
        [is_denied, settings.site.disables_console, !settings.addresses.is_empty()]
    };
    host.write(PCSD_DROP_IN, "[Service]\nIPAddressDeny=any");
    let named = host.write("/etc/default/pcsd", "PCSD_DISABLE_GUI=True\nPCSD_BIND_ADDR='\n192.0.2.1,\n::1'");
    assert_eq!(named, ["a.conf:IPAddressDeny", "pcsd:PCSD_BIND_ADDR:PCSD_DISABLE_GUI"]);
    assert_eq!(limits(), [false; 3]);
    assert!(host.write(LIMITS_APPLY, "").is_empty());
    assert_eq!(limits(), [true; 3]);
    assert_eq!(host.write(PCSD_DROP_IN, "[Service]\nIPAddressDeny=n1"), ["a.conf:IPAddressDeny"]);
}

#[test]
fn what_started_corosync_is_named_until_the_cluster_is_enabled() {
    let (host, wants) = (Host::new(), "/etc/systemd/system/multi-user.target.wants");
    assert!(host.write("/etc/rhapsody/takeover/pacemaker-disabled", "").is_empty());
    host.write("/etc/rhapsody/takeover/corosync-enabled", "");
    let named = host.write(&format!("{wants}/dlm.service"), "[Unit]\nRequires=a.mount corosync.service");
    assert_eq!(named, ["corosync:enabled", "dlm.service:enabled"]);
    assert!(host.write(&format!("{wants}/rhapsody-core.service"), "").is_empty());
}

#[test]
fn files_that_are_unreadable_or_not_read_are_named() {
    let host = Host::new();
    host.write("/etc/default/corosync/file", "");
    host.write("/etc/pam.d/pcsd.rpmsave", "");
    let named = host.write("/etc/systemd/system/pacemaker.service", "[Service]");
    assert_eq!(named, ["pcsd.rpmsave", "pacemaker.service", "corosync"]);
}

#[test]
fn an_acknowledgement_does_not_cover_a_later_setting() {
    let cib = r#"<cib><configuration><crm_config><cluster_property_set id="a"><nvpair id="b" value="fine"
        name="rhapsody-acknowledged-setting-ignored@/etc/default/corosync:A"/></cluster_property_set></crm_config>
        </configuration></cib>"#;
    let (host, cib) = (Host::new(), rhapsody_cib::Cib::parse(cib).unwrap());
    for (text, count) in [("A=1", 0), ("A=1\nB=1", 1)] {
        host.write("/etc/default/corosync", text);
        let items =
            ignored(&host.paths, EngineKind::Embedded).into_iter().map(|it| (it, vec!["n1".to_owned()]));
        assert_eq!(notices::warnings(&items.collect(), &cib).len(), count);
    }
}

#[test]
fn a_setting_that_systemd_would_skip_does_not_apply() {
    let host = Host::new();
    host.write(LIMITS_APPLY, "");
    host.write("/usr/lib/rhapsody/start-pcsd", "");
    for heading in ["", "[Unit]\n", "[Install]\n", "[service]\n", "[Servce]\n"] {
        let text = format!("{heading}IPAddressDeny=any\nExecStartPre=/bin/true\nEnvironment=PCSD_PORT=1");
        let named = host.write(PCSD_DROP_IN, &text);
        assert_eq!(named, ["a.conf:IPAddressDeny:ExecStartPre:Environment"], "{heading}");
    }
    let text = "[Unit]\nAfter=a\nAftr=a\nConditionHost=a\n[Install]\nWantedBy=a\nWants=a";
    assert_eq!(host.write(PCSD_DROP_IN, text), ["a.conf:Aftr:Wants"]);
}

#[test]
fn a_list_of_clients_applies_only_if_it_keeps_somebody_out() {
    let host = Host::new();
    host.write(LIMITS_APPLY, "");
    for (lines, expected) in [
        ("Allow=192.0.2.0/24 Deny=any", ""),
        ("Deny=any Deny= Deny=::/0", "a.conf:IPAddressDeny"),
        ("Allow=192.0.2.0/24", "a.conf:IPAddressAllow"),
        ("Allow=any Deny=192.0.2.7", "a.conf:IPAddressAllow:IPAddressDeny"),
        ("Deny=", ""),
    ] {
        let lines: String = lines.split(' ').map(|line| format!("IPAddress{line}\n")).collect();
        assert_eq!(host.write(PCSD_DROP_IN, &format!("[Service]\n{lines}")).concat(), expected, "{lines}");
    }
}

#[test]
fn an_invalid_value_does_not_apply() {
    for (daemon, name, valid, invalid) in [
        ("pcsd", "PCSD_PORT", "65535", "99999"),
        ("pcsd", "PCSD_BIND_ADDR", "'n1, ::1'", "192.0.2.256"),
        ("pcsd", "PCSD_BIND_ADDR", "fe80::1%eth0", "'192.0.2.1 192.0.2.2'"),
        ("pacemaker", "PCMK_node_start_state", "Standby", "stand-by"),
    ] {
        let (host, file) = (Host::new(), format!("/etc/default/{daemon}"));
        assert!(host.write(&file, &format!("{name}={valid}")).is_empty(), "{valid}");
        assert_eq!(host.write(&file, &format!("{name}={invalid}")), [format!("{daemon}:{name}")]);
    }
}

impl Host {
    /// Writes a file, lets pcsd see it, and deletes it. Returns the list.
    fn purge(&self, file: &str, content: &str) -> String {
        self.write(file, content);
        kept::renew_all(&self.paths).unwrap();
        std::fs::remove_file(self.paths.at(file)).unwrap();
        kept::renew_all(&self.paths).unwrap();
        text(&self.paths)
    }
}

#[test]
fn limits_outlive_their_file_until_the_copy_is_dropped() {
    for file in variable_files("pcsd") {
        let host = Host::new();
        let port = || Settings::load(&host.paths).unwrap().port;
        let list = host.purge(&file, "PCSD_PORT=3000\nPCSD_OTHER=1");
        assert!(
            list.starts_with(&format!("Warning: {file} is missing")) && list.lines().count() == 1,
            "{list}"
        );
        assert_eq!(port(), 3000);
        std::fs::remove_file(list.split_once("'rm ").unwrap().1.split(' ').next().unwrap()).unwrap();
        assert_eq!((port(), text(&host.paths).as_str()), (2224, ""));

        // A file that has lost its limits leaves no copy.
        host.purge(&file, "PCSD_PORT=3000");
        assert_eq!(host.purge(&file, "#PCSD_PORT=3000\nPCSD_DISABLE_GUI=false"), "");
        assert_eq!(port(), 2224);
    }
}

#[test]
fn an_unusable_copy_leaves_only_the_local_socket() {
    let (host, file) = (Host::new(), "/etc/default/pcsd");
    let reason = || Settings::load(&host.paths).unwrap().site.local_only.unwrap();
    host.purge(file, "PCSD_PORT=99999");
    assert!(reason().contains("99999"));
    std::fs::write(kept::copy_of(&host.paths, file), b"PCSD_PORT=\xff\0\xfe").unwrap();
    assert!(reason().contains("cannot read"));
}

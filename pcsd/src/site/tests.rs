use super::*;
use crate::settings::Settings;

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

//! The keywords that are left out without a refusal.

/// Keywords that only concern the VRRP protocol or the keepalived daemon. Those for LVS and BFD are among them if they
/// have no effect without a `virtual_server` or `track_bfd`, which are refused.
const UNNEEDED: &[&str] = &[
    "accept",
    "advert_int",
    "authentication",
    "check_unicast_src",
    "checker_log_all_failures",
    "child_wait_time",
    "config_save_dir",
    "data_use_instance",
    "debug",
    "default_interface",
    "disable_local_igmp",
    "down_timer_adverts",
    "dynamic_interfaces",
    "enable_script_security",
    "global_tracking",
    "higher_prio_send_advert",
    "include_check",
    "init_fail",
    "instance",
    "kernel_rx_buf_size",
    "linkbeat_interfaces",
    "linkbeat_use_polling",
    "log_unknown_vrids",
    "lower_prio_no_advert",
    "lvs_flush",
    "lvs_flush_on_stop",
    "lvs_id",
    "lvs_timeouts",
    "max_auto_priority",
    "mcast_dst_ip",
    "mcast_src_ip",
    "min_auto_priority_delay",
    "namespace_with_ipsets",
    "native_ipv6",
    "nftables",
    "nftables_counters",
    "nftables_ifindex",
    "nftables_ipvs",
    "nftables_ipvs_priority",
    "nftables_ipvs_start_fwmark",
    "nftables_priority",
    "no_checker_emails",
    "no_email_faults",
    "old_unicast_checksum",
    "preempt",
    "process_name",
    "process_names",
    "random_seed",
    "reload_check_config",
    "reload_file",
    "reload_repeat",
    "reload_time_file",
    "router_id",
    "rs_init_notifies",
    "skip_check_adv_addr",
    "strict_mode",
    "tmp_config_directory",
    "unicast_peer",
    "unicast_src_ip",
    "unicast_ttl",
    "use_pid_dir",
    "version",
    "virtual_router_id",
    "vmac_addr_prefix",
    "vmac_prefix",
    "vrrp_check_unicast_src",
    "vrrp_down_timer_adverts",
    "vrrp_gna_interval",
    "vrrp_higher_prio_send_advert",
    "vrrp_ipsets",
    "vrrp_iptables",
    "vrrp_lower_prio_no_advert",
    "vrrp_mcast_group4",
    "vrrp_mcast_group6",
    "vrrp_min_garp",
    "vrrp_rx_bufs_multiplier",
    "vrrp_rx_bufs_policy",
    "vrrp_skip_check_adv_addr",
    "vrrp_startup_delay",
    "vrrp_strict",
    "vrrp_version",
];

/// The settings of one of keepalived's processes are named `PROCESS_SETTING`.
const PROCESSES: [&str; 3] = ["vrrp", "checker", "bfd"];
const PROCESS_SETTINGS: [&str; 7] =
    ["cpu_affinity", "no_swap", "priority", "process_name", "rlimit_rtime", "rlimit_rttime", "rt_priority"];

/// Keywords for the mail that keepalived sends. An alert replaces them.
pub const MAIL: &[&str] = &[
    "notification_email",
    "notification_email_from",
    "smtp_alert",
    "smtp_alert_checker",
    "smtp_alert_vrrp",
    "smtp_connect_timeout",
    "smtp_helo_name",
    "smtp_server",
];

pub fn is_unneeded(keyword: &str) -> bool {
    let is_of_process =
        |(process, setting)| PROCESSES.contains(&process) && PROCESS_SETTINGS.contains(&setting);
    UNNEEDED.contains(&keyword)
        || keyword.split_once('_').is_some_and(is_of_process)
        || keyword.trim_start_matches("vrrp_").starts_with("garp_")
        || keyword.trim_end_matches("_force").ends_with("_rcv_bufs")
}

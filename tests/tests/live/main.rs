//! Tests of whole clusters of real processes on this machine. They are one program, because each test mostly waits for
//! its cluster and two can then wait at the same time. Start reading at `three_nodes`.

mod api;
mod awaited;
mod bad_input;
mod corosync_conf;
mod crm;
mod engines;
mod fence_test;
mod fencing;
mod guides;
mod join;
mod killed_daemons;
mod long;
mod manual;
mod moving_resources;
mod operating;
mod other_programs;
mod outcomes;
mod package;
mod peers_read_our_cib;
mod plain_lab;
mod plans;
mod power_check;
mod readiness;
mod redis;
mod repeat;
mod rest;
mod rolling;
mod secrets;
mod service_events;
mod settings;
mod simulate_live;
mod systemd;
mod three_nodes;
mod two_clusters;
mod yesterdays_files;

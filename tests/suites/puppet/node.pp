class { 'corosync':
  cluster_name             => 'shop',
  authkey_source           => 'string',
  authkey                  => "${sha256('a')}${sha256('b')}${sha256('c')}${sha256('d')}",
  bind_address             => '10.77.0.0',
  set_votequorum           => true,
  quorum_members           => ['10.77.0.11', '10.77.0.12'],
  quorum_members_names     => ['n1', 'n2'],
  token                    => 10000,
  log_file_name            => '/var/log/corosync/corosync.log',
  manage_pacemaker_service => true,
  # Corosync 3 ignores the module's way to name the new file, and finds no other on these nodes.
  test_corosync_config     => $facts['stack'] == 'ours',
}

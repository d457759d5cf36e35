$tool = $facts['provider']

cs_property { 'stonith-enabled': value => 'false', provider => $tool }
-> cs_rsc_defaults { 'resource-stickiness': value => '10', provider => $tool }
-> cs_primitive {
  default:
    provider        => $tool,
    primitive_class => 'ocf',
    provided_by     => 'pacemaker',
    primitive_type  => 'Dummy',
    operations      => [{ 'monitor' => { 'interval' => '10' } }, { 'start' => { 'interval' => '0', 'timeout' => '60s' } }];
  ['address', 'web', 'cache']: ;
  'db':
    primitive_type => 'Stateful',
    operations     => [
      { 'monitor' => { 'interval' => '10s' } },
      { 'monitor' => { 'interval' => '5s', 'role' => 'Master' } },
    ];
}
-> cs_group { 'shop': primitives => ['address', 'web'], provider => $tool }
-> cs_clone { 'caches': ensure => present, primitive => 'cache', clone_max => 2, provider => $tool }
-> cs_colocation { 'shop-with-cache': primitives => ['caches', 'shop'], provider => $tool }
# The provider for pcs writes an order in a form that pcs 0.11 refuses.
-> cs_order { 'cache-then-shop': first => 'caches', second => 'shop', provider => 'crm' }
-> cs_location { 'shop-on-n2': primitive => 'shop', node_name => 'n2', score => '50', provider => $tool }

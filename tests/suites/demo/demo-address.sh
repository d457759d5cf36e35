# shellcheck shell=bash disable=SC2034,SC2154 # tests/suites/demo/demo shares its variables with this file
# The demo's service in a lab with namespaces: an IP address.
service=vip
target=$network.100
description="An IP address"
damage="with another name for its network interface"
remedy="each node chooses the interface by the address's network"

create_service() {
  typed rhapsody resource create $service ocf:rhapsody:IPaddr2 "ip=$target" cidr_netmask=24 nic=eth0 --disabled
}

break_spare() {
  show n2 ip link set eth0 down
  show n2 ip link set eth0 name ens3 up
}

fix_spare() { typed rhapsody resource update $service nic= --wait; }

# shellcheck shell=bash
# A change in a file, which also needs a newer schema than pcs begins with.
pcs -f offline.xml resource op defaults set create meta timeout=45s rule op monitor
grep -q op_expression offline.xml

pcs resource create address IPaddr2 ip=10.77.0.120 --wait=60
fails pcs property set no-quorum-policy=perhaps
pcs resource ban address n1 --wait=60
runs_on address n2
pcs resource update address cidr_netmask=24 --agent-validation
pcs stonith create power fence_rhapsody_lab pcmk_host_list=n1,n2 --agent-validation
prints 'Online: n1 n2' pcs status nodes

# pcs never raises config_version: the first change has none, and the second the one in force.
for token in 8500 9000; do
  pcs cluster config update totem token=$token
  grep -q "token: $token" /run/rhapsody/corosync.conf
done

prints 'Resource: address' pcs config
pcs stonith history show
pcs config backup saved
prints 10.77.0.120 tar -xOf saved.tar.bz2 cib.xml
pcs resource delete address
pcs stonith delete power
fails cibadmin --query --xpath //primitive

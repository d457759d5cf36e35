# shellcheck shell=bash
# Installs Puppet on a node, and our packages if they were given.
cd /root || exit
rm -f /var/lib/man-db/auto-update
export DEBIAN_FRONTEND=noninteractive

# Facter's cloud facts ask a metadata address, so they are turned off before it is installed.
for directory in /etc/facter /etc/puppetlabs/facter; do
  mkdir -p $directory
  echo 'facts: { blocklist: ["ec2_metadata", "ec2_userdata", "az_metadata", "gce", "cloud"] }' > $directory/facter.conf
done
systemctl mask puppet
dpkg --force-unsafe-io --force-confold --install puppet/*.deb
# This resolves no fact.
ruby -r facter -e 'exit Facter::FactLoader.instance.load_internal_facts(true, Facter::Options.get).map(&:name).grep(/^(ec2|az_|gce|cloud)/).empty?'

if [ -d ours ]; then
  dpkg --force-unsafe-io --force-depends --remove corosync pacemaker pacemaker-cli-utils pcs crmsh
  dpkg --force-unsafe-io --install ours/*.deb
  systemctl start rhapsody-pcsd
fi

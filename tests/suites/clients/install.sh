# shellcheck shell=bash
# Our packages replace Corosync and Pacemaker. Debian's pcs and crmsh stay.
rm -f /var/lib/man-db/auto-update
dpkg --force-unsafe-io --force-depends --remove corosync pacemaker pacemaker-cli-utils
dpkg --force-unsafe-io --install ./*.deb
echo hacluster:for-the-lab | chpasswd
systemctl start rhapsody-pcsd

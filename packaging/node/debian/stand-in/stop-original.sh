# shellcheck shell=sh
# dpkg takes this package for an upgrade of Debian's, whose daemons would then run on without their files.
units='DAEMONS'
[ "$1" = upgrade ] && [ -f /usr/sbin/PROGRAM ] && [ ! -L /usr/sbin/PROGRAM ] || units=
# shellcheck disable=SC2086
stop_or_refuse $units
for unit in $units; do
  [ "$unit" != pcsd ] || touch /run/rhapsody-replaces-pcs
  [ ! -e "/etc/init.d/$unit" ] || chmod -x "/etc/init.d/$unit"
done

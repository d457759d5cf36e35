# shellcheck shell=bash disable=SC2034,SC2154 # the case sets `here`, and uses the variables
# Starts one node for the package manager $2 of a case: apt, dnf or zypper.
# shellcheck source=imitate.sh
. "$here/imitate.sh"
n1() { on_node n1 "export DEBIAN_FRONTEND=noninteractive; set -o pipefail; $1"; }

format=rpm defaults=/etc/sysconfig
case $2 in
  apt) install='apt-get install -qq --no-install-recommends --allow-downgrades' format=deb defaults=/etc/default ;;
  dnf) install='dnf -y install' ;;
  zypper) install='zypper -n install --allow-unsigned-rpm' ;;
esac
if [ $format = deb ]; then
  manager=apt
  trap remove_lab EXIT
  lab up --nodes 1 --systemd --bare
  n1 'echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/test
    rm -f /var/lib/man-db/auto-update /var/lib/apt/lists/*_* /etc/apt/sources.list{,.d/*}'
else
  imitate "$2" 1
fi

install_originals() { [ $format = deb ] || n1 "$install pcs pacemaker corosync"; }
install_ours() { n1 "$install ./$1/*.$format 2>&1 | tee /root/output"; }
diagnose() { on n1 sh -c 'tail -n 60 /root/output; rhapsody status' || true; }

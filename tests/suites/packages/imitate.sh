# shellcheck shell=bash disable=SC2016,SC2154 # the nodes expand their commands, and the case sets `here`
# Lab nodes that imitate Rocky Linux with dnf, or SLES with zypper. Their repository `ha` has originals.spec.
# shellcheck source=../../lab.sh
. "$here/lab.sh"
use_lab "$here" "rpms-$$" env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin timeout 400
diagnose() { on n1 rhapsody status || true; }

# on_node NODE SCRIPT: in the directory of the packages.
on_node() {
  echo "$1# $2" >&2
  shell "$1" "cd /run/host/rhapsody; $2"
}

# publish RELEASE: adds that release of the originals to the repository.
publish() {
  local libraries suse=()
  [ "$manager" = dnf ] || suse=(--define 'suse 1')
  libraries=$(rpm -qp --requires "$here"/*/rhapsody-[0-9]*.rpm | grep -E '^(lib|ld|rtld)' | sort -u | xargs)
  rpmbuild --quiet -bb "$here/originals.spec" --define "_topdir $here/ha" --define "build_number $1" \
    --define "libraries $libraries" --define '_buildshell /bin/bash' "${suse[@]}" > /dev/null
  createrepo_c --quiet --no-database "$here/ha/RPMS"
}

# imitate dnf|zypper NODES
imitate() {
  local node
  manager=$1
  publish 1
  trap remove_lab EXIT
  lab up --nodes "$2" --systemd --bare
  for node in $(seq -f n%g "$2"); do
    # Debian's own stack goes. Its rpm keeps the database in the home directory, where zypper does not look.
    on_node "$node" 'dpkg-query -L pcs crmsh corosync pacemaker pacemaker-cli-utils 2> /dev/null \
        | grep "^/.*/" | xargs -d "\n" rm -f 2> /dev/null || true
      rm -rf /etc/{os-release,debian_version} /usr/lib/ocf/resource.d/pacemaker/ping /usr/lib/firewalld
      mkdir -p /etc/rpm /etc/yum.repos.d /etc/zypp/repos.d /etc/dnf/vars; echo 9 > /etc/dnf/vars/releasever
      echo "%_dbpath /var/lib/rpm" > /etc/rpm/macros; rpm --install ha/RPMS/*/system-*; systemctl daemon-reload
      printf "[ha]\nname=ha\nbaseurl=file://$PWD/ha/RPMS\ngpgcheck=0\nautorefresh=1\nmetadata_expire=0\n" \
        | tee /etc/yum.repos.d/ha.repo > /etc/zypp/repos.d/ha.repo'
    if [ "$manager" = dnf ]; then
      on_node "$node" 'printf "ID=rocky\nID_LIKE=\"rhel fedora\"\nVERSION_ID=9.6\n" > /etc/os-release; ln -sf dnf /usr/bin/yum
        printf "[main]\nbest=True\n" > /etc/dnf/dnf.conf; cat /etc/pam.d/common-{auth,account} > /etc/pam.d/system-auth'
    else
      on_node "$node" 'printf "ID=sles\nID_LIKE=suse\nVERSION_ID=15.6\n" > /etc/os-release'
    fi
  done
}

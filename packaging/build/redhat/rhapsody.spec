# packaging/rpm places the files in a directory, and defines the macros that are not rpm's own.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none

Name: rhapsody
Version: %{rhapsody_version}
Release: %{rhapsody_release}
Summary: High-availability cluster: pcs, pcsd and cluster core in one
License: MIT OR Apache-2.0
Group: System Environment/Daemons
Packager: %{maintainer}
Requires: pam
Requires: coreutils findutils grep sed systemd
Requires(post): coreutils grep sed
OrderWithRequires: policycoreutils selinux-policy-targeted
# A removal stops the services, which takes their agents. These only order it, because zypper ignores OrderWithRequires.
Requires(preun): (resource-agents if resource-agents)
Requires(preun): (pacemaker-cli if pacemaker-cli)
Recommends: resource-agents

%description
Keeps services alive when a machine dies, behind the commands of pcs.
Membership, quorum, configuration, scheduler, fencing and executor are
built in.

%package commands
Summary: The commands and units of pcs, crmsh, Pacemaker and Corosync, for Rhapsody
Group: System Environment/Daemons
BuildArch: noarch
Requires: rhapsody = %{version}-%{release}
Requires(pre): coreutils findutils rhapsody = %{version}-%{release}
Requires: %{names}
# For the agents ocf:pacemaker:*, which `dnf autoremove` would take after a takeover. Not with zypper, which in an
# upgrade would install it before any of our scripts has run, and so let 0.5.0 overwrite our program.
Recommends: (pacemaker-cli or libzypp)

%description commands
Provides the commands and units that people and programs call, in place of
the packages of pcs, crmsh, Pacemaker and Corosync.

%install
cp -al %{stage}/rhapsody/. %{stage}/commands/. %{buildroot}

%pretrans -p <lua>
%include %{stage}/refuse-upgrade.lua
-- If this transaction has a pacemaker-cli, the script of 0.5.0 would copy its tools through these links, over our program.
local kept = "/usr/lib/rhapsody-commands/pacemaker-cli/"
for _, name in ipairs(posix.dir(kept) or {}) do
  if posix.readlink(kept .. name) then os.remove(kept .. name) end
end

%pre -p <lua>
-- All Lua scripts of a transaction share their variables; see refuse.lua.
if rhapsody_is_refused then error("Rhapsody was not installed, because its other packages have refused.", 0) end

%post
# The second directory is for a firewalld that is installed later.
mkdir -p /run/rhapsody-rpm /usr/lib/firewalld/services
/usr/lib/rhapsody/adapt '' /usr
if [ "$1" = 1 ]; then touch /run/rhapsody-rpm/new; else touch /run/rhapsody-rpm/upgrade; fi

%posttrans
/usr/lib/rhapsody/finish-rpm

%preun
[ "$1" = 0 ] || exit 0
systemctl --quiet disable rhapsody-core.service rhapsody-pcsd.service rhapsody-witness.service || :
set -- remove
%include %{preun_script}

%postun
[ "$1" = 0 ] || exit 0
# What the installation has made on this machine. The cluster's configuration stays.
find /usr/sbin -maxdepth 1 -lname /usr/bin/rhapsody -delete
find /usr/share/zsh -name _rhapsody -xtype l -delete 2> /dev/null || :
find /run/rhapsody /run/systemd/logind.conf.d/*-rhapsody.conf -delete 2> /dev/null || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%pretrans commands -p <lua>
%include %{stage}/refuse.lua

%pre commands
mkdir -p /run/rhapsody-rpm
[ "$1" = 1 ] || exit 0
touch /run/rhapsody-rpm/new
cp /usr/lib/firewalld/services/high-availability.xml /run/rhapsody-rpm 2> /dev/null || :
# pcs takes this for an upgrade, and would leave its daemons running without their files.
if [ -f /usr/sbin/pcsd ] && [ ! -L /usr/sbin/pcsd ] || [ -e /usr/lib64/pcsd/pcsd.rb ]; then
  touch /run/rhapsody-replaces-pcs
  systemctl stop pcsd.service 2> /dev/null || :
  systemctl --quiet disable --now pcsd-ruby.service 2> /dev/null || :
fi

%post commands
/usr/lib/rhapsody-commands/link-tools add

%posttrans commands
/usr/lib/rhapsody/finish-rpm

%triggerin commands -- pacemaker-cli
/usr/lib/rhapsody-commands/link-tools add

%triggerpostun commands -- pacemaker-cli
[ "$2" != 0 ] || rm -rf /usr/lib/rhapsody-commands/pacemaker-cli
/usr/lib/rhapsody-commands/link-tools add

%preun commands
[ "$1" = 0 ] || exit 0
for name in pcsd pacemaker corosync; do /usr/lib/rhapsody/unit-$name release; done
/usr/lib/rhapsody-commands/link-tools remove

%postun commands
# After an upgrade, finish-rpm reloads.
[ -e /usr/lib/rhapsody/unit-pcsd ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files -f %{stage}/rhapsody.files

%files commands -f %{stage}/commands.files
# The site's settings. rpm leaves a file in place as long as a package owns it, and never writes or removes one like these.
%ghost %config(noreplace) %attr(644, root, root) /etc/pam.d/pcsd
%ghost %config(noreplace) %attr(644, root, root) /etc/sysconfig/pcsd
%ghost %config(noreplace) %attr(644, root, root) /etc/sysconfig/pacemaker
%ghost %config(noreplace) %attr(644, root, root) /etc/sysconfig/corosync
%ghost %config(noreplace) %attr(644, root, root) /etc/crm/crm.conf

%include %{stage}/names.spec

%changelog
* %{change_date} %{maintainer} - %{rhapsody_version}-%{rhapsody_release}
- %{change}

# packaging/rpm places the files in a directory, and defines the macros that are not rpm's own.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w2.xzdio

Name: rhapsody
Version: %{rhapsody_version}
Release: %{rhapsody_release}
Summary: High-availability cluster: pcs, pcsd and cluster core in one
License: MIT OR Apache-2.0
Group: System Environment/Daemons
Packager: %{maintainer}
Requires: pam
Requires(post): coreutils grep sed systemd
Recommends: resource-agents

%description
Keeps services alive when a machine dies, behind the commands of pcs.
Membership, quorum, configuration, scheduler, fencing and executor are
built in.

%package commands
Summary: The commands of pcs, crmsh, Pacemaker and Corosync, as links to Rhapsody
Group: System Environment/Daemons
BuildArch: noarch
Requires: rhapsody = %{version}-%{release}
Requires(post): coreutils
# For booth, corosync-qdevice and the SAP agents. The versions are those that the tools report.
Provides: pacemaker = 2.1.5
Provides: corosync = 3.1.7
Provides: pcs = 0.12.0
Provides: crmsh = 4.4.1
Conflicts: pcs crmsh pacemaker corosync

%description commands
Provides the command names that people and programs call, in place of the
packages of pcs, crmsh, Pacemaker and Corosync.

%install
cp -a %{stage}/files/. %{buildroot}

%post
/usr/lib/rhapsody/adapt '' /usr
if [ -e /usr/local/lib/systemd/system/rhapsody-core.service ]; then
  echo "An installation without a package takes precedence over this one. See /usr/share/doc/rhapsody/docs/install.md."
fi
if [ "$1" = 1 ]; then
  /usr/lib/rhapsody/settle /usr || :
elif [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  if problem=$(/usr/sbin/rhapsody-core check-upgrade 2>&1); then
    /usr/lib/rhapsody/replace-daemons || :
  else
    echo "Nothing was restarted: ${problem#Error: }"
  fi
fi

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

%post commands
/usr/lib/rhapsody-commands/link-tools add

%triggerin commands -- pacemaker-cli
/usr/lib/rhapsody-commands/link-tools add

%triggerpostun commands -- pacemaker-cli
[ "$2" != 0 ] || rm -rf /usr/lib/rhapsody-commands/pacemaker-cli
/usr/lib/rhapsody-commands/link-tools add

%preun commands
[ "$1" != 0 ] || /usr/lib/rhapsody-commands/link-tools remove

%files
%ghost %config(noreplace) /etc/pam.d/rhapsody
%ghost /usr/share/zsh/site-functions/_rhapsody
/usr/bin/rhapsody
/usr/sbin/rhapsody-*
/usr/sbin/fence_rhapsody_lab
/usr/lib/rhapsody
/usr/lib/ocf/resource.d/rhapsody
/usr/lib/systemd/system/*
/usr/lib/systemd/system-generators/*
/usr/lib/sysusers.d/*
/usr/lib/tmpfiles.d/*
/usr/share/rhapsody
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
%doc /usr/share/man/man*/*
%doc /usr/share/doc/rhapsody
%license /usr/share/licenses/rhapsody

%files commands -f %{stage}/commands
/usr/lib/rhapsody-commands

%changelog
* %{change_date} %{maintainer} - %{version}-%{release}
- %{change}

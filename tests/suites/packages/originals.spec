# Stand-ins for the cluster packages of Red Hat and, with the macro `suse`, of SUSE. They have the dependencies, files
# and scripts that matter beside ours. Each program prints its release, and each daemon sleeps.
%global _build_id_links none
%global __os_install_post %{nil}
%global __requires_exclude .*

Name: system
Version: 2.1.9
Release: %{build_number}
Summary: Stand-in
License: MIT OR Apache-2.0
Vendor: The distribution
Provides: %{libraries}
Provides: /bin/sh /bin/bash coreutils findutils grep pam sed systemd %{?suse:libzypp}
%description
What every installed system has.

%{lua:
local suse = rpm.expand("%{?suse}") ~= ""
local this = rpm.expand("2.1.9-%{build_number}")
local function package(name, version, fields, files, units)
  print(("%%package -n %s\nSummary: Stand-in\nVersion: %s\n%s\n"):format(name, version, table.concat(fields, "\n")))
  print(("%%description -n %s\nStand-in\n%%files -n %s\n%s\n"):format(name, name, table.concat(files or {}, "\n")))
  if not units then return end
  for unit in units:gmatch("%S+") do print("/usr/lib/systemd/system/" .. unit .. ".service\n") end
  print(("%%preun -n %s\n[ $1 != 0 ] || systemctl --quiet disable --now %s\n"):format(name, units))
  local restart = suse and "systemctl daemon-reload; systemctl try-restart $unit" or "systemctl set-property $unit Markers=+needs-restart"
  print(("%%postun -n %s\n[ $1 = 0 ] || for unit in %s; do %s || :; done\n"):format(name, units, restart))
end
local config, manager = "%config(noreplace) ", "pcmk-cluster-manager = " .. this

package("pcs", "0.12.1", {"Requires: pcmk-cluster-manager >= 2.1.0, pacemaker-cli >= 2.1.0, (corosync >= 3.0 if pacemaker)"},
  {"/usr/sbin/pcs*", "/usr/lib64/pcsd", config .. "/etc/sysconfig/pcsd", config .. "/etc/pam.d/pcsd",
    "%ghost " .. config .. "/var/lib/pcsd/known-hosts"}, "pcsd pcsd-ruby")
package("crmsh", "4.6.0", {"Requires: pacemaker"}, {"/usr/sbin/crm", "/usr/lib/firewalld/services/*"})
package("pacemaker", "2.1.9", {"Requires: corosync >= 3.1.1, resource-agents, pacemaker-cli = " .. this,
    "Provides: pacemaker-ticket-support = 2.0, " .. manager},
  {"/usr/sbin/pacemakerd", "/usr/sbin/crm_node", config .. "/etc/sysconfig/pacemaker"}, "pacemaker")
package("pacemaker-remote", "2.1.9", {"Requires: pacemaker-cli = " .. this, "Provides: " .. manager}, {config .. "/etc/sysconfig/pacemaker"})
package("pacemaker-cli", "2.1.9", {"Recommends: " .. manager},
  {"/usr/sbin/{attrd_updater,cibadmin,crm_attribute,crm_master,crm_mon,crm_resource}", "/usr/lib/ocf/resource.d/pacemaker/ping"})
package("corosync", "3.1.9", {}, {"/usr/sbin/corosync", "/usr/sbin/corosync-cmapctl"}, "corosync")
package("corosync-qdevice", "3.0.3", {"Requires: corosync >= 2.4.0"}, {"/usr/sbin/corosync-qdevice-tool"})
package("booth", "1.1", {suse and "Requires: pacemaker-ticket-support >= 2.0" or "Requires: pacemaker >= 1.1.8"})
package("SAPHanaSR", "0.162", {"Requires: pacemaker > 1.1.1, crmsh >= 4.4.0"})
package("resource-agents", "4.10.0", {})
package("fence-agents-all", "4.10.0", {})
}

%install
cd %{buildroot}
mkdir -p usr/{sbin,lib64/pcsd} usr/lib/{systemd/system,firewalld/services,ocf/resource.d/pacemaker} etc/{sysconfig,pam.d}
for program in usr/sbin/{pcs,pcsd,crm,pacemakerd,attrd_updater,cibadmin} usr/sbin/corosync{,-cmapctl,-qdevice-tool} \
  usr/sbin/crm_{attribute,master,mon,node,resource} usr/lib64/pcsd/pcsd.rb usr/lib/ocf/resource.d/pacemaker/ping; do
  printf '#!/bin/sh\necho original %{build_number}\nexit 1\n' > $program
  chmod 755 $program
done
for unit in pcsd pcsd-ruby corosync pacemaker; do
  printf '%%s\n' '[Service]' 'ExecStart=/bin/sleep 1d' '[Install]' WantedBy=multi-user.target > usr/lib/systemd/system/$unit.service
done
echo '# The default.' | tee etc/sysconfig/{pcsd,pacemaker}
printf 'auth required pam_unix.so\naccount required pam_unix.so\n' > etc/pam.d/pcsd
echo '<service><port protocol="tcp" port="7630"/></service>' > usr/lib/firewalld/services/high-availability.xml

%files

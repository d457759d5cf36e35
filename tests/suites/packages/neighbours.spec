# Stand-ins for packages of the distributions, with the files and requirements that matter beside ours.
%global _build_id_links none
%global __os_install_post %{nil}

Name: pacemaker-cli
Version: 2.1.9
Release: %{build_number}
Summary: Stand-in
License: MIT OR Apache-2.0
BuildArch: noarch
AutoReqProv: no
%description
The tools and the agents are in one package.

%package -n booth-site
Summary: Stand-in
Requires: pacemaker >= 1.1.8
%description -n booth-site
Requires Pacemaker.

%package -n SAPHanaSR
Summary: Stand-in
Requires: pacemaker > 1.1.1
Requires: crmsh >= 4.4.0
%description -n SAPHanaSR
Requires Pacemaker and crmsh.

%package -n corosync-qdevice
Summary: Stand-in
Requires: corosync >= 2.4.0
%description -n corosync-qdevice
Requires Corosync.

%install
put() { echo "%{release}" | install -D -m 755 /dev/stdin "%{buildroot}$1"; }
for tool in attrd_updater cibadmin cibsecret crm_attribute crm_diff crm_error crm_failcount crm_master crm_mon \
  crm_node crm_report crm_resource crm_rule crm_shadow crm_simulate crm_standby crm_ticket crm_verify crmadmin \
  iso8601 stonith_admin; do
  put /usr/sbin/$tool
done
for agent in attribute ping HealthCPU; do put /usr/lib/ocf/resource.d/pacemaker/$agent; done
put /usr/lib/ocf/resource.d/pacemaker/booth-site
put /usr/lib/ocf/resource.d/suse/SAPHana
put /usr/sbin/corosync-qdevice-tool

%files
/usr/sbin/*
%exclude /usr/sbin/corosync-qdevice-tool
/usr/lib/ocf/resource.d/pacemaker/{attribute,ping,HealthCPU}

%files -n booth-site
/usr/lib/ocf/resource.d/pacemaker/booth-site

%files -n SAPHanaSR
/usr/lib/ocf/resource.d/suse/SAPHana

%files -n corosync-qdevice
/usr/sbin/corosync-qdevice-tool

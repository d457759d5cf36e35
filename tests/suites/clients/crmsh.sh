# shellcheck shell=bash
crm configure load update - << 'END'
primitive queue ocf:heartbeat:Dummy op monitor interval=15s timeout=30s
primitive worker ocf:heartbeat:Dummy
group jobs queue worker
location jobs-home jobs 50: n2
property migration-limit=3
END
runs_on worker n2
fails prints 'ERROR|WARNING' crm configure property dc-deadtime=25s
prints '^25s$' crm_attribute --name dc-deadtime --query --quiet
crm cib new draft
crm --cib draft configure rsc_defaults priority=4
crm cib commit draft
cibadmin --query --xpath "//rsc_defaults//nvpair[@value='4']"
crm --wait node standby n2
runs_on worker n1
crm node online n2
prints 'Resource Group: jobs' crm status
crm --wait resource stop jobs
crm configure delete jobs queue worker
fails cibadmin --query --xpath //primitive

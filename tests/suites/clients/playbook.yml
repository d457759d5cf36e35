- hosts: localhost
  gather_facts: false
  tags: configure
  tasks:
    - community.general.pacemaker_resource:
        name: mailer
        state: "{{ state }}"
        resource_type: {resource_name: "ocf:heartbeat:Dummy"}
        resource_option: [fake=mail]
    - community.general.pacemaker_stonith:
        name: switch
        state: "{{ state }}"
        stonith_type: fence_rhapsody_lab
        stonith_options: [pcmk_host_list=n2]
    - ansible.builtin.copy:
        dest: /var/lib/pcsd/pcs_settings.conf
        content: "{{ settings | to_nice_json }}"
        mode: "0644"
      vars:
        settings:
          format_version: 2
          data_version: 1
          permissions: {local_cluster: [{type: group, name: haclient, allow: [read]}]}

- hosts: localhost
  gather_facts: false
  tags: restart
  tasks:
    - community.general.pacemaker_cluster: {state: offline}
    - community.general.pacemaker_cluster: {state: online}
      changed_when: false
    - ansible.builtin.systemd_service: {name: pacemaker}
      register: unit
      failed_when: unit.status.SubState != "running"

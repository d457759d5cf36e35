- name: Require a name and a password
  ansible.builtin.assert:
    that:
      - rhapsody_cluster_name is defined
      - rhapsody_password | default('') | string | length > 0
    fail_msg: Set rhapsody_cluster_name and rhapsody_password.
    quiet: true

- name: Set the password of hacluster
  ansible.builtin.command:
    cmd: chpasswd
    stdin: "hacluster:{{ rhapsody_password }}"
    creates: /etc/corosync/authkey
  no_log: true

- name: List the nodes with their addresses
  ansible.builtin.set_fact:
    rhapsody_words: ["{{ inventory_hostname }}", "addr={{ rhapsody_address }}"]

- name: Set up the cluster from the first node
  run_once: true
  vars:
    rhapsody_nodes: "{{ ansible_play_hosts | map('extract', hostvars, 'rhapsody_words') | flatten }}"
  block:
    # no_log keeps the password out of the node's journal. It hides the error too, which the next task shows.
    - name: Authenticate the nodes
      ansible.builtin.command:
        argv: "{{ ['rhapsody', 'host', 'auth', '-u', 'hacluster'] + rhapsody_nodes }}"
        stdin: "{{ rhapsody_password }}"
        creates: /etc/corosync/authkey
      no_log: true
      failed_when: false
      register: rhapsody_auth

    - name: Report a failed authentication
      ansible.builtin.fail:
        msg: "{{ rhapsody_auth.stderr or rhapsody_auth.msg }}"
      when: rhapsody_auth.rc != 0

    - name: Create and start the cluster
      ansible.builtin.command:
        argv: >-
          {{ ['rhapsody', 'cluster', 'setup', rhapsody_cluster_name] + rhapsody_nodes + rhapsody_setup_options
             + ['--start', '--enable', '--wait=%s' % rhapsody_timeout] }}
        creates: /etc/corosync/authkey

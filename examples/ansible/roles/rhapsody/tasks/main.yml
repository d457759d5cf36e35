- name: Look for the program and for a cluster
  ansible.builtin.stat:
    path: "{{ item }}"
    get_checksum: false
  loop: [/usr/bin/rhapsody, /etc/corosync/corosync.conf, /var/lib/pacemaker/cib/cib.xml]
  register: rhapsody_files

# Debian's corosync comes with an example of corosync.conf, so that file alone proves no cluster.
- name: Note what was found
  ansible.builtin.set_fact:
    rhapsody_is_installed: "{{ rhapsody_files.results[0].stat.exists }}"
    rhapsody_is_member: "{{ rhapsody_files.results[0].stat.exists and rhapsody_files.results[1].stat.exists }}"
    rhapsody_has_cib: "{{ rhapsody_files.results[2].stat.exists }}"

- name: Refuse to replace Pacemaker
  ansible.builtin.assert:
    that: rhapsody_is_installed or not rhapsody_has_cib
    fail_msg: This node has a Pacemaker cluster, which the packages would stop. See "Coming from pcs" in the manual.
    quiet: true

- name: Count the members
  ansible.builtin.set_fact:
    rhapsody_members: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('rhapsody_is_member') | map(attribute='inventory_hostname') | list }}"

# With --limit, serial or a host that is away, a part of the nodes would form a cluster of its own.
- name: Require all nodes for a new cluster
  ansible.builtin.assert:
    that:
      - ansible_limit is not defined
      - ansible_play_batch | length == ansible_play_hosts_all | length
    fail_msg: A cluster is formed only if all hosts of the play take part at once.
    quiet: true
  when: not rhapsody_members

- name: Install the packages
  ansible.builtin.import_tasks: install.yml
  when: not rhapsody_is_installed

# A node may have been removed on purpose, or reinstalled, so the role never adds one.
- name: Require that every host is a member
  ansible.builtin.assert:
    that: rhapsody_is_member
    fail_msg: "The cluster exists on {{ rhapsody_members | join(', ') }}. Add this node to it, as \"Operations\" in the manual says."
    quiet: true
  when: rhapsody_members | length > 0

- name: Form the cluster
  ansible.builtin.import_tasks: form.yml
  when: not rhapsody_members

- name: Apply the cluster file
  ansible.builtin.import_tasks: configure.yml
  when: rhapsody_configuration | length > 0
  run_once: true

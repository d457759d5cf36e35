# Patches and reboots the nodes of the group "cluster" in turn. See docs/patching.md.
#   ansible-playbook -i inventory rolling-reboot.yml
- name: Patch and reboot the cluster's nodes in turn
  hosts: cluster
  become: true
  gather_facts: false
  serial: 1
  # A node that fails stays drained, and no other node is touched.
  any_errors_fatal: true
  vars:
    patch_command: DEBIAN_FRONTEND=noninteractive apt-get -y -o Dpkg::Options::=--force-confold upgrade
  tasks:
    - name: Move the services away
      ansible.builtin.command: rhapsody node drain --reason "patching with Ansible"

    - name: Patch
      ansible.builtin.shell: "{{ patch_command }}"

    # The node is drained already, so this changes nothing. It fails if the reboot is no longer safe.
    - name: Check that the other nodes can still do without this one
      ansible.builtin.command: rhapsody node drain
      changed_when: false

    - name: Reboot
      ansible.builtin.reboot:

    - name: Wait for rhapsody-pcsd
      ansible.builtin.systemd:
        name: rhapsody-pcsd
        state: started

    - name: Start the cluster, and wait until the replicas have caught up
      ansible.builtin.command: rhapsody node return

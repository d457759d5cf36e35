# Installs the packages in the directory "packages", forms the cluster, and applies site.toml. See docs/clients.md.
#   ansible-playbook -i inventory site.yml -e @secrets.yml --ask-vault-pass
- name: Run the cluster
  hosts: cluster
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: rhapsody
      rhapsody_cluster_name: web
      rhapsody_packages: "{{ query('ansible.builtin.fileglob', 'packages/rhapsody*.deb') }}"
      rhapsody_configuration: "{{ lookup('ansible.builtin.template', 'site.toml') }}"

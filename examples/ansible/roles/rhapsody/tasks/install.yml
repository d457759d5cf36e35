# An upgrade must go node by node, so an installed version is left alone.
- name: Require the packages
  ansible.builtin.assert:
    that: rhapsody_packages | length > 0
    fail_msg: rhapsody_packages names no file.
    quiet: true

- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/apt/archives/
    mode: "0644"
  loop: "{{ rhapsody_packages }}"

# The module apt cannot predict the installation of files that check mode has not copied.
- name: Install the packages
  ansible.builtin.command:
    argv: "{{ ['apt-get', 'install', '--yes', '--allow-downgrades'] + rhapsody_packages | map('basename') | map('regex_replace', '^', '/var/cache/apt/archives/') | list }}"
    creates: /usr/bin/rhapsody
  environment:
    DEBIAN_FRONTEND: noninteractive

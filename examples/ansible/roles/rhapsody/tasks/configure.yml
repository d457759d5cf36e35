# The file goes through standard input and with no_log, so that its passwords reach no disk and no journal.
# Rhapsody's own output masks them.
- name: Compare the cluster with the file
  ansible.builtin.command:
    cmd: rhapsody plan - --exit-code
    stdin: "{{ rhapsody_configuration }}"
  when: rhapsody_is_member or not ansible_check_mode
  check_mode: false
  no_log: true
  changed_when: false
  failed_when: false
  register: rhapsody_plan

- name: Report an invalid file or a stopped cluster
  ansible.builtin.fail:
    msg: "{{ rhapsody_plan.stderr or rhapsody_plan.msg }}"
  when: rhapsody_plan.rc | default(2) not in [0, 2]

- name: Show the plan
  ansible.builtin.debug:
    msg: "{{ rhapsody_plan.stderr_lines + rhapsody_plan.stdout_lines }}"
  when: rhapsody_plan.rc | default(0) == 2

# Check mode would skip a command, and so would not report the change. wc stands in, since it reads its input.
- name: Make the changes
  ansible.builtin.command:
    cmd: "{{ 'wc' if ansible_check_mode else 'rhapsody apply - --yes --wait=%s' % rhapsody_timeout }}"
    stdin: "{{ rhapsody_configuration }}"
  when: rhapsody_plan.rc | default(2) == 2
  check_mode: false
  no_log: true
  failed_when: false
  register: rhapsody_apply

- name: Report a failed change
  ansible.builtin.fail:
    msg: "{{ rhapsody_apply.stderr or rhapsody_apply.msg }}"
  when: rhapsody_apply.rc | default(0) != 0

- name: Copy the packages for the upgrade check
  ansible.builtin.import_tasks: copy.yml

- name: Run the upgrade check
  ansible.builtin.shell:
    cmd: dpkg-deb --info {{ netq_files[0] | quote }} preinst | sh -s check
    chdir: /var/cache/netq-install
  register: netq_check
  changed_when: false
  failed_when: false

- name: Require configuration files that the new release can load
  ansible.builtin.assert:
    that: netq_check.rc != 3
    fail_msg: "{{ netq_check.stdout_lines }}"
    quiet: true

- name: Require an upgrade that cannot split the cluster
  ansible.builtin.assert:
    that: netq_check.rc == 0
    fail_msg: >-
      {{ netq_check.stdout_lines + netq_check.stderr_lines
         + ['To let this role stop the servers, set netq_stopped_upgrade=true.'] }}
    quiet: true
  when: not netq_stopped_upgrade | bool

# For a stopped upgrade, the refusal that precedes these lines no longer applies.
- name: Show the agents and readers that the upgrade affects
  vars:
    netq_affected: "{{ netq_check.stdout.split('\n\n')[netq_check.rc:] | join }}"
  ansible.builtin.debug:
    msg: "{{ netq_affected.splitlines() }}"
  when: netq_affected | length > 0

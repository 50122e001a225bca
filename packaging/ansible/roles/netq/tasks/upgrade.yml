- name: Find the master
  ansible.builtin.command: netq config ts check json
  register: netq_before
  when: netq_is_installed and not netq_is_current
  until: netq_before.rc == 0
  retries: "{{ netq_polls }}"
  delay: "{{ netq_poll_seconds }}"
  changed_when: false
  ignore_errors: true

- name: Require a healthy cluster
  ansible.builtin.assert:
    that: netq_before.rc == 0
    fail_msg: >-
      The cluster is not in order, so an upgrade could stop its writes. No server was upgraded.
      Run netq config ts check on {{ inventory_hostname }}, and repair what it reports.
    quiet: true
  when: netq_before is not skipped

- name: Upgrade the master last
  ansible.builtin.set_fact:
    netq_upgrade_step: "{{ 2 if netq_own_address == (netq_before.stdout | from_json).get('master') else 1 }}"
  vars:
    netq_own_address: "{{ netq_addresses[netq_server_hosts.index(inventory_hostname)] }}"
  when: netq_before is not skipped

# Every server includes the file for each step, because Ansible only then keeps the order of the loop.
- name: Upgrade one server at a time
  ansible.builtin.include_tasks: upgrade-server.yml
  loop: >-
    {{ netq_server_hosts | map('extract', hostvars) | selectattr('netq_upgrade_step', 'defined')
       | sort(attribute='netq_upgrade_step') | map(attribute='inventory_hostname') | list }}
  loop_control:
    loop_var: netq_upgraded_host
    index_var: netq_upgraded_count

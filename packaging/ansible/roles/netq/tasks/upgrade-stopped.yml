- name: Require all servers for a stopped upgrade
  ansible.builtin.assert:
    that: netq_server_hosts | difference(ansible_play_hosts) | length == 0
    fail_msg: A stopped upgrade needs every server in the run. Nothing was changed. Run it without --limit.
    quiet: true

- name: Check the upgrade
  ansible.builtin.import_tasks: check-upgrade.yml

# An interrupted run leaves servers stopped, and a command would start them again.
- name: Find out whether the server runs
  ansible.builtin.command: systemctl is-active netq-redis.service
  register: netq_redis
  changed_when: false
  failed_when: false

- name: Make a backup
  ansible.builtin.command: netq config ts backup
  when: netq_backup_before_upgrade | bool and netq_redis.rc == 0
  changed_when: true

- name: Stop the servers
  ansible.builtin.command: systemctl stop netq-appliance cts-auth.socket
  changed_when: true

- name: Install the new release
  ansible.builtin.import_tasks: install.yml

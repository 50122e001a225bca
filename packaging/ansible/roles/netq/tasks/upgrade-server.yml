- name: Upgrade {{ netq_upgraded_host }}
  when: inventory_hostname == netq_upgraded_host
  any_errors_fatal: true
  block:
    - name: Check the upgrade
      ansible.builtin.import_tasks: check-upgrade.yml
      when: netq_upgraded_count == 0

    - name: Make a backup
      ansible.builtin.command: netq config ts backup
      when: netq_backup_before_upgrade | bool and netq_upgraded_count == 0
      changed_when: true

    - name: Install the new release
      ansible.builtin.import_tasks: install.yml

    - name: Wait for the upgraded server
      ansible.builtin.import_tasks: wait.yml

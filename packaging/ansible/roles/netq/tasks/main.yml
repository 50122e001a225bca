- name: Check the inventory and the packages
  ansible.builtin.import_tasks: prepare.yml

# A failure on one server stops the play, so that no second server is taken down.
- name: Set up the servers
  when: netq_is_server | bool and not ansible_check_mode
  any_errors_fatal: true
  block:
    - name: Install new servers, and finish interrupted installations
      ansible.builtin.import_tasks: install.yml
      when: not netq_is_installed

    - name: Upgrade the servers while they run
      ansible.builtin.import_tasks: upgrade.yml
      when: not netq_stopped_upgrade | bool

    - name: Upgrade the servers while they are stopped
      ansible.builtin.import_tasks: upgrade-stopped.yml
      when: netq_stopped_upgrade | bool and netq_is_installed and not netq_is_current

    - name: Form the cluster
      ansible.builtin.import_tasks: cluster.yml

- name: Set up the agents
  when: not ansible_check_mode
  block:
    - name: Install or upgrade the nodes
      ansible.builtin.import_tasks: install.yml
      when: not netq_is_server | bool and not netq_is_current

    - name: Connect the agents
      ansible.builtin.import_tasks: agent.yml

- name: Read the server list
  ansible.builtin.command: netq config ts show server json
  register: netq_cluster
  until: netq_cluster.stdout is search('"servers"')
  retries: "{{ netq_polls }}"
  delay: "{{ netq_poll_seconds }}"
  changed_when: false
  failed_when: netq_cluster.stdout is not search('"servers"')

# The order is ignored, so that a run never undoes an operator's choice of the master.
- name: Apply the server list
  vars:
    netq_rows: "{{ (netq_cluster.stdout | from_json).servers }}"
    netq_members: "{{ netq_rows | map(attribute='server') | list }}"
  block:
    - name: Refuse to change the members of a cluster
      ansible.builtin.assert:
        that: netq_members | length == 1 or netq_members | sort == netq_addresses | sort
        fail_msg: >-
          {{ inventory_hostname }} is in the cluster {{ netq_members | join(' ') }}, but the inventory lists
          {{ netq_addresses | join(' ') }}. The cluster was not changed. Correct the inventory, or replace the
          server with netq config ts add server first.
        quiet: true

    # After a server in use has refused the list, the others still have it, until their turn in the next run.
    - name: Add the servers
      ansible.builtin.command:
        argv: "{{ ['netq', 'config', 'ts', 'add', 'server'] + netq_addresses }}"
      when: netq_addresses | length > 1 and 'replica' not in netq_rows | map(attribute='role')
      register: netq_added
      failed_when: netq_added.rc != 0 and 'has a different server list' not in netq_added.stdout
      throttle: 1
      changed_when: true

- name: Wait for the cluster
  ansible.builtin.import_tasks: wait.yml

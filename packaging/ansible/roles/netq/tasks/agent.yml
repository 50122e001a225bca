- name: Read the group netq
  ansible.builtin.command: getent group netq
  register: netq_group
  when: netq_administrators | length > 0
  changed_when: false

# Unlike the user module, gpasswd does not create a misspelled user.
- name: Add the administrators to the group netq
  ansible.builtin.command:
    argv: [gpasswd, --add, "{{ item }}", netq]
  loop: "{{ netq_administrators }}"
  when: item not in netq_group.stdout.split(':')[-1].split(',')
  changed_when: true

- name: Read the group netq-operator
  ansible.builtin.command: getent group netq-operator
  register: netq_operator_group
  when: netq_is_server | bool and netq_operators | length > 0
  changed_when: false

- name: Add the operators to the group netq-operator
  ansible.builtin.command:
    argv: [gpasswd, --add, "{{ item }}", netq-operator]
  loop: "{{ netq_operators }}"
  when: netq_is_server | bool and item not in netq_operator_group.stdout.split(':')[-1].split(',')
  changed_when: true

- name: Read the group netq-reader
  ansible.builtin.command: getent group netq-reader
  register: netq_reader_group
  when: netq_readers | length > 0
  changed_when: false

- name: Add the readers to the group netq-reader
  ansible.builtin.command:
    argv: [gpasswd, --add, "{{ item }}", netq-reader]
  loop: "{{ netq_readers }}"
  when: item not in netq_reader_group.stdout.split(':')[-1].split(',')
  changed_when: true

- name: Save the API token for the node's queries
  ansible.builtin.copy:
    content: "{{ netq_api_token }}\n"
    dest: /var/lib/netq/api-token
    owner: root
    group: netqd
    mode: "0640"
  when: netq_api_token | length > 0
  no_log: true

- name: Read the agent's servers
  ansible.builtin.command: netq config show server json
  register: netq_before_connect
  changed_when: false

- name: Point the agent at the servers
  vars:
    netq_config: "{{ netq_before_connect.stdout | from_json }}"
    netq_wanted: "{{ netq_addresses | sort }}"
    netq_command: "{{ ['netq', 'config', 'add', 'server'] + netq_addresses }}"
    netq_vrf_option: "{{ ['vrf', netq_vrf] if netq_vrf != 'default' else [] }}"
    netq_token_option: "{{ ['token', netq_enrollment_token] if netq_enrollment_token else [] }}"
    netq_needs_change: >-
      {{ netq_config.servers | map(attribute='server') | sort != netq_wanted
      or netq_config.servers[0].vrf != netq_vrf
      or (netq_token_option | length > 0 and netq_config.agent.get('state') == 'refused') }}
  block:
    # The node gives the token only to the servers that Ansible itself has reached.
    - name: Read the fingerprints of the servers
      ansible.builtin.command:
        argv: [netq, config, ts, show, server, "{{ netq_addresses[netq_server_hosts.index(item)] }}"]
      loop: "{{ netq_server_hosts }}"
      delegate_to: "{{ item }}"
      register: netq_shown
      when: netq_needs_change | bool and netq_token_option | length > 0 and netq_fingerprints | length == 0
      changed_when: false
      failed_when: netq_shown.stdout is not search('(?m)^Fingerprint')

    - name: Configure the agent
      vars:
        netq_text: "{{ netq_shown.results | selectattr('stdout', 'defined') | map(attribute='stdout') | join(' ') }}"
        netq_pins: "{{ netq_fingerprints or netq_text | regex_findall('(?m)^Fingerprint:? +([0-9A-F:]+)') }}"
        netq_pin_option: "{{ ['fingerprint', netq_pins | join(',')] if netq_pins else [] }}"
      ansible.builtin.command:
        argv: "{{ netq_command + netq_vrf_option + netq_token_option + netq_pin_option }}"
      register: netq_configured
      when: netq_needs_change | bool
      no_log: "{{ netq_enrollment_token | length > 0 }}"
      changed_when: true

    # An interrupted run may have configured the agent without restarting it.
    - name: Restart the agent
      ansible.builtin.command: netq config restart agent
      when: >-
        netq_configured is changed or not netq_config.agent.running
        or netq_config.agent.configured | default(netq_wanted) | sort != netq_wanted
      changed_when: true

- name: Wait until the agent is connected
  ansible.builtin.command: netq config show server json
  register: netq_connection
  until: (netq_connection.stdout | from_json).agent.get('state') in ['connected', 'refused']
  retries: "{{ netq_polls }}"
  delay: "{{ netq_poll_seconds }}"
  changed_when: false

- name: Require that the master accepts the agent
  ansible.builtin.assert:
    that: (netq_connection.stdout | from_json).agent.state == 'connected'
    fail_msg: >-
      The agent is installed, but the master rejects it or has not approved it yet:
      {{ (netq_connection.stdout | from_json).agent.sentence }}
    quiet: true

- name: Require one server or three
  ansible.builtin.assert:
    that: netq_server_hosts | length in [1, 3]
    fail_msg: >-
      The group {{ netq_server_group }} has {{ netq_server_hosts | length }} hosts, but netq needs one server or
      exactly three. Nothing was changed. Correct the inventory.
    quiet: true
  run_once: true

# netq prints addresses in their canonical form, and they are compared as text.
- name: Parse the addresses of the servers
  ansible.builtin.command:
    argv:
      - "{{ ansible_playbook_python }}"
      - -c
      - import ipaddress, sys; print(ipaddress.ip_address(sys.argv[1]))
      - "{{ hostvars[item].netq_address | default(hostvars[item].ansible_host) | default(item) }}"
  loop: "{{ netq_server_hosts }}"
  register: netq_parsed
  delegate_to: localhost
  become: false
  run_once: true
  check_mode: false
  changed_when: false
  failed_when: false

- name: Require an IP address for each server
  vars:
    netq_invalid: "{{ netq_parsed.results | selectattr('rc', '!=', 0) | map(attribute='item') | list }}"
  ansible.builtin.assert:
    that: netq_invalid | length == 0
    fail_msg: >-
      The inventory has no IP address for {{ netq_invalid | join(', ') }}, and netq does not accept DNS names.
      Nothing was changed. Set netq_address for each server.
    quiet: true
  run_once: true

- name: Read the architecture
  ansible.builtin.command: dpkg --print-architecture
  register: netq_architecture
  check_mode: false
  changed_when: false

- name: Read the installed versions
  ansible.builtin.command:
    argv: "{{ ['dpkg-query', '--show', '--showformat=${db:Status-Status} ${Version}\n'] + netq_packages }}"
  register: netq_dpkg
  check_mode: false
  changed_when: false
  failed_when: netq_dpkg.rc > 1

- name: Compare them with the requested version
  vars:
    # Without the epoch, which the file names lack too.
    netq_versions: "{{ netq_dpkg.stdout | regex_findall('(?m)^installed (?:[0-9]+:)?(.+)$') }}"
    netq_suffix: _{{ netq_version }}_{{ netq_architecture.stdout }}.deb
  ansible.builtin.set_fact:
    netq_addresses: "{{ netq_parsed.results | map(attribute='stdout') | list }}"
    netq_is_installed: "{{ netq_versions | length == netq_packages | length }}"
    netq_is_current: "{{ netq_versions == [netq_version | string] * netq_packages | length }}"
    netq_files: "{{ netq_packages | product([netq_suffix]) | map('join') | list }}"

- name: Find the packages to install
  ansible.builtin.assert:
    that: (netq_package_dir ~ '/' ~ item) is file
    fail_msg: >-
      {{ netq_package_dir | realpath }} has no {{ item }}. Nothing was changed. Build it with
      npm run deb -- --arch {{ netq_architecture.stdout }}, or set netq_package_dir.
    quiet: true
  loop: "{{ netq_files }}"
  when: not netq_is_current
  any_errors_fatal: true
  changed_when: ansible_check_mode

- name: Require every server of this run
  vars:
    netq_lost: "{{ netq_server_hosts | intersect(ansible_play_hosts_all) | difference(ansible_play_hosts) }}"
  ansible.builtin.assert:
    that: netq_lost | length == 0
    fail_msg: >-
      {{ netq_lost | join(', ') }} failed or is unreachable. Nothing was changed. Repair it, or leave the
      servers out with --limit.
    quiet: true
  run_once: true

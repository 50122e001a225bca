# Upgrades the spines one at a time, and stops at the first that is unsafe to take out or fails the gate.
# See docs/guides/change-gate.md. On the fabric demo:
#
#   ansible-playbook -i demo-inventory.yml upgrade-spines.yml
#   ansible-playbook -i demo-inventory.yml upgrade-spines.yml -e release=bad
#
# The inventory sets:
#   netq_server      a telemetry server, on which the remote user is root or in the netq group
#   release          a word that becomes part of the name of each change
#   upgrade_command  what to run on a spine; it returns when the spine is back
#   report_dir       a directory on this machine, for the JUnit and Markdown reports
- name: Upgrade the spines
  hosts: spines
  serial: 1
  any_errors_fatal: true
  gather_facts: false
  vars:
    netq: "{{ netq_program | default('netq') | quote }}"
    change: "upgrade-{{ inventory_hostname }}-{{ release }}"
  tasks:
    - name: Ask whether the network can do without this spine
      ansible.builtin.command: "{{ netq }} {{ inventory_hostname | quote }} show impact"
      delegate_to: "{{ netq_server }}"
      changed_when: false

    - name: Begin the change
      ansible.builtin.command: >-
        {{ netq }} change begin {{ change | quote }} nodes {{ inventory_hostname | quote }} silence 1h
      delegate_to: "{{ netq_server }}"

    - name: Upgrade, and end the change even if that fails
      block:
        - name: Upgrade
          ansible.builtin.shell: "{{ upgrade_command }}"
          # Ansible would skip the tasks below for an unreachable host, and the silence would stay.
          ignore_unreachable: true
          register: upgrade
      always:
        - name: Wait until the network has settled, and end the change
          ansible.builtin.command: >-
            {{ netq }} change end {{ change | quote }} {{ netq_end_options | default('') }} junit
          delegate_to: "{{ netq_server }}"
          register: gate
          failed_when: false

        - name: Read the report as Markdown
          ansible.builtin.command: "{{ netq }} change report {{ change | quote }} markdown"
          delegate_to: "{{ netq_server }}"
          register: report
          changed_when: false
          failed_when: false

        - name: Save the reports
          ansible.builtin.copy:
            content: "{{ (gate if item == 'xml' else report).stdout }}\n"
            dest: "{{ report_dir }}/{{ change }}.{{ item }}"
            mode: "0644"
          delegate_to: localhost
          loop: [xml, md]

    - name: Stop unless the change has passed
      ansible.builtin.assert:
        that: gate.rc == 0 and upgrade is reachable
        fail_msg: "{{ report.stdout_lines + gate.stderr_lines }}"

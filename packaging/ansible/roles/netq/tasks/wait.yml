- name: Wait until the cluster is in order
  ansible.builtin.command: netq config ts check
  register: netq_health
  until: netq_health.rc == 0
  retries: "{{ netq_polls }}"
  delay: "{{ netq_poll_seconds }}"
  changed_when: false

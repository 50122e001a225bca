- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ netq_package_dir }}/{{ item }}"
    dest: /var/cache/netq-install/
    mode: "0644"
    directory_mode: "0755"
  loop: "{{ netq_files }}"

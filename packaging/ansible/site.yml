- name: Install or upgrade netq
  hosts: netq_servers:netq_nodes
  become: true
  gather_facts: false
  roles:
    - netq

netq_server_hosts: "{{ groups[netq_server_group] | default([]) }}"
netq_is_server: "{{ inventory_hostname in netq_server_hosts }}"
netq_packages: "{{ ['netq-agent', 'netq-ts'] if netq_is_server | bool else ['netq-agent'] }}"
netq_poll_seconds: 2
netq_polls: "{{ netq_timeout_seconds | int // netq_poll_seconds }}"

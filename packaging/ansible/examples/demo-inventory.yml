# The spines of `npm run demo -- --fabric`. They have no SSH, so commands reach them through the demo's `on`.
all:
  children:
    spines:
      hosts:
        spine01:
        spine02:
  vars:
    ansible_connection: local
    ansible_pipelining: true
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    netq_server: localhost
    netq_program: "{{ playbook_dir }}/../../../bin/netq"
    demo_dir: "{{ playbook_dir }}/../../../.demo/fabric"
    report_dir: "{{ demo_dir }}"
    release: good
    upgrade_command: "{{ demo_dir | quote }}/on {{ inventory_hostname }} sh -ec {{ releases[release] | quote }}"
    # The nodes share one FRR package, so a release is a new configuration. It leaves the BGP sessions up:
    # when a spine restarts, FRR 8.4.4 on the leaves loses router MACs, and the gate rightly fails.
    releases:
      good: |
        vtysh -c configure -c 'log timestamp precision 3' -c 'router bgp' -c 'neighbor FABRIC description leaves'
      # Drops traffic for a while and leaves no trace, so a comparison of before and after finds nothing.
      bad: |
        ip route add blackhole 10.0.0.3/32 metric 1
        sleep 5
        ip route del blackhole 10.0.0.3/32 metric 1

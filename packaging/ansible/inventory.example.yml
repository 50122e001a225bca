netq_servers:
  hosts:
    # The first server becomes the master, and only its data is kept.
    ts01: { ansible_host: 10.0.0.5 }
    ts02: { ansible_host: 10.0.0.6 }
    ts03: { ansible_host: 10.0.0.7 }
  vars:
    netq_administrators: [cumulus]

netq_nodes:
  hosts:
    leaf01: { ansible_host: 10.0.1.1, netq_vrf: mgmt }
    server01: { ansible_host: 10.0.2.1 }

all:
  vars:
    ansible_user: cumulus

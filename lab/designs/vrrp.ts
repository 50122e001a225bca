import { type Design, type DesignNode, toVtyshScript } from './design.ts'

const createGateway = (priority: number): DesignNode => ({
  setup: `echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
ip link add vrrp20 link eth2 address 00:00:5e:00:01:14 type macvlan mode bridge
ip link set vrrp20 addrgenmode random up
ip addr add 10.50.2.1/24 dev vrrp20 metric 1024
start-keepalived`,
  keepalived: `global_defs {
  vrrp_version 3
}
track_file disable {
  file /run/disable
  init_file 0
}
vrrp_instance office {
  interface eth1
  virtual_router_id 10
  priority ${priority}
  advert_int 0.5
  track_file {
    disable weight 0
  }
  virtual_ipaddress {
    10.50.1.1/32
  }
}
`,
  frr: {
    daemons: ['vrrpd'],
    text: `interface eth2
 vrrp 20
 vrrp 20 priority ${priority}
 vrrp 20 advertisement-interval 500
 vrrp 20 ip 10.50.2.1
`,
  },
})

const HAS_OFFICE_ADDRESS = 'ip addr show eth1 | grep -q 10.50.1.1/'
const IS_MASTER = `${HAS_OFFICE_ADDRESS} && ip link show vrrp20 | grep -q LOWER_UP`
const IS_BACKUP = `! ${HAS_OFFICE_ADDRESS} && ip link show vrrp20 | grep -q NO-CARRIER`
const answered = ['pc1 10.50.1.1', 'pc1 10.50.2.9', 'srv1 10.50.2.1', 'srv1 10.50.1.9']

export const vrrp: Design = {
  name: 'vrrp',
  summary: "Two gateways share an address on each of two LANs: one with keepalived, one with FRR's vrrpd",
  nodes: {
    gw1: createGateway(200),
    gw2: createGateway(100),
    pc1: { setup: 'ip route add default via 10.50.1.1' },
    srv1: { setup: 'ip route add default via 10.50.2.1', lacksLldpd: true },
  },
  segments: [
    ['gw1:eth1 10.50.1.2/24', 'gw2:eth1 10.50.1.3/24', 'pc1:eth1 10.50.1.9/24'],
    ['gw1:eth2 10.50.2.2/24', 'gw2:eth2 10.50.2.3/24', 'srv1:eth1 10.50.2.9/24'],
    ['gw1:eth3 10.50.0.0/31', 'gw2:eth3 10.50.0.1/31'],
  ],
  healthy: { answered, proof: { gw1: IS_MASTER, gw2: IS_BACKUP } },
  changes: [
    {
      name: 'both addresses fail over',
      apply: { gw1: `echo 1 >/run/disable; ${toVtyshScript('interface eth2', 'vrrp 20 priority 50')}` },
      undo: { gw1: `echo 0 >/run/disable; ${toVtyshScript('interface eth2', 'vrrp 20 priority 200')}` },
      answered,
      proof: { gw1: IS_BACKUP, gw2: IS_MASTER },
    },
    {
      name: 'the backup hears no advertisements',
      apply: {
        gw2: `nft 'table ip deaf { chain input { type filter hook input priority 0; ip protocol vrrp drop; }; }'`,
      },
      undo: { gw2: 'nft delete table ip deaf' },
      answered: [],
      proof: { gw1: IS_MASTER, gw2: IS_MASTER },
      findings: {
        vrrp: [
          /^gw1 +eth1 +10 +10\.50\.1\.1 +more than one master/m,
          /^gw2 +eth2 +20 +10\.50\.2\.1 +more than one master/m,
        ],
      },
    },
    {
      name: 'keepalived stops on one gateway, and withdraws on the other',
      apply: { gw1: 'echo 1 >/run/disable', gw2: 'kill $(cat /run/keepalived.pid)' },
      undo: { gw1: 'echo 0 >/run/disable', gw2: 'start-keepalived' },
      answered: ['srv1 10.50.2.1'],
      lost: ['pc1 10.50.1.1'],
      findings: { vrrp: [/^gw1 +eth1 .* no master/m, /^gw2 +eth1 .* keepalived is not running/m] },
    },
  ],
}

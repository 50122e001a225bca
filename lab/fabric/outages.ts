import type { Scenario } from './scenario.ts'

export interface NodeScripts {
  /** The scripts run on each of these nodes. */
  readonly nodes: readonly string[]
  readonly begin: string
  readonly heal: string
}

/** A fault that breaks a ping from server01 in the `evpn` scenario at its default size. */
export interface Outage extends NodeScripts {
  readonly name: string
  /** Matches the row of `explain` that names the change, after the node's name. */
  readonly cause: RegExp
  readonly target: string
  /** Takes the target away for good after the outage, so that it does not mask later ones. */
  readonly cleanup?: string
}

export const OUTAGE_SOURCE = 'server01'
/** server03, behind leaf03 in the same VLAN; server04, in the other VLAN; and an address beyond exit01. */
export const SAME_SUBNET = '172.16.10.103'
export const OTHER_SUBNET = '172.16.20.104'
export const EXTERNAL = '203.0.113.1'
const SOURCE_ADDRESS = '172.16.10.101'
/** The VTEP addresses of leaf01, leaf02 and leaf03. */
const NEAR_VTEP = '10.0.0.3'
const OTHER_VTEP = '10.0.0.4'
const FAR_VTEP = '10.0.0.5'
const SPINES = 'spine01 spine02'

type Scripts = readonly [begin: string, heal: string]

const define = (
  name: string,
  nodes: string,
  [begin, heal]: Scripts,
  cause: RegExp,
  target = SAME_SUBNET,
): Outage => ({
  name,
  nodes: nodes.split(' '),
  begin,
  heal,
  cause,
  target,
})

const setSysctl = (path: string, bad: number, good: number): Scripts => [
  `echo ${bad} >/proc/sys/net/ipv4/${path}`,
  `echo ${good} >/proc/sys/net/ipv4/${path}`,
]
const addObject = (kind: string, text: string): Scripts => [
  `ip ${kind} add ${text}`,
  `ip ${kind} del ${text}`,
]
const setLink = (name: string, bad: string, good: string): Scripts => [
  `ip link set ${name} ${bad}`,
  `ip link set ${name} ${good}`,
]
const setPort = (name: string, bad: string, good: string): Scripts => [
  `bridge link set dev ${name} ${bad}`,
  `bridge link set dev ${name} ${good}`,
]
const addQdisc = (name: string, qdisc: string): Scripts => [
  `tc qdisc add dev ${name} root ${qdisc}`,
  `tc qdisc del dev ${name} root`,
]
const addFilter = (family: string, hook: string, rule: string): Scripts => [
  `nft 'add table ${family} lab; add chain ${family} lab guard { type filter hook ${hook} priority 0; }; add rule ${family} lab guard ${rule}'`,
  `nft delete table ${family} lab`,
]
const combine = (...all: readonly Scripts[]): Scripts => [
  all.map(([begin]) => begin).join(' && '),
  all.map(([, heal]) => heal).join('; '),
]

const negate = (line: string) => (line.startsWith('no ') ? line.slice(3) : `no ${line}`)
export const runVtysh = (lines: readonly string[]) =>
  ['vtysh -c configure', ...lines.map((line) => `-c '${line}'`)].join(' ')
const configure = (context: readonly string[], ...lines: readonly string[]): Scripts => [
  runVtysh([...context, ...lines]),
  runVtysh([...context, ...lines.map(negate)]),
]
const BGP = ['router bgp']
const IPV4 = [...BGP, 'address-family ipv4 unicast']
const EVPN = [...BGP, 'address-family l2vpn evpn']
/** FRR applies an edited route map or prefix list after a delay. */
const REFRESH: Scripts = ["vtysh -c 'clear bgp * soft'", "vtysh -c 'clear bgp * soft'"]

const recreateVni = (edit: string) =>
  `ip link del vni10; grep '^link .* vni10 ' /etc/lab/ip | sed '${edit}' | ip -batch -`
const REJOIN_VNI = "grep '^link set vni10 ' /etc/lab/ip | ip -batch -"
const RESTORE_GATEWAY = 'ip route replace default via 172.16.10.1'
/** Prints the MAC address of server03, as a leaf knows it. */
const TARGET_MAC = `$(ip neigh show ${SAME_SUBNET} dev br10 | awk '{ print $3 }')`

const KERNEL_L3: readonly Outage[] = [
  define('forwarding-off', SPINES, setSysctl('ip_forward', 0, 1), /forward/i),
  define('port-forwarding-off', SPINES, setSysctl('conf/swp1/forwarding', 0, 1), /forward/i),
  define(
    'gateway-forwarding-off',
    'leaf01',
    setSysctl('conf/br10-v0/forwarding', 0, 1),
    /forward/i,
    OTHER_SUBNET,
  ),
  define(
    'rule-by-destination',
    SPINES,
    addObject('rule', `pref 100 to ${FAR_VTEP}/32 blackhole`),
    /blackhole/,
  ),
  define(
    'rule-by-source',
    SPINES,
    addObject('rule', `pref 100 from ${NEAR_VTEP} iif swp1 prohibit`),
    /prohibit/,
  ),
  define('rule-by-port', 'leaf03', addObject('rule', 'pref 100 ipproto udp dport 4789 unreachable'), /4789/),
  define('blackhole', SPINES, addObject('route', `blackhole ${FAR_VTEP}/32`), /blackhole/i),
  define('return-route', 'server03', addObject('route', `unreachable ${SOURCE_ADDRESS}/32`), /unreachable/i),
  define(
    'routing-loop',
    `${SPINES} exit01`,
    [
      `case $(hostname) in exit01) via=10.1.1.3 ;; spine01) via=10.1.1.2 ;; *) via=10.1.1.4 ;; esac; ip route add ${FAR_VTEP}/32 via $via`,
      `ip route del ${FAR_VTEP}/32 proto boot`,
    ],
    /route +10\.0\.0\.5/,
  ),
  define(
    'route-to-management',
    'leaf01',
    addObject('route', `${FAR_VTEP}/32 via 10.99.1.250`),
    /route +10\.0\.0\.5/,
  ),
  define(
    'wrong-gateway',
    'server01',
    ['ip route replace default via 172.16.10.254', RESTORE_GATEWAY],
    /254/,
    EXTERNAL,
  ),
  define('no-gateway', 'server01', ['ip route del default', RESTORE_GATEWAY], /0\.0\.0\.0\/0/, EXTERNAL),
  define(
    'rp-filter',
    'server03',
    combine(setSysctl('conf/all/rp_filter', 1, 0), addObject('route', `${SOURCE_ADDRESS}/32 dev eth0`)),
    /rp_?filter|172\.16\.10\.101/i,
  ),
  define(
    'vtep-address-gone',
    'leaf03',
    [`ip addr del ${FAR_VTEP}/32 dev lo`, `ip addr add ${FAR_VTEP}/32 dev lo`],
    /address/,
  ),
  define('vtep-address-stolen', SPINES, addObject('addr', `${FAR_VTEP}/32 dev lo`), /address/),
  define('default-ttl', 'server01', setSysctl('ip_default_ttl', 1, 64), /ttl/, OTHER_SUBNET),
  define('echo-ignored', 'server03', setSysctl('icmp_echo_ignore_all', 1, 0), /echo_ignore/),
  define(
    'static-arp',
    'server01',
    [
      `ip neigh replace ${SAME_SUBNET} dev eth1 lladdr 02:00:00:00:be:ef nud permanent`,
      `ip neigh del ${SAME_SUBNET} dev eth1`,
    ],
    /be:ef/,
  ),
  define('arp-off', 'server03', setLink('eth1', 'arp off', 'arp on'), /arp/i),
]

const KERNEL_L2: readonly Outage[] = [
  define('server-port-down', 'leaf03', setLink('swp3', 'down', 'up'), /link +swp3/),
  define('bridge-down', 'leaf03', setLink('br10', 'down', 'up'), /link +br10/),
  define('gateway-down', 'leaf01', setLink('br10-v0', 'down', 'up'), /link +br10-v0/, EXTERNAL),
  define('port-unbridged', 'leaf03', setLink('swp3', 'nomaster', 'master br10'), /link +swp3/),
  define('port-in-wrong-vlan', 'leaf03', setLink('swp3', 'master br20', 'master br10'), /link +swp3/),
  define('port-disabled', 'leaf03', setPort('swp3', 'state 0', 'state 3'), /swp3.*disabled/),
  define(
    'port-locked',
    'leaf03',
    combine(setPort('swp3', 'locked on learning off', 'locked off learning on'), [
      'ip link set swp3 type bridge_slave fdb_flush',
      ':',
    ]),
    /swp3.*locked/i,
  ),
  define(
    'ports-isolated',
    'leaf03',
    combine(...['swp3', 'vni10'].map((port) => setPort(port, 'isolated on', 'isolated off'))),
    /isolated/i,
  ),
  define('queue-tbf', 'leaf03', addQdisc('swp3', 'tbf rate 8bit burst 64 limit 1'), /tbf/),
  define('queue-empty', 'server01', addQdisc('eth1', 'pfifo limit 0'), /pfifo/),
  define('vni-down', 'leaf03', setLink('vni10', 'down', 'up'), /link +vni10/),
  define('vni-unbridged', 'leaf03', ['ip link set vni10 nomaster', REJOIN_VNI], /vni10/),
  define('l3vni-down', 'exit01', setLink('vni4001', 'down', 'up'), /link +vni4001/, EXTERNAL),
  define('vxlan-port', 'leaf03', [recreateVni('s/4789/8472/'), recreateVni('')], /8472/),
  define('vxlan-id', 'leaf03', [recreateVni('s/id 10/id 11/'), recreateVni('')], /vni10|\b11\b/),
  define('vxlan-ttl', 'leaf01', setLink('vni10 type vxlan', 'ttl 1', 'ttl 64'), /ttl/i),
  define(
    'vxlan-source',
    'leaf03',
    setLink('vni10 type vxlan', 'local 10.0.0.99', `local ${FAR_VTEP}`),
    /10\.0\.0\.99/,
  ),
  define(
    'fdb-wrong-vtep',
    'leaf01',
    [OTHER_VTEP, FAR_VTEP].map(
      (vtep) => `bridge fdb replace ${TARGET_MAC} dev vni10 dst ${vtep} self extern_learn dynamic`,
    ) as [string, string],
    /mac .*10\.0\.0\.4/,
  ),
  define(
    'router-mac-wrong',
    'leaf01',
    [
      'ip neigh replace 10.0.0.7 dev br4001 lladdr 02:00:00:00:be:ef nud permanent',
      'ip neigh del 10.0.0.7 dev br4001',
    ],
    /10\.0\.0\.7/,
    EXTERNAL,
  ),
]

const FILTERS: readonly Outage[] = [
  define('filter-input', 'leaf03', addFilter('inet', 'input', 'udp dport 4789 drop'), /4789|nftables/),
  define('filter-forward', SPINES, addFilter('ip', 'forward', `ip daddr ${FAR_VTEP} drop`), /daddr|nftables/),
  define(
    'filter-output',
    'server01',
    addFilter('ip', 'output', 'ip daddr 172.16.20.0/24 drop'),
    /daddr|nftables/,
    OTHER_SUBNET,
  ),
  define(
    'filter-ingress',
    'leaf03',
    addFilter('netdev', 'ingress device swp3', 'ip protocol icmp drop'),
    /icmp|nftables/,
  ),
]

const ROUTING: readonly Outage[] = [
  define(
    'prefix-list',
    SPINES,
    combine(configure([], `ip prefix-list LOOPBACKS seq 5 deny ${FAR_VTEP}/32`), REFRESH),
    /prefix-list/,
  ),
  define('route-map', 'leaf03', combine(configure([], 'route-map OWN deny 5'), REFRESH), /route-map/),
  define(
    'no-redistribution',
    'leaf03',
    [
      runVtysh([...IPV4, 'no redistribute connected']),
      runVtysh([...IPV4, 'redistribute connected route-map OWN']),
    ],
    /redistribute/,
  ),
  define('bgp-shutdown', 'leaf03', configure(BGP, 'neighbor FABRIC shutdown'), /shutdown|administratively/),
  define(
    'maximum-prefix',
    'leaf03',
    combine(configure(IPV4, 'neighbor FABRIC maximum-prefix 1'), [':', "vtysh -c 'clear bgp *'"]),
    /maximum-prefix/,
  ),
  define('evpn-deactivated', 'leaf03', configure(EVPN, 'no neighbor FABRIC activate'), /activate/),
  define('vnis-not-advertised', 'leaf03', configure(EVPN, 'no advertise-all-vni'), /advertise-?all/i),
  define(
    'l2-route-target',
    'leaf03',
    configure([...EVPN, 'vni 10'], 'route-target import 65000:999', 'route-target export 65000:999'),
    /65000:999/,
  ),
  define(
    'l3-route-target',
    'exit01',
    configure(EVPN, 'route-target export 65000:777'),
    /65000:777/,
    EXTERNAL,
  ),
  define(
    'type5-not-advertised',
    'exit01',
    [
      runVtysh([...EVPN, 'no advertise ipv4 unicast']),
      runVtysh([...EVPN, 'advertise ipv4 unicast route-map BEYOND']),
    ],
    /advertise ipv4/,
    EXTERNAL,
  ),
]

export const outages: readonly Outage[] = [...KERNEL_L3, ...KERNEL_L2, ...FILTERS, ...ROUTING]

const BEHIND_DEFAULT = '198.51.100.7'

/**
 * Has exit01 announce a default route from the start. To `explain`, removing one that was added later is a
 * return to normal.
 */
export const withDefaultRoute = (scenario: Scenario): Scenario => ({
  ...scenario,
  configure: (topology, node) => {
    const configuration = scenario.configure(topology, node)
    const { ip, frr } = configuration
    if (node.name !== 'exit01' || !frr) return configuration
    const text = frr.text.replace('  advertise ipv4 unicast', '  default-originate ipv4\n$&')
    return { ip: [...ip, `addr add ${BEHIND_DEFAULT}/32 dev lo`], frr: { ...frr, text } }
  },
})

/**
 * What is gone everywhere leaves no trace in the present state, so only the baseline can tell. The fabric
 * needs `withDefaultRoute`.
 */
export const totalLosses: readonly Outage[] = [
  {
    ...define(
      'default-route-lost',
      'exit01',
      configure(EVPN, 'no default-originate ipv4'),
      /default-originate|0\.0\.0\.0\/0/,
      BEHIND_DEFAULT,
    ),
    cleanup: `ip addr del ${BEHIND_DEFAULT}/32 dev lo; ${runVtysh([...EVPN, 'no default-originate ipv4'])}`,
  },
  define(
    'external-address-gone',
    'exit01',
    [`ip addr del ${EXTERNAL}/32 dev lo`, `ip addr add ${EXTERNAL}/32 dev lo`],
    /203\.0\.113\.1/,
    EXTERNAL,
  ),
]

const setAllPorts = (state: string) =>
  `for port in /sys/class/net/swp*; do ip link set $(basename $port) ${state}; done`

/** A switch that loses power. It is not in the list above, because it cannot report the change itself. */
export const deadSwitch: Outage = define(
  'dead-switch',
  'leaf03',
  combine(
    ['kill -KILL $(cut -d" " -f1 /run/netq/pids/netq-agent)', setAllPorts('up')],
    [setAllPorts('down'), 'sh /etc/lab/agent'],
  ),
  /link/,
)

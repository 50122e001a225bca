import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { findUmlBlocker } from '../../lab/machines/uml/image.ts'
import type { UmlMachine } from '../../lab/machines/uml/machine.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy } from '../support/ha-guide.ts'
import { readLoggedErrors } from '../support/machines.ts'
import { LONG_MS, useUmlServer, waitForOutput } from '../support/uml.ts'
import { until } from '../support/until.ts'

const blocker = findUmlBlocker()
let machine: UmlMachine

if (blocker !== undefined) it('packages on a User-mode Linux guest', () => skip(blocker))
else describe('packages on a User-mode Linux guest', defineTests)

function defineTests() {
  useUmlServer((booted) => {
    machine = booted
  })

  it('install in a chroot without /proc, and every unit runs', async () => {
    await expectHealthy([machine])
    await until(
      'the local agent is Fresh',
      async () => /^ts01 +Fresh /m.test((await machine.system('netq', 'show', 'agents')).out),
      LONG_MS,
    )
    const { out } = await machine.system('systemctl', 'is-active', ...Object.keys(UNITS))
    expect(out.trim().split('\n')).toEqual(Object.values(UNITS))
  }, 300_000)

  it('run their services in an enforced sandbox', async () => {
    for (const unit of SANDBOXED) {
      const { out } = await machine.script(
        `grep -E '^(Uid|NoNewPrivs|Seccomp|CapEff):' /proc/$(systemctl show --property=MainPID --value ${unit})/status`,
      )
      const of = new Map(out.split('\n').map((line) => line.split(':\t') as [string, string]))
      const kept = { unit, caps: of.get('CapEff'), gains: of.get('NoNewPrivs'), seccomp: of.get('Seccomp') }
      expect(kept).toEqual({ unit, caps: '0000000000000000', gains: '1', seccomp: '2' })
      expect(`${unit}: uid ${of.get('Uid')}`).not.toContain('uid 0\t')
    }
  })

  it('show every device type, a VRF, and L2 and L3 VNIs', async () => {
    const leaf = readFileSync(join(import.meta.dirname, 'kernel-leaf.sh'), 'utf8')
    expect(await machine.script(leaf, 240)).toMatchObject({ status: 0 })
    await shows('links of every kind', ['show', 'interfaces'], DEVICES)
    await shows(
      'the bond of the type bond alone',
      ['show', 'interfaces', 'type', 'bond'],
      [/^ts01 +bond0 +bond +up +default +Mode: 802.3ad, Members: swp1 swp2, /m],
    )
    await shows(
      'the session of a neighbour without an address',
      ['show', 'bgp'],
      [/^ts01 +swp51\(\S+\) +default +65001 +65002 +[1-9]\d*\/-\/[1-9]\d* /m],
    )
    await shows(
      'a route by the L3 VNI in its VRF',
      ['show', 'ip', 'routes', 'vrf', 'red'],
      [
        /^no +red +198\.51\.100\.0\/24 +ts01 +10\.0\.0\.6: br4001 /m,
        /^yes +red +172\.16\.10\.0\/24 +ts01 +vlan10 /m,
      ],
    )
    // Make the host send a frame, so that its bridge learns it.
    await machine.script('ip netns exec leaf2 ping -c 1 -W 1 -I host9 172.16.10.2')
    await shows(
      'a host behind the other leaf, with the VTEP',
      ['show', 'macs'],
      [/^no +02:00:00:00:09:09 +10 +ts01 +vni10:10\.0\.0\.6 +yes /m],
    )
    await shows(
      'the bond in the history',
      ['show', 'interfaces', 'type', 'bond', 'around', '1s'],
      [/^ts01 +bond0 +bond +up /m],
    )
  }, 400_000)

  it('show GRE and IPIP endpoints, and find a tunnel that is routed into itself', async () => {
    expect(await machine.script(TUNNELS, 120)).toMatchObject({ status: 0 })
    await shows(
      'the endpoints',
      ['show', 'tunnels'],
      [
        /^ts01 +gre7 +gre +up +198\.18\.7\.1 +198\.18\.7\.2 +7 +8 +64 +under7 /m,
        /^ts01 +ipip7 +ipip +up +198\.18\.7\.1 +198\.18\.7\.3 +- +- +- +- /m,
      ],
    )
    await machine.system('ip', 'route', 'add', '198.18.7.3/32', 'dev', 'ipip7')
    await shows(
      'the loop',
      ['check', 'tunnels'],
      [/^ts01 +ipip7 +198\.18\.7\.3 +the route to 198\.18\.7\.3, /m],
    )
    await machine.script('ip link del gre7; ip link del ipip7; ip link del under7')
  }, 400_000)

  it('detect a PVID mismatch and its repair', async () => {
    expect(await machine.script(CABLE, 120)).toMatchObject({ status: 0 })
    await shows(
      'the VLANs of the bridges',
      ['show', 'vlan'],
      [/^ts01 +bridge +10 +10 /m, /^ts01 +br5 +30, 40 /m],
    )
    await shows('the mismatch', ['check', 'vlan'], [/^ts01 +swp4 +ts01\S* +swp5 +PVID mismatch \(30, 40\)/m])
    await machine.script('bridge vlan add dev swp5 vid 30 pvid untagged')
    await shows('its end', ['check', 'vlan'], [/^1 +Link PVID +passed +2 +0 +0/m])
  }, 400_000)

  it('notify a webhook of a link down', async () => {
    // The receiver runs on the packaged Node and appends each request body to a file.
    const receiver = `require('node:http').createServer((q,a)=>{q.on('data',(d)=>require('node:fs').appendFileSync('/root/posted',d));q.on('end',()=>a.end())}).listen(8000,'127.0.0.1')`
    await machine.script(`systemd-run --unit=receiver /usr/lib/netq/node -e ${JSON.stringify(receiver)}`)
    const add = 'netq add channel webhook ops url http://127.0.0.1:8000/hook secret sixteen-letters-x'
    for (const command of [add, 'netq add filter links rule type Link output ops'])
      expect(await machine.type('cumulus', command)).toMatchObject({ status: 0 })
    await until(
      'the notifier has the receiver',
      async () => /ops/.test((await machine.type('cumulus', 'netq show channels')).out),
      LONG_MS,
    )
    await machine.system('ip', 'link', 'set', 'far3', 'down')
    await until(
      'the receiver got the event',
      async () => {
        const { out } = await machine.script('cat /root/posted')
        return /"hostname":"ts01"/.test(out) && /swp3/.test(out)
      },
      LONG_MS,
    )
  }, 300_000)

  it("reach a server through the agent's configured VRF", async () => {
    expect(await machine.script(VRF)).toMatchObject({ status: 0 })
    for (const command of ['netq config add server 10.0.0.5 vrf blue', 'netq config restart agent'])
      expect(await machine.type('cumulus', command)).toMatchObject({ status: 0 })
    await machine.system('ip', 'link', 'set', 'dummy0', 'down')
    await shows(
      'what the agent said through the VRF',
      ['show', 'interfaces'],
      [/^ts01 +dummy0 +dummy +down +default +Admin: down, /m, /^ts01 +blue +vrf +up +blue +Table: 1002, /m],
    )
    const { out } = await machine.script('ss --no-header --tcp --numeric state established')
    expect(out).toMatch(/ 192\.0\.2\.2%blue:\d+ +10\.0\.0\.5:6379 /)
  }, 300_000)

  it('log no error', async () => {
    expect(await readLoggedErrors(machine)).toBe('')
  })
}

/** Expected state of the units after boot. */
const UNITS: Readonly<Record<string, string>> = {
  'netq-appliance.service': 'active',
  'cts-auth.service': 'active',
  'cts-auth.socket': 'active',
  'cts-auth-admin.socket': 'active',
  'cts-backup.timer': 'active',
  'netqd.service': 'active',
  'netq-agent.service': 'active',
  'netq-notifier.service': 'active',
  'netq-history.service': 'active',
  'netq-poller.service': 'active',
  'netq-redis.service': 'active',
  'netq-influxdb.service': 'active',
  'netq-stats-pushd.service': 'active',
  'netq-gui.service': 'active',
}

/** The units that do not run as root. */
const SANDBOXED = [
  'netqd',
  'netq-notifier',
  'netq-history',
  'netq-poller',
  'netq-redis',
  'netq-influxdb',
  'netq-stats-pushd',
  'netq-gui',
]

/**
 * A VRF that reaches the server's address through a namespace. The local table is moved behind the VRF rule,
 * as the kernel's VRF documentation recommends.
 */
const VRF = `
set -e
ip rule add pref 32765 table local
ip rule del pref 0
ip netns add beyond
ip -batch - <<'X'
link add blue type vrf table 1002
link set blue up
link add blue1 type veth peer name near netns beyond
link set blue1 master blue up
addr add 192.0.2.2/24 dev blue1
link add out1 type veth peer name far netns beyond
link set out1 up
addr add 198.18.0.1/24 dev out1
route add 192.0.2.0/24 via 198.18.0.2
X
ip -n beyond -batch - <<'X'
link set near up
link set far up
addr add 192.0.2.1/24 dev near
addr add 198.18.0.2/24 dev far
route add 10.0.0.5 via 198.18.0.1
X
ip netns exec beyond sysctl -qw net.ipv4.ip_forward=1
ip route add vrf blue 10.0.0.5/32 via 192.0.2.1`

const TUNNELS = `
ip -batch - <<'X'
link add under7 up type dummy
addr add 198.18.7.1/24 dev under7
link add gre7 up type gre local 198.18.7.1 remote 198.18.7.2 ikey 7 okey 8 ttl 64 dev under7
link add ipip7 up type ipip local 198.18.7.1 remote 198.18.7.3
X`

/** A link with LLDP between two VLAN-aware bridges. */
const CABLE = `
set -e
ip link add swp4 type veth peer name swp5
for n in 4 5; do
  echo "link add br$n up type bridge vlan_filtering 1 vlan_default_pvid 0"
  echo "link set swp$n master br$n up"
done | ip -batch -
bridge -batch - <<'X'
vlan add dev swp4 vid 40
vlan add dev swp4 vid 30 pvid untagged
vlan add dev swp5 vid 30
vlan add dev swp5 vid 40 pvid untagged
X
echo 'DAEMON_ARGS="-I swp4,swp5"' >/etc/default/lldpd
printf 'configure lldp %s\\n' 'portidsubtype ifname' 'tx-interval 10' >/etc/lldpd.conf
systemctl start lldpd`

const DEVICES = [
  /^ts01 +bond0 +bond +up +default +Mode: 802\.3ad, Members: swp1 swp2, (Active: swp\d, )?/m,
  /^ts01 +bridge +bridge +up +default +VLANs: 10, Members: vni10, /m,
  /^ts01 +dummy0 +dummy +up +default /m,
  /^ts01 +gre1 +gre +down /m,
  /^ts01 +mac0 +macvlan +down +default +Admin: down, Parent: dummy0, /m,
  /^ts01 +red +vrf +up +red +Table: 1001, Members: br4001 vlan10, /m,
  /^ts01 +swp1 +swp +up +default +Master: bond0, LACP: no partner, /m,
  /^ts01 +vlan10 +vlan +up +red +VLANs: 10, Parent: bridge, Master: red, /m,
  /^ts01 +vni10 +vxlan +up +default +VNI: 10, PVID: 10, Master: bridge, VTEP: 10\.0\.0\.5, /m,
  /^ts01 +vni4001 +vxlan +up +default +VNI: 4001, Master: br4001, VTEP: 10\.0\.0\.5, /m,
]

const shows = (what: string, words: readonly string[], lines: readonly RegExp[]) =>
  waitForOutput(machine, what, words, lines)

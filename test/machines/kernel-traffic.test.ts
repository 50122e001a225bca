import { describe, expect, it } from 'vitest'
import { findUmlBlocker } from '../../lab/machines/uml/image.ts'
import type { UmlMachine } from '../../lab/machines/uml/machine.ts'
import { skip } from '../setup/skip.ts'
import { readLoggedErrors } from '../support/machines.ts'
import { LONG_MS, useUmlServer, waitForOutput } from '../support/uml.ts'
import { until } from '../support/until.ts'

/** The node `far`, a namespace with its own agent, with three cables and two tunnels to ts01. */
const NETWORK = `
modprobe -a veth ip_gre ipip sch_tbf sch_ingress cls_matchall act_police
ip netns add far
for n in 1 2 3; do echo "link add swp$n type veth peer name swp$n netns far"; done | ip -batch -
configure() {
  for n in 1 2 3; do echo "link set swp$n up"; echo "addr add 198.18.$n.$1/24 dev swp$n"; done
  echo "link set lo up
link add gre1 up type gre local 198.18.1.$1 remote 198.18.1.$2 ikey $1 okey $2 ttl 64
link add ipip1 up type ipip local 198.18.1.$1 remote 198.18.1.$2
addr add 172.16.1.$1/30 dev gre1
addr add 172.16.2.$1/30 dev ipip1"
}
configure 1 2 | ip -batch -
configure 2 1 | ip -n far -batch -
ip -n far route add 10.0.0.5 via 198.18.1.1
cat >/root/far-agent <<'X'
echo far >/proc/sys/kernel/hostname
for folder in /etc/netq /etc/cts /var/lib/netq /run/netq /run/cts; do mount -t tmpfs tmpfs $folder; done
systemd-id128 new >/run/netq/machine-id
mount --bind /run/netq/machine-id /etc/machine-id
echo 'netq-agent: {servers: [10.0.0.5]}' >/etc/netq/netq.yml
exec /usr/lib/netq/node /usr/lib/netq/netq-agent.js
X
systemd-run --unit=far-agent ip netns exec far unshare --uts sh -e /root/far-agent`

/** The addresses of `far` inside the tunnels. */
const GRE = '172.16.1.2'
const IPIP = '172.16.2.2'

const FAULTS = [
  {
    name: 'another GRE key',
    target: GRE,
    inject: 'ip -n far tunnel change gre1 ikey 9',
    repair: 'ip -n far tunnel change gre1 ikey 2',
    reason: /expects the key 9, not 2/,
  },
  {
    name: 'another IPIP endpoint',
    target: IPIP,
    inject: 'ip -n far tunnel change ipip1 remote 198.18.2.1',
    repair: 'ip -n far tunnel change ipip1 remote 198.18.1.1',
    reason: /has no ipip tunnel from 198\.18\.1\.2 to 198\.18\.1\.1/,
  },
  {
    name: 'a far end that is shut down',
    target: GRE,
    inject: 'ip -n far link set gre1 down',
    repair: 'ip -n far link set gre1 up',
    reason: /far.gre1 is .*down/,
  },
]

/** A queue and a policer each pass half of the replies. ping would slow down for a queue of its own node. */
const OVERLOAD = `
tc -n far qdisc add dev swp2 root tbf rate 80kbit burst 4k limit 4k
tc -batch - <<'X'
qdisc add dev swp3 clsact
filter add dev swp3 ingress matchall action police rate 80kbit burst 4k drop
X
for n in 2 3; do
  systemd-run --unit=load$n -p KillSignal=INT -p StandardOutput=file:/root/load$n ping -q -i 0.05 -s 958 198.18.$n.2
done`

/**
 * `far` fills its own conntrack table with connections, and the kernel's two neighbor tables with a scan.
 */
const OVERFLOW = `
sysctl -qw net.netfilter.nf_conntrack_max=300
for v in 4 6; do sysctl -qw net.ipv$v.neigh.default.gc_thresh3=64; done
ip -n far addr add fd00:3::2/64 dev swp3 nodad
cat >/root/fill.cjs <<'X'
const net = require('node:net')
const sockets = ['udp4', 'udp6'].map((type) => require('node:dgram').createSocket(type))
net.createServer().listen(9000, '127.0.0.1', () => {
  setInterval(() => {
    for (let n = 0; n < 100; n++) {
      sockets[0].send('', 9, '198.18.3.' + (10 + n), () => {})
      sockets[1].send('', 9, 'fd00:3::' + (10 + n), () => {})
      net.connect(9000, '127.0.0.1').on('error', () => {})
    }
  }, 3000)
})
X
systemd-run --unit=fill -p LimitNOFILE=65536 ip netns exec far /usr/lib/netq/node /root/fill.cjs`

const TITLE = 'two nodes on a User-mode Linux guest, compared with ping'
const blocker = findUmlBlocker()
let machine: UmlMachine

if (blocker !== undefined) it(TITLE, () => skip(blocker))
else describe(TITLE, { timeout: 400_000 }, defineTests)

function defineTests() {
  useUmlServer((booted) => {
    machine = booted
  })

  it('show, check and trace working GRE and IPIP tunnels', async () => {
    await run(NETWORK)
    await shows(
      'show tunnels',
      /^far +gre1 +gre +up +198\.18\.1\.2 +198\.18\.1\.1 +2 +1 +64 /m,
      /^far +ipip1 +ipip +up +198\.18\.1\.2 +198\.18\.1\.1 +- +- +- /m,
      /^ts01 +gre1 +gre +up +198\.18\.1\.1 +198\.18\.1\.2 +1 +2 +64 /m,
      /^ts01 +ipip1 +ipip +up +198\.18\.1\.1 +198\.18\.1\.2 +- +- +- /m,
    )
    expect(await expectVerdict(GRE, true)).toMatch(/ts01:gre1 -- far/)
    expect(await expectVerdict(IPIP, true)).toMatch(/ts01:ipip1 -- far/)
    await shows('check tunnels', /Endpoints +passed +4 /)
  })

  it.each(FAULTS)('find $name, and its repair', async ({ target, inject, repair, reason }) => {
    await run(inject)
    try {
      await shows('check tunnels', /Endpoints +failed /, reason)
      expect(await expectVerdict(target, false)).toMatch(reason)
    } finally {
      await run(repair)
    }
    await expectVerdict(target, true)
    await shows('check tunnels', /Endpoints +passed +4 /)
  })

  it('fail a queue and a policer for as long as they drop', async () => {
    await run(OVERLOAD)
    await shows(
      'check reachability',
      /far to ts01 +the queue \(tbf\) of far swp2 keeps dropping about \d\d% /,
      /far to ts01 +the policer of ts01 swp3 keeps dropping about \d\d% /,
    )
    const pings = await run('systemctl stop load2 load3; cat /root/load2 /root/load3')
    expect(pings.match(/ \d\d(\.\d+)?% packet loss/g), pings).toHaveLength(2)
    await until(
      'the check passes',
      async () => (await machine.system('netq', 'check', 'reachability')).status === 0,
      LONG_MS,
    )
  })

  it('name the tables that overflow, each on one node', async () => {
    await run(`modprobe nf_conntrack enable_hooks=1\n${OVERFLOW}`)
    await shows(
      'check reachability',
      /the conntrack table of far is full and drops packets: net\.netfilter\.nf_conntrack_max is 300/,
      /the IPv4 neighbor table of ts01 is full and drops packets: net\.ipv4\.neigh\.default\.gc_thresh3 is 64/,
      /the IPv6 neighbor table of ts01 is full and drops packets: net\.ipv6\.neigh\.default\.gc_thresh3 is 64/,
    )
    await shows('show alerts', /ERROR +firing .* the conntrack table of far is full/)
    const { out } = await machine.system('netq', 'check', 'reachability')
    expect(out).not.toMatch(/conntrack table of ts01|neighbor table of far/)
    await run(`systemctl stop fill
sysctl -qw net.netfilter.nf_conntrack_max=65536 net.ipv4.neigh.default.gc_thresh3=1024
sysctl -qw net.ipv6.neigh.default.gc_thresh3=1024`)
  })

  it('log no error', async () => {
    expect(await readLoggedErrors(machine)).toBe('')
  })
}

async function run(script: string): Promise<string> {
  const { status, out, err } = await machine.script(`set -e\n${script}`, 120)
  expect(status, err).toBe(0)
  return out
}

const shows = (command: string, ...lines: RegExp[]) =>
  waitForOutput(machine, `netq ${command}`, command.split(' '), lines)

/** Pings from ts01, and waits until the trace agrees. @returns the trace */
async function expectVerdict(target: string, works: boolean): Promise<string> {
  const expected = works ? 0 : 1
  // After a repair, a tunnel still reports the ICMP errors that it has received.
  await until(
    `ping ${target} exits with ${expected}`,
    async () => (await machine.system('ping', '-c', '1', '-W', '2', target)).status === expected,
    LONG_MS,
  )
  let trace = ''
  await until(
    `the trace to ${target} agrees with ping`,
    async () => {
      const { status, out, err } = await machine.system('netq', 'trace', target, 'from', 'ts01', 'bidir')
      if (status !== expected) throw new Error(`status ${status}:\n${out}${err}`)
      trace = out
      return true
    },
    LONG_MS,
  )
  return trace
}

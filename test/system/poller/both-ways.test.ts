import { execFileSync, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { LabNode } from '../../../lab/fabric/node.ts'
import { FRR_AGENTX_LINE, prepareSnmpNode, START_SNMPD_SCRIPT } from '../../../lab/snmp/snmp-node.ts'
import type { TableReading } from '../../../src/collect/driver.ts'
import { formatRowKey, type Row } from '../../../src/tables/core/table.ts'
import { skip } from '../../setup/skip.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { getLinuxTable } from '../../support/tables/fixtures.ts'

const TABLES = ['link', 'port', 'address', 'route', 'neighbor', 'forwarding', 'lldp', 'bgp', 'ospf']
const POLL = { interval: 1000, timeout: 100_000 }

/** The rows that only one way can have. */
const IS_ONE_SIDED: Record<string, (row: Row) => boolean> = {
  // SNMP cannot tell a veth from a physical port.
  port: (row) => row.interface !== 'swp3',
  // snmpd does not list the kernel's IPv4 table `local`.
  route: (row) => row.type === 'local' && String(row.prefix).endsWith('/32'),
}

interface Readings {
  readonly agent: Record<string, Row[]>
  readonly snmp: Record<string, TableReading>
  readonly error?: string
}

const formatFrrConfig = (n: number) => `hostname r${n}
${n === 1 ? FRR_AGENTX_LINE : ''}
interface swp1
 ip ospf area 0
 ip ospf network point-to-point
 ip ospf hello-interval 1
 ip ospf dead-interval 60
router ospf
 ospf router-id 10.255.0.${n}
 redistribute kernel
router bgp 6500${n}
 no bgp ebgp-requires-policy
 neighbor 10.0.1.${3 - n} remote-as 6500${3 - n}
 neighbor 10.0.1.${3 - n} timers connect 1
 neighbor 10.0.3.9 remote-as 65009
 neighbor 10.0.3.9 shutdown
 address-family ipv4 unicast
  network 10.255.0.${n}/32
`

const formatStartScript = (n: number) => `set -e
ip link set lo up
ip address add 10.255.0.${n}/32 dev lo
ip address add 10.0.1.${n}/24 dev swp1
ip address add 2001:db8::${n}/64 dev swp1 nodad
ip link set swp1 mtu 9000 up
ip route add blackhole 10.9.${n}.0/24
${n === 1 ? 'ip link set swp2 up; ip tuntap add swp3 mode tap; ip link set swp3 up' : ''}
${n === 1 ? 'ip route add 2001:db8:9::/48 via 2001:db8::2' : ''}
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
${START_SNMPD_SCRIPT}
install -o frr -g frr -m 640 /etc/lab/frr.conf /etc/frr/frr.conf
sed -i -E 's/^(bgpd|ospfd)=no/\\1=yes/' /etc/frr/daemons
echo 'watchfrr_options="--restart-timeout=300"' >>/etc/frr/daemons
/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1
mkdir -p /run/lldpd
lldpd ${n === 1 ? '-x' : ''} >/dev/null 2>&1`

/** Lists the rows that only one side has, and the fields that SNMP fills with a different value. */
function listDifferences({ agent, snmp, error }: Readings): string[] {
  if (error) return [error]
  return TABLES.flatMap((name) => {
    const reading = snmp[name]
    if (reading?.state !== 'read' || reading.leftOut) return [`${name}: ${JSON.stringify(reading)}`]
    const byKey = (rows: readonly Row[] = []) =>
      new Map(
        rows
          .filter((row) => !IS_ONE_SIDED[name]?.(row))
          .map((row) => [formatRowKey(getLinuxTable(name), row), row]),
      )
    const polled = byKey(reading.rows)
    const collected = byKey(agent[name])
    if (polled.size === 0) return [`${name}: no rows`]
    return [...new Set([...polled.keys(), ...collected.keys()])].flatMap((key) => {
      const ours = polled.get(key)
      const theirs = collected.get(key)
      if (!ours || !theirs)
        return [`${name}: only ${ours ? 'SNMP' : 'the agent'} has ${JSON.stringify(ours ?? theirs)}`]
      return Object.entries(ours).flatMap(([field, value]) => {
        const text = JSON.stringify(value)
        const other = JSON.stringify(theirs[field])
        return value === null || text === other ? [] : [`${name} ${key}: ${field} is ${text}, not ${other}`]
      })
    })
  })
}

it('reads the same rows by SNMP as the agent does, from snmpd, lldpd and FRR', async () => {
  const blocker = findFabricBlocker()
  if (blocker) skip(blocker)
  const folder = createTempDir()
  const nodes = [1, 2].map((n) => new LabNode(`r${n}`, join(folder, `r${n}`)))
  const [r1, r2] = nodes as [LabNode, LabNode]
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.remove()))))
  prepareSnmpNode(r1)
  for (const [i, node] of nodes.entries()) {
    node.write('etc/lab/frr.conf', formatFrrConfig(i + 1))
    node.write('etc/lldpd.d/lab.conf', 'configure lldp tx-interval 1\nconfigure lldp tx-hold 100\n')
    await node.create()
  }
  for (const port of ['swp1', 'swp2'])
    execFileSync(
      'ip',
      `link add ${port} netns ${r1.namespace} type veth peer ${port} netns ${r2.namespace}`.split(' '),
    )
  await Promise.all(nodes.map((node, i) => node.script(formatStartScript(i + 1))))

  const [program, ...argv] = [...r1.inside, process.execPath, join(import.meta.dirname, 'both-ways-child.ts')]
  const child = spawn(program!, [...argv, ...TABLES], { stdio: ['pipe', 'pipe', 'inherit'] })
  onTestFinished(() => void child.stdin.end())
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const read = async (ways: 'agent' | 'both'): Promise<Readings> => {
    child.stdin.write(`${ways}\n`)
    return JSON.parse((await lines.next()).value)
  }

  // snmpd keeps the routes of its first response for a minute, so it is queried only when they are complete.
  const learned = { '10.255.0.2/32': 'bgp', '10.9.2.0/24': 'ospf' }
  await expect
    .poll(async () => (await read('agent')).agent, POLL)
    .toMatchObject({
      bgp: [{ state: 'established' }, { state: 'shut down' }],
      ospf: [{ state: 'Full' }],
      lldp: [{ peerHostname: 'r2' }],
      route: expect.arrayContaining(
        Object.entries(learned).map(([prefix, protocol]) => expect.objectContaining({ prefix, protocol })),
      ),
    })
  await expect.poll(async () => listDifferences(await read('both')), POLL).toEqual([])
})

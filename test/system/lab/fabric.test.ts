import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { expectMatchingState } from '../../../lab/fabric/compare.ts'
import { fabricFaults } from '../../../lab/fabric/faults.ts'
import { type FabricNetwork, findFabricBlocker } from '../../../lab/fabric/network.ts'
import { type BidirectionalTrace, type ProbePair, probePairs } from '../../../lab/fabric/probes.ts'
import { repairRouterMacs } from '../../../lab/fabric/router-mac-repair.ts'
import { scenarios } from '../../../lab/fabric/scenarios.ts'
import { readLog } from '../../../lab/verify/read-log.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { isRowChange, parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { skip } from '../../setup/skip.ts'
import { checkout, MonitoredFabric } from '../../support/fabric.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

/** One leaf pair. `npm run lab -- fabric --faults 100` tests a larger fabric. */
const SMALL = { spines: 2, leaves: 2, servers: 2, exits: 1 }
const faultNamed = (name: string) => fabricFaults.find((fault) => fault.name === name)!

/** Fault, node, target, the check that must detect it, and the expected line. */
const CHECKS = [
  ['bgp-shutdown', 'exit01', '10.1.1.3', 'bgp', /^exit01 .* administratively down/m],
  ['bgp-asn', 'exit01', '10.1.1.5', 'bgp', /^exit01 .* 10\.1\.1\.5 .* not established/m],
  ['mtu', 'leaf02', 'swp51', 'mtu', /^leaf02 +swp51 +spine01 +swp2 +MTU Mismatch \(1400, 9216\)/m],
  [
    'address',
    'server02',
    '172.16.10.101',
    'addresses',
    /^server02 .* duplicate address: also on server01 eth1/m,
  ],
  ['vlan', 'leaf01', 'swp1', 'vlan', /^leaf01 +swp1 +server01 +eth1 +IP subnet mismatch/m],
  [
    'mac-misplaced',
    'leaf02',
    'vni20',
    // Test 10 is excluded because FRR 8.4.4 really loses router MACs when the earlier tests cut links.
    'evpn mac-consistency exclude 10',
    /^leaf02 +20 +\S+ points to VTEP 192\.0\.2\.1 instead of 10\.0\.0\.3/m,
  ],
  ['flooding-off', 'leaf02', 'node', 'vxlan', /^leaf01 +10 .*replication list is missing VTEP 10\.0\.0\.4/m],
  ['ntp-stopped', 'server01', 'node', 'ntp', /^server01 .* the clock is not in sync/m],
  ['agent-killed', 'spine02', 'node', 'agents', /^spine02 +Rotten /m],
] as const

/** Faults that drop or reroute packets. */
const LOSSES = [
  ['mtu', 'leaf02', 'swp52'],
  ['link-down', 'leaf01', 'swp51'],
  ['route-missing', 'leaf02', 'node'],
  ['vlan', 'leaf01', 'swp1'],
  ['blackhole', 'spine02', '10.0.0.5'],
  ['blackhole', 'exit01', '10.0.0.3'],
  ['blackhole', 'spine01', '10.0.0.4'],
] as const

const blocker = findFabricBlocker()
if (blocker !== undefined) it('leaf-spine fabric', () => skip(blocker))
else describe('leaf-spine fabric', defineTests)

function defineTests() {
  const watched = new MonitoredFabric(scenarios[0], SMALL, { stats: true })
  const { folder, server, fabric, netq } = watched
  beforeAll(async () => {
    await watched.start()
    await repairRouterMacs(fabric)
  })
  afterAll(() => watched.remove())

  /** The faults that can be injected here; the NTP fault needs the chrony download. */
  const possible = () =>
    CHECKS.filter(([name, on]) => {
      const self = fabric.configured.find(({ node }) => node.name === on)!
      return faultNamed(name).targets(self).length > 0
    })

  it('matches the state of the kernels, FRR and lldpd', () => expectMatchingState(fabric, netq))

  /** Runs all checks and expects no failure. */
  async function checked(): Promise<{ readonly check: string; readonly judged: number }[]> {
    const { out } = await netq('check', 'all', 'json')
    const { checks } = JSON.parse(out) as { checks: { check: string; verdict: string; judged: number }[] }
    // The cluster check depends on this machine's free disk space.
    const ofFabric = checks.filter(({ check }) => check !== 'cluster')
    expect(ofFabric.filter(({ verdict }) => verdict === 'failed')).toEqual([])
    return checks
  }

  it('passes all checks while healthy', async () => {
    const checks = await checked()
    const judged = checks.filter((one) => one.judged > 0).map(({ check }) => check)
    expect(judged).toEqual(expect.arrayContaining(possible().map(([, , , name]) => name.split(' ')[0])))
  })

  it('passes all checks during route, address and neighbor churn', {
    timeout: 1_800_000,
  }, async () => {
    // A thorough run takes ten minutes or more.
    const all = Array.from({ length: 2000 }, (_, i) => i)
    const exit = fabric.getNode('exit01')
    const host = fabric.getNode('server01')
    for (const i of sample('checks during churn', all, 4)) {
      const loopback = `10.0.0.${50 + (i % 200)}/32`
      const address = `172.16.10.${150 + (i % 100)}`
      await exit.script(`ip addr add ${loopback} dev lo`)
      await host.script(`ip addr add ${address}/24 dev eth1; ping -c 1 -I ${address} 172.16.10.1`)
      await until(`leaf01 has a route to ${loopback}`, async () => {
        const { out } = await netq('leaf01', 'show', 'ip', 'routes', loopback, 'json')
        return (JSON.parse(out) as { route: unknown[] }).route.length > 0
      })
      await checked()
      await exit.script(`ip addr del ${loopback} dev lo`)
      await host.script(`ip addr del ${address}/24 dev eth1`)
    }
  })

  it('shows the resources and the traffic of every node', async () => {
    const read = async (key: string, ...words: string[]) =>
      JSON.parse((await netq('show', ...words, 'json')).out)[key] as Record<string, number | null>[]
    await until(
      'every node has two samples',
      async () => {
        const hosts = await read('resource_util', 'resource-util', 'cpu')
        const ports = await read('port_stats', 'interface-utilization', 'swp51')
        const measured = hosts.filter(({ cpuUtilization }) => cpuUtilization !== null)
        // A veth reports 10 Gbit/s.
        const busy = ports.filter(({ rxBytes, speedMbps }) => rxBytes! > 0 && speedMbps === 10_000)
        return measured.length === fabric.configured.length && busy.length >= SMALL.leaves
      },
      40_000,
    )
  })

  it('passes its topology file and fails one with two swapped links', async () => {
    const file = join(folder, 'topology.dot')
    const against = async (cables: FabricNetwork['topology']['cables']) => {
      const edges = cables.map((ends) => ends.map(({ node, port }) => `"${node}":"${port}"`).join(' -- '))
      writeFileSync(file, `graph {\n${edges.join('\n')}\n}\n`)
      expect(await netq('add', 'blueprint', file)).toMatchObject({ status: 0 })
      const { out, status } = await netq('check', 'topology')
      return { status, failed: out.match(/ miscabled: connected to /g)?.length ?? 0, out }
    }
    const { cables } = fabric.topology
    expect(await against(cables)).toMatchObject({ status: 0, failed: 0 })
    const one = cables[0]!
    const other = cables[1]!
    const swapped = [[one[0], other[1]], [other[0], one[1]], ...cables.slice(2)] as const
    expect(await against(swapped)).toMatchObject({ status: 1, failed: 4 })
  })

  /**
   * Shuts a port of the first node and waits until both ends have reported changes in these tables.
   * @returns for each end, the tables in log order with their delay in milliseconds
   */
  async function cut(port: string, ends: readonly [string, string], tables: readonly string[]) {
    const redis = await openAdminConnection(server)
    try {
      const { log } = buildStoreKeys(readSecrets(server.paths)!.prefix)
      const [last] = await redis.xrevrange(log, '+', '-', 'COUNT', 1)
      const at = Number(await fabric.getNode(ends[0]).script(`date +%s%3N; ip link set ${port} down`))
      const reported = ends.map(() => new Map<string, number>())
      await until(`${ends} have reported ${tables}`, async () => {
        for (const { id, host, text } of await readLog(redis, log, last![0]))
          for (const { table } of parseBatchPayload(text).filter(isRowChange)) {
            const of = reported[ends.indexOf(host)]
            if (of && !of.has(table)) of.set(table, Number.parseInt(id, 10) - at)
          }
        if (reported.every((of) => tables.every((table) => of.has(table)))) return true
        throw new Error(`only of ${reported.map((of) => [...of]).join('; ')}`)
      })
      return reported
    } finally {
      redis.disconnect()
      await fabric.getNode(ends[0]).script(`ip link set ${port} up`)
    }
  }

  it('forwards and drops packets as netq trace predicts', { timeout: 600_000 }, async () => {
    const addresses = fabric.configured.flatMap(({ configuration }) =>
      configuration.ip.flatMap(
        (line) => /^addr add ([\da-f.:]+)\/\d+ dev (?:lo|eth1|br\d+)$/.exec(line)?.[1] ?? [],
      ),
    )
    const pairs = fabric.nodes.flatMap(({ name }) => addresses.map((ip) => ({ from: name, ip })))
    expect(pairs.length).toBeGreaterThanOrEqual(100)
    process.stdout.write(`${pairs.length} pairs, without faults and with them\n`)
    const trace = ({ from: source, ip }: ProbePair) =>
      callDaemon<BidirectionalTrace>(server.paths.netqdSocket, '/v1/show', {
        question: 'trace',
        args: { ip, source, bidir: true, json: true },
      })
    const asTraced = async () => {
      let left: readonly ProbePair[] = pairs
      const look = async () => {
        const different = await probePairs(fabric, trace, left)
        const isAll = left === pairs
        // Finish with one pass in which all pairs match.
        left = different.length > 0 ? different : pairs
        if (different.length === 0) return isAll
        throw new Error(`\n${different.map(({ reason }) => reason).join('\n')}`)
      }
      await until('packets go where netq trace says', look, 200_000)
    }
    await asTraced()
    const applyFaults = (act: 'begin' | 'heal') =>
      Promise.all(LOSSES.map(([name, node, at]) => fabric.getNode(node).script(faultNamed(name)[act](at))))
    await applyFaults('begin')
    await asTraced().finally(async () => {
      await applyFaults('heal')
      await fabric.waitForConvergence()
      await expectMatchingState(fabric, netq)
    })
  })

  it('logs a link failure on both ends before the BGP and LLDP changes', async () => {
    const reported = await cut('swp1', ['spine01', 'leaf01'], ['link', 'route', 'bgp', 'lldp'])
    process.stdout.write(`in the log after ms: ${JSON.stringify(reported.map(Object.fromEntries))}\n`)
    for (const named of reported)
      expect([...named.keys()].filter((table) => ['link', 'bgp', 'lldp'].includes(table))[0]).toBe('link')
    await fabric.waitForConvergence()
  })

  it('restarts a killed agent', async () => {
    const node = fabric.getNode('server02')
    const status = async () => (await node.run(join(checkout, 'bin/netq'), 'config', 'status', 'agent')).out
    const { begin, heal } = faultNamed('agent-killed')
    await node.script(begin('node'))
    await until('it is dead', async () => /is not running/.test(await status()))
    await node.script(heal('node'))
    expect(await status()).toMatch(/is running/)
  })

  // Flood lists are polled once a minute, and an agent is Rotten after 90 s.
  const FOUND_MS = 200_000
  it('detects each fault, and passes again after healing', {
    timeout: 3 * FOUND_MS,
  }, async () => {
    const applyFaults = (act: 'begin' | 'heal') =>
      Promise.all(
        possible().map(([name, node, at]) => fabric.getNode(node).script(faultNamed(name)[act](at))),
      )
    const answers = (wanted: (typeof CHECKS)[number], status: number) =>
      until(
        `netq check ${wanted[3]}: ${status}`,
        async () => {
          const { out, status: is } = await netq('check', ...wanted[3].split(' '))
          if (is === status && (status === 0 || wanted[4].test(out))) return true
          throw new Error(`\n${out}`)
        },
        FOUND_MS,
      )
    await applyFaults('begin')
    for (const one of possible()) await answers(one, 1)
    expect(await netq('check', 'coverage')).toMatchObject({
      status: 1,
      out: expect.stringMatching(/^spine02 /m),
    })
    await applyFaults('heal')
    await fabric.waitForConvergence()
    for (const one of possible()) await answers(one, 0)
    await expect.poll(() => netq('check', 'coverage')).toMatchObject({ status: 0 })
    await expectMatchingState(fabric, netq)
  })

  it('detects a port without carrier, and its recovery', async () => {
    const { begin, heal } = faultNamed('link-down')
    const check = () => netq('check', 'interfaces')
    await fabric.getNode('leaf02').script(begin('swp52'))
    await expect.poll(check).toMatchObject({ status: 1, out: expect.stringMatching(/^spine02 +swp2 /m) })
    await fabric.getNode('leaf02').script(heal('swp52'))
    await expect.poll(async () => (await check()).out).toContain('Failed Nodes: 0')
    await fabric.waitForConvergence()
  })

  // Separate, because it masks two of the other faults.
  it('detects swapped VNI mappings, and their repair', async () => {
    const { begin, heal } = faultNamed('vni-map')
    const check = () => netq('check', 'vxlan')
    await fabric.getNode('leaf01').script(begin('node'))
    const found = /^leaf01 +10 .*bridge subnet 172\.16\.20\.2\/24 \(other nodes: 172\.16\.10\.3\/24\)/m
    await expect.poll(check).toMatchObject({ status: 1, out: expect.stringMatching(found) })
    await fabric.getNode('leaf01').script(heal('node'))
    await expect.poll(check, { timeout: FOUND_MS }).toMatchObject({ status: 0 })
  })
}

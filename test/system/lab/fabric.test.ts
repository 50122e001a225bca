import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { expectMatchingState } from '../../../lab/fabric/compare.ts'
import { fabricFaults } from '../../../lab/fabric/faults.ts'
import { type FabricNetwork, findFabricBlocker } from '../../../lab/fabric/network.ts'
import { type BidirectionalTrace, type ProbePair, probePairs } from '../../../lab/fabric/probes.ts'
import { scenarios } from '../../../lab/fabric/scenarios.ts'
import { readLog } from '../../../lab/verify/read-log.ts'
import { readSecrets } from '../../../src/config/secrets.ts'
import { isRowChange, parsePayload } from '../../../src/model/protocol/batch.ts'
import { callDaemon } from '../../../src/platform/net/rpc-client.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { skip } from '../../setup/skip.ts'
import { checkout, MonitoredFabric } from '../../support/fabric.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

/** A pair of leaves with what is above and below them: `npm run lab -- fabric --faults 100` is for more. */
const SMALL = { spines: 2, leaves: 2, servers: 2, exits: 1 }
const faultNamed = (name: string) => fabricFaults.find((fault) => fault.name === name)!

/** Faults, where they strike, and which check finds them with what line. */
const CHECKS = [
  ['bgp-shutdown', 'exit01', '10.1.1.3', 'bgp', /^exit01 .* shut down by configuration/m],
  ['bgp-asn', 'exit01', '10.1.1.5', 'bgp', /^exit01 .* 10\.1\.1\.5 .* not established/m],
  ['mtu', 'leaf02', 'swp51', 'mtu', /^leaf02 +swp51 +spine01 +swp2 +MTU Mismatch \(1400, 1500\)/m],
  ['address', 'server02', '172.16.10.101', 'addresses', /^server02 .* server01 has it too, on eth1/m],
  ['vlan', 'leaf01', 'swp1', 'vlan', /^leaf01 +swp1 +server01 +eth1 +no IP network in common/m],
  [
    'mac-misplaced',
    'leaf02',
    'vni20',
    'evpn mac-consistency',
    /^leaf02 +20 +\S+ is behind 10\.0\.0\.3, not 192/m,
  ],
  ['flooding-off', 'leaf02', 'node', 'vxlan', /^leaf01 +10 .*its replication list lacks 10\.0\.0\.4/m],
  ['ntp-stopped', 'server01', 'node', 'ntp', /^server01 .* the clock is not in sync/m],
  ['agent-killed', 'spine02', 'node', 'agents', /^spine02 +Rotten /m],
] as const

/** Faults by which packets get lost, or go another way. */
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
if (blocker !== undefined) it('a leaf-spine network', () => skip(blocker))
else describe('a leaf-spine network', defineTests)

function defineTests() {
  const watched = new MonitoredFabric(scenarios[0], SMALL)
  const { folder, server, fabric, netq } = watched
  beforeAll(() => watched.start())
  afterAll(() => watched.remove())

  /** Those whose faults can be made here: the time daemon has to come from Debian's servers once. */
  const possible = () =>
    CHECKS.filter(([name, on]) => {
      const self = fabric.configured.find(({ node }) => node.name === on)!
      return faultNamed(name).targets(self).length > 0
    })

  it('is shown as its kernels, FRR and lldpd have it', () => expectMatchingState(fabric, netq))

  /** All checks, of which none fails. */
  async function checked(): Promise<{ readonly check: string; readonly judged: number }[]> {
    const { out } = await netq('check', 'all', 'json')
    const { checks } = JSON.parse(out) as { checks: { check: string; verdict: string; judged: number }[] }
    // How much room the disk of this machine has is no matter of the fabric.
    const ofFabric = checks.filter(({ check }) => check !== 'cluster')
    expect(ofFabric.filter(({ verdict }) => verdict === 'failed')).toEqual([])
    return checks
  }

  it('fails no check while it is whole', async () => {
    const checks = await checked()
    const judged = checks.filter((one) => one.judged > 0).map(({ check }) => check)
    expect(judged).toEqual(expect.arrayContaining(possible().map(([, , , name]) => name.split(' ')[0])))
  })

  it('fails no check while networks, addresses and neighbours come and go', {
    timeout: 1_800_000,
  }, async () => {
    // Ten minutes of them, or more.
    const all = Array.from({ length: 2000 }, (_, i) => i)
    const [exit, host] = [fabric.getNode('exit01'), fabric.getNode('server01')]
    for (const i of sample('looks while much changes', all, 4)) {
      const [loopback, address] = [`10.0.0.${50 + (i % 200)}/32`, `172.16.10.${150 + (i % 100)}`]
      await exit.script(`ip addr add ${loopback} dev lo`)
      await host.script(`ip addr add ${address}/24 dev eth1; ping -c 1 -I ${address} 172.16.10.1`)
      await until(`leaf01 has the way to ${loopback}`, async () => {
        const { out } = await netq('leaf01', 'show', 'ip', 'routes', loopback, 'json')
        return (JSON.parse(out) as { route: unknown[] }).route.length > 0
      })
      await checked()
      await exit.script(`ip addr del ${loopback} dev lo`)
      await host.script(`ip addr del ${address}/24 dev eth1`)
    }
  })

  it('is cabled as its blueprint says, and not as one says in which two cables are swapped', async () => {
    const file = join(folder, 'topology.dot')
    const against = async (cables: FabricNetwork['topology']['cables']) => {
      const edges = cables.map((ends) => ends.map(({ node, port }) => `"${node}":"${port}"`).join(' -- '))
      writeFileSync(file, `graph {\n${edges.join('\n')}\n}\n`)
      expect(await netq('config', 'ts', 'add', 'blueprint', file)).toMatchObject({ status: 0 })
      const { out, status } = await netq('check', 'topology')
      return { status, failed: out.match(/ it leads to /g)?.length ?? 0, out }
    }
    const { cables } = fabric.topology
    expect(await against(cables)).toMatchObject({ status: 0, failed: 0 })
    const [one, other] = [cables[0]!, cables[1]!]
    const swapped = [[one[0], other[1]], [other[0], one[1]], ...cables.slice(2)] as const
    expect(await against(swapped)).toMatchObject({ status: 1, failed: 4 })
  })

  /**
   * Cuts a link at `port` of the first end, until both ends have told of changes in these tables.
   * @returns for each end the tables in the order in which they were in the log, and after how many ms
   */
  async function cut(port: string, ends: readonly [string, string], tables: readonly string[]) {
    const redis = await openAdminConnection(server)
    try {
      const { log } = buildStoreKeys(readSecrets(server.paths)!.prefix)
      const [last] = await redis.xrevrange(log, '+', '-', 'COUNT', 1)
      const at = Number(await fabric.getNode(ends[0]).script(`date +%s%3N; ip link set ${port} down`))
      const reported = ends.map(() => new Map<string, number>())
      await until(`${ends} have told of ${tables}`, async () => {
        for (const { id, host, text } of await readLog(redis, log, last![0]))
          for (const { table } of parsePayload(text).filter(isRowChange)) {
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

  it('has packets go where netq trace says, and lost where it says so', { timeout: 600_000 }, async () => {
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
        ...{ question: 'trace', args: { ip, source, bidir: true, json: true } },
      })
    const asTraced = async () => {
      let left: readonly ProbePair[] = pairs
      const look = async () => {
        const different = await probePairs(fabric, trace, left)
        const isAll = left === pairs
        // In the end all of them are as traced at one time.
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

  it('has the cut of a link in the log of both ends: the link first, then the sessions and neighbours', async () => {
    const reported = await cut('swp1', ['spine01', 'leaf01'], ['link', 'route', 'bgp', 'lldp'])
    process.stdout.write(`in the log after ms: ${JSON.stringify(reported.map(Object.fromEntries))}\n`)
    for (const named of reported)
      expect([...named.keys()].filter((table) => ['link', 'bgp', 'lldp'].includes(table))[0]).toBe('link')
    await fabric.waitForConvergence()
  })

  it('has agents that can be killed, and start again', async () => {
    const node = fabric.getNode('server02')
    const status = async () => (await node.run(join(checkout, 'bin/netq'), 'config', 'status', 'agent')).out
    const { begin, heal } = faultNamed('agent-killed')
    await node.script(begin('node'))
    await until('it is dead', async () => /is not running/.test(await status()))
    await node.script(heal('node'))
    expect(await status()).toMatch(/is running/)
  })

  // Flooding lists are read once a minute, and an agent is rotten after a minute and a half.
  const FOUND_MS = 200_000
  it('has faults that the checks find, and do not find once they are healed', {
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

  it('has a port found that has lost its link, and not once that is back', async () => {
    const { begin, heal } = faultNamed('link-down')
    const check = () => netq('check', 'interfaces')
    await fabric.getNode('leaf02').script(begin('swp52'))
    await expect.poll(check).toMatchObject({ status: 1, out: expect.stringMatching(/^spine02 +swp2 /m) })
    await fabric.getNode('leaf02').script(heal('swp52'))
    await expect.poll(async () => (await check()).out).toContain('Failed Nodes: 0')
    await fabric.waitForConvergence()
  })

  // By itself: it takes away what two of the others have struck.
  it('has VNIs in the wrong VLANs found, and not once they are right', async () => {
    const { begin, heal } = faultNamed('vni-map')
    const check = () => netq('check', 'vxlan')
    await fabric.getNode('leaf01').script(begin('node'))
    const found = /^leaf01 +10 .*its bridge has 172\.16\.20\.2\/24, elsewhere 172\.16\.10\.3\/24/m
    await expect.poll(check).toMatchObject({ status: 1, out: expect.stringMatching(found) })
    await fabric.getNode('leaf01').script(heal('node'))
    await expect.poll(check, { timeout: FOUND_MS }).toMatchObject({ status: 0 })
  })
}

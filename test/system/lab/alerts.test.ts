import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { turnProbesOn } from '../../../lab/fabric/agent-probes.ts'
import { AlertReceivers } from '../../../lab/fabric/alert-receivers.ts'
import { AlertRunner } from '../../../lab/fabric/alert-run.ts'
import { listPages } from '../../../lab/fabric/alert-verdict.ts'
import { runDay, WEEK } from '../../../lab/fabric/alert-week.ts'
import { DATABASE, startDatabase, stopDatabase } from '../../../lab/fabric/database-flow.ts'
import { prepareOutageRunner } from '../../../lab/fabric/measurements.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { OUTAGE_SOURCE, outages, runVtysh } from '../../../lab/fabric/outages.ts'
import { compareWithPing, getTimeSeconds, injectBriefly } from '../../../lab/fabric/ping-comparison.ts'
import { startPings } from '../../../lab/fabric/ping-record.ts'
import { withoutKernelNexthops } from '../../../lab/fabric/random-faults.ts'
import { scenarios } from '../../../lab/fabric/scenarios.ts'
import { DEFAULT_SIZES } from '../../../lab/fabric/topology.ts'
import { Random } from '../../../lab/faults/random.ts'
import { runCleanups } from '../../../lab/util/cleanup.ts'
import { skip } from '../../setup/skip.ts'
import { runExamplePlaybook } from '../../support/example-playbook.ts'
import { MonitoredFabric } from '../../support/fabric.ts'
import { parseJunit } from '../../support/junit.ts'
import { callTool, connectMcp } from '../../support/mcp.ts'
import { sample } from '../../support/thorough.ts'
import { until } from '../../support/until.ts'

const SEED = 1
/** `npm run lab -- fabric --alerts 52` measures the times; this deadline only ends a hung test. */
const DEADLINE_MS = 90_000
const HOLD_MS = 5000

const blocker = findFabricBlocker()
if (blocker !== undefined) it('alerts', () => skip(blocker))
else describe('an outage that breaks a real ping', defineTests)

function defineTests() {
  const watched = new MonitoredFabric(withoutKernelNexthops(scenarios[0]), DEFAULT_SIZES)
  const { fabric, netq, server, network } = watched
  const receivers = new AlertReceivers()
  const runner = new AlertRunner(fabric, netq, receivers, { deadlineMs: DEADLINE_MS, holdMs: HOLD_MS })
  beforeAll(async () => {
    server.extras = ['netq-history', 'netq-notifier']
    await watched.start(() => until('probes are on', () => turnProbesOn(netq).then(() => true)))
    await netq('set', 'flow-learning', 'on')
    await startDatabase(fabric)
    await prepareOutageRunner(fabric, netq)
    await runner.waitUntilQuiet()
    await receivers.start(network, server.address, netq)
  }, 600_000)
  afterAll(() =>
    runCleanups(
      () => receivers.stop(),
      () => watched.remove(),
    ),
  )

  // `npm run lab -- fabric --alerts 52 --ping` measures how closely the times agree.
  it('is listed and traced for the time in which the ping was lost', { timeout: 600_000 }, async () => {
    const blackhole = outages.find(({ name }) => name === 'blackhole')
    const stopPings = await startPings(fabric)
    const healthy = await compareWithPing(fabric, netq, blackhole.target, getTimeSeconds() - 0.5)
    expect(healthy.outages).toEqual([])
    const start = getTimeSeconds()
    await injectBriefly(fabric, blackhole, 6)
    await runner.awaitRecovery()
    runner.takeUnjudged()
    const { ping, outages: listed, intervals } = await compareWithPing(fabric, netq, blackhole.target, start)
    await stopPings()
    const overlapsLoss = (span) => ping.some((loss) => span.start < loss.end && span.end > loss.start)
    expect(listed.filter(overlapsLoss).map(({ summary }) => summary)).toContainEqual(
      expect.stringContaining('blackhole'),
    )
    expect(intervals.filter(overlapsLoss).map(({ state }) => state)).toContain('dropped')
  })

  describe('the change gate', { timeout: 900_000 }, () => {
    const run = (line: string) => netq(...line.split(' '))
    // The polled tables may still be catching up with the start, or with an earlier test.
    beforeAll(async () => {
      await run('change begin start')
      await run('change end start settle 16s expect tables gap')
    }, 400_000)

    it('lets the example playbook upgrade both spines', async () => {
      // With so short a wait, an edit may arrive during the next change. A loaded machine may leave gaps.
      const options = 'settle 2s expect config@spine* gap'
      const { status, output, readReport } = await runExamplePlaybook(watched, 'good', options)
      expect(status, output).toBe(0)
      for (const spine of ['spine01', 'spine02']) {
        expect(new Set(Object.values(parseJunit(readReport(spine, 'xml')!)))).toEqual(new Set(['Passed']))
        await until('the spine has the release', async () =>
          (await run(`${spine} show running-config`)).out.includes('description leaves'),
        )
      }
    })

    it('stops the example playbook at an outage that has healed', async () => {
      const { status, output, readReport } = await runExamplePlaybook(watched, 'bad', 'settle 10s expect gap')
      expect(status, output).toBe(2)
      expect(readReport('spine01', 'md'), output).toMatch(
        /failed \| outage \| spine01 .*blackhole.* healed after/,
      )
      expect(parseJunit(readReport('spine01', 'xml')!)).toMatchObject({
        'upgrade-spine01-bad: Outages': expect.stringMatching(/^Failure/),
        'upgrade-spine01-bad: Check failures': 'Passed',
      })
      expect((await run('change list')).out).not.toContain('spine02-bad')
      await runner.awaitRecovery()
      expect(listPages(runner.takeUnjudged())).toEqual([])
    })

    for (const work of sample('changes that leave a fault', WEEK.slice(0, 1), 0, ({ name }) => name))
      it(`pages for what is still broken when the change ends: ${work.name}`, async () => {
        await run(`change begin broken nodes ${work.window} silence 1h`)
        await runner.apply(work, 'begin')
        await until(
          'an alert fires',
          async () => (await run('show alerts firing json')).out.includes('"silenced": true'),
          DEADLINE_MS,
        )
        expect(listPages(runner.takeUnjudged())).toEqual([])
        const sent = receivers.notifications.length
        const { status, out } = await run('change end broken settle 3s')
        expect(status, out).toBe(1)
        await until(
          'it pages',
          async () => listPages(receivers.notifications.slice(sent)).length > 0,
          DEADLINE_MS,
        )
        await runner.apply(work, 'heal')
        await runner.awaitRecovery()
        runner.takeUnjudged()
        expect(out).toMatch(/^Lost redundancy +failed/m)
      })
  })

  it.each(sample('outages for alerts', new Random(SEED).shuffle(outages), 2, ({ name }) => name))(
    'notifies a webhook and Alertmanager once, and resolves once: $name',
    { timeout: 600_000 },
    async (outage) => {
      const { problems, evidence } = await runner.run(outage)
      expect(problems, evidence).toEqual([])
    },
  )

  it('watches the port of a real client and server, with nothing declared', {
    timeout: 600_000,
  }, async () => {
    const run = (line: string) => netq(...line.split(' '))
    const name = `${DATABASE.ip}:${DATABASE.port}`
    const waitForState = (state: string) =>
      expect
        .poll(async () => JSON.parse((await run(`show flows ${name} json`)).out).flows, {
          timeout: 300_000,
          interval: 1000,
        })
        .toMatchObject([{ state }])
    await waitForState('delivered')
    expect((await run(`${DATABASE.leaf} show impact`)).out).toContain('flow server01 to server04 (tcp/5432)')
    const chain = 'type filter hook forward priority 0; tcp dport 5432 drop;'
    const rule = {
      nodes: [DATABASE.leaf],
      begin: `nft 'table ip db { chain c { ${chain} }; }'`,
      heal: 'nft delete table ip db',
    }
    await run(`change begin db nodes ${DATABASE.leaf}`)
    const sent = receivers.notifications.length
    await runner.apply(rule, 'begin')
    // Its agent takes two samples to miss the listener.
    await stopDatabase(fabric)
    await expect
      .poll(() => JSON.stringify(listPages(receivers.notifications.slice(sent))), { timeout: DEADLINE_MS })
      .toContain('server01 to server04 (tcp/5432) is dropped on leaf03 by rule tcp dport 5432 drop')
    const { status, out } = await run('change end db settle 2s expect tables')
    expect([status, out]).toEqual([1, expect.stringContaining('(tcp/5432)')])
    await runner.apply(rule, 'heal')
    await runner.awaitRecovery()
    await waitForState('not listening')
    expect(listPages(runner.takeUnjudged())).toHaveLength(1)
  })

  it('pages once during a maintenance window whose result is accepted', { timeout: 600_000 }, async () => {
    const work = WEEK.find(({ name }) => name === 'unplug a port')
    expect(await runDay(runner, { ...work, fault: 'rule-by-destination' }, true)).toBe(true)
  })

  it('warns of lost redundancy while nothing else fails, and names the change', {
    timeout: 600_000,
  }, async () => {
    const configure = (line: string) => runVtysh(['router bgp', 'address-family ipv6 unicast', line])
    // IPv6 carries no tunnel here, so FRR keeps its router MACs.
    const change = {
      nodes: ['leaf03'],
      begin: configure('maximum-paths 1'),
      heal: configure('no maximum-paths'),
    }
    const listFiring = async () => JSON.parse((await netq('show', 'alerts', 'firing', 'json')).out).alerts
    await runner.apply(change, 'begin')
    await expect.poll(listFiring, { timeout: DEADLINE_MS, interval: 1000 }).toMatchObject([
      {
        severity: 'WARNING',
        summary: expect.stringMatching(/^leaf03 has lost redundancy: it depends on one link/),
        cause: { hostname: 'leaf03' },
      },
    ])
    await expect
      .poll(async () => (await netq('check', 'redundancy', 'explain')).out, { timeout: DEADLINE_MS })
      .toMatch(/Probable cause.*maximum-paths 1/)
    await runner.apply(change, 'heal')
    await runner.awaitRecovery()
    runner.takeUnjudged()
  })

  // The last test, because it leaves the fault in place.
  it('shows its cause to an assistant in three MCP calls', { timeout: 600_000 }, async () => {
    const client = await connectMcp(server.paths.root)
    onTestFinished(() => client.close())
    const outage = outages.find(({ name }) => name === 'blackhole')
    await runner.apply(outage, 'begin')
    const id = await runner.waitForPage(outage)
    await until(
      'the alert has its cause',
      async () => {
        const { alerts } = JSON.parse((await netq('show', 'alerts', id, 'json')).out)
        return outage.cause.test(alerts[0].cause?.text)
      },
      DEADLINE_MS,
    )
    const list = await callTool(client, 'show_alerts')
    expect(list.text).toContain(`"id":"${id}"`)
    const detail = await callTool(client, 'show_alerts', { 'alert-id': id })
    expect(detail.untrusted.data.alerts[0].cause).toMatchObject({
      hostname: expect.toBeOneOf(outage.nodes),
      text: expect.stringMatching(outage.cause),
    })
    const trace = await callTool(client, 'trace', { ip: outage.target, from: OUTAGE_SOURCE })
    expect(trace).toMatchObject({
      exitStatus: 1,
      isError: false,
      text: expect.stringMatching(outage.cause),
    })
  })
}

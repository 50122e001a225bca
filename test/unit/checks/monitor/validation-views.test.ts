import { describe, expect, test, vi } from 'vitest'
import { CheckConditions } from '../../../../src/alerts/checks/check-conditions.ts'
import { listObjects } from '../../../../src/alerts/relations.ts'
import { macConsistencyTest } from '../../../../src/checks/evpn-mac-consistency.ts'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import type { AlertCondition } from '../../../../src/protocol/alerts/condition.ts'
import type { CheckProgress } from '../../../../src/protocol/checks/continuous-checks.ts'
import { serverStatuses } from '../../../../src/protocol/messages/server-status.ts'
import { ALL_CHECKS } from '../../../../src/query/checks/index.ts'
import { LocalHistory } from '../../../../src/query/core/time-range.ts'
import { withBuiltinValidations } from '../../../../src/settings/validations/schema.ts'
import { readLimit } from '../../../support/limits.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { HOUR, healthyServer, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'

const ADDRESSES = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
const none = async () => []

function createFabric(): FakeNetwork {
  const network = new FakeNetwork().node('spine01', '10.0.0.9')
  for (const n of [1, 2])
    network.node(`leaf0${n}`, `10.0.0.${n}`).routed(`leaf0${n}`, 'swp51', 'spine01', `swp${n}`)
  return network.change('leaf01', 'swp51', { mtu: 1500 })
}

/** The monitor with the sources of a server, polled every five seconds. */
class Rig {
  readonly network: FakeNetwork
  readonly conditions: CheckConditions
  custom = []
  /** Overrides the state of the last server. */
  lastServer: object = {}
  readServers = async () => {
    const servers = ADDRESSES.map((address, i) => healthyServer(address, i === 0 ? 'master' : 'replica'))
    return {
      self: ADDRESSES[0],
      formed: true,
      duties: this.duties,
      servers: servers.with(2, { ...servers[2], ...this.lastServer }),
    }
  }
  progress: CheckProgress
  duties = []
  /** The CPU time that the tests have taken. */
  spentMs = 0
  private now = 0
  private sequence = 0
  private readonly monitor = new CheckMonitor(ALL_CHECKS, new LiveModel(async () => true), {
    now: () => this.now,
    cost: () => this.spentMs,
  })

  constructor(network = createFabric(), stored: readonly AlertCondition[] = []) {
    this.network = network
    this.conditions = new CheckConditions(stored)
  }

  async run(seconds = 10, store = this.network.reader()): Promise<this> {
    const sources = {
      store,
      history: new LocalHistory('/nowhere', 'ts01'),
      acceptances: none,
      intent: none,
      customChecks: none,
      blueprint: async () => undefined,
      validations: async () => withBuiltinValidations(this.custom),
      servers: () => this.readServers(),
    }
    for (let second = 0; second < seconds; second += 5) {
      this.now += 5 * SECOND
      do {
        this.progress = await this.monitor.poll(this.sequence++, sources, NOW)
        this.conditions.update(this.progress)
      } while (this.progress.hasMore)
    }
    return this
  }

  add(check: string, args: object): this {
    this.custom = [{ name: 'own', created: 1, by: 'alice', check, every: HOUR, args }]
    return this
  }

  getVerdict(name: string) {
    return this.progress.verdicts![`validation ${name}`]
  }

  list(check: string): AlertCondition[] {
    return this.conditions.listActive().filter(({ name }) => name === check)
  }
}

test.each([
  [{}, 'failed'],
  [{ include: true, tests: '0' }, 'failed'],
  [{ exclude: true, tests: '0' }, 'passed'],
  [{ hostnames: 'leaf02' }, 'passed'],
  [{ hostnames: 'leaf*', include: true, tests: '0' }, 'failed'],
  [{ hostnames: 'leaf02,nosuch' }, 'unknown'],
])('a validation with %o agrees with the check', async (args, verdict) => {
  const rig = await (await new Rig().run()).add('mtu', args).run()
  const { body } = await show(
    { question: 'check-mtu', args: { ...args, json: true } },
    rig.network.reader(),
    NOW,
  )
  const { judged, failedNodes, unknownNodes, ...checked } = JSON.parse(body)
  expect(checked.verdict).toBe(verdict)
  expect(rig.getVerdict('own')).toMatchObject({
    verdict,
    judged,
    failed: failedNodes.length,
    unknown: unknownNodes.length,
  })
})

test('describes the first failure, or why the arguments select nothing', async () => {
  const rig = await new Rig().add('mtu', { include: true, tests: '99' }).run()
  expect(rig.getVerdict('mtu').what).toBe('spine01 swp1 leaf01 swp51: MTU Mismatch (9216, 1500)')
  expect(rig.getVerdict('own')).toMatchObject({ verdict: 'unknown', what: expect.stringContaining('99') })
})

test('cuts a description at MAX_DESCRIPTION_CHARS', async () => {
  const limit = readLimit('MAX_DESCRIPTION_CHARS')
  const rig = await new Rig().add('mtu', { hostnames: 'a'.repeat(limit) }).run()
  expect(rig.getVerdict('own').what).toMatch(/^a{400}/)
  expect(rig.getVerdict('own').what.length).toBeLessThanOrEqual(limit + 3)
})

describe('check cluster', () => {
  const expiring = { certificateEnd: NOW + HOUR }

  test('passes on healthy servers, and is no part of the results of check all', async () => {
    const rig = await new Rig().run()
    expect(rig.getVerdict('upkeep')).toMatchObject({ verdict: 'passed', judged: 3, asked: 'include 2-4' })
    expect(rig.progress.results.map(({ check }) => check)).not.toContain('cluster')
    expect(rig.conditions.listPendingChecks()).toEqual([])
  })

  test.each([
    ['an expiring certificate', expiring, 60, 'ERROR'],
    ['a wrong clock', { clock: NOW + HOUR }, 60, 'ERROR'],
    ['an overdue backup', { backups: { every: 300_000, since: 0, last: NOW - HOUR } }, 600, 'ERROR'],
    ['a notifier that hangs', { notifierSilentSeconds: 60 }, 300, 'WARNING'],
  ])('raises an alert for %s that lasts', async (_, state, seconds, severity) => {
    const rig = Object.assign(new Rig(), { lastServer: state })
    expect((await rig.run(seconds)).list('cluster')).toEqual([])
    expect(rig.getVerdict('cluster').verdict).toBe('failed')
    const [condition] = (await rig.run(40)).list('cluster')
    expect(condition).toMatchObject({ hostname: ADDRESSES[2], severity })
    rig.lastServer = {}
    expect((await rig.run(40)).conditions.isCleared(condition)).toBe(true)
  })

  test.each([
    { status: serverStatuses.create('unreachable', {}) },
    { status: serverStatuses.create('no-quorum') },
    { room: { memoryUsed: 1, memoryMax: 100, diskFree: 1, diskTotal: 100 } },
  ])('leaves %j to the events of the cluster', async (state) => {
    const rig = await Object.assign(new Rig(), { lastServer: state }).run(700)
    expect(rig.getVerdict('cluster').verdict).not.toBe('passed')
    expect(rig.list('cluster')).toEqual([])
  })

  test('leaves a failing channel to the events of the cluster, but not a notifier beside it', async () => {
    const failures = [{ server: ADDRESSES[2], problem: '503' }]
    const duties = [{ name: 'ops', server: ADDRESSES[0], failingSince: NOW - HOUR, failures }]
    const rig = await Object.assign(new Rig(), { duties }).run(700)
    expect(rig.getVerdict('cluster').verdict).toBe('failed')
    expect(rig.list('cluster')).toEqual([])
    await Object.assign(rig, { lastServer: { notifierSilentSeconds: 60 } }).run(400)
    expect(rig.list('cluster')).toMatchObject([{ hostname: ADDRESSES[2] }])
  })

  const https = { installedCertificate: { validFrom: NOW - 100 * HOUR, validUntil: NOW - HOUR } }
  const backups = { every: 300_000, since: 0, last: NOW, history: { last: NOW - HOUR } }

  test.each([
    ['certificate', { lastServer: https }, { lastServer: { ...https, ...expiring } }],
    ['backup', { lastServer: { backups } }, { lastServer: { backups: { ...backups, last: NOW - HOUR } } }],
  ])('gives a failing %s a condition beside an earlier fault of the same test', async (_, first, second) => {
    const rig = await Object.assign(new Rig(), first).run(660)
    const [earlier] = rig.list('cluster')
    await Object.assign(rig, second).run(660)
    const added = rig.list('cluster').filter(({ key }) => key !== earlier.key)
    expect(added).toMatchObject([{ hostname: earlier.hostname, item: { testId: earlier.item.testId } }])
    // A common signature would put it into the earlier alert.
    expect(added[0].diagnosis.signatures).not.toEqual(earlier.diagnosis.signatures)
  })

  test('raises a condition for a backup directory at once, whose object names no server', async () => {
    const unreadable = { directory: '/var/backup', isLasting: true }
    const lastServer = { backups: { every: 300_000, since: 0, unreadable } }
    const conditions = (await Object.assign(new Rig(), { lastServer }).run(5)).list('cluster')
    expect(conditions).toMatchObject([{ message: expect.stringContaining('/var/backup does not respond') }])
    expect(listObjects(conditions[0])).toEqual(['backup directory'])
  })

  test('prints no subject', async () => {
    const rig = Object.assign(new Rig(), { lastServer: expiring })
    const request = { question: 'check-cluster', args: { json: true } } as const
    const { body } = await show(request, rig.network.reader(), NOW, undefined, [], rig.readServers)
    expect(JSON.parse(body).failedNodes).toHaveLength(1)
    expect(body).not.toContain('subject')
  })

  test('clears nothing for a server that is down, or after a restart', async () => {
    const rig = await Object.assign(new Rig(), { lastServer: expiring }).run(100)
    const [condition] = rig.list('cluster')
    rig.lastServer = { status: serverStatuses.create('unreachable', {}) }
    expect((await rig.run(40)).conditions.isCleared(condition)).toBe(false)
    const restarted = Object.assign(new Rig(createFabric(), [condition]), { lastServer: expiring })
    expect((await restarted.run()).conditions.isCleared(condition)).toBe(false)
  })

  test('becomes unknown, and delays no other test, while cts-auth hangs', async () => {
    const rig = await new Rig().run()
    rig.readServers = () => new Promise(() => {})
    await rig.run(readLimit('MAX_AGE_MS') / SECOND - 10)
    expect(rig.getVerdict('upkeep').verdict).toBe('passed')
    await rig.run(10)
    expect([rig.getVerdict('upkeep').verdict, rig.getVerdict('mtu').verdict]).toEqual(['unknown', 'failed'])
  })
})

describe('check evpn mac-consistency', () => {
  const SESSION = { vrf: 'default', peerName: 'swp51' }

  /** Two VTEPs that reach each other, with a host each, of which neither has learned the other's. */
  function createOverlay(cutOff?: string): FakeNetwork {
    const network = createFabric()
    for (const n of [1, 2]) {
      const leaf = `leaf0${n}`
      network.put('evpn', leaf, { vni: 10, type: 'L2', vtepIp: `10.0.0.${n}` })
      const vtepIp = `10.0.0.${n}`
      const remote = `10.0.0.${3 - n}`
      network.put('vxlan', leaf, { interface: 'vni10', vni: 10, vlan: 10, vtepIp, replicationList: [remote] })
      network.put('bgp', leaf, { ...SESSION, state: leaf === cutOff ? 'failed' : 'established' })
      network.route(leaf, `${remote}/32`, [`${linkLocal('spine01', `swp${n}`)}: swp51`])
      network.route('spine01', `${vtepIp}/32`, [`${linkLocal(leaf, 'swp51')}: swp${n}`])
      network.put('link', leaf, { interface: 'vni10', type: 'vxlan', state: 'up', master: 'bridge' })
      const mac = { macAddress: `00:02:00:00:00:0${n}`, vlan: 10, bridge: 'bridge' }
      network.put('mac', leaf, { ...mac, remote: false, origin: false })
    }
    return network
  }

  test('raises an alert a minute after its first run, without changing the result of check evpn', async () => {
    const rig = await new Rig(createOverlay()).run(30)
    const listOwn = () => rig.list('evpn').filter(({ item }) => item.testId.endsWith('MAC Consistency'))
    const before = rig.getVerdict('evpn')
    expect(listOwn()).toEqual([])
    await rig.run(90)
    expect(listOwn()).toEqual([])
    await rig.run(10)
    expect(listOwn().map(({ message }) => message)).toEqual([
      'leaf01 VNI 10: EVPN: no MACs learned from VTEP 10.0.0.2',
      'leaf02 VNI 10: EVPN: no MACs learned from VTEP 10.0.0.1',
    ])
    expect(rig.getVerdict('evpn')).toEqual(before)
  })

  test('raises none on a node that has lost its session, which explains the missing hosts', async () => {
    const rig = await new Rig(createOverlay('leaf01')).run(300)
    const own = rig.list('evpn').filter(({ item }) => item.testId.endsWith('MAC Consistency'))
    expect(own.map(({ hostname }) => hostname)).toEqual(['leaf02'])
  })

  describe('that takes 7 s', () => {
    const listOwn = (rig: Rig) => rig.list('evpn').filter(({ item }) => item.testId.endsWith('Consistency'))
    const repair = ({ network }: Rig) => network.drop('mac', () => true)
    /** Returns the number of its runs. */
    async function run(rig: Rig, seconds: number): Promise<number> {
      const { createEvaluator } = macConsistencyTest
      const spy = vi.spyOn(macConsistencyTest, 'createEvaluator').mockImplementation((...args) => {
        rig.spentMs += 7 * SECOND
        return createEvaluator(...args)
      })
      await rig.run(seconds)
      const count = spy.mock.calls.length
      spy.mockRestore()
      return count
    }

    test('raises no alert for a failure that its second run does not find', async () => {
      const rig = new Rig(createOverlay())
      expect([await run(rig, 100), listOwn(rig)]).toEqual([1, []])
      repair(rig)
      expect([await run(rig, 30), listOwn(rig)]).toEqual([1, []])
      expect(await run(rig, 900)).toBe(0)
    })

    test('confirms a failure after a minute, and sees its repair within 12 minutes', async () => {
      const rig = new Rig(createOverlay())
      expect(await run(rig, 130)).toBe(2)
      const [condition] = listOwn(rig)
      repair(rig)
      expect([await run(rig, 720), rig.conditions.isCleared(condition)]).toEqual([1, true])
    })

    test('keeps looking for the repair while the failing nodes are silent', async () => {
      const rig = new Rig(createOverlay())
      await run(rig, 130)
      rig.network.silent('leaf01').silent('leaf02')
      expect(await run(rig, 1440)).toBe(2)
    })

    test('does not resolve an alert while a restarted server confirms its failure', async () => {
      const rig = new Rig(createOverlay())
      await run(rig, 130)
      const [condition] = listOwn(rig)
      const restarted = new Rig(createOverlay(), [condition])
      expect([await run(restarted, 100), restarted.conditions.isCleared(condition)]).toEqual([1, false])
    })
  })

  test('reads no MAC addresses in a network without EVPN', async () => {
    const rig = await new Rig().run(30)
    const store = rig.network.reader()
    const reads = [vi.spyOn(store, 'rows'), vi.spyOn(store, 'scan')]
    await rig.run(60, store)
    expect(reads.flatMap(({ mock }) => mock.calls.flatMap(([tables]) => tables))).not.toContain('mac')
  })
})

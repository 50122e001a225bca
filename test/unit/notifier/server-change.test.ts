import { expect, test } from 'vitest'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import {
  type ObservedClusterState,
  StatusChangeObserver,
} from '../../../src/notifier/status-change-observer.ts'
import type { ClusterView } from '../../../src/protocol/cluster/local-api.ts'
import { changeToEvent } from '../../../src/protocol/events/events.ts'
import { MASTER_CHANGE_CAUSES } from '../../../src/protocol/messages/failover-causes.ts'
import { decodeServerStatus } from '../../../src/protocol/messages/server-status.ts'
import { agent, healthy, NOW } from '../../support/query/fake-reader.ts'

const A = '10.0.0.5'
const B = '10.0.0.6'
const C = '10.0.0.7'
const D = '10.0.0.8'
const ALL_OK = { [A]: 'ok', [B]: 'ok', [C]: 'ok' }

/** The master's notifier, with a fake store. */
class Scene {
  /** The events that go to the channels, and those that are only recorded. */
  readonly sent: string[] = []
  readonly recorded: string[] = []
  now = NOW
  private readonly observed: Record<string, string> = {}

  /** Shows these statuses for two polls. A new observer proves that all state is in the store. */
  show(
    statuses: Record<string, string>,
    view: Partial<ClusterView> = {},
    state: Partial<ObservedClusterState> = {},
  ): this {
    const self = view.self ?? Object.keys(statuses)[0]!
    const servers = Object.entries(statuses).map(([server, status]) => ({
      server,
      role: server === self ? 'master' : 'replica',
      status: decodeServerStatus({ status }),
    }))
    const observer = new StatusChangeObserver(evaluateLiveness, () => [])
    for (const _ of [1, 2]) {
      this.now += 2000
      const current = { self, formed: servers.length > 1, servers, ...view }
      const snapshot = { agents: [], asking: [], health: healthy, view: current, now: this.now, ...state }
      for (const { table, host, key, row } of observer.findChanges(snapshot, this.observed))
        this.store(table, host, key, row && JSON.stringify(row))
    }
    return this
  }

  wait(seconds: number): this {
    this.now += 1000 * seconds
    return this
  }

  private store(table: string, hostname: string, key: string, after: string | undefined): void {
    const field = `${table}\t${hostname}\t${key}`
    const event = changeToEvent({ hostname, table, key, before: this.observed[field], after }, this.now)
    if (after === undefined) delete this.observed[field]
    else this.observed[field] = after
    if (event) (event.isPlanned ? this.recorded : this.sent).push(`${event.severity} ${event.message}`)
  }
}

const toChange = (to: string, cause: keyof typeof MASTER_CHANGE_CAUSES, time: number) => ({
  lastChange: { time, to, why: MASTER_CHANGE_CAUSES[cause] },
})

const startScene = (statuses: Record<string, string>) =>
  new Scene().show(statuses, toChange(Object.keys(statuses)[0]!, 'single', 1))

const startGrowth = () =>
  startScene({ '127.0.0.1': 'ok' }).show(
    { [A]: 'waiting', [B]: 'unreachable', [C]: 'unreachable' },
    { formed: false, ...toChange(A, 'address', 2) },
  )

test('growth sends one INFO, and records its steps', () => {
  const scene = startGrowth()
    .wait(900)
    .show({ [A]: 'waiting', [B]: 'waiting', [C]: 'unreachable' }, { formed: false })
    .wait(900)
    .show({ [A]: 'Sentinel is down', [B]: 'Redis is down', [C]: 'waiting' })
    .show({ [A]: 'no quorum', [B]: 'ok', [C]: 'syncing' })
    .show({ ...ALL_OK, [C]: 'syncing' })
    .wait(600)
    .show({ ...ALL_OK, [C]: 'syncing' })
    .show(ALL_OK)
  expect(scene.sent).toEqual([`INFO CLUSTER: HA mode is on: ${B}, ${C} have joined, and ${A} is the master`])
  expect(scene.recorded).toContain('INFO CLUSTER: master 127.0.0.1 left the cluster; it was ok')
  expect(scene.recorded).toContain(
    `INFO CLUSTER: master ${A}: status changed from waiting to Sentinel is down`,
  )
})

test('a server that never arrives pages when its line has expired', () => {
  const statuses = { [A]: 'waiting', [B]: 'unreachable', [C]: 'unreachable' }
  const scene = startGrowth().wait(3500).show(statuses, { formed: false })
  expect(scene.sent).toEqual([])
  expect(scene.wait(100).show(statuses, { formed: false }).sent).toContainEqual(
    expect.stringMatching(`^ERROR .*${C}: status is still unreachable, so a planned change has not finished`),
  )
})

test.each([
  ['dies before the formation', 'unreachable', false],
  ['does not start its Redis', 'Redis is down', true],
])('a new server that %s pages after a minute, and recovers', (_, status, formed) => {
  const stuck = { [A]: formed ? 'ok' : 'waiting', [B]: status, [C]: formed ? 'ok' : 'waiting' }
  const scene = startGrowth().show({ [A]: 'waiting', [B]: 'waiting', [C]: 'waiting' }, { formed: false })
  expect(scene.show(stuck, { formed }).sent).toEqual([])
  scene.wait(60).show(stuck, { formed }).wait(60).show(stuck, { formed }).show(ALL_OK)
  expect(scene.sent).toEqual([
    expect.stringMatching(`^ERROR .*${B}: status is still ${status}`),
    expect.stringMatching(`^INFO .*${B}: status changed from ${status} to ok`),
    expect.stringContaining('HA mode is on'),
  ])
})

test('a failure that no step explains pages at once, during a change and just after it', () => {
  expect(startGrowth().show({ ...ALL_OK, [B]: 'disk full or failing' }).sent).toEqual([
    expect.stringMatching(/^ERROR .*to disk full or failing/),
  ])
  const grown = startGrowth().show(ALL_OK)
  expect(grown.show({ ...ALL_OK, [B]: 'unreachable' }).sent.at(-1)).toMatch(/^ERROR .*from ok to unreachable/)
})

test('a switchover sends one INFO, and excuses a lost link for a short time only', () => {
  const scene = startScene(ALL_OK)
  const view = { self: B, ...toChange(B, 'switchover', scene.now) }
  scene.show({ ...ALL_OK, [C]: 'link down' }, view).show(ALL_OK, view)
  expect(scene.sent).toEqual([`INFO CLUSTER: switchover: the master changed from ${A} to ${B}`])
  expect(
    scene
      .wait(30)
      .show({ ...ALL_OK, [C]: 'link down' }, view)
      .sent.at(-1),
  ).toMatch(/^ERROR .*link down/)
})

test('a replacement of the master sends one INFO, whatever the two agents do', () => {
  const scene = startScene(ALL_OK)
  const view = { self: B, ...toChange(B, 'switchover', scene.now) }
  scene.show({ ...ALL_OK, [A]: 'unreachable' }, { ...view, proposed: [B, C, D] })
  scene.show({ [B]: 'stale sentinel', [C]: 'ok', [D]: 'Redis is down' }, view)
  const { now } = scene
  scene.show({ [B]: 'ok', [C]: 'ok', [D]: 'ok' }, view, {
    agents: [
      agent('ts01', { seen: now }),
      agent('ts04', { seen: now, losses: [{ from: 1, reportedAt: 2, reason: 'gap' }] }),
    ],
    asking: [
      { hostname: 'ts01', since: now, asked: now, digest: 'old' },
      { hostname: 'ts04', since: now, asked: now, address: D },
    ],
    serverHosts: [
      { host: 'ts01', server: A, fingerprint: '', secret: 'old' },
      { host: 'ts04', server: D, fingerprint: '', secret: 'new' },
    ],
  })
  expect(scene.sent).toEqual([`INFO CLUSTER: ${D} has replaced ${A}, and ${B} is the master`])
  expect(scene.recorded).toContainEqual(expect.stringContaining('ts04: changes were lost'))
})

test('the replacement of a failed server resolves its page', () => {
  const scene = startScene(ALL_OK).show({ ...ALL_OK, [C]: 'unreachable' })
  scene
    .show({ ...ALL_OK, [C]: 'unreachable' }, { proposed: [A, B, D] })
    .show({ [A]: 'ok', [B]: 'ok', [D]: 'ok' })
  expect(scene.sent).toEqual([
    expect.stringMatching(/^ERROR .*to unreachable/),
    `INFO CLUSTER: replica ${C} left the cluster; it was unreachable`,
    expect.stringContaining('has replaced'),
  ])
})

test('turning HA off sends one INFO, and giving up a formation sends none', () => {
  expect(startScene(ALL_OK).show({ [A]: 'ok' }).sent).toEqual([
    `INFO CLUSTER: HA mode is off: ${A} continues alone`,
  ])
  expect(startGrowth().show({ [A]: 'ok' }).sent).toEqual([])
})

test('a server that has left, and starts alone with the same channels, sends nothing', () => {
  const { sent, recorded } = startScene({ [C]: 'ok' })
  expect(sent).toEqual([])
  expect(recorded).toEqual([`INFO CLUSTER: ${C} is the master (started as a single server)`])
})

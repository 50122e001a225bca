import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { Agent } from '../../../../src/agent/agent.ts'
import type { RowSink } from '../../../../src/agent/pipeline-interfaces.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { readAgentRecord } from '../../../../src/store/read/reader.ts'
import type { Row, Table } from '../../../../src/tables/core/table.ts'
import { routeTable } from '../../../../src/tables/l3/route.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { createTempDir, recordingLog } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

const fillRow = ({ fields }: Table, values: Row): Row =>
  Object.fromEntries(fields.map((field) => [field, values[field] ?? null]))

/** A real agent over fake routes and one link, whose MTU counts up. */
class Node {
  private readonly root = createTempDir()
  private agent: Agent | undefined
  private sink!: RowSink
  private routeCount = 10
  mtu = 0
  spooledRouteBatches = 0

  start(servers = [store.address!], spoolCapBytes = 64 << 20): void {
    const readAll = () => {
      this.setRoutes(this.routeCount)
      this.sendLink()
    }
    this.agent = new Agent({
      ...{ paths: resolvePaths(this.root), host: 'leaf01', servers, port: REDIS_PORT },
      ...{ heartbeatMs: 200, log: recordingLog(), spoolCapBytes },
      observer: {
        spooled: ({ payload }) => {
          if (payload.includes('\troute')) this.spooledRouteBatches++
        },
      },
      createSource: (sink) => {
        this.sink = sink
        return { unreadable: {}, start: readAll, readAll, async stop() {} }
      },
    })
    this.agent.start()
  }

  async stop(): Promise<void> {
    await this.agent?.stop()
    this.agent = undefined
  }

  setRoutes(count: number): void {
    this.routeCount = count
    const toRow = (_: unknown, i: number) => fillRow(routeTable, { prefix: `route${i}`, vrf: 'default' })
    this.sink.onRows(routeTable, Array.from({ length: count }, toRow))
  }

  changeLink(): void {
    this.mtu++
    this.sendLink()
  }

  private sendLink(): void {
    this.sink.onRows(linkTable, [fillRow(linkTable, { interface: 'swp1', mtu: this.mtu })])
  }
}

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
let node: Node
let limits: string
let tendTimer: NodeJS.Timeout
const tend = () => store.admin.call('FCALL', 'netq_tend', 0, limits)
beforeEach(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  node = new Node()
  limits = 'rows=1000'
  await tend()
  tendTimer = setInterval(() => tend().catch(() => {}), 100)
})
afterEach(async () => {
  clearInterval(tendTimer)
  await node.stop()
  await store.stop()
})

const readAgent = () => readAgentRecord({ redis: store.admin, keys }, 'leaf01')
const isUnknown = async () => (await readAgent())?.info.unreadable?.route !== undefined
const waitForRoutes = (count: number) =>
  until(
    `${count} routes are current`,
    async () => !(await isUnknown()) && (await store.admin.hlen(keys.state('route', 'leaf01'))) === count,
  )

async function expectEachLinkChangeOnce(): Promise<void> {
  const readMtus = async () =>
    (await readLog(store.admin, keys.log))
      .flatMap(({ text }) => /"mtu":(\d+)/.exec(text)?.[1] ?? [])
      .map(Number)
  await until('the last link change arrives', async () => (await readMtus()).includes(node.mtu))
  expect(await readMtus()).toEqual(Array.from({ length: node.mtu + 1 }, (_, i) => i))
}

test.each(['rows=1000', 'bytes=400000'])(
  'at %s, a leak is not sent again while it lasts, and its withdrawal ends the gap',
  async (quota) => {
    limits = quota
    node.start()
    await waitForRoutes(10)
    node.setRoutes(5000)
    node.changeLink()
    await until('the table is unknown', isUnknown)
    await expectEachLinkChangeOnce()
    node.changeLink()
    await expectEachLinkChangeOnce()
    const spooled = node.spooledRouteBatches
    node.setRoutes(6000)
    await delay(1500)
    expect([node.spooledRouteBatches, await isUnknown()]).toEqual([spooled, true])
    node.setRoutes(12)
    await waitForRoutes(12)
    node.setRoutes(13)
    await waitForRoutes(13)
    const { tableGaps, losses, limited } = (await readAgent())!
    expect(tableGaps).toMatchObject([{ table: 'route', repairedAt: expect.any(Number) }])
    expect([losses, limited]).toEqual([undefined, undefined])
  },
)

test('changes that were spooled behind a leak survive restarts, and a higher limit ends the gap', async () => {
  node.start()
  await waitForRoutes(10)
  await store.admin.hset(keys.cluster, 'fence', 1)
  for (const count of [3000, 4000, 5000]) {
    node.setRoutes(count)
    node.changeLink()
    await node.stop()
    node.start()
  }
  await store.admin.hdel(keys.cluster, 'fence')
  await expectEachLinkChangeOnce()
  await node.stop()
  node.start()
  node.changeLink()
  await expectEachLinkChangeOnce()
  expect(await isUnknown()).toBe(true)
  limits = 'rows=5001'
  await waitForRoutes(5000)
})

test('a leak that is larger than the spool costs no other change', async () => {
  node.start(undefined, 2 << 20)
  await waitForRoutes(10)
  node.setRoutes(30_000)
  node.changeLink()
  await until('the table is unknown', isUnknown)
  node.changeLink()
  await expectEachLinkChangeOnce()
  node.setRoutes(11)
  await waitForRoutes(11)
  expect((await readAgent())!.losses).toBeUndefined()
})

test('a table is sent again if the store has forgotten that it was given up', async () => {
  node.start()
  await waitForRoutes(10)
  node.setRoutes(2000)
  await until('the table is unknown', isUnknown)
  node.changeLink()
  await expectEachLinkChangeOnce()
  clearInterval(tendTimer)
  await store.admin.multi().hdel(keys.cluster, 'limits').hdel(keys.agent('leaf01'), 'given-up').exec()
  await waitForRoutes(2000)
})

/** Starts a node whose 2000 routes take this share of the memory quota, and makes them leak. */
async function leakAtShare(share: number): Promise<void> {
  limits = 'bytes=100000000'
  await tend()
  node.start()
  await waitForRoutes(10)
  node.setRoutes(2000)
  await waitForRoutes(2000)
  await tend()
  limits = `bytes=${Math.round(Number(await store.admin.hget(keys.agent('leaf01'), 'size')) / share)}`
  await tend()
  node.setRoutes(6000)
  await until('the table is unknown', isUnknown)
}

test.each([0.9, 0.98])('a table that took %d of the memory quota returns after a leak', async (share) => {
  await leakAtShare(share)
  node.setRoutes(2000)
  await waitForRoutes(2000)
  node.changeLink()
  await expectEachLinkChangeOnce()
  expect(await isUnknown()).toBe(false)
})

test('a table just over the memory quota is sent again only once', async () => {
  await leakAtShare(1.04)
  node.setRoutes(2000)
  await waitForRoutes(2000)
  await tend()
  node.changeLink()
  await until('the table is unknown again', isUnknown)
  await expectEachLinkChangeOnce()
  await tend()
  const { tableGaps } = (await readAgent())!
  // A new process does not wait before it sends a table again.
  await node.stop()
  node.start()
  node.changeLink()
  await expectEachLinkChangeOnce()
  const spooled = node.spooledRouteBatches
  await delay(2500)
  expect([node.spooledRouteBatches, await isUnknown()]).toEqual([spooled, true])
  // This change arrives after any full sync that is still on its way.
  node.changeLink()
  await expectEachLinkChangeOnce()
  expect((await readAgent())!.tableGaps).toEqual(tableGaps)
  node.setRoutes(1700)
  await waitForRoutes(1700)
})

import { freemem, totalmem } from 'node:os'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../../src/agent/agent.ts'
import { HostSampler } from '../../../../src/agent/sample/host-sampler.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import type { SampleKind } from '../../../../src/protocol/stats/samples.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { LatestSampleReader } from '../../../../src/store/read/latest-samples.ts'
import { createTempDir, recordingLog } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

/** Starts an agent without tables, which samples this machine's resources and one synthetic interface. */
function startAgent(host: string, hasStats: boolean, root = createTempDir()) {
  const log = recordingLog()
  const seen = { acknowledged: 0 }
  const agent = new Agent({
    paths: resolvePaths(root),
    host,
    servers: [store.address!],
    port: REDIS_PORT,
    heartbeatMs: 100,
    log,
    createSource: () => ({ start() {}, readAll() {}, async stop() {} }),
    createSampler: (sink) => new HostSampler({ sink, log, hasStats: false }),
    ...(hasStats && { sample: { lines: () => ['A\tinterface-stats\tswp1\t{"carrier_changes":0}'] } }),
    observer: { acknowledged: (seq) => Object.assign(seen, { acknowledged: seq }) },
  })
  agent.start()
  let stopping: Promise<void> | undefined
  const stop = () => (stopping ??= agent.stop())
  onTestFinished(stop)
  return { log, seen, stop }
}

async function read<Kind extends SampleKind>(kind: Kind, host: string) {
  const handle = { redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }
  return (await new LatestSampleReader(kind).read(handle)).get(host)
}

test("delivers this machine's resources", async () => {
  startAgent('leaf01', false)
  await until('the sample is stored', async () => (await read('resources', 'leaf01')) !== undefined)
  const { data } = (await read('resources', 'leaf01'))!
  expect(data.memoryTotalBytes).toBe(totalmem())
  expect(data.memoryPercent).toBeCloseTo(100 * (1 - freemem() / totalmem()), -2)
  expect(data.disks[0]).toMatchObject({ mountPoint: '/' })
})

test('deletes the interface counters once they are turned off', async () => {
  const root = createTempDir()
  const first = startAgent('leaf02', true, root)
  await until('the counters are stored', async () => (await read('interfaces', 'leaf02')) !== undefined)
  await first.stop()
  startAgent('leaf02', false, root)
  await until('the counters are gone', async () => (await read('interfaces', 'leaf02')) === undefined)
})

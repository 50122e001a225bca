import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { connectRedis } from '../../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { fetchClusterInfo } from '../../../../src/store/ingest/cluster-info.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { until } from '../../../support/until.ts'

test("a running Redis moves to the server's new address", async () => {
  const root = createTempDir()
  const pids = new Set<number | undefined>()
  for (const host of freshAddresses().slice(0, 2)) {
    const server = new LabServer('ts01', host, root)
    server.startsNetqdOnDemand = true
    onTestFinished(() => server.stop())
    await server.start()
    await until(`Redis announces ${host} there`, async () => {
      const redis = await connectRedis({ host, port: REDIS_PORT, ...LAB_TIMEOUTS })
      const { servers } = await fetchClusterInfo({ redis, secure: false }).finally(() => redis.disconnect())
      return servers.join() === host
    })
    pids.add((await server.services.running('redis'))?.pid)
    await server.services.stop('cts-auth')
  }
  expect([...pids]).toEqual([expect.any(Number)])
})

import { expect, onTestFinished, test } from 'vitest'
import { openAdminConnection } from '../../../../lab/cluster/admin-connection.ts'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { fetchClusterInfo } from '../../../../src/store/ingest/cluster-info.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { connect } from '../../../support/connection.ts'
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
      ;(await connect({ host, port: REDIS_PORT })).disconnect()
      const redis = await openAdminConnection(server)
      const { servers } = await fetchClusterInfo(redis).finally(() => redis.disconnect())
      return servers.join() === host
    })
    pids.add((await server.services.running('redis'))?.pid)
    await server.services.stop('cts-auth')
  }
  expect([...pids]).toEqual([expect.any(Number)])
})

import { randomUUID } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { EnrolledAgentCounter } from '../../../../src/access/ratelimit/enrolled-agent-counter.ts'
import { formatConnectionName } from '../../../../src/base/protocol/connection-name.ts'
import { connectRedis } from '../../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('counts each enrolled agent once, and no client that only claims to be one', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const [nat, rogue] = freshAddresses()
  const connect = async (localAddress: string, name: string) => {
    const redis = await connectRedis({
      host: store.address!,
      port: REDIS_PORT,
      localAddress,
      name,
      ...LAB_TIMEOUTS,
    })
    onTestFinished(() => redis.disconnect())
    return redis
  }
  for (const host of ['leaf1', 'leaf2', 'leaf3']) {
    const id = randomUUID()
    const redis = await connect(nat, formatConnectionName(host, id))
    await new IngestSession(store.address!, redis, host, id).hello(Date.now(), { secret: 's'.repeat(43) })
    await connect(nat, formatConnectionName(host, id))
    await connect(rogue, formatConnectionName(host, randomUUID()))
    await connect(rogue, formatConnectionName(`unknown-${host}`, id))
  }
  const counter = new EnrolledAgentCounter({
    openStore: async () => ({ redis: store.admin, prefix: store.secrets.prefix }),
    isThrottling: () => false,
  })
  await counter.poll()
  expect([...counter.counts]).toEqual([[nat, 3]])
})

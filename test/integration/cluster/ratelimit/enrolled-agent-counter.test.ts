import { randomUUID } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { EnrolledAgentCounter } from '../../../../src/cluster/ratelimit/enrolled-agent-counter.ts'
import { formatConnectionName } from '../../../../src/protocol/core/connection-name.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect as connectOverTls } from '../../../support/connection.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

test('counts each enrolled agent once, and no client that only claims to be one', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const [nat, rogue] = freshAddresses()
  const connect = async (localAddress: string, name: string) => {
    const redis = await connectOverTls({ host: store.address!, port: REDIS_PORT, localAddress, name })
    onTestFinished(() => redis.disconnect())
    return redis
  }
  for (const host of ['leaf1', 'leaf2', 'leaf3']) {
    const id = randomUUID()
    const redis = await connect(nat, formatConnectionName(host, id))
    const session = new IngestSession(store.address!, redis, host, id)
    await until(
      `${host} has a login`,
      async () => !!(await session.hello(Date.now(), { secret: host.repeat(9) })),
    )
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

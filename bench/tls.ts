import type { LabCluster } from '../lab/cluster/cluster.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import { readPid, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { PinnedServerCertificates } from '../src/base/http/pinned-certificates.ts'
import { createLog } from '../src/base/platform/log.ts'
import { resolvePaths } from '../src/base/platform/paths.ts'
import { REDIS_PORT, toTlsPort } from '../src/store/client/constants.ts'
import { createAgentDialer, dialPlaintext, type RedisDialer } from '../src/store/ingest/dial.ts'
import { drainAgents, withAgents } from './agents.ts'
import { ADDRESSES, connectToStore, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import { measureRate } from './ingest.ts'
import type { Bench } from './report.ts'

const HANDSHAKES = 500
/** Changes per batch, as in `ingest burst`. */
const CHANGES_PER_BATCH = 50

export const tls: Bench = {
  usage: '  tls [trials] [--agents N]   cost of TLS: throughput, master CPU per change and per connection',
  async run({ trials = 5, agents: count = 4 }, report) {
    await withFormedCluster(async (cluster) => {
      const master = await cluster.master()
      const known = new PinnedServerCertificates(
        resolvePaths(cluster.folder).agentServers,
        createLog('bench', 'error'),
      )
      for (let n = 0; n < trials; n++) {
        const measured = []
        for (const mode of ['over', 'in-clear', 'only'] as const) {
          if (mode === 'only') await setClearText(cluster, 'refused')
          else await listen(cluster.servers, mode === 'over' ? toTlsPort(REDIS_PORT) : 0)
          const spec = {
            hosts: Array.from({ length: count }, (_, i) => `${mode}-${n}-${i}`),
            folder: `${cluster.folder}/${mode}-${n}`,
            servers: ADDRESSES,
            heartbeatMs: 30_000,
            profile: { kind: 'flood', changesPerBatch: CHANGES_PER_BATCH } as const,
          }
          measured.push(
            await withAgents(spec, count, async (agents) => {
              const { rate, usage } = await measureRate(
                agents,
                new Map([['master', readPid(master, 'redis')]]),
              )
              await drainAgents(agents)
              return { rate, processor: (usage.get('master')! / rate) * 1e6 }
            }),
          )
          const { redis, keys } = await connectToStore(master)
          await redis.unlink(keys.log)
          redis.disconnect()
        }
        await setClearText(cluster, 'allowed')
        type Measured = (typeof measured)[0]
        const [over, clear, only] = measured as [Measured, Measured, Measured]
        report.pair('changes/s over TLS', over.rate, 'in clear text', clear.rate, '1/s')
        const cost = ['master CPU per change over TLS', 'that in clear text'] as const
        report.add('changes/s with clear text refused, replicas over TLS too', '1/s', only.rate)
        report.add('master CPU per change with clear text refused', 'us', only.processor)
        report.pair(cost[0], over.processor, cost[1], clear.processor, 'us')
        const secure = await measureConnectCost(createAgentDialer(known, REDIS_PORT, undefined), master)
        const plain = await measureConnectCost(dialPlaintext, master)
        report.pair('master CPU per connection over TLS', secure, 'one in clear text', plain, 'us')
      }
    })
  },
}

/** Returns Redis's CPU time for one connection and its first command, in microseconds. */
async function measureConnectCost(dial: RedisDialer, master: LabServer): Promise<number> {
  const used = startCpuMeter(new Map([['redis', readPid(master, 'redis')]]))
  const startedAt = performance.now()
  for (let i = 0; i < HANDSHAKES; i++) {
    const { redis } = await dial({ host: master.address, port: REDIS_PORT })
    await redis.call('ROLE')
    redis.disconnect()
  }
  return (used().get('redis')! * (performance.now() - startedAt) * 1000) / HANDSHAKES
}

/** Sets the clear-text mode and waits until all servers have applied it. */
async function setClearText(cluster: LabCluster, choice: 'refused' | 'allowed'): Promise<void> {
  await listen(cluster.servers, toTlsPort(REDIS_PORT))
  await expectSuccess(cluster.netq('ts01', 'set', 'clear-text', choice))
  await until(`clear text is ${choice} everywhere`, async () => {
    const { out } = await cluster.netq('ts01', 'show', 'clear-text', 'json')
    const { servers } = JSON.parse(out) as { servers: { clearText: string }[] }
    return servers.every(({ clearText }) => clearText === choice)
  })
  await waitUntilHealthy(cluster)
}

async function listen(servers: readonly LabServer[], port: number): Promise<void> {
  for (const server of servers) {
    const { redis } = await connectToStore(server)
    await redis.config('SET', 'tls-port', port)
    redis.disconnect()
  }
}

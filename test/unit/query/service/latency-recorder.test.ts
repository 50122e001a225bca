import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { formatPrometheusMetrics } from '../../../../src/base/text/format/prometheus.ts'
import { collectMetrics } from '../../../../src/cluster/health/metrics.ts'
import { callDaemon } from '../../../../src/http/client/rpc-client.ts'
import { ResponseMemoryBudget } from '../../../../src/http/response-memory-budget.ts'
import { queryLatenciesSchema } from '../../../../src/protocol/query/query-latency.ts'
import { queryLatencyRoute } from '../../../../src/protocol/query/routes.ts'
import { QueryLatencyRecorder } from '../../../../src/query/service/latency-recorder.ts'
import { createQueryRpcListener } from '../../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../../src/query/service/scheduler.ts'
import { COMPLETE_SNAPSHOTS } from '../../../support/server/health/complete-sample.ts'
import { parseExposition } from '../../../support/server/health/exposition-parser.ts'

test('exports a histogram per known query, and one for all unknown names', async () => {
  const latency = new QueryLatencyRecorder()
  const listener = createQueryRpcListener({
    show: async () => ({ status: 200, type: 'application/json', body: '{}' }),
    log: createLog('netqd'),
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
    latency,
  })
  const folder = mkdtempSync(join(tmpdir(), 'lat-'))
  const socket = join(folder, 's')
  const server = createServer(latency.serve(listener)).listen(socket)
  onTestFinished(() => {
    server.close()
    rmSync(folder, { recursive: true })
  })
  await once(server, 'listening')
  for (const question of ['macs', 'macs', 'a', 'b', 'c'])
    await callDaemon(socket, '/v1/show', { question, args: {} })
  const latencies = await callDaemon(socket, queryLatencyRoute.path, {}, undefined, {
    schema: queryLatenciesSchema,
  })
  const metrics = collectMetrics(COMPLETE_SNAPSHOTS[0]!, undefined, '1', undefined, latencies)
  const { type, samples } = parseExposition(formatPrometheusMetrics(metrics)).get(
    'netq_query_duration_seconds',
  )!
  expect(type).toBe('histogram')
  expect([...samples].filter(([key]) => /^_count|le="(30|\+Inf)"/.test(key))).toEqual([
    ['_bucketquery="macs",class="now",le="30"', 2],
    ['_bucketquery="macs",class="now",le="+Inf"', 2],
    ['_countquery="macs",class="now"', 2],
    ['_bucketquery="unknown",class="now",le="30"', 3],
    ['_bucketquery="unknown",class="now",le="+Inf"', 3],
    ['_countquery="unknown",class="now"', 3],
  ])
})

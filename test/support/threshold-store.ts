import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { fastify } from 'fastify'
import { registerUnacceptRoutes } from '../../src/admin/alerts/unaccept.ts'
import { registerSuppressionRoutes } from '../../src/admin/settings/acceptances/handlers.ts'
import { registerDeviceRoutes } from '../../src/admin/settings/devices/handlers.ts'
import {
  registerNamedSettingRoutes,
  type SettingsDeps,
} from '../../src/admin/settings/framework/named-settings.ts'
import { registerLabelRoutes } from '../../src/admin/settings/labels/handlers.ts'
import { registerThresholdRoutes } from '../../src/admin/settings/thresholds/handlers.ts'
import { writeServiceSecrets } from '../../src/base/config/secrets.ts'
import { createLog } from '../../src/base/platform/log.ts'
import type { CommandIo } from '../../src/cli/core/io.ts'
import { runCommandLine } from '../../src/cli/main.ts'
import { type QueryRequest, WARNING_HEADER } from '../../src/protocol/cluster/local-api.ts'
import { batchLineEncoders } from '../../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../../src/protocol/core/version.ts'
import { errorToProblem } from '../../src/protocol/messages/error-http.ts'
import { formatWarnings } from '../../src/protocol/messages/query-warnings.ts'
import { type DocumentKind, encodeSampleDocument, type SampleData } from '../../src/protocol/stats/samples.ts'
import { QueryExecutor } from '../../src/query/service/executor.ts'
import { SETTING_WRITE_RPCS } from '../../src/settings/setting-writes.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { encryptEdit } from '../../src/store/secrets/edits.ts'
import { applySettingEdit } from '../../src/store/settings/write.ts'
import { AGENT_SECRET } from './acceptance.ts'
import { encodeHeartbeat } from './heartbeat.ts'
import { startStore } from './redis.ts'

const REPLICA = '10.0.0.5'
const MASTER = '10.0.0.6'

/**
 * Starts a real Redis, and serves the real CLI with the real routes of thresholds, labels, devices and named
 * settings, and the real queries. The cluster around them is a fake: a replica that forwards each edit
 * through the peer schema to that same Redis.
 */
export async function startThresholdStore() {
  const store = await startStore()
  const { paths, admin, secrets } = store
  const keys = buildStoreKeys(secrets.prefix)
  const network = await store.as()
  const master = { ip: MASTER, protocol: PROTOCOL_VERSION }
  const deps = {
    self: REPLICA,
    resolveUser: () => 'alice',
    view: async () => ({ self: REPLICA, formed: true, servers: [{ server: MASTER, role: 'master' }] }),
    controller: {
      secrets,
      report: async () => ({ ip: REPLICA, protocol: PROTOCOL_VERSION }),
      pollPeers: async () => new Map([[MASTER, { report: master }]]),
    },
    local: { redis: async () => admin },
    peers: {
      writeSetting: (_ip: string, kind: 'configuration', edit: unknown) =>
        applySettingEdit(
          admin,
          1,
          kind,
          encryptEdit(secrets.secretsKey, kind, SETTING_WRITE_RPCS[kind].request.parse(edit)),
        ),
    },
  } as unknown as SettingsDeps
  const sockets = [paths.ctsAdminSocket, paths.ctsAuthSocket, paths.netqdSocket]
  for (const path of [paths.serviceSecrets, ...sockets]) mkdirSync(dirname(path), { recursive: true })
  writeServiceSecrets(paths, secrets)
  const executor = new QueryExecutor({ paths, address: REPLICA })
  const servers = sockets.map(() => fastify({ forceCloseConnections: true }))
  for (const [i, server] of servers.entries()) {
    server.setErrorHandler(async (error, _request, reply) => {
      const problem = errorToProblem(error)
      return reply.code(problem.status).type('application/problem+json').send(problem)
    })
    registerThresholdRoutes(server, deps)
    registerLabelRoutes(server, deps)
    registerDeviceRoutes(server, { ...deps, paths, log: createLog('test', 'error') })
    registerNamedSettingRoutes(server, deps)
    registerSuppressionRoutes(server, { ...deps, paths })
    registerUnacceptRoutes(server, { ...deps, paths })
    server.post<{ Body: QueryRequest }>('/v1/show', async ({ body: request }, reply) => {
      const now = Date.now()
      await admin.hset(keys.cluster, 'marker-time', now)
      const { body, warnings } = await executor.execute({ request, at: now, now, isHistorical: false })
      if (warnings.length > 0) reply.header(WARNING_HEADER, encodeURIComponent(formatWarnings(warnings)))
      return reply.type('text/plain').send(body)
    })
    await server.listen({ path: sockets[i]! })
  }
  return {
    paths,
    deps,
    handle: { redis: admin, keys, readKey: () => secrets.secretsKey },
    /** The report of the other server. */
    master,
    async netq(line: string, confirm: CommandIo['confirm'] = async () => undefined) {
      const result = { status: 0, out: '', err: '' }
      const append = (stream: 'out' | 'err') => async (text: string | Uint8Array) => {
        result[stream] += Buffer.from(text).toString()
      }
      const io = { out: append('out'), err: append('err'), confirm }
      result.status = await runCommandLine(line.split(' '), { NETQ_ROOT: paths.root }, io)
      return result
    },
    /** Stands in for the notifier's report that it evaluates alerts. */
    setEvaluatedAt: (time: number) =>
      admin.hset(keys.alerting, 'status', JSON.stringify({ time, checks: [], problems: [] })),
    async setIntegrations(...names: string[]) {
      const channels = names.map((name) => ({ name, type: 'slack', webhook: 'http://127.0.0.1:9/' }))
      const text = JSON.stringify({ 'notifier-integrations': channels })
      await admin.hset(keys.settings, 'text', text)
    },
    /** Registers a host, and returns a fake agent that writes through the store's own functions. */
    async addAgent(host: string) {
      const session = randomBytes(8).toString('hex')
      const call = (name: string, ...args: (string | number)[]) =>
        network.call('FCALL', name, 0, host, ...args)
      await call('netq_hello', 'aa', session, Date.now(), AGENT_SECRET)
      let seq = 0
      const push = (time: number, lines: string[]) =>
        call('netq_push', session, seq, ++seq, time, '', lines.join('\n'))
      return {
        send: <Kind extends DocumentKind>(kind: Kind, time: number, data?: SampleData[Kind]) =>
          call('netq_sample', session, kind, time, data ? encodeSampleDocument(kind, data) : ''),
        count: (time: number, ports: Record<string, object>) =>
          push(
            time,
            Object.entries(ports).map(([name, fields]) =>
              batchLineEncoders.sample(name, JSON.stringify(fields)),
            ),
          ),
        push,
        report: (info: object) => call('netq_beat', session, Date.now(), encodeHeartbeat(info)),
        put: (table: string, key: string, row: object) =>
          push(Date.now(), [batchLineEncoders.put(table, key, JSON.stringify(row))]),
        /** Sets the time of the last contact, which the store takes from its own clock. */
        setSeen: (time: number) => admin.hset(keys.agent(host), 'seen', time),
      }
    },
    /** Deletes all hosts, rules, labels and integrations. */
    async clear() {
      const data = await admin.keys(`${secrets.prefix}d:*`)
      const named = ['thresholds', 'acceptances', 'devices', 'credentials'].map((key) => keys.control(key))
      await admin.del(...data, ...named, keys.settings, keys.labels)
    },
    async stop() {
      await Promise.all(servers.map((server) => server.close()))
      executor.close()
      await store.stop()
    },
  }
}

export type ThresholdStore = Awaited<ReturnType<typeof startThresholdStore>>

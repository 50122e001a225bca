import { hostname } from 'node:os'
import { requireServiceSecrets } from '../../base/config/secrets.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { ensurePeriod } from '../../base/text/format/plurals-and-periods.ts'
import { isSnapshotName } from '../../base/text/parse/time.ts'
import { createChangeFeed } from '../../checks/monitor/change-feed.ts'
import { LiveModel } from '../../checks/monitor/live-model.ts'
import { ModelLease, ModelTurns } from '../../checks/monitor/model-turns.ts'
import { CheckMonitor } from '../../checks/monitor/monitor.ts'
import type { HistoryAccess } from '../../history/read/history-access.ts'
import { CorruptChunkError } from '../../history/storage/chunk.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { clusterViewSchema } from '../../protocol/cluster/cluster-view-schema.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { clusterViewRoute } from '../../protocol/cluster/routes.ts'
import { reportCorruptChunkRoute } from '../../protocol/history/routes.ts'
import {
  CONTINUOUS_CHECKS_QUERY,
  EDIT_BASELINE_QUERY,
  hasLiveModel,
  MATCH_SUPPRESSION_QUERY,
  usesLiveModel,
} from '../../protocol/query/specs.ts'
import { acceptanceSetting } from '../../settings/acceptances/schema.ts'
import type { ApiToken } from '../../settings/api-tokens/schema.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { snapshotSetting } from '../../settings/snapshots/schema.ts'
import { openStatsStore } from '../../stats/backend.ts'
import type { StatsStore } from '../../stats/store.ts'
import { RedisConnectError, retryOnDisconnect } from '../../store/client/connection.ts'
import {
  createReaderConnection,
  type LocalRedisConnection,
  type StoreHandle,
} from '../../store/client/local-connection.ts'
import { readAcceptanceUses } from '../../store/read/accepted-findings.ts'
import { readCheckMembers } from '../../store/read/alerts.ts'
import { readAuditLog } from '../../store/read/audit-log.ts'
import type { IndexSource } from '../../store/read/key-index.ts'
import { readStoredLabels } from '../../store/read/labels.ts'
import { readOutageState } from '../../store/read/outages.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { createSampleAccess } from '../../store/read/sample-access.ts'
import { readThresholdOverview } from '../../store/read/threshold-coverage.ts'
import { readVerdictState } from '../../store/read/verdicts.ts'
import { readDevices } from '../../store/settings/devices.ts'
import {
  readBlueprint,
  readCustomChecks,
  readIntent,
  readNamedRecord,
  readNamedRecords,
  readValidations,
} from '../../store/settings/read.ts'
import { readApiToken } from '../../store/settings/tokens.ts'
import { executeRemovalEdit } from '../change-gate/removal-edit.ts'
import { executeBaselineEdit } from '../checks/baseline-handler.ts'
import { executeContinuousQuery } from '../checks/continuous-query.ts'
import { ALL_CHECKS } from '../checks/index.ts'
import { executeSuppressionMatch } from '../checks/suppression-query.ts'
import type { QueryDataSources, SerializedQueryResult } from '../core/handler.ts'
import { LocalHistory } from '../core/time-range.ts'
import { HistoryLossDetector } from './history-loss-detector.ts'
import { executeQuery } from './registry.ts'

/** The file paths of a telemetry server, and its address if it has one. */
export interface ServerPathsAndAddress {
  readonly paths: InstallPaths
  readonly address: string | undefined
}

/** A query with its point in time and its dispatch time, both in ms since the epoch. */
export interface TimestampedQuery {
  readonly request: QueryRequest
  readonly at: number
  readonly now: number
  /** True to read the history rather than the live store. */
  readonly isHistorical: boolean
}

/** Runs queries against a server's Redis, history and statistics. Rejects while Redis is unavailable. */
export class QueryExecutor {
  private readonly redis: LocalRedisConnection
  private readonly history: LocalHistory
  private readonly statistics: StatsStore
  private readonly servers: QueryDataSources['servers']
  private readonly historySocket: string
  private readonly keyIndex: IndexSource | undefined
  private readonly liveModel = new LiveModel(createChangeFeed(() => this.redis.get()))
  private readonly modelTurns = new ModelTurns()
  private readonly checkMonitor = new CheckMonitor(ALL_CHECKS, this.liveModel)

  constructor({ paths, address }: ServerPathsAndAddress, keyIndex?: IndexSource) {
    this.keyIndex = keyIndex
    this.redis = createReaderConnection({
      paths,
      secrets: () => requireServiceSecrets(paths),
      commandMs: 5000,
    })
    this.history = new LocalHistory(paths.history, address ?? hostname())
    this.historySocket = paths.historySocket
    this.statistics = openStatsStore(paths)
    this.servers = () =>
      callRoute(paths.ctsAuthSocket, clusterViewRoute, {}, undefined, { schema: clusterViewSchema })
  }

  /** Rejects with an API error if the query is invalid. */
  async execute(query: TimestampedQuery): Promise<SerializedQueryResult> {
    for (const reportedChunkIds = new Set<number>(); ; ) {
      try {
        const history = new HistoryLossDetector(this.history)
        const response = await explainRedisOutage(retryOnDisconnect(() => this.executeOnce(query, history)))
        if (history.hasLostData()) continue
        const { chunks } = response
        return chunks ? { ...response, chunks: failOnHistoryLoss(chunks, history) } : response
      } catch (error) {
        // Have netq-history drop the corrupt chunk, so that it does not hide the history of other hosts.
        if (!(error instanceof CorruptChunkError) || error.id === undefined || reportedChunkIds.has(error.id))
          throw error
        reportedChunkIds.add(error.id)
        await callRoute(this.historySocket, reportCorruptChunkRoute, { id: error.id }).catch(() =>
          Promise.reject(error),
        )
      }
    }
  }

  private async executeOnce(
    { request, at, now, isHistorical }: TimestampedQuery,
    history: HistoryAccess,
  ): Promise<SerializedQueryResult> {
    const store = isHistorical ? history.openAt(at, now) : new LocalStoreReader(this.redis, this.keyIndex)
    const { statistics, servers } = this
    const lease = new ModelLease(this.modelTurns)
    const model = () => lease.take().then(() => this.liveModel.update())
    const sources: QueryDataSources = {
      store,
      history,
      statistics,
      servers,
      samples: createSampleAccess((operation) => this.read(operation)),
      acceptances: () => this.read((handle) => readNamedRecords(handle, acceptanceSetting)),
      acceptanceUses: (time) => this.read((handle) => readAcceptanceUses(handle, time)),
      snapshots: () => this.read((handle) => readNamedRecords(handle, snapshotSetting)),
      outages: () => this.read(readOutageState),
      validations: () => this.read(readValidations),
      verdicts: () => this.read(readVerdictState),
      plannedChanges: () => this.read((handle) => readNamedRecords(handle, changeSetting)),
      audit: (from, isWanted) => this.read((handle) => readAuditLog(handle, from, isWanted)),
      thresholds: (...selection) => this.read((handle) => readThresholdOverview(handle, ...selection)),
      storedLabels: async () => (await this.read(readStoredLabels)).stored,
      devices: () => this.read(readDevices),
      blueprint: () => this.read(readBlueprint),
      intent: () => this.read(readIntent),
      customChecks: () => this.read(readCustomChecks),
      ...(!isHistorical && {
        cacheKey: this,
        alertMembers: (selection) => this.read((handle) => readCheckMembers(handle, selection)),
      }),
      // The topology's cache also reads between queries. It takes no turns, because its model is its own.
      ...(!isHistorical && hasLiveModel(request) && { model: () => this.liveModel.update() }),
      ...(!isHistorical && usesLiveModel(request) && { model, lease }),
    }
    try {
      // A task takes its time and reads the agents only after a long poll has ended.
      if (sources.lease) await lease.take()
      if (request.question === CONTINUOUS_CHECKS_QUERY)
        return await executeContinuousQuery(this.checkMonitor, request, sources, Date.now())
      if (request.question === EDIT_BASELINE_QUERY && 'change' in request.args)
        return await executeRemovalEdit(request, sources, Date.now())
      if (request.question === EDIT_BASELINE_QUERY)
        return await executeBaselineEdit(request, sources, Date.now())
      // Until it needs the model, a query leaves it to the polls.
      lease.release()
      if (request.question === MATCH_SUPPRESSION_QUERY)
        return await executeSuppressionMatch(request, sources, Date.now())
      // Starting a worker or retrying takes time. As of the dispatch time, the replica could seem ahead of
      // this server's clock.
      return await executeQuery(request, sources, isHistorical ? at : Date.now())
    } finally {
      lease.close()
    }
  }

  /** Replaces snapshot names in the arguments with timestamps, so that handlers only deal with times. */
  async resolveSnapshotNames({ args, ...rest }: QueryRequest): Promise<QueryRequest> {
    const times: Record<string, string> = {}
    for (const name of ['text-time', 'text-endtime']) {
      const value = args[name]
      if (typeof value !== 'string' || !isSnapshotName(value)) continue
      const snapshot = await this.read(
        async (handle) =>
          (await readNamedRecord(handle, snapshotSetting, value)) ??
          readNamedRecord(handle, changeSetting, value),
      )
      if (snapshot) times[name] = new Date(snapshot.time).toISOString()
    }
    return { ...rest, args: { ...args, ...times } }
  }

  /** Looks up a REST API token in the local replica. */
  token(text: string): Promise<ApiToken | undefined> {
    return this.read((handle) => readApiToken(handle, text))
  }

  close(): void {
    this.redis.close()
    this.history.close()
  }

  /** Reads from the local replica. Rejects while Redis is unavailable. */
  read<T>(operation: (handle: StoreHandle) => Promise<T>): Promise<T> {
    return explainRedisOutage(this.redis.read(operation))
  }
}

/** A stream cannot be retried, so it fails instead. */
async function* failOnHistoryLoss(
  chunks: AsyncIterable<string>,
  history: HistoryLossDetector,
): AsyncGenerator<string> {
  yield* chunks
  if (history.hasLostData())
    throw new Error('part of the history was deleted while the result was being sent')
}

async function explainRedisOutage<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (!(error instanceof RedisConnectError)) throw error
    throw new Error(
      `cannot query the local Redis: ${ensurePeriod(error.message)} To see the recovery status, run: netq config ts show server config`,
      { cause: error },
    )
  }
}

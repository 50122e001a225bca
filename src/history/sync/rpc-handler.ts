import type { Server } from 'node:http'
import type { Logger } from '../../base/platform/log.ts'
import { createJsonRpcServer, parseRpcRequest } from '../../http/json-rpc-server.ts'
import type { HistoryPeerResponse } from '../../protocol/cluster/peer.ts'
import type { HistoryStats } from '../../protocol/history/history-stats.ts'
import {
  historyStatsRoute,
  readHistoryRoute,
  reportCorruptChunkRoute,
} from '../../protocol/history/routes.ts'
import { readSizeLimit, readUsedBytes } from '../maintenance/size-retention.ts'
import { readRetentionCutoff } from '../maintenance/time-retention.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { readExportableRanges, readExportPage } from './export.ts'

const MAX_REQUEST_BYTES = 4096

/**
 * Serves statistics, corruption reports and peer requests on the history socket. Peer requests arrive through
 * cts-auth, which authenticates them.
 * @param onCorruptChunk receives the ID of a chunk that a reader failed to decode
 */
export function createHistoryRpcServer(
  getDb: () => HistoryDb,
  path: string,
  log: Logger,
  onCorruptChunk: (id: number) => void,
): Server {
  const route = (url: string | undefined, text: string) => {
    if (url === historyStatsRoute.path) return readHistoryStats(getDb(), path)
    if (url !== reportCorruptChunkRoute.path) return handlePeerRequest(getDb(), text)
    onCorruptChunk(parseRpcRequest(reportCorruptChunkRoute, text).id)
    return {}
  }
  return createJsonRpcServer(MAX_REQUEST_BYTES, log, route)
}

function readHistoryStats(db: HistoryDb, path: string): HistoryStats {
  const begin = db.metadata.readStartTime()
  const checkpoint = db.metadata.readCheckpoint()
  if (begin === undefined || !checkpoint) throw new Error('no history has been recorded yet')
  let unknownMs = 0
  let countedUntil = begin
  for (const { from, until } of db.metadata.readUnknownRanges().sort((a, b) => a.from - b.from)) {
    unknownMs += Math.max(0, until - Math.max(from, countedUntil))
    countedUntil = Math.max(countedUntil, until)
  }
  return {
    id: db.metadata.readId(),
    retainedFrom: readRetentionCutoff(db, Date.now()),
    hasCorruption: db.metadata.readCorruptRanges().length > 0,
    restoredUntil: db.metadata.readRestoredUntil(),
    begin,
    until: checkpoint.until,
    unknownMs,
    bytes: readUsedBytes(db),
    most: readSizeLimit(db, path),
  }
}

function handlePeerRequest(db: HistoryDb, text: string): HistoryPeerResponse {
  const request = parseRpcRequest(readHistoryRoute, text)
  if (request.what === 'span') return { ...readExportableRanges(db) }
  const { parts, ...rest } = readExportPage(db, request)
  const toBase64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64')
  return {
    parts: parts.map(({ host, table, ms, bytes }) => ({ host, table, ms, bytes: toBase64(bytes) })),
    ...rest,
  }
}

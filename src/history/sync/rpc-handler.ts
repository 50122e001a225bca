import { createServer, type Server } from 'node:http'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../../model/messages/problem.ts'
import {
  CORRUPT_CHUNK_PATH,
  corruptChunkSchema,
  HISTORY_STATS_PATH,
  type HistoryStats,
} from '../../model/protocol/history-stats.ts'
import { type HistoryPeerResponse, peerRequestSchemas } from '../../model/protocol/peer.ts'
import { parseJsonWithSchema } from '../../model/protocol/primitives.ts'
import { errorMessage } from '../../platform/log.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { roomFor, usedBytes } from '../maintenance/size-retention.ts'
import { oldestKept } from '../maintenance/time-retention.ts'
import type { HistoryFile } from '../storage/history-db.ts'
import { excerptOf, spanOf } from './export.ts'

/** The most that a question may have, in bytes. */
const QUESTION_BYTES = 4096

/**
 * Answers what the other servers ask of this one's past. Their questions come by way of cts-auth, which alone
 * knows who they are.
 * @param path of the file
 * @param onDamage is told the number of a piece that somebody cannot read
 */
export function pastDoor(file: () => HistoryFile, path: string, onDamage: (id: number) => void): Server {
  const answerAt = (url: string | undefined, text: string) => {
    if (url === HISTORY_STATS_PATH) return figuresOf(file(), path)
    if (url !== CORRUPT_CHUNK_PATH) return answerTo(file(), text)
    onDamage(parseJsonWithSchema(corruptChunkSchema, text, 'that is no piece').id)
    return {}
  }
  return createServer(async (call, response) => {
    try {
      const text = (await readBodyText(call, QUESTION_BYTES)) ?? ''
      const answer = answerAt(call.url, text)
      response.setHeader('content-type', 'application/json')
      response.end(JSON.stringify(answer))
    } catch (error) {
      response.statusCode = 503
      response.setHeader('content-type', PROBLEM_CONTENT_TYPE)
      response.end(JSON.stringify(createProblem(503, 'unavailable', errorMessage(error))))
    }
  })
}

function figuresOf(file: HistoryFile, path: string): HistoryStats {
  const [begin, marks] = [file.begin(), file.marks()]
  if (begin === undefined || !marks) throw new Error('there is no past yet')
  let [unknownMs, counted] = [0, begin]
  for (const { from, until } of file.unknown().sort((a, b) => a.from - b.from)) {
    unknownMs += Math.max(0, until - Math.max(from, counted))
    counted = Math.max(counted, until)
  }
  return {
    id: file.id(),
    retainedFrom: oldestKept(file, Date.now()),
    hasCorruption: file.damages().length > 0,
    restoredUntil: file.restoredUntil(),
    begin,
    until: marks.until,
    unknownMs,
    bytes: usedBytes(file),
    most: roomFor(file, path),
  }
}

function answerTo(file: HistoryFile, text: string): HistoryPeerResponse {
  const question = parseJsonWithSchema(peerRequestSchemas.past, text, 'that is no question about the past')
  if (question.what === 'span') return { ...spanOf(file) }
  const { parts, ...besides } = excerptOf(file, question)
  return {
    parts: parts.map(({ host, table, ms, bytes }) => ({
      host,
      table,
      ms,
      bytes: Buffer.from(bytes).toString('base64'),
    })),
    ...besides,
  }
}

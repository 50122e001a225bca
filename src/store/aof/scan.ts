import { isUtf8 } from 'node:buffer'
import { readChunks } from './format.ts'

const ARRAY_PREFIX = 42
const BULK_PREFIX = 36
const CR = 13
const LF = 10
const DIGIT_ZERO = 48
/** Far above what Redis accepts, and low enough that a garbled length cannot exhaust the memory. */
const MAX_LENGTH = 2 ** 26
const HEARTBEAT_FIELD = '\r\nmarker-time\r\n$13\r\n'

/**
 * The commands that netq's writes put into an increment, with their least number of words. RESTORE is left
 * out: its binary value cannot be told from garbage.
 */
export const MIN_WORDS_BY_COMMAND: ReadonlyMap<string, number> = new Map(
  [
    'MULTI EXEC',
    'SELECT FUNCTION DEL UNLINK GETDEL INCR',
    'SET INCRBY RENAME HDEL SADD SREM XDEL XSETID',
    'HSET HSETNX HINCRBY XTRIM',
    'XADD',
  ].flatMap((names, i) => names.split(' ').map((name) => [name, i + 1] as const)),
)

/** netq stores text. This matches zeros, other binary data, and a stale block of another increment. */
const FOREIGN_CONTENT = /[\0-\x08\x0e-\x1a]|\r\n\$\d+\r\n/

/** The part of an increment before its first damaged or incomplete command or transaction. */
export interface IntactPart {
  readonly endOffset: number
  /** The time of its last heartbeat, in epoch milliseconds. */
  readonly heartbeatMs: number | undefined
}

/**
 * Finds the intact part of an increment. Damage can lie inside a value and still parse, so beyond
 * `trustedOffset` the commands must also look like netq's. Zeros between commands are holes only before that
 * offset: beyond it they may stand for lost commands.
 */
export async function findIntactPart(file: number, trustedOffset: number): Promise<IntactPart> {
  let endOffset = 0
  let bufferOffset = 0
  let isInTransaction = false
  let heartbeatMs: number | undefined
  let pendingHeartbeatMs: number | undefined
  let buffer: Buffer = Buffer.alloc(0)
  for await (const chunk of readChunks(file)) {
    buffer = Buffer.concat([buffer, chunk])
    let at = 0
    let heartbeatAt = buffer.indexOf(HEARTBEAT_FIELD)
    for (;;) {
      while (buffer[at] === 0 && bufferOffset + at < trustedOffset) at++
      if (!isInTransaction) [endOffset, heartbeatMs] = [bufferOffset + at, pendingHeartbeatMs]
      const words = parseCommand(buffer, at)
      if (words === 'incomplete') break
      if (words === 'damaged') return { endOffset, heartbeatMs }
      at = words.at(-1)! + 2
      const isTrusted = bufferOffset + at <= trustedOffset
      const name =
        isTrusted && words.length > 2 ? '' : buffer.toString('latin1', words[0], words[1]).toUpperCase()
      const isMisplaced = name === (isInTransaction ? 'MULTI' : 'EXEC')
      if (isMisplaced || !(isTrusted || isPlausible(name, buffer, words))) return { endOffset, heartbeatMs }
      if (name === 'MULTI' || name === 'EXEC') isInTransaction = name === 'MULTI'
      if (heartbeatAt < 0 || heartbeatAt >= at) continue
      const timeAt = heartbeatAt + HEARTBEAT_FIELD.length
      pendingHeartbeatMs = Number(buffer.toString('latin1', timeAt, timeAt + 13)) || pendingHeartbeatMs
      heartbeatAt = buffer.indexOf(HEARTBEAT_FIELD, at)
    }
    buffer = buffer.subarray(at)
    bufferOffset += at
  }
  return { endOffset, heartbeatMs }
}

/**
 * Parses `*<count>` and that many words, each `$<length>` and its bytes.
 * @returns the start and the end of each word
 */
function parseCommand(buffer: Buffer, start: number): number[] | 'incomplete' | 'damaged' {
  const words: number[] = []
  let at = start
  for (let count = -1; words.length !== 2 * count; ) {
    if (at >= buffer.length) return 'incomplete'
    if (buffer[at] !== (count < 0 ? ARRAY_PREFIX : BULK_PREFIX)) return 'damaged'
    const digitsAt = ++at
    let length = 0
    for (; buffer[at]! >= DIGIT_ZERO && buffer[at]! <= DIGIT_ZERO + 9 && length <= MAX_LENGTH; at++)
      length = 10 * length + buffer[at]! - DIGIT_ZERO
    if (at + 2 > buffer.length) return 'incomplete'
    if (at === digitsAt || length > MAX_LENGTH || !isLineEnd(buffer, at)) return 'damaged'
    at += 2
    if (count < 0) {
      if (length === 0) return 'damaged'
      count = length
      continue
    }
    words.push(at, at + length)
    at += length + 2
    if (at > buffer.length) return 'incomplete'
    if (!isLineEnd(buffer, at - 2)) return 'damaged'
  }
  return words
}

const isLineEnd = (buffer: Buffer, at: number) => buffer[at] === CR && buffer[at + 1] === LF

function isPlausible(name: string, buffer: Buffer, words: readonly number[]): boolean {
  if (words.length / 2 < (MIN_WORDS_BY_COMMAND.get(name) ?? Number.POSITIVE_INFINITY)) return false
  for (let i = 2; i < words.length; i += 2) {
    const word = buffer.subarray(words[i], words[i + 1])
    if (!isUtf8(word) || FOREIGN_CONTENT.test(word.toString('latin1'))) return false
  }
  return true
}

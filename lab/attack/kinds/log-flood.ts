import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { pushBatches } from './push-loop.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const ROWS = 400
const ROW_LENGTH = 1000

/** One host rewrites the same rows as fast as possible, to push all other changes out of the log. */
export function runLogFlood(sockets: AttackSockets, target: AttackTarget): Promise<void> {
  return pushBatches(sockets, target, ['noisy'], (seq) => {
    const row = `{"a":"${String(seq).padEnd(ROW_LENGTH, 'x')}"}`
    return Array.from({ length: ROWS }, (_, i) => batchLineEncoders.put('link', `swp${i}`, row)).join('\n')
  })
}

import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { LIMIT_DEFINITIONS } from '../../../src/protocol/values/limits.ts'
import { pushBatches } from './push-loop.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const ROWS = 1000
const BATCHES = LIMIT_DEFINITIONS.rows.amount / ROWS

const HOSTS = ['vanishing1', 'vanishing2', 'vanishing3', 'vanishing4']

/**
 * Several hosts repeatedly fill a table to its limit and then report it empty. That 8-byte batch deletes
 * every row and blocks the master meanwhile.
 */
export function runMassDelete(sockets: AttackSockets, target: AttackTarget): Promise<void> {
  return pushBatches(sockets, target, HOSTS, (seq) => {
    const batch = seq % (BATCHES + 1)
    if (batch === 0) return `${batchLineEncoders.beginSync('t')}\n${batchLineEncoders.endSync('t')}`
    return Array.from({ length: ROWS }, (_, i) => batchLineEncoders.put('t', `${batch}.${i}`, '{}')).join(
      '\n',
    )
  })
}

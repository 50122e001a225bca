import { batchLines } from '../../../src/model/protocol/batch.ts'
import { LIMITS } from '../../../src/model/settings/limits.ts'
import { pushBatches } from './push-loop.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const ROWS = 1000
const BATCHES = LIMITS.rows.amount / ROWS

const HOSTS = ['vanishing1', 'vanishing2', 'vanishing3', 'vanishing4']

/**
 * Hosts fill a table as far as they may and read it as empty, again and again: what deletes all of it is one
 * batch of eight letters, for which the master does nothing else, and they send it at about the same time.
 */
export function runMassDelete(sockets: AttackSockets, target: AttackTarget): Promise<void> {
  return pushBatches(sockets, target, HOSTS, (seq) => {
    const batch = seq % (BATCHES + 1)
    if (batch === 0) return `${batchLines.beginSync('t')}\n${batchLines.endSync('t')}`
    return Array.from({ length: ROWS }, (_, i) => batchLines.put('t', `${batch}.${i}`, '{}')).join('\n')
  })
}

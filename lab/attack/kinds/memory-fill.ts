import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { pushBatches } from './push-loop.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const HOSTS = ['full1', 'full2', 'full3']
const ROWS = 90
const ROW_LENGTH = 10_000

/** Several hosts add rows under new keys until the store is full. */
export function runMemoryFill(sockets: AttackSockets, target: AttackTarget): Promise<void> {
  const row = `{"a":"${'x'.repeat(ROW_LENGTH)}"}`
  return pushBatches(sockets, target, HOSTS, (seq) =>
    Array.from({ length: ROWS }, (_, i) => batchLineEncoders.put('made-up', `k${seq}-${i}`, row)).join('\n'),
  )
}

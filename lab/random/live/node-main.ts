/** Runs in each node for the life of the network, because starting Node for each request is too slow. */

import { globSync, writeFileSync } from 'node:fs'
import { execCommand } from '../../../src/agent/sources/exec.ts'
import { errorMessage } from '../../../src/base/platform/log.ts'
import { collectTables, type TableSelection } from './collector.ts'
import { HASH_SEED_PATH, listenForProbes, listUnanswered } from './prober.ts'

async function read(script: string): Promise<string> {
  const result = await execCommand({ argv: ['sh', '-c', script] }, 60_000, new AbortController().signal)
  if (result.kind !== 'output') throw new Error(JSON.stringify(result))
  return result.text
}

const operations = {
  read,
  probe: listUnanswered,
  collect: (selection: TableSelection) => collectTables(selection),
  setHashSeed: async (seed: number) => writeFileSync(HASH_SEED_PATH, String(seed)),
  /** Forgets neighbors, MAC addresses and path MTUs, as the kernel would within minutes. */
  async flushCaches(_: null): Promise<void> {
    for (const version of [4, 6]) writeFileSync(`/proc/sys/net/ipv${version}/route/flush`, '1')
    for (const path of globSync('/sys/class/net/*/bridge/flush')) writeFileSync(path, '1')
    // `ip` gives up with an error if neighbors are learned again as fast as it deletes them.
    await read('out=$(ip neigh flush all) || echo "$out" | grep -q "Flush not complete"')
  },
}
export type NodeOperations = typeof operations

export interface NodeRequest {
  readonly id: number
  readonly name: keyof NodeOperations
  readonly argument: unknown
}

export interface NodeReply {
  readonly id: number
  readonly result?: unknown
  readonly error?: string
}

listenForProbes()
process.on('disconnect', () => process.exit())
process.on('message', ({ id, name, argument }: NodeRequest) => {
  operations[name](argument as never).then(
    (result) => process.send!({ id, result } satisfies NodeReply),
    (error: unknown) => process.send!({ id, error: errorMessage(error) } satisfies NodeReply),
  )
})

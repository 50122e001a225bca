import { execFile, spawn } from 'node:child_process'
import { join } from 'node:path'
import { openAdminConnection } from '../../lab/cluster/admin-connection.ts'
import type { CommandOutput } from '../../lab/cluster/run-cli.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../lab/cluster/synthetic-agent.ts'
import { readLog } from '../../lab/verify/read-log.ts'
import { WriteRecorder } from '../../lab/verify/recorder.ts'
import { readSecrets } from '../../src/base/config/secrets.ts'
import {
  type Batch,
  batchLineEncoders,
  parseBatchPayload,
  parseStoredRowText,
  splitPayloadLines,
} from '../../src/protocol/core/batch.ts'
import type { connectRedis } from '../../src/store/client/connection.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { until } from './until.ts'

const dist = join(import.meta.dirname, '../../dist')

/** Runs one of a server's programs, such as `cts-backup --due`. */
export function runOn(server: LabServer, program: string, ...args: string[]): Promise<CommandOutput> {
  return new Promise((resolve) => {
    const options = { env: buildEnvironment(server) }
    execFile(process.execPath, [join(dist, `${program}.js`), ...args], options, (error, out, err) => {
      resolve({ out, err, status: error ? ((error.code as unknown as number) ?? 1) : 0 })
    })
  })
}

/**
 * Starts one of a server's programs with its output discarded.
 * @param path directory to prepend to PATH
 */
export function spawnOn(server: LabServer, program: string, path: string) {
  const env = buildEnvironment(server)
  return spawn(process.execPath, [join(dist, `${program}.js`)], {
    env: { ...env, PATH: `${path}:${env.PATH}` },
    stdio: 'ignore',
  })
}

function buildEnvironment({ paths, address }: LabServer): NodeJS.ProcessEnv {
  const { JOURNAL_STREAM: _, ...env } = process.env
  return { ...env, NETQ_ROOT: paths.root, NETQ_ADDRESS: address }
}

/** Agents that record every batch and acknowledgment, to verify a store that a restore has rolled back. */
export class RecordingAgents extends WriteRecorder {
  readonly batches = new Map<string, Batch[]>()
  readonly ackedSeqs = new Map<string, number>()
  private readonly agents: SyntheticAgent[] = []

  override watch(host: string) {
    const inner = super.watch(host)
    const batches: Batch[] = []
    this.batches.set(host, batches)
    return {
      spooled: (batch: Batch) => {
        batches.push(batch)
        inner.spooled(batch)
      },
      acknowledged: (seq: number, ip: string) => {
        this.ackedSeqs.set(host, seq)
        inner.acknowledged(seq, ip)
      },
    }
  }

  start(folder: string, servers: readonly string[], agents = 3, name = 'load'): void {
    for (let i = 1; i <= agents; i++) {
      const host = `${name}${i}`
      const root = join(folder, 'agents', host)
      const one = createSyntheticAgent({ host, root, servers, changesPerSecond: 40, history: this })
      this.agents.push(one)
      one.agent.start()
    }
  }

  pause(): void {
    for (const one of this.agents) one.pause()
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map(({ agent }) => agent.stop()))
  }

  /** Returns each agent's last applied sequence number in a store. */
  async readAppliedSeqs(server: LabServer): Promise<Map<string, number>> {
    return withStore(server, async (redis, prefix) => {
      const seqs = new Map<string, number>()
      for (const host of this.batches.keys())
        seqs.set(host, Number(await redis.hget(buildStoreKeys(prefix).agent(host), 'mark')))
      return seqs
    })
  }

  /**
   * Returns the violations in a store: each batch must be in the log once or in a gap, and the state must
   * match the agents.
   */
  async findViolations(server: LabServer, backedUpSeqs: ReadonlyMap<string, number>): Promise<string[]> {
    return withStore(server, async (redis, prefix) => {
      const entries = await readLog(redis, buildStoreKeys(prefix).log)
      const faults: string[] = []
      for (const [host, batches] of this.batches) {
        const own = entries.filter((entry) => entry.host === host)
        const lines = own.flatMap(({ text }) => splitPayloadLines(text))
        const gaps = own.flatMap(({ text }) => parseBatchPayload(text)).filter((change) => change.op === 'G')
        const counts = new Map<string, number>()
        for (const text of lines) counts.set(text, (counts.get(text) ?? 0) + 1)
        for (const [text, count] of counts)
          if (count > 1) faults.push(`${host}: ${count} times ${text.slice(0, 60)}`)
        const state = new Map<string, string>()
        for (const { seq, payload } of batches) {
          const gone = gaps.some(({ from, to }) => seq >= from && seq <= to)
          if (gone && seq <= (backedUpSeqs.get(host) ?? 0))
            faults.push(`${host}: batch ${seq} predates the backup but is missing`)
          for (const change of parseBatchPayload(payload)) {
            if (change.op !== 'P' && change.op !== 'S') continue
            const { op, table, key, row } = change
            state.set(key, row)
            if (!gone && op === 'P' && !counts.has(batchLineEncoders.put(table, key, row)))
              faults.push(`${host}: batch ${seq} is not in the log`)
          }
        }
        const stored = await redis.hgetall(buildStoreKeys(prefix).state('link', host))
        for (const [key, row] of state)
          if (parseStoredRowText(stored[key] ?? '').row !== row)
            faults.push(`${host}: ${key} is ${stored[key]}, not ${row}`)
      }
      return faults
    })
  }

  async waitForAcks(): Promise<void> {
    await until('everything is acknowledged', () =>
      [...this.batches].every(([host, made]) => (made.at(-1)?.seq ?? 0) <= (this.ackedSeqs.get(host) ?? 0)),
    )
  }
}

async function withStore<T>(
  server: LabServer,
  read: (redis: Awaited<ReturnType<typeof connectRedis>>, prefix: string) => Promise<T>,
): Promise<T> {
  const { prefix } = readSecrets(server.paths)!
  const redis = await openAdminConnection(server)
  try {
    return await read(redis, prefix)
  } finally {
    redis.disconnect()
  }
}

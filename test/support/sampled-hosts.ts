import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Agent } from '../../src/agent/agent.ts'
import { createLog } from '../../src/base/platform/log.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { entryToLineProtocol } from '../../src/stats/influx/line-protocol.ts'

/** Real agents that sample synthetic counters, and the points that InfluxDB must receive. */
export class SampledHosts {
  /** Every sample in InfluxDB line protocol. */
  readonly made: string[] = []
  private readonly agents: Agent[] = []
  private readonly seqs = new Map<string, { spooled: number; acknowledged: number }>()
  private counting = true

  constructor(folder: string, servers: readonly string[], count: number, everyMs: number) {
    for (let i = 1; i <= count; i++) {
      const host = `host${i}`
      const root = join(folder, 'sampled', host)
      mkdirSync(root, { recursive: true })
      this.agents.push(this.agent(host, root, servers, everyMs))
    }
  }

  start(): void {
    for (const agent of this.agents) agent.start()
  }

  /** Stops sampling; spooled samples are still pushed. */
  pause(): void {
    this.counting = false
  }

  resume(): void {
    this.counting = true
  }

  acknowledged(): boolean {
    return [...this.seqs.values()].every(({ spooled, acknowledged }) => acknowledged >= spooled)
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.stop()))
  }

  private agent(host: string, root: string, servers: readonly string[], everyMs: number): Agent {
    const mark = { spooled: 0, acknowledged: 0 }
    this.seqs.set(host, mark)
    let bytes = 2 ** 53
    return new Agent({
      paths: resolvePaths(root),
      host,
      servers,
      port: 6379,
      heartbeatMs: 1000,
      log: createLog(host, 'error'),
      createSource: () => ({ start() {}, readAll() {}, async stop() {} }),
      sample: {
        everyMs,
        lines: () => {
          if (!this.counting) return []
          bytes += 1001
          return ['swp1', 'swp2'].map(
            (port) => `A\tinterface-stats\t${port}\t{"rx_bytes":${bytes},"tx_packets":7}`,
          )
        },
      },
      observer: {
        spooled: ({ seq, time, payload }) => {
          mark.spooled = seq
          const lines = payload.replaceAll('A\tinterface-stats\t', '')
          this.made.push(...entryToLineProtocol({ id: '', host, time: String(time), lines }))
        },
        acknowledged: (seq) => {
          mark.acknowledged = Math.max(mark.acknowledged, seq)
        },
      },
    })
  }
}

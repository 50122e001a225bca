import { join } from 'node:path'
import type { LabNetwork } from '../cluster/netns.ts'
import { type CommandOutput, runNetqInProcess } from '../cluster/run-cli.ts'
import { LabServer } from '../cluster/server.ts'
import { until } from '../util/until.ts'

export const SERVER = { name: 'ts01', address: '10.99.1.5' }

/** The one telemetry server of a small network. */
export class DesignServer extends LabServer {
  constructor(folder: string, management: LabNetwork, hasNotifier: boolean) {
    super(SERVER.name, SERVER.address, join(folder, SERVER.name), management.inside(SERVER.address))
    this.extras = hasNotifier ? ['netq-history', 'netq-notifier'] : ['netq-history']
  }

  readonly netq = (...words: string[]): Promise<CommandOutput> =>
    runNetqInProcess(words, { ...process.env, NETQ_ROOT: this.paths.root })

  waitForAgents(count: number): Promise<void> {
    return this.waitForOutput(['check', 'agents'], 0, [new RegExp(`Checked nodes: ${count}\\b`, 'i')])
  }

  async waitForOutput(
    words: readonly string[],
    wanted: number,
    lines: readonly RegExp[] = [],
  ): Promise<void> {
    await until(`netq ${words.join(' ')} exits with ${wanted}`, async () => {
      const { out, err, status } = await this.netq(...words)
      if (status === wanted && lines.every((line) => line.test(out))) return true
      throw new Error(`status ${status}\n${out}${err}`)
    })
  }
}

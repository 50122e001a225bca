import { setTimeout as sleep } from 'node:timers/promises'
import type { ChangeJson } from '../../../src/protocol/change-gate/change.ts'
import { ANY_TABLE } from '../../../src/protocol/change-gate/patterns.ts'
import { DesignServer } from '../../designs/server.ts'
import type { LiveNetwork } from '../live/live-network.ts'
import type { GateAnswer, ScoredServer } from '../score/answers.ts'

/** A real telemetry server, fed by a real agent on each monitored node, and asked through the CLI. */
export class RealServer implements ScoredServer {
  private readonly network: LiveNetwork
  private readonly server: DesignServer
  private readonly signal: AbortSignal | undefined
  private changeCount = 0

  constructor(network: LiveNetwork, signal: AbortSignal | undefined) {
    this.signal = signal
    this.network = network
    this.server = new DesignServer(network.folder, network.management, true)
  }

  async start(): Promise<void> {
    await this.server.start()
    await this.network.nodes.startAgents(this.server)
    await this.server.waitForAgents(this.network.facts.nodes.filter(({ hasAgent }) => hasAgent).length)
  }

  async ask<T>(...words: string[]): Promise<T> {
    const { out, err, status } = await this.server.netq(...words, 'json')
    if (status > 2 || out === '') throw new Error(`netq ${words.join(' ')} failed: ${out}${err}`)
    return JSON.parse(out) as T
  }

  wait(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.signal })
  }

  async beginChange(): Promise<void> {
    await this.server.waitForOutput(['change', 'begin', `c${++this.changeCount}`, 'expect', ANY_TABLE], 0)
  }

  /** The scorer has waited already. */
  async endChange(): Promise<GateAnswer> {
    const words = ['change', 'end', `c${this.changeCount}`, 'settle', '2s', 'timeout', '1m']
    const { state, findings } = await this.ask<ChangeJson>(...words)
    return { verdict: state, findings }
  }

  stop(): Promise<void> {
    return this.server.stop()
  }
}

import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { endChild } from '../lab/util/child.ts'
import { until } from '../lab/util/until.ts'
import type { AgentGroupSpec, AgentReport } from './agents-child.ts'

/** A child process that runs agents over synthetic nodes. */
export class AgentGroup {
  private readonly child: ChildProcess
  /** The latest report; undefined before the first. */
  report: AgentReport | undefined

  constructor(spec: AgentGroupSpec) {
    const argv = [join(import.meta.dirname, 'bench.js'), 'synthetic-nodes', JSON.stringify(spec)]
    this.child = spawn(process.execPath, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    this.child.on('message', (report: AgentReport) => {
      this.report = report
    })
  }

  get pid(): number {
    return this.child.pid!
  }

  /** Stops generating changes. */
  pause(): void {
    this.child.send('quiet')
  }

  async stop(): Promise<void> {
    await endChild(this.child, () => this.child.kill('SIGTERM'))
  }
}

/** Spreads agents over child processes for the duration of `run`. */
export async function withAgents<T>(
  spec: AgentGroupSpec,
  processes: number,
  run: (agents: AgentGroup[]) => Promise<T>,
): Promise<T> {
  const agents = Array.from(
    { length: Math.min(processes, spec.hosts.length) },
    (_, n) => new AgentGroup({ ...spec, hosts: spec.hosts.filter((_, i) => i % processes === n) }),
  )
  try {
    await until('the agents have started', () =>
      agents.every(({ report }) => (report?.acknowledged ?? 0) > 0),
    )
    return await run(agents)
  } finally {
    await Promise.all(agents.map((agent) => agent.stop()))
  }
}

/**
 * Stops the changes and waits until all are acknowledged.
 * @returns the number of acknowledged changes
 */
export async function drainAgents(agents: readonly AgentGroup[]): Promise<number> {
  for (const agent of agents) agent.pause()
  const pausedAt = Date.now()
  await until('everything is acknowledged', () =>
    agents.every(({ report }) => report!.time > pausedAt + 200 && report!.acknowledged === report!.made),
  )
  return agents.reduce((sum, { report }) => sum + report!.acknowledged, 0)
}

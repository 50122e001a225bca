import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { formatCpuUsage, readPid, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { endChild } from '../lab/util/child.ts'
import { until } from '../lab/util/until.ts'
import type { AgentGroupCommand, AgentGroupSpec, AgentReport } from './agents-child.ts'
import { withTempDirectory } from './clusters.ts'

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

  send(command: AgentGroupCommand): void {
    this.child.send(command)
  }

  async stop(): Promise<void> {
    await endChild(this.child, () => this.child.kill('SIGTERM'))
  }
}

const FABRIC_PROCESSES = 4
/** The agents' default. */
const HEARTBEAT_MS = 30_000
/** Each real agent has its own disk. Hundreds in one process would wait for each other's syncs. */
const MEMORY_FILE_SYSTEM = '/dev/shm'

/** Runs the agents `leaf1` to `leaf<count>` for the duration of `run`, with their files in memory. */
export function withFabric(
  { addresses: servers }: LabCluster,
  { count, ...spec }: Required<Pick<AgentGroupSpec, 'profile' | 'sources'>> & { readonly count: number },
  run: (agents: AgentGroup[]) => Promise<void>,
): Promise<void> {
  const hosts = Array.from({ length: count }, (_, i) => `leaf${i + 1}`)
  return withTempDirectory(
    (folder) =>
      withAgents({ ...spec, hosts, folder, servers, heartbeatMs: HEARTBEAT_MS }, FABRIC_PROCESSES, run),
    MEMORY_FILE_SYSTEM,
  )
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
  for (const agent of agents) agent.send('quiet')
  const pausedAt = Date.now()
  await until('everything is acknowledged', () =>
    agents.every(({ report }) => report!.time > pausedAt + 200 && report!.acknowledged === report!.made),
  )
  return agents.reduce((sum, { report }) => sum + report!.acknowledged, 0)
}

export const sumReports = (agents: readonly AgentGroup[], counter: 'acknowledged' | 'made'): number =>
  agents.reduce((total, { report }) => total + report![counter], 0)

/**
 * Kills the master's server, and measures how long the agents take to recover.
 * @returns milliseconds until the first acknowledged change, and until every agent has caught up
 */
export async function measureRecovery(
  agents: readonly AgentGroup[],
  master: LabServer,
  servers: readonly LabServer[] = [],
): Promise<{ readonly firstMs: number; readonly caughtUpMs: number; readonly cpu: string }> {
  for (const agent of agents) agent.send({ lost: master.address })
  const readTimes = (name: 'firstAt' | 'caughtUpAt') =>
    agents.flatMap(({ report }) => report?.recovery?.[name] ?? [])
  await until('the agents time the recovery', () =>
    agents.every(({ report }) => report?.recovery?.lost === master.address),
  )
  const daemons = servers
    .filter((server) => server !== master)
    .flatMap((server) =>
      (['redis', 'sentinel', 'cts-auth', 'netqd'] as const).map(
        (name) => [`${server.name} ${name}`, readPid(server, name)] as const,
      ),
    )
  const readCpu = startCpuMeter(
    new Map([...agents.map(({ pid }, i) => [`load generator ${i + 1}`, pid] as const), ...daemons]),
  )
  const killedAt = Date.now()
  await master.kill()
  await until('every agent has caught up', () =>
    ['firstAt' as const, 'caughtUpAt' as const].every((name) => readTimes(name).length === agents.length),
  )
  return {
    firstMs: Math.min(...readTimes('firstAt')) - killedAt,
    caughtUpMs: Math.max(...readTimes('caughtUpAt')) - killedAt,
    cpu: `CPU during the recovery: ${formatCpuUsage(readCpu())}`,
  }
}

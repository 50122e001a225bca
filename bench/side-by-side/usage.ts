import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../../lab/cluster/cluster.ts'
import { readMemory, readPid, startCpuMeter } from '../../lab/cluster/process-usage.ts'
import { attempt } from '../../src/base/attempt.ts'
import type { BenchReport } from '../report.ts'
import type { Contest } from './trials.ts'

const WINDOW_MS = 30_000

/** Lists the processes in the network namespace of another, by their command line. */
function listNeighbors(member: number | string, pattern: RegExp): number[] {
  const readNamespace = (pid: number | string) => readlinkSync(`/proc/${pid}/ns/net`)
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) =>
      attempt(
        () =>
          readNamespace(pid) === readNamespace(member) &&
          pattern.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8')),
        false,
      ),
    )
}

/** Measures both tools while the network is healthy and no query runs. */
export async function reportUsage(
  { fabric, stack }: Contest,
  cluster: LabCluster,
  report: BenchReport,
): Promise<void> {
  const leaf = fabric.getNode('leaf01').namespace
  const groups = {
    'netq on a leaf': listNeighbors(leaf, /netq-agent/),
    'Prometheus exporters on a leaf': listNeighbors(leaf, /-exporter/),
    "netq's master": listNeighbors(readPid(await cluster.master(), 'cts-auth'), /netq|cts-|redis/),
    'Prometheus and Alertmanager': stack.servers.map(({ pid }) => pid!),
  }
  const readCpu = startCpuMeter(
    new Map(
      Object.values(groups)
        .flat()
        .map((pid) => [String(pid), pid]),
    ),
  )
  await delay(WINDOW_MS)
  const shares = readCpu()
  for (const [name, pids] of Object.entries(groups)) {
    const sum = (read: (pid: number) => number) => pids.reduce((total, pid) => total + read(pid), 0)
    report.add(
      `${name}: CPU`,
      '% of a core',
      100 * sum((pid) => shares.get(String(pid))!),
      `in ${pids.length} processes`,
    )
    report.add(`${name}: RSS`, 'MB', sum((pid) => readMemory(pid).residentBytes) / 1e6)
  }
}

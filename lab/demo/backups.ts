import type { LabCluster } from '../cluster/cluster.ts'
import { expectSuccess } from '../cluster/form.ts'
import type { RunningCommand } from '../cluster/run-cli.ts'
import type { LabServer } from '../cluster/server.ts'
import { until } from '../util/until.ts'

/** The interval of cts-backup.timer. */
const TIMER_INTERVAL_MS = 5 * 60_000

/** Backs up every server, and waits until the servers have reported it to each other. */
export async function createFirstBackups(cluster: LabCluster): Promise<void> {
  const names = cluster.servers.map(({ name }) => name)
  await Promise.all(names.map((name) => expectSuccess(cluster.netq(name, 'config', 'ts', 'backup'))))
  for (const name of names) {
    await until(`${name} knows of all backups`, async () => {
      const { out } = await cluster.netq(name, 'check', 'cluster', 'json')
      const { tests } = JSON.parse(out) as { tests: { name: string; verdict: string }[] }
      return tests.some((test) => test.name === 'Backups' && test.verdict === 'passed')
    })
  }
}

/**
 * Stands in for cts-backup.timer, because the demo has no systemd. Failures go to each server's backup log.
 * @returns a function that stops the timer and the backups in progress
 */
export function startBackupTimer(servers: readonly Pick<LabServer, 'runBackupIfDue'>[]): () => void {
  let runs: RunningCommand[] = []
  const timer = setInterval(() => {
    runs = servers.map((server) => server.runBackupIfDue())
  }, TIMER_INTERVAL_MS)
  return () => {
    clearInterval(timer)
    for (const run of runs) run.end()
  }
}

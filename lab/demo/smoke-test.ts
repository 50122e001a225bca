import { hostname } from 'node:os'
import { join } from 'node:path'
import type { LabCluster } from '../cluster/cluster.ts'
import { formCluster } from '../cluster/form.ts'
import { createSyntheticAgent, FINE_GRAINED } from '../cluster/synthetic-agent.ts'
import { until } from '../util/until.ts'
import { type VerificationResult, WriteRecorder } from '../verify/recorder.ts'
import type { Progress } from './progress.ts'
import { checkRestore } from './restore-test.ts'

const AGENTS = 5
const CHANGES_PER_SECOND = 60
/** Duration of the load before the master is killed, and after writes resume. */
const BEFORE_MS = 4000
const AFTER_MS = 3000

/**
 * `demo --check`: five agents push while the master's server is killed and restarted. Every server must then
 * hold each acknowledged change exactly once and in order, also after a backup and restore.
 * @returns the exit status: 0 if nothing was lost or duplicated
 */
export async function runSmokeTest(cluster: LabCluster, progress: Progress): Promise<number> {
  await progress.step('three telemetry servers start', () => cluster.start())
  await formCluster(cluster, progress)
  await progress.step('an agent collects the state of this host', async () => {
    await cluster.netq(undefined, 'config', 'add', 'server', ...cluster.addresses)
    await cluster.netq(undefined, 'config', 'restart', 'agent')
    await until('this host is shown', async () => {
      const { out } = await cluster.netq('ts01', hostname(), 'show', 'interfaces', 'count')
      return /Count of matching link records: [1-9]/.test(out)
    })
  })
  const history = new WriteRecorder()
  const agents = Array.from({ length: AGENTS }, (_, i) => {
    const host = `load${i + 1}`
    const root = join(cluster.folder, 'agents', host)
    return createSyntheticAgent({
      ...FINE_GRAINED,
      host,
      root,
      servers: cluster.addresses,
      changesPerSecond: CHANGES_PER_SECOND,
      history,
    })
  })
  try {
    for (const { agent } of agents) agent.start()
    await progress.step(
      `${AGENTS} agents push ${AGENTS * CHANGES_PER_SECOND} changes per second`,
      async () => {
        await until('the first change is acknowledged', () => history.acknowledged() > 0)
        await new Promise((resolve) => setTimeout(resolve, BEFORE_MS))
      },
    )
    const master = await cluster.master()
    const killed = Date.now()
    const gap = await progress.step(`the master (${master.name}) is killed and writes resume`, async () => {
      await master.kill()
      const dead = Date.now()
      await until('a change is acknowledged', () => history.acknowledgedSince(dead))
      await new Promise((resolve) => setTimeout(resolve, AFTER_MS))
      return history.longestGap(killed - 500, Date.now())
    })
    await progress.step(`${master.name} restarts and catches up`, async () => {
      await master.start()
      await until('all three servers are ok', () => cluster.allOk(master))
    })
    for (const { pause } of agents) pause()
    let verdict = await progress.step(
      'all three servers hold every acknowledged change once, in order',
      async () => {
        await until('everything is acknowledged', () => history.complete())
        return verifyServers(cluster, history)
      },
    )
    if (isClean(verdict)) {
      // Running agents would resend their state after the restore, and hide an incomplete backup.
      await Promise.all(agents.map(({ agent }) => agent.stop()))
      await checkRestore(cluster, progress)
      verdict = await progress.step('the restored data has every acknowledged change once, in order', () =>
        verifyServers(cluster, history),
      )
    }
    const replayed = agents.reduce((sum, { agent }) => sum + agent.replayed, 0)
    const { acknowledged, lost, duplicated, faults } = verdict
    for (const fault of faults) process.stdout.write(`  FAULT ${fault}\n`)
    process.stdout.write(
      `acknowledged ${acknowledged}, lost ${lost}, duplicated ${duplicated}, replayed ${replayed}, write gap ${gap} ms (${progress.elapsed()})\n`,
    )
    return isClean(verdict) ? 0 : 1
  } finally {
    await Promise.all(agents.map(({ agent }) => agent.stop()))
  }
}

/** Compares every server with what the agents sent, after the replicas have had time to catch up. */
async function verifyServers(cluster: LabCluster, history: WriteRecorder): Promise<VerificationResult> {
  const verify = async () =>
    mergeWorst(await Promise.all(cluster.servers.map((server) => history.check(server))))
  // A loss is reported by the verdict, not as a timeout.
  await until('all three servers are in sync', async () => (await verify()).lost === 0).catch(() => {})
  return verify()
}

function isClean({ acknowledged, lost, duplicated, faults }: VerificationResult): boolean {
  return acknowledged > 0 && lost === 0 && duplicated === 0 && faults.length === 0
}

/** Combines the results of all servers, taking the worst of each figure. */
function mergeWorst(verdicts: readonly VerificationResult[]): VerificationResult {
  return {
    acknowledged: Math.min(...verdicts.map((verdict) => verdict.acknowledged)),
    lost: Math.max(...verdicts.map((verdict) => verdict.lost)),
    duplicated: Math.max(...verdicts.map((verdict) => verdict.duplicated)),
    faults: [...new Set(verdicts.flatMap((verdict) => verdict.faults))],
  }
}

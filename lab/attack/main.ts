import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { LabCluster } from '../cluster/cluster.ts'
import { formCluster } from '../cluster/form.ts'
import { findPortsInUse } from '../cluster/preflight.ts'
import { createSyntheticAgent, FINE_GRAINED, type SyntheticAgent } from '../cluster/synthetic-agent.ts'
import { Progress } from '../demo/progress.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { WriteRecorder } from '../verify/recorder.ts'
import { type AttackName, attackNames } from './kinds/index.ts'
import { type AttackResult, isWithinLimits, runAttack } from './trial.ts'

const ADDRESSES = ['127.0.66.5', '127.0.66.6', '127.0.66.7']
/** The agents connect from 127.0.0.1. */
const ROGUE_ADDRESS = '127.0.66.9'
const AGENTS = 5
const CHANGES_PER_SECOND = 40
const ATTACK_MS = 15_000
/** This file is bundled as dist/attack.js. */
const programs = import.meta.dirname

const usage = `Usage: npm run lab -- attack [name...]
  attacks three local lab servers as an unauthenticated host would, while ${AGENTS} agents push
  names: ${attackNames.join(', ')} (default: all, in order)
`

/**
 * @returns the exit status: 0 if every acknowledged change is stored once and every attack stayed within
 *   limits
 */
async function main(words: readonly string[]): Promise<number> {
  const names = attackNames.filter((name) => words.length === 0 || words.includes(name))
  if (words.some((word) => !attackNames.includes(word as AttackName))) {
    process.stderr.write(usage)
    return 2
  }
  const busyPorts = await findPortsInUse(ADDRESSES)
  if (busyPorts.length > 0) {
    process.stderr.write(
      `lab: required ports are in use. Nothing was started.\n  ${busyPorts.join('\n  ')}\n`,
    )
    return 1
  }
  const folder = mkdtempSync(join(tmpdir(), 'a-'))
  const cluster = new LabCluster(folder, ADDRESSES, join(programs, 'netq.cjs'))
  const history = new WriteRecorder()
  const agents: SyntheticAgent[] = []
  const interrupted = waitForStopSignal()
  try {
    return await Promise.race([runAttacks(cluster, history, agents, names), interrupted.then(() => 130)])
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    return 1
  } finally {
    await runCleanups(
      () => Promise.all(agents.map(({ agent }) => agent.stop())),
      () => cluster.stop(),
      () => removeFolder(folder),
    )
  }
}

async function runAttacks(
  cluster: LabCluster,
  history: WriteRecorder,
  agents: SyntheticAgent[],
  names: readonly AttackName[],
): Promise<number> {
  const progress = new Progress(process.stdout)
  await progress.step('three telemetry servers start', () => cluster.start())
  await formCluster(cluster, progress)
  for (let i = 1; i <= AGENTS; i++) {
    const host = `honest${i}`
    const root = join(cluster.folder, 'agents', host)
    const servers = cluster.addresses
    agents.push(
      createSyntheticAgent({
        ...FINE_GRAINED,
        host,
        root,
        servers,
        changesPerSecond: CHANGES_PER_SECOND,
        history,
      }),
    )
  }
  for (const { agent } of agents) agent.start()
  await until('changes are acknowledged', () => history.acknowledged() > 100 * AGENTS)
  const results: AttackResult[] = []
  for (const name of names) {
    await progress.step(name, async () => {
      results.push(await runAttack(programs, cluster, history, name, { from: ROGUE_ADDRESS, ms: ATTACK_MS }))
    })
    process.stdout.write(`${formatResult(results.at(-1)!)}\n`)
  }
  for (const { pause } of agents) pause()
  await until('everything is acknowledged', () => history.complete())
  let violations = 0
  for (const server of cluster.servers) {
    // Some attacks cause the log to be trimmed, so only its remainder is verified.
    await until(`${server.name} holds everything`, async () => (await history.check(server, true)).lost === 0)
    const { acknowledged, lost, duplicated, faults } = await history.check(server, true)
    process.stdout.write(
      `${server.name}: acknowledged ${acknowledged}, lost ${lost}, duplicated ${duplicated}, other faults ${faults.length}\n`,
    )
    violations += lost + duplicated + faults.length
  }
  return violations === 0 && results.every(isWithinLimits) ? 0 : 1
}

function formatResult({
  gapMs,
  refusedMs,
  masterChanges,
  redisBytes,
  sentinelBytes,
  recoveredMs,
  healthMessages,
  connections,
  hosts,
  logMs,
}: AttackResult): string {
  const mebibytes = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MiB`
  return [
    `      longest gap ${gapMs} ms, for new connections ${refusedMs} ms; master: ${masterChanges.join(', ') || 'unchanged'}`,
    `client memory: Redis ${mebibytes(redisBytes)}, Sentinel ${mebibytes(sentinelBytes)}`,
    `${connections.opened} connections opened, ${connections.ended} closed by the server`,
    `healthy ${recoveredMs} ms after the attack`,
    `${hosts} known hosts, log covers ${Math.round(logMs / 1000)} s`,
    `health check: ${healthMessages.join(' | ')}`,
  ].join('; ')
}

main(process.argv.slice(2)).then(
  (status) => process.exit(status),
  (error: unknown) => {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    process.exit(1)
  },
)

/** `netq watch lab` on 20 Docker containers with containerlab's labels. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { LabNetwork } from '../lab/cluster/netns.ts'
import { readMemory } from '../lab/cluster/process-usage.ts'
import { ContainerEngine, findEngineBlocker } from '../lab/containers/engine.ts'
import { deployLeafSpine, importNodeImage, LabeledLab } from '../lab/containers/labeled-lab.ts'
import { runCleanups } from '../lab/util/cleanup.ts'
import { until } from '../lab/util/until.ts'
import { attempt } from '../src/base/attempt.ts'
import type { Bench, BenchReport } from './report.ts'

const NETQ = resolve(import.meta.dirname, '../bin/netq')
const HOST_ADDRESS = '10.0.0.5'
const COUNTS = { spines: 2, leaves: 9, hosts: 9 }
const HOST_PORT = `eth${COUNTS.spines + 1}`
const DEFAULT_TRIALS = 3
/** Long enough for each periodic poll of the agents to have run again. */
const SETTLE_MS = 30_000
const TARGETS = { firstAlertSeconds: 30, watcherMb: 400 }
const SERIES = {
  ready: 'start until ready',
  first: 'start until the alert of a link that breaks when ready',
  later: 'broken link until its alert, 30 s later',
  watcher: 'RSS of the watcher',
  server: 'PSS of the server',
}

export const watchLab: Bench = {
  usage:
    '  watch-lab [trials]   netq watch lab on 20 containers: time until ready and until an alert, and memory',
  async run({ trials = DEFAULT_TRIALS }, report) {
    const blocker = findEngineBlocker() ?? (existsSync('/usr/lib/frr') ? undefined : 'the nodes need FRR')
    if (blocker !== undefined) throw new Error(blocker)
    const directory = mkdtempSync(join(tmpdir(), 'w-'))
    const network = new LabNetwork(`nqb-${process.pid}-w`, [{ name: 'host', address: HOST_ADDRESS }])
    const engine = new ContainerEngine(join(directory, 'engine'), network.namespacePath(HOST_ADDRESS))
    const lab = new LabeledLab(engine, 'clos', directory)
    try {
      network.create()
      await engine.start()
      await importNodeImage(engine, join(directory, 'image'))
      await deployLeafSpine(lab, COUNTS)
      for (let trial = 0; trial < trials; trial++) {
        await waitForConvergence(lab)
        await measureRun(engine, lab, join(directory, 'l'), report)
      }
    } finally {
      await runCleanups(
        () => engine.remove(),
        () => network.remove(),
        () => rmSync(directory, { recursive: true, force: true }),
      )
    }
    report.target(SERIES.first, report.quantile(SERIES.first, 1), TARGETS.firstAlertSeconds, 's')
    report.target(SERIES.watcher, report.quantile(SERIES.watcher, 1), TARGETS.watcherMb, 'MB')
  },
}

async function waitForConvergence(lab: LabeledLab): Promise<void> {
  for (let leaf = 1; leaf <= COUNTS.leaves; leaf++)
    await until(`leaf${leaf} has the routes of all hosts`, async () => {
      const routes = await lab.configure(`leaf${leaf}`, 'ip -oneline route show root 172.16.0.0/16')
      return routes.trim().split('\n').length === COUNTS.hosts
    })
}

async function measureRun(engine: ContainerEngine, lab: LabeledLab, directory: string, report: BenchReport) {
  const [command, ...args] = [...engine.hostPrefix, NETQ, 'watch', 'lab']
  const startedAt = performance.now()
  const child = spawn(command!, args, {
    env: { ...engine.environment, NETQ_LAB_DIR: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text
  })
  const measureUntil = async (pattern: RegExp, since: number) => {
    await until(`it prints ${pattern}`, () => pattern.test(output))
    return (performance.now() - since) / 1000
  }
  const breakLink = async (leaf: string, since: number) => {
    await lab.configure(leaf, `ip link set ${HOST_PORT} down`)
    const seconds = await measureUntil(new RegExp(`CRITICAL ALERT \\d+: ${leaf} ${HOST_PORT} `), since)
    await lab.configure(leaf, `ip link set ${HOST_PORT} up`)
    return seconds
  }
  report.add(SERIES.ready, 's', await measureUntil(/^Watching\./m, startedAt))
  report.add(SERIES.first, 's', await breakLink('leaf1', startedAt))
  await delay(SETTLE_MS)
  report.add(SERIES.later, 's', await breakLink('leaf2', performance.now()))
  // The child is nsenter.
  const [watcher] = listChildren(child.pid!)
  reportMemory(watcher!, report)
  if (output.match(/CRITICAL ALERT/g)?.length !== 2) report.fail(`expected two pages:\n${output}`)
  process.kill(watcher!, 'SIGINT')
  await once(child, 'close')
}

function reportMemory(watcher: number, report: BenchReport): void {
  // The programs of a poll end at any moment.
  const isServer = (pid: number) =>
    attempt(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('netq-lab-server'), false)
  const sumMb = (pids: number[], field: 'residentBytes' | 'proportionalBytes') =>
    pids.reduce((sum, pid) => sum + attempt(() => readMemory(pid)[field] / 1e6 || 0, 0), 0)
  const { server = [], own = [] } = Object.groupBy(listChildren(watcher), (pid) =>
    isServer(pid) ? 'server' : 'own',
  )
  report.add(SERIES.watcher, 'MB', sumMb([watcher, ...own.flatMap(listTree)], 'residentBytes'))
  report.add(SERIES.server, 'MB', sumMb(server.flatMap(listTree), 'proportionalBytes'))
}

const listTree = (pid: number): number[] => [pid, ...attempt(() => listChildren(pid), []).flatMap(listTree)]

const listChildren = (pid: number): number[] =>
  readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    (readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? []).map(Number),
  )

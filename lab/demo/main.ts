import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename, join, relative } from 'node:path'
import { CONSOLE_PORT } from '../../src/model/protocol/console.ts'
import type { ServiceName } from '../../src/platform/daemon/supervisor.ts'
import { readFileIfExists } from '../../src/platform/files.ts'
import {
  BUNDLE_DIR,
  findDemoDirectory,
  findNetqCommand,
  formatDemoCommand,
  INSTALLATION_KIND,
  PACKAGE_ROOT,
  quoteForShell,
} from '../../src/platform/installation.ts'
import { errorMessage } from '../../src/platform/log.ts'
import { INFLUX_BACKUP_PORT, INFLUX_HTTP_PORT, INFLUX_PROXY_PORT } from '../../src/stats/influx/constants.ts'
import { LabCluster } from '../cluster/cluster.ts'
import { expectSuccess, formCluster } from '../cluster/form.ts'
import { findPortsInUse } from '../cluster/preflight.ts'
import { FabricDemo } from '../fabric/demo.ts'
import { findFabricBlocker } from '../fabric/network.ts'
import { runCleanups } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { chooseCheckDirectory, createPrivateDirectory } from './directory.ts'
import { Progress } from './progress.ts'
import { runSmokeTest } from './smoke-test.ts'

const ADDRESSES = ['127.0.0.5', '127.0.0.6', '127.0.0.7']
const folder = findDemoDirectory(process.env)
const program = join(BUNDLE_DIR, 'netq.cjs')
const pidFile = join(folder, 'demo.pid')

const inCheckout = INSTALLATION_KIND === 'checkout'
/** The commands that the hints name. */
const netq = findNetqCommand(process.env)
const demoCommand = (options?: string) => formatDemoCommand(process.env, options)

const usage = `Usage: ${demoCommand()} [${inCheckout ? '-- ' : ''}--check | --fabric | --fresh | --start <server>]
  (nothing)  three telemetry servers and an agent on this machine, until Ctrl-C
  --fabric   the same with a leaf-spine network of eleven nodes instead of this host (root)
  --fresh    the same, without what an earlier demo left
  --check    form, load, kill the master, back up, restore, and count what was lost; ends by itself
  --start    starts a server of the running demo again that was killed, e.g. --start ts01
`

async function main(words: readonly string[]): Promise<number> {
  if (words[0] === '--start') return restartServer(words.slice(1))
  const unknown = words.find((word) => !['--check', '--fabric', '--fresh', '--help', '-h'].includes(word))
  if (unknown !== undefined || words.includes('--help') || words.includes('-h')) {
    process.stdout.write(unknown === undefined ? usage : `demo: ${unknown} is not an option.\n${usage}`)
    return unknown === undefined ? 0 : 2
  }
  if (!inCheckout) createPrivateDirectory(folder)
  const other = findRunningDemo()
  if (other !== undefined) {
    process.stderr.write(
      `demo: a demo runs already (pid ${other}). Stop it with Ctrl-C there; nothing was changed here.\n`,
    )
    return 1
  }
  const checking = words.includes('--check')
  const onFabric = words.includes('--fabric') && !checking
  const blocker = onFabric ? findFabricBlocker() : undefined
  if (blocker !== undefined) {
    process.stderr.write(`demo: ${blocker}. Nothing was started.\n`)
    return 1
  }
  const fabric = onFabric ? new FabricDemo(folder, PACKAGE_ROOT, process.pid) : undefined
  const clusterFolder = checking ? chooseCheckDirectory(folder) : folder
  if (!clusterFolder.startsWith(folder)) createPrivateDirectory(clusterFolder)
  const cluster = fabric?.cluster ?? new LabCluster(clusterFolder, ADDRESSES, program)
  const progress = new Progress(process.stdout)
  // An earlier demo that was killed leaves its processes; they are known by their files, and only these are
  // ended.
  await cluster.stop()
  // The servers of a fabric have addresses of their own.
  const shared = fabric ? [] : ADDRESSES
  const reasons = await findPortsInUse(shared)
  if (reasons.length > 0) {
    process.stderr.write(
      `demo: it needs ports that are taken; nothing was started.\n${reasons.map((r) => `  ${r}\n`).join('')}`,
    )
    process.stderr.write(
      'End what uses them, e.g. Debian\'s own Redis with: systemctl stop redis-server redis-sentinel\n(or let it listen on 127.0.0.1 only: "bind 127.0.0.1" in /etc/redis/redis.conf), and start the demo again.\n',
    )
    return 1
  }
  if (checking || words.includes('--fresh')) removeState(cluster)
  mkdirSync(folder, { recursive: true })
  writeFileSync(pidFile, String(process.pid))
  if (!checking) {
    const statistics = await chooseStatsServices(shared)
    for (const server of cluster.servers)
      server.extras = ['netq-notifier', 'netq-history', ...statistics, 'netq-gui']
  }
  const interrupted = waitForStopSignal()
  try {
    fabric?.create()
    const run = checking
      ? runSmokeTest(cluster, progress)
      : runInteractive(cluster, progress, interrupted, fabric)
    return await Promise.race([run, interrupted.then(() => 130)])
  } catch (error) {
    process.stderr.write(
      `demo: ${errorMessage(error)}\nWhat happened is in the logs below ${cluster.folder}/*/var/log\n`,
    )
    return 1
  } finally {
    await runCleanups(
      () => cluster.stop(),
      () => fabric?.remove(),
    )
    rmSync(cluster.targetsFile, { force: true })
    rmSync(pidFile, { force: true })
  }
}

/** The main job, for a person. */
async function runInteractive(
  cluster: LabCluster,
  progress: Progress,
  interrupted: Promise<void>,
  fabric: FabricDemo | undefined,
): Promise<number> {
  await progress.step(`three telemetry servers start on ${cluster.addresses.join(', ')}`, () =>
    cluster.start(),
  )
  await formCluster(cluster, progress)
  const hints = fabric ? await fabric.start(progress) : await startOnHost(cluster, progress)
  for (const words of [
    ['config', 'ts', 'show', 'server'],
    ['show', 'agents'],
  ]) {
    process.stdout.write(`\nts01$ netq ${words.join(' ')}\n${(await cluster.netq('ts01', ...words)).out}`)
  }
  const master = (await cluster.findMaster()) ?? cluster.servers[0]!
  process.stdout.write(`
It runs. From a second terminal${inCheckout ? ', in this folder' : ''}:
  ${netq} show interfaces                     what the agents see
  ${netq} show ip routes
  ${netq} show interface-stats                what the interfaces count, from InfluxDB (a sample every 15 s)
  ${netq} show notifications                  what the notifier told, and ${netq} config ts show notifier
  ${netq} --on ts02 config ts show server     as if typed on ts02
  ${netq} help                                everything else

To see another take over, watch it in a third terminal and kill the master's server (${master.name}):
  ${netq} --on ${cluster.servers.find((one) => one !== master)!.name} config ts show server --watch 1
  kill -9 $(cut -d' ' -f1 ${formatPath(master.paths.pids)}/*)
  ${demoCommand(`--start ${master.name}`).padEnd(netq.length + 36)} starts it again
${hints}
Ctrl-C stops everything; what it collected stays in ${formatPath(folder)} (${demoCommand('--fresh')} starts over).
`)
  await interrupted
  process.stdout.write('\nStopping.\n')
  return 0
}

/** The agent of this host. @returns what else to tell a person */
async function startOnHost(cluster: LabCluster, progress: Progress): Promise<string> {
  await progress.step('an agent collects the state of this host', async () => {
    await cluster.nodeServices.start('netqd')
    await expectSuccess(cluster.netq(undefined, 'config', 'add', 'server', ...ADDRESSES))
    await expectSuccess(cluster.netq(undefined, 'config', 'add', 'stats'))
    await expectSuccess(cluster.netq(undefined, 'config', 'restart', 'agent'))
    await until('the agent is fresh', async () => {
      const { out } = await cluster.netq('ts01', hostname(), 'show', 'agents')
      return (
        /Fresh/.test(out) &&
        /Count of matching link records: [1-9]/.test(
          (await cluster.netq('ts01', 'show', 'interfaces', 'count')).out,
        )
      )
    })
  })
  const accounts = process.getuid?.() === 0 ? 'the accounts of this machine' : 'your account on this machine'
  return `
  ${netq} --on node show agents               as if typed on the node, whose netqd asks the servers over HTTPS

In a browser, with ${accounts}:
${ADDRESSES.map((address) => `  https://${address}:${CONSOLE_PORT}\n`).join('')}`
}

/** Starts a server of the demo that runs, if it was killed. */
async function restartServer(words: readonly string[]): Promise<number> {
  if (!inCheckout) createPrivateDirectory(folder)
  const cluster = findRunningCluster()
  const server = words.length === 1 ? cluster.servers.find(({ name }) => name === words[0]) : undefined
  if (!server) {
    const names = cluster.servers.map(({ name }) => name).join(', ')
    process.stderr.write(`demo: --start takes the name of one server: ${names}. Nothing was started.\n`)
    return 2
  }
  if (findRunningDemo() === undefined || !existsSync(cluster.targetsFile)) {
    process.stderr.write(
      `demo: no demo runs in ${inCheckout ? 'this checkout' : folder}. Nothing was started. To start one: ${demoCommand()}\n`,
    )
    return 1
  }
  if (await server.services.running('cts-auth')) {
    process.stdout.write(`${server.name} runs already.\n`)
    return 0
  }
  await server.restart()
  await cluster.waitUntilResponsive(server.name)
  process.stdout.write(
    `${server.name} is started. To see it: ${netq} --on ${server.name} config ts show server\n`,
  )
  return 0
}

/** That of the demo that runs, if one does: it may be on a network of its own. */
function findRunningCluster(): LabCluster {
  const pid = findRunningDemo()
  const fabric = pid === undefined ? undefined : new FabricDemo(folder, PACKAGE_ROOT, pid).cluster
  const isFabric = fabric && readFileIfExists(fabric.targetsFile)?.includes(fabric.addresses[0]!)
  return isFabric ? fabric : new LabCluster(folder, ADDRESSES, program)
}

/**
 * Those of the interface statistics, where there is an InfluxDB to run and its ports are free; else says why
 * not.
 */
async function chooseStatsServices(addresses: readonly string[]): Promise<ServiceName[]> {
  const missing = spawnSync('influxd', ['version'], { stdio: 'ignore' }).error !== undefined
  const [busyPort] = missing
    ? []
    : await findPortsInUse(addresses, [INFLUX_PROXY_PORT, INFLUX_HTTP_PORT, INFLUX_BACKUP_PORT])
  if (!missing && busyPort === undefined) return ['netq-influxdb', 'netq-stats-pushd']
  const blocker = busyPort ?? 'there is no influxd (Debian: apt-get install influxdb)'
  process.stdout.write(`  Without interface statistics: ${blocker}.\n`)
  return []
}

function removeState(cluster: LabCluster): void {
  for (const { paths } of cluster.servers) rmSync(paths.root, { recursive: true, force: true })
  rmSync(cluster.node.root, { recursive: true, force: true })
  for (const name of ['agents', 'nodes']) rmSync(join(cluster.folder, name), { recursive: true, force: true })
}

/** The pid of a running demo that uses the same directory. */
function findRunningDemo(): number | undefined {
  if (!existsSync(pidFile)) return undefined
  const pid = Number(readFileSync(pidFile, 'utf8'))
  try {
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8')
    return command.includes(basename(process.argv[1] ?? 'demo')) && pid !== process.pid ? pid : undefined
  } catch {
    return undefined
  }
}

/** A path as the user types it in the second terminal. */
function formatPath(path: string): string {
  return quoteForShell(inCheckout ? relative(PACKAGE_ROOT, path) : path)
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`demo: ${errorMessage(error)}\n`)
  return 1
})
process.exit()

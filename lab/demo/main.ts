import { spawnSync } from 'node:child_process'
import { existsSync, rmSync, symlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import { join, relative } from 'node:path'
import type { ServiceName } from '../../src/base/platform/daemon/supervisor.ts'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import {
  BUNDLE_DIR,
  belongsToAnotherUser,
  findDemoDirectory,
  findNetqCommand,
  formatDemoCommand,
  INSTALLATION_KIND,
  PACKAGE_ROOT,
  quoteForShell,
} from '../../src/base/platform/install-location.ts'
import { errorMessage } from '../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import {
  INFLUX_BACKUP_PORT,
  INFLUX_HTTP_PORT,
  INFLUX_PROXY_PORT,
} from '../../src/stats/influx/names-and-ports.ts'
import { LabCluster } from '../cluster/cluster.ts'
import { expectSuccess, formCluster } from '../cluster/form.ts'
import { findPortsInUse } from '../cluster/preflight.ts'
import type { LabServer } from '../cluster/server.ts'
import { issueToken } from '../cluster/tokens.ts'
import { FabricDemo } from '../fabric/demo.ts'
import { findFabricBlocker } from '../fabric/network.ts'
import { runCleanups } from '../util/cleanup.ts'
import { pollPatiently, until } from '../util/until.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { createFirstBackups, startBackupTimer } from './backups.ts'
import { createConsoleLogin } from './console.ts'
import { chooseScratchDirectory, createPrivateDirectory } from './directory.ts'
import { formatHints, type Hint } from './hints.ts'
import { claimPidFile, findRunningDemo } from './pid-file.ts'
import { Progress } from './progress.ts'
import { formatRecordedHints, RecordedDemo } from './recorded/demo.ts'
import { checkRecordedDemo } from './recorded/self-test.ts'
import { runSmokeTest } from './smoke-test.ts'

const ADDRESSES = ['127.0.0.5', '127.0.0.6', '127.0.0.7']
const folder = findDemoDirectory(process.env)
const program = join(BUNDLE_DIR, 'netq.cjs')
const pidFile = join(folder, 'demo.pid')
const targetsFile = join(folder, 'places.json')
const checkFolder = chooseScratchDirectory(folder, 'check')
const recordedFolder = chooseScratchDirectory(folder, 'rec')
const haFolder = chooseScratchDirectory(folder, 'ha')
/** The path in the README. It is a symlink if `haFolder` had to be elsewhere. */
const haLink = join(folder, 'ha')
const REPLAY_MODES = ['--ha', '--recorded']
const MODES = [...REPLAY_MODES, '--fabric']
/** How long `--start` waits for a server of `--ha` to catch up. It cannot while the other two are down. */
const REJOIN_TIMEOUT_MS = 30_000

const inCheckout = INSTALLATION_KIND === 'checkout'
/** The commands shown in hints. */
const netq = findNetqCommand(process.env)
const demoCommand = (options?: string) => formatDemoCommand(process.env, options)

const usage = `Usage: ${demoCommand()} [${inCheckout ? '-- ' : ''}--ha | --recorded | --check | --fabric | --fresh | --start <server>]
  (default)   run three telemetry servers and an agent on this machine until Ctrl-C
  --ha        run three servers, an agent and the recorded network, and show how to kill the master
  --recorded  replay a recording of a leaf-spine network, with an outage, into one server
  --fabric    monitor a 13-node leaf-spine network instead of this host (needs root)
  --fresh     delete the data of an earlier demo first
  --check     self-test: form a cluster, kill the master under load, back up, restore, count lost writes;
              with --ha or --recorded: run that demo, check its answers, and exit
  --start     restart a killed server of the running demo, for example: --start ts01
`

async function main(words: readonly string[]): Promise<number> {
  if (words[0] === '--start') return restartServer(words.slice(1))
  const unknown = words.find((word) => ![...MODES, '--check', '--fresh', '--help', '-h'].includes(word))
  if (unknown !== undefined || words.includes('--help') || words.includes('-h')) {
    process.stdout.write(unknown === undefined ? usage : `demo: ${unknown} is not an option.\n${usage}`)
    return unknown === undefined ? 0 : 2
  }
  const replayMode = words.find((word) => REPLAY_MODES.includes(word))
  const otherMode = words.find((word) => MODES.includes(word) && word !== replayMode)
  if (replayMode !== undefined && otherMode !== undefined) {
    process.stderr.write(`demo: ${replayMode} cannot be combined with ${otherMode}. Nothing was started.\n`)
    return 2
  }
  if (!inCheckout) createPrivateDirectory(folder)
  // Before anything is awaited, or two demos that start together would stop each other's servers.
  const other = claimPidFile(pidFile)
  if (other !== undefined) {
    process.stderr.write(
      `demo: a demo is already running (pid ${other}). Stop it with Ctrl-C in its terminal. Nothing was changed.\n`,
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
  const recorded = replayMode === undefined ? undefined : createRecordedDemo(replayMode === '--ha')
  const clusterFolder = recorded?.cluster.folder ?? (checking ? checkFolder : folder)
  if (!clusterFolder.startsWith(folder)) createPrivateDirectory(clusterFolder)
  const cluster = (fabric ?? recorded)?.cluster ?? new LabCluster(clusterFolder, ADDRESSES, program)
  const progress = new Progress(process.stdout)
  // A killed demo leaves its servers running.
  await fabric?.cluster.stop()
  // The other modes use the same addresses.
  for (const earlier of [folder, checkFolder, recordedFolder, haFolder])
    if (earlier === clusterFolder || (existsSync(earlier) && !belongsToAnotherUser(earlier)))
      await new LabCluster(earlier, ADDRESSES, program).stop()
  // A fabric's servers run in their own namespaces.
  const shared = fabric ? [] : cluster.addresses
  const reasons = await findPortsInUse(shared)
  if (reasons.length > 0) {
    process.stderr.write(
      `demo: required ports are in use. Nothing was started.\n${reasons.map((r) => `  ${r}\n`).join('')}`,
    )
    process.stderr.write(
      'Free the ports and start the demo again. For Debian\'s Redis, run: systemctl stop redis-server redis-sentinel\n(or set "bind 127.0.0.1" in /etc/redis/redis.conf).\n',
    )
    return 1
  }
  if (checking || recorded || words.includes('--fresh')) removeState(cluster)
  if (clusterFolder === haFolder && haFolder !== haLink) {
    rmSync(haLink, { recursive: true, force: true })
    symlinkSync(haFolder, haLink)
  }
  // Frequent polls would take the CPU from the services that they wait for.
  pollPatiently()
  const interrupted = waitForStopSignal()
  try {
    fabric?.create()
    const run = recorded
      ? checking
        ? checkRecorded(recorded, progress)
        : runRecorded(recorded, progress, interrupted)
      : checking
        ? runSmokeTest(cluster, progress)
        : runInteractive(cluster, progress, interrupted, fabric)
    return await Promise.race([run, interrupted.then(() => 130)])
  } catch (error) {
    process.stderr.write(`demo: ${errorMessage(error)}\nSee the logs in ${cluster.folder}/*/var/log\n`)
    return 1
  } finally {
    await runCleanups(
      () => recorded?.stop(),
      () => cluster.stop(),
      () => fabric?.remove(),
    )
    rmSync(cluster.targetsFile, { force: true })
  }
}

async function runInteractive(
  cluster: LabCluster,
  progress: Progress,
  interrupted: Promise<void>,
  fabric: FabricDemo | undefined,
): Promise<number> {
  const statistics = await chooseStatsServices(fabric ? [] : ADDRESSES)
  const { hasConsole, consoleHints } = await prepareConsole(cluster, ADDRESSES)
  const extras: ServiceName[] = ['netq-history', 'netq-poller', ...statistics]
  // A network that is still starting has real faults, such as OSPF without a neighbor.
  if (!fabric) extras.push('netq-notifier')
  for (const server of cluster.servers) server.extras = hasConsole ? [...extras, 'netq-gui'] : extras
  await progress.step(`three telemetry servers start on ${cluster.addresses.join(', ')}`, async () => {
    await cluster.start()
    if (hasConsole) await fabric?.publishConsoles(ADDRESSES)
  })
  await formCluster(cluster, progress)
  const hints = fabric
    ? formatFabricHints(await fabric.start(progress))
    : await startOnHost(cluster, progress)
  if (fabric) await Promise.all(cluster.servers.map(({ services }) => services.start('netq-notifier')))
  // The demo is usable even if these steps fail, for example on a nearly full disk.
  const warn = (error: unknown) => process.stdout.write(`${errorMessage(error)}\n`)
  await progress.step('netq config ts backup, on each server', () => createFirstBackups(cluster)).catch(warn)
  await fabric?.waitForChecks(progress).catch(warn)
  for (const command of ['config ts show server', 'show agents']) await printCommand(cluster, command)
  const { master, replica } = await findRoles(cluster)
  const failoverHints = formatHints(`Kill the master (${master.name}) and watch the failover:`, [
    [`${netq} --on ${replica.name} config ts show server --watch 1`, 'in a third terminal'],
    buildKillHint(master.name, master.paths),
    [demoCommand(`--start ${master.name}`), 'restart it'],
  ])
  process.stdout.write(`
The demo is running. Use a second terminal${inCheckout ? ', in this directory' : ''}${fabric ? ', as root' : ''}.

${hints}
${failoverHints}
${consoleHints}
Ctrl-C stops everything; the data stays in ${formatPath(folder)} (${demoCommand('--fresh')} starts over).
`)
  return runUntilInterrupted(cluster, interrupted)
}

async function printCommand(cluster: LabCluster, command: string): Promise<void> {
  const { out } = await cluster.netq('ts01', ...command.split(' '))
  process.stdout.write(`\nts01$ netq ${command}\n${out}`)
}

async function findRoles(cluster: LabCluster): Promise<{ master: LabServer; replica: LabServer }> {
  const master = (await cluster.findMaster()) ?? cluster.servers[0]!
  return { master, replica: cluster.servers.find((server) => server !== master)! }
}

function buildKillHint(name: string, paths: InstallPaths): Hint {
  return [`kill -9 $(cut -d' ' -f1 ${formatPath(paths.pids)}/*)`, `kill every process of ${name}`]
}

function createRecordedDemo(isHa: boolean): RecordedDemo {
  const demo = isHa
    ? new RecordedDemo(haFolder, ADDRESSES, program, hostname())
    : new RecordedDemo(recordedFolder, ADDRESSES.slice(0, 1), program)
  // bin/netq reads the targets from this path.
  demo.cluster.targetsFile = targetsFile
  return demo
}

/** Replays the recording. @returns the hints for the console */
async function startRecorded(demo: RecordedDemo, progress: Progress): Promise<string> {
  const { cluster } = demo
  const { hasConsole, consoleHints } = await prepareConsole(cluster, cluster.addresses)
  await demo.start(progress, hasConsole)
  // After the replay, because this host's own alerts would be mistaken for those of the recording.
  if (cluster.folder === haFolder) await startHostAgent(cluster, progress)
  return consoleHints
}

async function checkRecorded(demo: RecordedDemo, progress: Progress): Promise<number> {
  await startRecorded(demo, progress)
  await checkRecordedDemo(demo.cluster, progress)
  return 0
}

async function runRecorded(
  demo: RecordedDemo,
  progress: Progress,
  interrupted: Promise<void>,
): Promise<number> {
  const { cluster } = demo
  const consoleHints = await startRecorded(demo, progress)
  const hints = [formatRecordedHints(netq)]
  if (cluster.folder === haFolder) {
    await printCommand(cluster, 'config ts show server')
    if (process.getuid?.() !== 0)
      hints.unshift(
        "Without root, the agent cannot read this machine's firewall, and reports it as UNREADABLE.\n",
      )
    hints.push(formatNoLossHints(await findRoles(cluster)))
  }
  process.stdout.write(`
The demo is running. Use a second terminal${inCheckout ? ', in this directory' : ''}.
${demo.notice}

${hints.join('\n')}
${consoleHints}
Ctrl-C stops everything; the next start replays the recording again.
`)
  return runUntilInterrupted(cluster, interrupted)
}

function formatNoLossHints({ master, replica }: { master: LabServer; replica: LabServer }): string {
  const onMaster = `${netq} --on ${master.name}`
  const onReplica = `${netq} --on ${replica.name}`
  return formatHints(`Kill the master (${master.name}), and see that nothing is lost:`, [
    [`${onMaster} add snapshot before`, 'a last write to this master'],
    buildKillHint(master.name, resolvePaths(join(haLink, master.name))),
    [`${onReplica} config ts show server`, 'another server is the master'],
    [`${onReplica} show agents`, 'the agents report to it'],
    [`${onReplica} show alerts`, 'the MTU alert is still open'],
    [`${onReplica} add snapshot after`, `a write that ${master.name} misses`],
    [demoCommand(`--start ${master.name}`), 'bring it back, as a replica'],
    [`${onMaster} show snapshot`, 'it has both writes'],
    [`${onMaster} 'leaf*' diff before`, 'and every row of the leaves'],
    [`${onMaster} config ts show history`, 'how long writes stopped'],
  ])
}

async function prepareConsole(
  cluster: LabCluster,
  addresses: readonly string[],
): Promise<{ hasConsole: boolean; consoleHints: string }> {
  const [blocker] = await findPortsInUse(addresses, [CONSOLE_PORT])
  return blocker === undefined
    ? { hasConsole: true, consoleHints: createConsoleLogin(cluster, addresses) }
    : { hasConsole: false, consoleHints: `The web console is disabled: ${blocker}.\n` }
}

async function runUntilInterrupted(cluster: LabCluster, interrupted: Promise<void>): Promise<number> {
  const stopBackups = startBackupTimer(cluster.servers)
  await interrupted
  stopBackups()
  process.stdout.write('\nStopping.\n')
  return 0
}

function formatFabricHints(commands: { on: string; fault: string }): string {
  const on = formatPath(commands.on)
  const fault = formatPath(commands.fault)
  return [
    formatHints('Look around:', [
      [`${netq} check all`, 'validate the network and the servers'],
      [`${netq} show bgp`, 'state collected by the agents'],
      [`${netq} show devices`, 'the switch that has no agent'],
      [`${on} leaf01 netq show lldp`, 'run a command on a switch; without one, open a shell'],
      [`${netq} help`, 'all commands'],
    ]),
    formatHints('Break something and find it:', [
      [`${fault} begin mtu leaf01 swp51`, 'lower the MTU on one end of a link'],
      [`${netq} check all`, 'what fails'],
      [`${netq} check mtu explain`, 'where, since when, and what changed'],
      [`${netq} trace 10.0.0.5 from leaf01`, 'which paths are affected'],
      [`${fault} heal mtu leaf01 swp51`, 'undo it; without arguments, list all faults'],
    ]),
  ].join('\n')
}

function startHostAgent(cluster: LabCluster, progress: Progress, { hasStats = false } = {}): Promise<void> {
  return progress.step('an agent collects the state of this host', async () => {
    await cluster.nodeServices.start('netqd')
    const token = await issueToken(cluster.servers[0]!)
    await expectSuccess(
      cluster.netq(undefined, 'config', 'add', 'server', ...ADDRESSES, 'token', token, 'yes'),
    )
    if (hasStats) await expectSuccess(cluster.netq(undefined, 'config', 'add', 'stats'))
    await expectSuccess(cluster.netq(undefined, 'config', 'restart', 'agent'))
    await until('the agent is fresh', async () => {
      const { out } = await cluster.netq('ts01', hostname(), 'show', 'agents')
      return (
        /Fresh/.test(out) &&
        /Count of matching link records: [1-9]/.test(
          (await cluster.netq('ts01', hostname(), 'show', 'interfaces', 'count')).out,
        )
      )
    })
  })
}

/** Starts an agent for this host. @returns further hints for the user */
async function startOnHost(cluster: LabCluster, progress: Progress): Promise<string> {
  await startHostAgent(cluster, progress, { hasStats: true })
  const hints = formatHints('Look around:', [
    [`${netq} show interfaces`, 'state collected by the agent'],
    [`${netq} show interface-stats`, 'interface counters, sampled every 15 s'],
    [`${netq} check cluster`, 'validate the servers'],
    [`${netq} check all`, 'validate this host too; it needs NTP and LLDP neighbors to pass'],
    [`${netq} --on node show agents`, 'run a command on the node, or on ts01, ts02 or ts03'],
    [`${netq} help`, 'all commands'],
  ])
  return `${hints}\nFor a recorded network with an outage, run: ${demoCommand('--recorded')}\nFor a network that you can break and troubleshoot, run as root: ${demoCommand('--fabric')}\n`
}

/** Restarts a killed server of the running demo. */
async function restartServer(words: readonly string[]): Promise<number> {
  if (!inCheckout) createPrivateDirectory(folder)
  const cluster = findRunningCluster()
  const server = words.length === 1 ? cluster.servers.find(({ name }) => name === words[0]) : undefined
  if (!server) {
    const names = cluster.servers.map(({ name }) => name).join(', ')
    process.stderr.write(`demo: --start takes the name of one server: ${names}. Nothing was started.\n`)
    return 2
  }
  if (findRunningDemo(pidFile) === undefined || !existsSync(cluster.targetsFile)) {
    process.stderr.write(
      `demo: no demo is running in ${inCheckout ? 'this checkout' : folder}. Nothing was started. To start one: ${demoCommand()}\n`,
    )
    return 1
  }
  if (await server.services.running('cts-auth')) {
    process.stdout.write(`${server.name} is already running.\n`)
    return 0
  }
  await server.restart()
  await cluster.waitUntilResponsive(server.name)
  // The next printed step reads from this server. The suggested check reports one that has not caught up.
  if (cluster.folder === haFolder) await waitUntilRejoined(cluster, server).catch(() => {})
  process.stdout.write(
    `${server.name} started. Check it with: ${netq} --on ${server.name} config ts show server\n`,
  )
  return 0
}

function waitUntilRejoined(cluster: LabCluster, server: LabServer): Promise<void> {
  const hasRejoined = async () =>
    (await cluster.allOk(server)) && (await cluster.netq(server.name, 'show', 'agents')).status === 0
  return until(`${server.name} has caught up`, hasRejoined, REJOIN_TIMEOUT_MS)
}

/** Returns the running demo's cluster, which may be on a fabric network or hold the recording. */
function findRunningCluster(): LabCluster {
  const replayFolder = [haFolder, recordedFolder].find((one) =>
    readFileIfExists(targetsFile)?.includes(`${one}/`),
  )
  if (replayFolder !== undefined) return createRecordedDemo(replayFolder === haFolder).cluster
  const pid = findRunningDemo(pidFile)
  const fabric = pid === undefined ? undefined : new FabricDemo(folder, PACKAGE_ROOT, pid).cluster
  const isFabric = fabric && readFileIfExists(fabric.targetsFile)?.includes(fabric.addresses[0]!)
  return isFabric ? fabric : new LabCluster(folder, ADDRESSES, program)
}

/**
 * Returns the statistics services if InfluxDB is installed and its ports are free; otherwise prints why not.
 */
async function chooseStatsServices(addresses: readonly string[]): Promise<ServiceName[]> {
  const missing = spawnSync('influxd', ['version'], { stdio: 'ignore' }).error !== undefined
  const [busyPort] = missing
    ? []
    : await findPortsInUse(addresses, [INFLUX_PROXY_PORT, INFLUX_HTTP_PORT, INFLUX_BACKUP_PORT])
  if (!missing && busyPort === undefined) return ['netq-influxdb', 'netq-stats-pushd']
  const blocker = busyPort ?? 'influxd is not installed (Debian: apt-get install influxdb)'
  process.stdout.write(`  Interface statistics are disabled: ${blocker}.\n`)
  return []
}

function removeState(cluster: LabCluster): void {
  for (const { paths } of cluster.servers) rmSync(paths.root, { recursive: true, force: true })
  rmSync(cluster.node.root, { recursive: true, force: true })
  for (const name of ['agents', 'nodes']) rmSync(join(cluster.folder, name), { recursive: true, force: true })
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

/** `npm run lab -- record-demo`: records the fabric for `demo --recorded`. Needs root. */
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { PACKAGE_ROOT } from '../../../src/base/platform/install-location.ts'
import { errorMessage } from '../../../src/base/platform/log.ts'
import {
  type ChangeLogEntry,
  isRowChange,
  parseBatchPayload,
  parseLogEntry,
} from '../../../src/protocol/core/batch.ts'
import { parseEntryTime } from '../../../src/protocol/core/entry-id.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { openAdminConnection } from '../../cluster/admin-connection.ts'
import type { LabCluster } from '../../cluster/cluster.ts'
import { createNamespacedCluster } from '../../cluster/netns.ts'
import { expectMatchingState } from '../../fabric/compare.ts'
import { FabricNetwork, findFabricBlocker } from '../../fabric/network.ts'
import { OTHER_SUBNET, OUTAGE_SOURCE, runVtysh, SAME_SUBNET } from '../../fabric/outages.ts'
import { withoutKernelNexthops } from '../../fabric/random-faults.ts'
import { repairRouterMacs } from '../../fabric/router-mac-repair.ts'
import { scenarios } from '../../fabric/scenarios.ts'
import { DEFAULT_SIZES } from '../../fabric/topology.ts'
import { removeFolder, runCleanups } from '../../util/cleanup.ts'
import { until } from '../../util/until.ts'
import { waitForStopSignal } from '../../util/wait-signal.ts'
import { createFirstBackups } from '../backups.ts'
import { Progress } from '../progress.ts'
import { formatRecording, RECORDING_FILE, type RecordedChange, type Recording } from './recording.ts'
import { scrubRecording } from './scrub.ts'

interface Action {
  readonly title: string
  readonly node: string
  readonly script: string
  /** Whether server01 reaches server03 afterward, which a real ping confirms. */
  readonly isReachable: boolean
  /** The table in which the agent reports the action. */
  readonly table: string
}

const ACTIONS: readonly Action[] = [
  {
    title: 'leaf02: the configuration of a BGP neighbor changes',
    node: 'leaf02',
    script: runVtysh(['router bgp', 'neighbor swp51 description uplink to spine01']),
    isReachable: true,
    table: 'config',
  },
  {
    title: 'leaf03: vni10 goes down, and server01 loses server03',
    node: 'leaf03',
    script: 'ip link set vni10 down',
    isReachable: false,
    table: 'link',
  },
  {
    title: 'leaf03: vni10 comes back',
    node: 'leaf03',
    script: 'ip link set vni10 up',
    isReachable: true,
    table: 'link',
  },
  {
    title: 'leaf01: the MTU of swp51 is lowered, and stays so',
    node: 'leaf01',
    script: 'ip link set swp51 mtu 1400',
    isReachable: true,
    table: 'link',
  },
]

/** Longer than the slowest poll of a table that these actions change. */
const SETTLE_MS = 17_000
const START_TIMEOUT_MS = 120_000

async function record(cluster: LabCluster, fabric: FabricNetwork): Promise<Recording> {
  const progress = new Progress(process.stdout)
  const netq = (...words: string[]) => cluster.netq('ts01', ...words)
  const ping = async (from: string, to: string) =>
    (await fabric.getNode(from).run('ping', '-c1', '-W1', to)).status === 0
  await progress.step('a telemetry server starts', async () => {
    // `check all` passes only with a history, a notifier and a backup.
    cluster.servers[0]!.extras = ['netq-history', 'netq-notifier']
    await cluster.start()
    await until('the server answers', async () => (await netq('show', 'agents')).status === 0)
    await createFirstBackups(cluster)
  })
  await progress.step('the fabric starts and converges', async () => {
    await fabric.create()
    await fabric.waitForConvergence()
    await repairRouterMacs(fabric)
    for (const { name } of fabric.topology.nodes.filter(({ role }) => role === 'server'))
      for (const target of [SAME_SUBNET, OTHER_SUBNET])
        await until(`${name} reaches ${target}`, () => ping(name, target))
    await expectMatchingState(fabric, netq)
    await sleep(SETTLE_MS)
    const passes = async () => {
      const { out, status } = await netq('check', 'all')
      if (status !== 0) throw new Error(`\n${out}`)
      return true
    }
    await until('all checks pass', passes, START_TIMEOUT_MS)
  })
  const starts: number[] = []
  for (const { title, node, script, isReachable, table } of ACTIONS) {
    await progress.step(title, async () => {
      const start = Date.now()
      starts.push(start)
      await fabric.getNode(node).script(script)
      await until(
        `the ping ${isReachable ? 'works' : 'fails'}`,
        async () => (await ping(OUTAGE_SOURCE, SAME_SUBNET)) === isReachable,
      )
      await until(`${node} reports its ${table} table`, async () =>
        listChanges(await readLog(cluster), start).some(
          (change) => change.afterMs >= 0 && change.host === node && change.table === table,
        ),
      )
      if (table !== 'config') await sleep(SETTLE_MS)
    })
  }
  return splitIntoSteps(await readLog(cluster), starts)
}

async function readLog(cluster: LabCluster): Promise<ChangeLogEntry[]> {
  const server = cluster.servers[0]!
  const { log } = buildStoreKeys(readSecrets(server.paths)!.prefix)
  const redis = await openAdminConnection(server)
  try {
    // Entries without a sequence number are the server's own conclusions, which the replay must reach itself.
    return (await redis.xrange(log, '-', '+')).map(parseLogEntry).filter(({ seq }) => seq > 0)
  } finally {
    redis.disconnect()
  }
}

function listChanges(entries: readonly ChangeLogEntry[], start: number): RecordedChange[] {
  return entries.flatMap(({ id, host, text }) =>
    parseBatchPayload(text)
      .filter(isRowChange)
      .map((line) => ({
        afterMs: parseEntryTime(id) - start,
        host,
        table: line.table,
        key: line.key,
        row: line.op === 'D' ? null : (JSON.parse(line.row) as Row),
      })),
  )
}

function splitIntoSteps(entries: readonly ChangeLogEntry[], starts: readonly number[]): Recording {
  const initial = new Map<string, RecordedChange>()
  for (const change of listChanges(entries, starts[0]!).filter(({ afterMs }) => afterMs < 0))
    initial.set(`${change.host}\t${change.table}\t${change.key}`, { ...change, afterMs: 0 })
  return [
    {
      title: 'the network is healthy',
      startedAt: starts[0]!,
      changes: [...initial.values()].filter(({ row }) => row !== null),
    },
    ...starts.map((startedAt, i) => ({
      title: ACTIONS[i]!.title,
      startedAt,
      changes: listChanges(entries, startedAt).filter(
        ({ afterMs }) => afterMs >= 0 && startedAt + afterMs < (starts[i + 1] ?? Infinity),
      ),
    })),
  ]
}

async function main(words: readonly string[]): Promise<number> {
  const blocker = words.length > 0 ? 'record-demo takes no arguments' : findFabricBlocker()
  if (blocker !== undefined) {
    process.stderr.write(`lab: ${blocker}. Nothing was started.\n`)
    return words.length > 0 ? 2 : 1
  }
  const interrupted = waitForStopSignal()
  const folder = mkdtempSync(join(tmpdir(), 'netq-record-'))
  const program = join(PACKAGE_ROOT, 'dist/netq.cjs')
  const { cluster, network } = createNamespacedCluster(`nqr${process.pid}-`, folder, program)
  // One standalone server is enough.
  cluster.servers.length = 1
  const fabric = new FabricNetwork(
    withoutKernelNexthops(scenarios[0]),
    DEFAULT_SIZES,
    join(folder, 'nodes'),
    {
      network,
      servers: cluster.addresses,
      firstServer: cluster.servers[0]!,
      checkout: PACKAGE_ROOT,
    },
  )
  try {
    network.create()
    const recording = await Promise.race([record(cluster, fabric), interrupted])
    if (!recording) return 130
    const text = formatRecording(scrubRecording(recording))
    writeFileSync(RECORDING_FILE, text)
    process.stdout.write(`Wrote ${Buffer.byteLength(text)} bytes to ${RECORDING_FILE}\n`)
    return 0
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\nThe recording was not changed.\n`)
    return 1
  } finally {
    await runCleanups(
      () => fabric.remove(),
      () => cluster.stop(),
      () => network.remove(),
      () => removeFolder(folder),
    )
  }
}

process.exitCode = await main(process.argv.slice(2))
process.exit()

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { openAdminConnection } from '../lab/cluster/admin-connection.ts'
import { LabCluster } from '../lab/cluster/cluster.ts'
import { enterNetworkNamespace } from '../lab/cluster/enter-namespace.ts'
import {
  AGENTS_ADDRESS,
  createNamespacedCluster,
  findNetworkBlocker,
  type LabNetwork,
} from '../lab/cluster/netns.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { readSecrets } from '../src/base/config/secrets.ts'
import { buildStoreKeys } from '../src/store/client/keys.ts'
import type { BenchReport } from './report.ts'

export const ADDRESSES = ['127.0.44.5', '127.0.44.6', '127.0.44.7']
/** The servers of a second cluster, on loopback and in the lab network. */
const OTHER_ADDRESSES = ['127.0.44.15', '127.0.44.16', '127.0.44.17']
const OTHER_HOSTS = [15, 16, 17].map((last) => ({ name: `ts${last}`, address: `10.99.1.${last}` }))
/** The CLI bundle, next to this one. */
export const PROGRAM = join(import.meta.dirname, 'netq.cjs')

/** Provides three servers that are not yet started, and stops them afterward. */
export async function withCluster(
  run: (cluster: LabCluster) => Promise<void>,
  program = PROGRAM,
): Promise<void> {
  await withTempDirectory((folder) => runAndStop(new LabCluster(folder, ADDRESSES, program), run))
}

/** Provides a healthy cluster of three servers. */
export async function withFormedCluster(
  run: (cluster: LabCluster) => Promise<void>,
  program = PROGRAM,
): Promise<void> {
  await withCluster(async (cluster) => {
    await form(cluster)
    await raiseQuotas(cluster)
    await run(cluster)
  }, program)
}

/** Raises the quotas, to measure throughput with quota accounting on but never limiting. */
async function raiseQuotas(cluster: LabCluster): Promise<void> {
  for (const name of ['changes', 'new-hosts', 'hosts', 'rows'])
    await cluster.netq('ts01', 'set', 'limit', name, '1000000000')
}

/**
 * Provides a cluster in network namespaces and the command prefix that enters the agents' host. Throws if
 * namespaces are unavailable.
 */
export async function withNamespacedCluster(
  run: (cluster: LabCluster, network: LabNetwork, inside: string[]) => Promise<void>,
  moreHosts: typeof OTHER_HOSTS = [],
): Promise<void> {
  const blocker = findNetworkBlocker()
  if (blocker) throw new Error(`${blocker}; nothing was measured`)
  await withTempDirectory(async (folder) => {
    const { cluster, network } = createNamespacedCluster(`nqb-${process.pid}-`, folder, PROGRAM, undefined, {
      moreHosts,
    })
    network.create()
    try {
      await runAndStop(cluster, async () => {
        await form(cluster)
        await raiseQuotas(cluster)
        await run(cluster, network, network.inside(AGENTS_ADDRESS))
      })
    } finally {
      network.remove()
    }
  })
}

/** Like withNamespacedCluster, and this process is on the agents' host meanwhile. */
export function withClusterFromAgentHost(
  run: (cluster: LabCluster, network: LabNetwork) => Promise<void>,
  { hasOtherCluster = false } = {},
): Promise<void> {
  return withNamespacedCluster(
    async (cluster, network) => {
      const leave = await enterNetworkNamespace(network.namespacePath(AGENTS_ADDRESS))
      await run(cluster, network).finally(leave)
    },
    hasOtherCluster ? OTHER_HOSTS : [],
  )
}

/**
 * Provides a second healthy cluster, which runs another build.
 * @param network the first cluster's, unless that is on loopback
 */
export function withOtherCluster(
  program: string,
  network: LabNetwork | undefined,
  run: (cluster: LabCluster) => Promise<void>,
): Promise<void> {
  const addresses = network ? OTHER_HOSTS.map(({ address }) => address) : OTHER_ADDRESSES
  return withTempDirectory((folder) =>
    runAndStop(
      new LabCluster(folder, addresses, program, (address) => network?.inside(address) ?? []),
      async (cluster) => {
        await form(cluster)
        await raiseQuotas(cluster)
        await run(cluster)
      },
    ),
  )
}

/** Waits until all servers show all servers as ok. */
export function waitUntilHealthy(cluster: LabCluster, ms = 60_000): Promise<void> {
  return until(
    'the servers converge',
    async () => (await Promise.all(cluster.servers.map((server) => cluster.allOk(server)))).every(Boolean),
    ms,
  )
}

/**
 * Starts netq-history on each server with a tenth of Redis's CPU weight, as in their units. Reports it if the
 * kernel rejects the weight.
 */
export async function startHistory(cluster: LabCluster, report: BenchReport): Promise<void> {
  for (const server of cluster.servers) {
    server.extras = ['netq-history']
    await server.services.start('netq-history')
    if (!(await server.setCpuWeight('netq-history', 10)))
      report.note(`netq-history on ${server.name} has the same CPU weight as Redis`)
  }
}

/** Returns an admin connection and the store's key names. The caller must disconnect. */
export async function connectToStore(
  server: LabServer,
): Promise<{ redis: Redis; keys: ReturnType<typeof buildStoreKeys> }> {
  const redis = await openAdminConnection(server)
  return { redis, keys: buildStoreKeys(readSecrets(server.paths)!.prefix) }
}

export async function countFailovers(server: LabServer): Promise<number> {
  const { redis, keys } = await connectToStore(server)
  try {
    return await redis.xlen(keys.events)
  } finally {
    redis.disconnect()
  }
}

export async function withTempDirectory(
  run: (folder: string) => Promise<void>,
  parent = tmpdir(),
): Promise<void> {
  const folder = mkdtempSync(join(parent, 'bench-'))
  const remove = () => rmSync(folder, { recursive: true, force: true })
  process.once('exit', remove)
  try {
    await run(folder)
  } finally {
    process.removeListener('exit', remove)
    remove()
  }
}

async function form(cluster: LabCluster): Promise<void> {
  await cluster.start()
  await cluster.enableHa()
  await waitUntilHealthy(cluster)
}

/** A signal ends the process only when all of these have stopped. */
const runningClusters = new Set<LabCluster>()

async function runAndStop(cluster: LabCluster, run: (cluster: LabCluster) => Promise<void>): Promise<void> {
  const stop = () => Promise.all([...runningClusters].map((one) => one.stop())).then(() => process.exit(130))
  runningClusters.add(cluster)
  process.once('SIGINT', stop)
  process.once('SIGTERM', stop)
  try {
    await run(cluster)
  } finally {
    process.removeListener('SIGINT', stop)
    process.removeListener('SIGTERM', stop)
    await cluster.stop()
    runningClusters.delete(cluster)
  }
}

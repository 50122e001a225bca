import { readIfRegularFile } from '../../../src/base/platform/files.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import type { LabServer } from '../../cluster/server.ts'

/** Time allowed for the servers to converge after the last fault is healed. */
export const CONVERGENCE_TIMEOUT_MS = 30_000
/** A paused daemon never responds. */
const REQUEST_TIMEOUT_MS = 2000

/** One row of `netq config ts show server json`. */
interface ServerRow {
  readonly server: string
  readonly role: string
  readonly master: string
  readonly status: string
}

async function fetchServerRows({ paths }: LabServer): Promise<ServerRow[]> {
  const { servers } = await callDaemon<{ servers: ServerRow[] }>(
    paths.ctsAuthSocket,
    '/v1/servers/show',
    { json: true },
    REQUEST_TIMEOUT_MS,
  )
  return servers
}

/** Returns a server's configured server list. */
async function fetchServerList({ paths, address }: LabServer): Promise<string[]> {
  const { servers } = await callDaemon<{ servers: { server: string; configured: string[] }[] }>(
    paths.ctsAuthSocket,
    '/v1/servers/config',
    { json: true },
    REQUEST_TIMEOUT_MS,
  )
  return servers.find(({ server }) => server === address)?.configured ?? []
}

/** The cluster state that all three servers agree on. */
export interface ConvergedState {
  /** In configured order. */
  readonly members: readonly string[]
  readonly master: string
  /** A server with a pending operator request. */
  readonly waiting?: string
}

/**
 * A Sentinel enters TILT mode for 30 s after a clock jump. That must be shown, but the servers still agree.
 */
const HEALTHY_STATUSES = ['ok', 'tilt']

/**
 * Requires the same server list on all three members, and one master that all show as healthy. Throws a
 * description of the disagreement otherwise.
 */
export async function checkConvergence(servers: readonly LabServer[]): Promise<ConvergedState> {
  // Read proposals before the lists, or a change that completes in between would appear in neither.
  const proposers = servers.filter(({ paths }) =>
    /"proposal"/.test(readIfRegularFile(paths.clusterState) ?? ''),
  )
  const lists = await Promise.all(servers.map((server) => fetchServerList(server).catch(() => [])))
  const members = lists.find(
    (list) =>
      list.length === 3 && list.every((ip) => lists[findServerIndex(servers, ip)]?.join() === list.join()),
  )
  if (!members)
    throw new Error(`no three servers have the same list: ${lists.map((list) => list.join(' ')).join(' | ')}`)
  const memberServers = members.map((ip) => servers[findServerIndex(servers, ip)]!)
  const views = await Promise.all(memberServers.map(fetchServerRows))
  const summaries = views.map((lines) =>
    lines.map(({ server, role, master, status }) => `${server} ${role} ${master} ${status}`).join('; '),
  )
  const masters = views[0]!.filter(({ role }) => role === 'master')
  const [one] = masters
  const isHealthy =
    masters.length === 1 &&
    views[0]!.length === 3 &&
    views[0]!.every(({ status, master }) => HEALTHY_STATUSES.includes(status) && master === one!.server)
  if (!isHealthy || summaries.some((text) => text !== summaries[0])) throw new Error(summaries.join(' | '))
  const waiting = memberServers.find((server) => proposers.includes(server))
  return { members, master: one!.server, ...(waiting ? { waiting: waiting.name } : {}) }
}

/** Returns the master address that most servers report. */
export async function findMajorityMaster(servers: readonly LabServer[]): Promise<string | undefined> {
  const views = await Promise.all(servers.map((server) => fetchServerRows(server).catch(() => [])))
  const votes = new Map<string, number>()
  for (const lines of views) {
    const masters = lines.filter(({ role, status }) => role === 'master' && status === 'ok')
    if (lines.length !== 3 || masters.length !== 1) continue
    const { server } = masters[0]!
    votes.set(server, (votes.get(server) ?? 0) + 1)
  }
  return [...votes].sort(([, a], [, b]) => b - a)[0]?.[0]
}

function findServerIndex(servers: readonly LabServer[], ip: string): number {
  return servers.findIndex(({ address }) => address === ip)
}

import { readIfRegularFile } from '../../../src/platform/files.ts'
import { callDaemon } from '../../../src/platform/net/rpc-client.ts'
import type { LabServer } from '../../cluster/server.ts'

/** How long a daemon may take to answer, in milliseconds; a frozen one does not answer at all. */
const REQUEST_TIMEOUT_MS = 2000

/** One line of `netq config ts show server json`. */
interface ServerRow {
  readonly server: string
  readonly role: string
  readonly master: string
  readonly status: string
}

/** What `netq config ts show server json` says on a server. Rejects with a sentence if it says nothing. */
async function fetchServerRows({ paths }: LabServer): Promise<ServerRow[]> {
  const { servers } = await callDaemon<{ servers: ServerRow[] }>(
    paths.ctsAuthSocket,
    '/v1/servers/show',
    { json: true },
    REQUEST_TIMEOUT_MS,
  )
  return servers
}

/** The servers in order that a server has, as `netq config ts show server config json` says. */
async function fetchServerList({ paths, address }: LabServer): Promise<string[]> {
  const { servers } = await callDaemon<{ servers: { server: string; configured: string[] }[] }>(
    paths.ctsAuthSocket,
    '/v1/servers/config',
    { json: true },
    REQUEST_TIMEOUT_MS,
  )
  return servers.find(({ server }) => server === address)?.configured ?? []
}

/** The cluster as all three of its servers see it. */
export interface ConvergedState {
  /** In the operator's order. */
  readonly members: readonly string[]
  readonly master: string
  /** The name of a server on which an operator asked for something that is still to be done. */
  readonly waiting?: string
}

/**
 * What a server may say of itself while the servers agree. A Sentinel that saw its clock jump keeps out of
 * every decision for the next 30 s (Redis calls that tilt), which the screen has to show, and which is no
 * disagreement.
 */
const HEALTHY_STATUSES = ['ok', 'tilt']

/**
 * What the servers agree on: the same list on the three that are in it, and one master that all of them show
 * as that, with nothing wrong on any. Throws a sentence that says what is missing.
 */
export async function checkConvergence(servers: readonly LabServer[]): Promise<ConvergedState> {
  // Before the lists: a change that is made between the two looks would be neither in these nor asked for.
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

/** The address of the master that most servers show, or undefined. */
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

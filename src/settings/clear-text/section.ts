import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { pollCluster } from '../../cluster/api/core/cluster-poll.ts'
import type { MasterForwardDeps, SettingView } from '../../cluster/api/core/forward-to-master.ts'
import type { ServerReport } from '../../cluster/definitions/server-report.ts'
import { isAnonymousOrAgent, listClients } from '../../store/client/client-list.ts'
import { REDIS_PORT } from '../../store/client/constants.ts'
import type { ScalarSettingHooks } from '../framework/server/section.ts'

const MAX_LISTED_CLIENTS = 10

export const clearTextHooks: ScalarSettingHooks = {
  name: 'clear-text',
  requireReady: async (deps, value) => value === 'refused' && requireTlsReady(deps),
  fetchView: fetchClearTextView,
}

/** Builds the output of `netq show clear-text`. */
async function fetchClearTextView(deps: MasterForwardDeps): Promise<SettingView> {
  const status = await fetchClearTextStatus(deps)
  return { json: () => status, text: () => formatClearTextStatus(status) }
}

/** Throws ApiError if any server is unhealthy or lacks TLS support, because it would be locked out. */
export async function requireTlsReady(deps: MasterForwardDeps): Promise<void> {
  const { servers } = await deps.view()
  const { reports } = await pollCluster(deps)
  const supportsTls = (server: string) =>
    reports.some(
      ({ ip, redis, certificate, outdated }) =>
        ip === server && redis?.tls === true && certificate !== undefined && !outdated?.length,
    )
  const notReady = servers
    .filter(({ server, status }) => status.code !== 'ok' || !supportsTls(server))
    .map(({ server }) => server)
  if (notReady.length > 0) throw new ApiError(apiErrors.create('clear-text-needs', { servers: notReady }))
}

interface ClearTextStatus {
  /** The configured mode, according to the local replica. */
  readonly clearText: 'allowed' | 'refused'
  /** The mode in effect on each server; null if unknown. */
  readonly servers: readonly { readonly server: string; readonly clearText: string | null }[]
  /** Addresses of the clients, other than servers, connected to the local Redis in clear text. */
  readonly speakers: readonly string[]
}

/** Lists the addresses of the clients, other than servers, that use the local Redis in clear text. */
export async function listClearTextClients(
  deps: Pick<MasterForwardDeps, 'self' | 'local'>,
  localReport: ServerReport,
): Promise<string[]> {
  const order = localReport.desired?.order ?? []
  const clients = await listClients(await deps.local.redis())
  const addresses = localReport.redis?.onlyTls
    ? []
    : clients
        .filter((client) => client.localPort === REDIS_PORT && isAnonymousOrAgent(client))
        .map(({ ip }) => ip)
        .filter((ip) => ip !== deps.self && !order.includes(ip))
  return [...new Set(addresses)].sort()
}

/** Returns the mode in effect on a server, or null if its Redis is down. */
export function getClearTextMode({ redis, sentinel }: ServerReport): 'allowed' | 'refused' | null {
  if (!redis) return null
  const refuses = redis.onlyTls === true && (!sentinel || sentinel.onlyTls === true)
  return refuses ? 'refused' : 'allowed'
}

async function fetchClearTextStatus(deps: MasterForwardDeps): Promise<ClearTextStatus> {
  const { mine: localReport, reports } = await pollCluster(deps)
  const order = localReport.desired?.order ?? [deps.self]
  return {
    clearText: localReport.redis?.clearText ?? 'allowed',
    servers: order.map((server) => {
      const report = reports.find(({ ip }) => ip === server)
      return { server, clearText: report ? getClearTextMode(report) : null }
    }),
    speakers: await listClearTextClients(deps, localReport),
  }
}

function formatClearTextStatus({ clearText, servers, speakers: addresses }: ClearTextStatus): string {
  const rows = servers.map((item) => [item.server, item.clearText ?? 'unknown'])
  const table = `Clear text is ${clearText}.\n\n${formatTable(['Server', 'Clear Text'], rows)}`
  if (clearText === 'refused') return table
  if (addresses.length === 0)
    return `${table}No clients are connected to this server in clear text (excluding other servers).\n`
  const { length } = addresses
  const more = length > MAX_LISTED_CLIENTS ? ` and ${length - MAX_LISTED_CLIENTS} more` : ''
  return `${table}Clients connected to this server in clear text: ${addresses.slice(0, MAX_LISTED_CLIENTS).join(', ')}${more}\n`
}

import { existsSync } from 'node:fs'
import { findServerListProblem } from '../../base/config/server-list-validation.ts'
import { filterServices, type ServiceName } from '../../base/platform/service-catalog.ts'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'

export type ContainerRole = 'server' | 'agent'

/** The container's configuration, from its environment. */
export interface ContainerSettings {
  readonly role: ContainerRole
  /** Empty if the operator configures the servers with commands. */
  readonly servers: readonly string[]
  /** Further arguments of `netq config add server`. */
  readonly agentOptions: readonly string[]
  /** The certificates to pin before an agent first connects, in the order of `servers`. */
  readonly fingerprints?: readonly string[]
  /** The API token for the queries of an agent container. */
  readonly apiToken?: string
  /** The console account to create, with a one-time password. */
  readonly adminUser: string | undefined
  /** How often backups and log rotation are considered. */
  readonly timerMs: number
}

/** The period of cts-backup.timer. */
const DEFAULT_TIMER_SECONDS = '300'

const splitList = (text = ''): string[] => text.split(/[\s,]+/).filter(Boolean)

/** Throws if a variable is invalid. An empty variable counts as unset, because Compose passes those on. */
export function parseContainerSettings(role: ContainerRole, env: NodeJS.ProcessEnv): ContainerSettings {
  const reject = (name: string, problem: string) =>
    new Error(`${name}: ${problem}. Nothing was changed. Correct the variable and recreate the container`)
  const servers = splitList(env.NETQ_SERVERS)
  const problem = servers.length > 0 && findServerListProblem(servers, role === 'server' ? 'ts' : 'agent')
  if (problem) throw reject('NETQ_SERVERS', problem)
  const fingerprints = splitList(env.NETQ_FINGERPRINTS?.toUpperCase())
  const isPinned = fingerprints.length > 0
  if (isPinned && fingerprints.length !== servers.length)
    throw reject('NETQ_FINGERPRINTS', 'expected one for each address in NETQ_SERVERS')
  if (!fingerprints.every((fingerprint) => FINGERPRINT_PATTERN.test(fingerprint)))
    throw reject('NETQ_FINGERPRINTS', 'expected SHA-256 fingerprints from `netq config ts show server <ip>`')
  const seconds = env.NETQ_TIMER_SECONDS || DEFAULT_TIMER_SECONDS
  if (!/^[1-9]\d{0,3}$/.test(seconds)) throw reject('NETQ_TIMER_SECONDS', 'expected a number from 1 to 9999')
  const agentOptions = Object.entries({
    vrf: env.NETQ_VRF,
    token: env.NETQ_ENROLLMENT_TOKEN?.trim(),
  }).flatMap(([word, value]) => (value ? [word, value] : []))
  const apiToken = env.NETQ_API_TOKEN
  if (apiToken && !API_TOKEN_PATTERN.test(apiToken))
    throw reject('NETQ_API_TOKEN', 'expected a token from `netq add api-token`')
  const adminUser = env.NETQ_ADMIN_USER || undefined
  if (adminUser && !/^[a-z][a-z0-9_-]{0,31}$/.test(adminUser))
    throw reject('NETQ_ADMIN_USER', 'expected a lowercase user name')
  return {
    role,
    adminUser,
    servers,
    agentOptions,
    ...(isPinned ? { fingerprints } : {}),
    ...(apiToken ? { apiToken } : {}),
    timerMs: 1000 * Number(seconds),
  }
}

/**
 * Lists the services that the entry point starts, in start order. A server runs no agent, which would report
 * the container's private network as if it were a node.
 */
export function listContainerServices(role: ContainerRole, isInstalled = existsSync): ServiceName[] {
  const names = filterServices(
    (declared) =>
      !declared.supervisedByCtsAuth &&
      (role === 'server' || declared.package === 'netq-agent') &&
      (declared.requires === undefined || isInstalled(declared.requires)),
  )
  return role === 'server' ? names.filter((name) => name !== 'netq-agent') : names
}

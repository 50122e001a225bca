import { existsSync } from 'node:fs'
import { findServerListProblem } from '../../base/config/server-list-validation.ts'
import { filterServices, type ServiceName } from '../../base/platform/service-catalog.ts'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'

export type ContainerRole = 'server' | 'agent'

/** The container's configuration, from its environment. */
export interface ContainerSettings {
  readonly role: ContainerRole
  /** Empty if the operator configures the servers with commands. */
  readonly servers: readonly string[]
  /** Further arguments of `netq config add server`. */
  readonly agentOptions: readonly string[]
  /** The API token for the queries of an agent container. */
  readonly apiToken?: string
  /** The console account to create, with a one-time password. */
  readonly adminUser: string | undefined
  /** How often backups and log rotation are considered. */
  readonly timerMs: number
}

/** The period of cts-backup.timer. */
const DEFAULT_TIMER_SECONDS = '300'

/** Throws if a variable is invalid. An empty variable counts as unset, because Compose passes those on. */
export function parseContainerSettings(role: ContainerRole, env: NodeJS.ProcessEnv): ContainerSettings {
  const reject = (name: string, problem: string) =>
    new Error(`${name}: ${problem}. Nothing was changed. Correct the variable and recreate the container`)
  const servers = (env.NETQ_SERVERS ?? '').split(/[\s,]+/).filter(Boolean)
  const problem = servers.length > 0 && findServerListProblem(servers, role === 'server' ? 'ts' : 'agent')
  if (problem) throw reject('NETQ_SERVERS', problem)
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

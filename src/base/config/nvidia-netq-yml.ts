import type { z } from 'zod'
import { normalizeServerAddress } from '../text/net/ip.ts'
import type { ConfigIssue } from './config-error.ts'
import {
  createConfigIssue,
  type ParsedYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from './yaml-validation.ts'

/** The keys in which NetQ named the servers. `netq config add|del server` replaces them. */
export const NVIDIA_SERVER_KEYS = [['backend'], ['netq-agent', 'server']] as const

interface ServerKeys {
  servers?: string[] | undefined
  port?: number | undefined
  vrf?: string | undefined
}

/** The schemas of the `netq-agent` keys that NetQ's keys stand for. */
type ServerSchemas = { readonly [Key in keyof ServerKeys]-?: z.ZodType<NonNullable<ServerKeys[Key]>> }

const SENTINEL_PORT = 26379
const NETQ_2_AGENT_PORT = 31980
const SET_SERVERS = 'run: netq config add server <ip> [<ip> <ip>] [vrf <name>]'
const UNSUPPORTED_SECTIONS = {
  'netq-cli': 'remove it. The CLI uses the servers of `netq-agent`',
  'netq-commands': 'remove it. The agent has its own collectors; put your commands in `user-commands`',
}

/** Reads `backend` of NetQ 1.x and `netq-agent.server` of later releases as keys of `netq-agent`. */
export function readNvidiaServers(
  file: ParsedYamlFile,
  zod: typeof z,
  { servers, port, vrf }: ServerSchemas,
): { keys: ServerKeys; issues: ConfigIssue[] } {
  const issues = Object.entries(UNSUPPORTED_SECTIONS)
    .filter(([name]) => name in file.value)
    .map(([name, fix]) => createConfigIssue(file, [name], `\`${name}\` is a section of NVIDIA NetQ: ${fix}`))
  const agent = Object(file.value['netq-agent'])
  if (!file.value.backend && !('server' in agent)) return { keys: {}, issues }
  // `role` is ignored, because Sentinel elects the master.
  const backendKeys = { server: servers.nullish(), servers: servers.nullish(), port: port.nullish() }
  const backendSchema = strictMappingSchema(
    zod,
    {
      ...backendKeys,
      vrf: zod.union([zod.literal(''), vrf], '`vrf` must be the name of a VRF').nullish(),
      role: zod.unknown().optional(),
    },
    '`backend` must be a mapping with the keys server, port and vrf',
  )
  const schema = zod.object({
    backend: backendSchema.nullish(),
    'netq-agent': zod.object({ server: servers.optional() }).nullish(),
  })
  const result = schema.safeParse(file.readAs(schema))
  if (!result.success)
    return {
      keys: {},
      issues: [...issues, ...result.error.issues.flatMap((item) => toConfigIssues(item, file))],
    }
  const { backend } = result.data
  const server = result.data['netq-agent']?.server
  const lists = [backend?.server, backend?.servers, server, agent.servers].filter(Array.isArray)
  if (new Set(lists.map((list) => list.map(String).map(normalizeServerAddress).sort().join())).size > 1) {
    const path = backend ? ['backend'] : ['netq-agent', 'server']
    const name = backend ? 'backend' : 'server'
    const message = `\`${name}\` and \`netq-agent\` name different servers: keep one list, or ${SET_SERVERS}`
    issues.push(createConfigIssue(file, path, message))
  }
  if (server && agent.port === NETQ_2_AGENT_PORT) {
    const message = `port ${NETQ_2_AGENT_PORT} is that of an NVIDIA NetQ server, to which this agent cannot report. To set its servers, ${SET_SERVERS}`
    issues.push(createConfigIssue(file, ['netq-agent', 'port'], message))
  }
  const keys: ServerKeys = {}
  if (lists[0]) keys.servers = lists[0]
  // The agent finds Sentinel by itself.
  if (backend?.port && backend.port !== SENTINEL_PORT) keys.port = backend.port
  // Python templates write an unset value as None.
  if (backend?.vrf && backend.vrf !== 'None') keys.vrf = backend.vrf
  return { keys, issues }
}

/** Returns the file's values without `netq-agent.server`, which the current schema does not know. */
export function omitNvidiaServer({ value }: ParsedYamlFile): Record<string, unknown> {
  const { server, ...agent } = Object(value['netq-agent'])
  return server === undefined ? value : { ...value, 'netq-agent': agent }
}

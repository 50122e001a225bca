import type { Redis } from 'ioredis'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { computeHeartbeatTimeoutMs } from '../../../model/protocol/heartbeat.ts'
import { type DecommissionRequest, EXIT_NEEDS_CONFIRMATION } from '../../../model/protocol/local-api.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  MAX_HOSTS_PER_REQUEST,
} from '../../../model/protocol/peer.ts'
import type { AgentInfo, AgentRecord } from '../../../model/queries/store-reader.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import { LocalStoreReader } from '../../../store/read/reader.ts'
import { removeHosts } from '../../../store/settings/hosts.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isGlobPattern } from '../../../text/parse/glob.ts'
import type { CommandDeps } from '../core/deps.ts'
import { runOnServer } from '../core/master-forward.ts'
import { findWritableServer, pollCluster } from '../core/poll.ts'

/** So many are named of many. */
const NAMED = 20

type Known = Pick<AgentRecord, 'hostname' | 'seen'> & { readonly info: Pick<AgentInfo, 'heartbeatMs'> }

/**
 * `netq decommission`: hosts that are gone are so on every screen. Only those whose agents are silent: a host
 * that is heard would be back with its next batch. But who has filled the memory need not fall silent: one
 * host that is named in full goes then in any case, and has its share only when it is back.
 * @returns the exit status of the command
 */
export async function decommissionHosts(
  parts: CommandDeps,
  asked: DecommissionRequest,
  say: EmitProgress,
): Promise<number> {
  const { hostname, yes } = asked
  const { ip: master, redis } = findWritableServer(await pollCluster(parts)) ?? {}
  if (master === undefined) {
    say(progressSteps.create('none-to-remove-at'))
    return EXIT.indeterminate
  }
  const known = await knownHosts(parts, hostname)
  if (known.length === 0) {
    say(progressSteps.create('no-such-host', { hostname }))
    return EXIT.negative
  }
  const now = Date.now()
  const isHeard = ({ seen, info }: Known) => now - seen < computeHeartbeatTimeoutMs(info.heartbeatMs)
  const thoughHeard = redis?.memoryFull === true && !isGlobPattern(hostname) && known.some(isHeard)
  if (thoughHeard) say(progressSteps.create('heard-and-full', { hostname }))
  const silent = known.filter((one) => thoughHeard || !isHeard(one))
  const heard = known.filter((one) => !silent.includes(one)).map((one) => one.hostname)
  if (heard.length > 0) say(progressSteps.create('hosts-heard', truncateHostList(heard)))
  if (silent.length === 0) return EXIT.negative
  const hosts = silent.map((one) => one.hostname)
  if (!yes) {
    say(progressSteps.create('hosts-to-go', truncateHostList(hosts)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const gone: string[] = []
  const late: string[] = []
  for (let i = 0; i < hosts.length; i += MAX_HOSTS_PER_REQUEST) {
    const removed = await removeAt(parts, master, {
      hosts: hosts.slice(i, i + MAX_HOSTS_PER_REQUEST),
      ...(thoughHeard && { thoughHeard }),
    })
    gone.push(...removed.gone)
    late.push(...removed.heard)
  }
  if (late.length > 0) say(progressSteps.create('hosts-heard', truncateHostList(late)))
  if (gone.length > 0) say(progressSteps.create('hosts-gone', truncateHostList(gone)))
  return late.length > 0 || heard.length > 0 ? EXIT.negative : EXIT.success
}

/** On this server, the master: what its operator or another server's asks for. Rejects with a sentence. */
export async function removeHostsLocally(
  { local, controller }: Pick<CommandDeps, 'local' | 'controller'>,
  { hosts, thoughHeard = false }: DecommissionPeerRequest,
): Promise<DecommissionPeerResponse> {
  const { desired } = await controller.report()
  const servers = desired?.formed ? desired.order.length : 1
  return removeHosts(await local.redisWithLongTimeout(), controller.secrets.prefix, servers, hosts, {
    thoughHeard,
  })
}

function removeAt(
  parts: CommandDeps,
  master: string,
  removal: DecommissionPeerRequest,
): Promise<DecommissionPeerResponse> {
  return runOnServer(
    parts,
    master,
    () => removeHostsLocally(parts, removal),
    (peers) => peers.decommission(master, removal),
  )
}

/** What a copy of the store knows of the agents whose names fit. */
export function readAgentRecords(redis: Redis, prefix: string, fits?: (hostname: string) => boolean) {
  return new LocalStoreReader({ get: async () => ({ redis, keys: buildStoreKeys(prefix) }) }).agents(fits)
}

/** Those of this server's copy whose names fit; also who was accepted and never came. */
async function knownHosts({ local, controller }: CommandDeps, hostname: string): Promise<Known[]> {
  const keys = buildStoreKeys(controller.secrets.prefix)
  const redis = await local.redis()
  const fits = createHostMatcher(hostname)
  const agents = await readAgentRecords(redis, controller.secrets.prefix, fits)
  const there = new Set(agents.map((one) => one.hostname))
  const owners = await redis.hkeys(keys.owners)
  const expected = owners
    .filter((host) => fits(host) && !there.has(host))
    .map((host) => ({ hostname: host, seen: 0, info: { heartbeatMs: 0 } }))
  return [...agents, ...expected].sort((a, b) => naturalCompare(a.hostname, b.hostname))
}

/** The first of many, and how many more there are. */
export const truncateHostList = (hosts: readonly string[]) => ({
  hosts: hosts.slice(0, NAMED),
  more: Math.max(0, hosts.length - NAMED),
})

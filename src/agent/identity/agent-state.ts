import { z } from 'zod'
import { readFileIfExists, replaceFile } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { isDefaultHostname } from '../../base/text/net/hostname.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { PinnedServerCertificates } from '../../http/pinned-certificates.ts'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import type { DialedConnection } from '../../store/ingest/dial.ts'
import { type AgentCredentials, logIn } from '../../store/ingest/session.ts'
import { AgentSecret } from './agent-secret.ts'
import { readMemberState } from './local-membership.ts'
import { deriveAgentId, readInstanceId, readMachineId } from './machine-id.ts'
import { NodeIdentityPublisher } from './node-identity.ts'

/** The state file. Keys added by a later release are preserved. */
const stateSchema = z.looseObject({
  id: z.string(),
  /** The servers configured when this was saved. Changing them invalidates `learned` and `cluster`. */
  configured: z.array(z.string()),
  learned: z.array(z.string()),
  /** Cluster ID; '' while the agent reports to a standalone server. */
  cluster: z.string(),
  /** ID of the machine on which `id` was created; '' matches any machine. */
  machine: z.string().default(''),
  /** The hostname that the servers last accepted, those tried since, and whose names they are. */
  names: z.object({ of: z.string(), hosts: z.array(z.string()) }).optional(),
})

/** With the accepted name, this is as many as the store considers. */
const MAX_TRIED_NAMES = 3
/** A server enrolls its agent within this time of joining, unless it has much data to copy. */
const JOINING_MS = 60_000

interface AgentStateOptions {
  readonly paths: InstallPaths
  readonly host: string
  readonly servers: readonly string[]
  readonly machineId?: string
  readonly log: Logger
}

/** The agent's persistent identity and cluster membership: its ID, secret, servers and their certificates. */
export class PersistentAgentState {
  readonly configuredServers: readonly string[]
  readonly secret: AgentSecret
  readonly certificates: PinnedServerCertificates
  private readonly options: AgentStateOptions
  private readonly nodeIdentity: NodeIdentityPublisher
  private stored: z.infer<typeof stateSchema>
  private joinedAt = Number.NEGATIVE_INFINITY

  /** Loads the state file, or creates it. State that was cloned from another machine gets a new identity. */
  constructor(options: AgentStateOptions) {
    const { paths, servers, log } = options
    // A server's clone may have the same hardware IDs as its original, or none.
    const cloneId = readFileIfExists(paths.cloneId)?.trim() ?? ''
    const machineId = (options.machineId ?? readMachineId()) + cloneId
    this.options = options
    this.configuredServers = servers
    this.secret = new AgentSecret(paths, log)
    this.nodeIdentity = new NodeIdentityPublisher(options)
    this.certificates = new PinnedServerCertificates(paths.agentServers, log)
    const text = readFileIfExists(paths.agentState)
    const parsed = text === undefined ? undefined : stateSchema.safeParse(parseJsonObject(text))
    if (parsed?.success === false) log.warning(`${paths.agentState} is corrupt; recreating it`)
    const noCluster = { configured: [...servers], learned: [], cluster: '' }
    const previous = parsed?.data ?? { id: '', ...noCluster, machine: '' }
    const isComparable = previous.machine !== '' || (cloneId !== '' && previous.id !== '')
    const isClone = isComparable && machineId !== '' && previous.machine !== machineId
    if (isClone) {
      log.warning('the agent state was copied from another machine; generating a new identity')
      this.secret.discard()
    }
    const of = machineId || readInstanceId()
    const [accepted = options.host, ...tried] = parsed?.data?.names?.of === of ? parsed.data.names.hosts : []
    this.stored = {
      ...previous,
      names: { of, hosts: [...new Set([accepted, ...tried.slice(-MAX_TRIED_NAMES), options.host])] },
      ...(previous.configured.join() === servers.join() ? {} : noCluster),
      id: previous.id === '' || isClone ? deriveAgentId(paths.root, machineId) : previous.id,
      machine: machineId || previous.machine,
    }
    // A clone saves its state only after replacing the secret, or it would later use the original's secret.
    if (!isClone || this.secret.credentials() !== undefined) this.save()
  }

  get id(): string {
    return this.stored.id
  }

  /** The servers that the cluster last reported, or else the configured ones. */
  get servers(): readonly string[] {
    return this.stored.learned.length > 0 ? this.stored.learned : this.configuredServers
  }

  /**
   * The other hostnames under which the servers may know this node. A clone has none. A default hostname is a
   * stopover, which renames nothing.
   */
  get formerNames(): readonly string[] {
    const { host } = this.options
    return isDefaultHostname(host) ? [] : this.stored.names!.hosts.filter((name) => name !== host)
  }

  /** Called when the servers accept the hostname. */
  forgetFormerNames(): void {
    if (this.formerNames.length === 0) return
    this.stored = { ...this.stored, names: { ...this.stored.names!, hosts: [this.options.host] } }
    this.save()
  }

  get isInCluster(): boolean {
    return this.stored.cluster !== ''
  }

  /** The node's netqd gets the matching identity, so that both always present the same one. */
  credentials(): AgentCredentials | undefined {
    const credentials = this.secret.credentials()
    if (credentials) this.nodeIdentity.publish(credentials.secret)
    return credentials
  }

  logIn(connection: DialedConnection): void {
    const credentials = this.credentials()
    if (credentials) logIn(connection.redis, this.options.host, credentials)
  }

  /** Called when the servers accept a hello with these credentials, and so with their next secret. */
  completeRotation({ nextSecret }: AgentCredentials): void {
    if (nextSecret === undefined) return
    this.secret.replace(nextSecret)
    this.credentials()
  }

  /**
   * Adopts the cluster that the telemetry server on this machine has joined, if the agent reports to that
   * server or to another member. The local Redis is then a replica, which would not tell it the list.
   */
  followLocalServer(): void {
    const [configured = '', ...others] = this.configuredServers
    const member = others.length === 0 ? readMemberState(this.options.paths) : undefined
    if (!member?.desired.formed || member.desired.clusterId === this.stored.cluster) return
    const { order, clusterId } = member.desired
    if (!['127.0.0.1', '::1', ...order].includes(configured)) return
    const pins = Object.entries(member.pins).filter(([address]) => order.includes(address))
    this.certificates.applyClusterPins(new Map(pins))
    this.options.log.info(`this server has joined a cluster: ${order.join(' ')}`)
    this.stored = { ...this.stored, learned: order, cluster: clusterId }
    this.joinedAt = performance.now()
    this.save()
  }

  /** True while the local server is about to enroll this agent. */
  get isJoining(): boolean {
    return performance.now() - this.joinedAt < JOINING_MS
  }

  /** Adopts the server list and certificates that a store reports. Throws for a foreign cluster. */
  update(info: ClusterInfo): void {
    this.requireOwnCluster(info)
    const { servers, clusterId, certificates } = info
    if (certificates) this.certificates.applyClusterPins(certificates)
    const cluster = servers.length > 1 ? clusterId : ''
    const hasSameServers = servers.join() === this.stored.learned.join()
    if (servers.length === 0 || (hasSameServers && cluster === this.stored.cluster)) return
    if (!hasSameServers) this.options.log.info(`server list updated: ${servers.join(' ')}`)
    this.stored = { ...this.stored, learned: [...servers], cluster }
    this.save()
  }

  /**
   * Throws if a store does not belong to this agent's cluster. A server that was replaced or lost its disk
   * may briefly be named as the master, and any data sent to it would be lost.
   */
  requireOwnCluster({ servers, clusterId, previousClusterIds = [] }: ClusterInfo): void {
    const { cluster, learned } = this.stored
    const advice = 'to use it anyway, run: netq config add server'
    // The same servers may have turned HA off and on again while this agent was offline.
    if (cluster !== '' && clusterId !== cluster && !previousClusterIds.includes(cluster))
      throw new Error(`the server does not belong to this agent's cluster ${cluster}; ${advice}`)
    // The agent of a standalone server follows it into whichever cluster it joins.
    const isUnrelated = servers.length > 1 && !servers.some((server) => learned.includes(server))
    if (cluster === '' && learned.length > 0 && isUnrelated)
      throw new Error(`the server is not in the same cluster as ${learned.join(', ')}; ${advice}`)
  }

  private save(): void {
    try {
      replaceFile(this.options.paths.agentState, `${JSON.stringify(this.stored)}\n`)
    } catch (error) {
      // The in-memory state stays valid, so the agent keeps pushing even if the disk is full.
      this.options.log.debug(errorMessage(error))
    }
  }
}

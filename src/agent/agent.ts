import { z } from 'zod'
import { KnownServers } from '../http/known-servers.ts'
import { type Batch, PayloadBuilder } from '../model/protocol/batch.ts'
import type { AgentStatus } from '../model/protocol/local-api.ts'
import { PROTOCOL_VERSION } from '../model/protocol/version.ts'
import type { AgentInfo, CollectionFailure } from '../model/queries/store-reader.ts'
import { readFileIfExists, replaceFile } from '../platform/files.ts'
import { errorMessage, type Log } from '../platform/log.ts'
import type { Paths } from '../platform/paths.ts'
import { parseJsonObject } from '../platform/versioned-files.ts'
import type { ClusterInfo } from '../store/ingest/cluster-info.ts'
import type { Row, Table } from '../tables/core/table.ts'
import { getTableTitle } from '../tables/index.ts'
import { formatAge } from '../text/format/duration.ts'
import { VERSION } from '../version.ts'
import { Backlog } from './collect/backlog.ts'
import { truncateToFitHeartbeat } from './collect/collection-health.ts'
import { COUNTER_SAMPLE_INTERVAL_MS } from './collect/counters.ts'
import { RowDiffer } from './collect/differ.ts'
import type { RowSink } from './collect/incremental-table.ts'
import { ThrottledLog } from './collect/throttled-log.ts'
import { isDefaultHostname } from './hostname-watcher.ts'
import { BatchClock, NtpSyncState, readUptimeMs, StartTime } from './identity/clock.ts'
import { deriveAgentId, readMachineId } from './identity/machine-id.ts'
import { AgentSecret } from './identity/secret.ts'
import { Pusher } from './push/pusher.ts'
import type { PushStatus } from './push/status.ts'
import { Spool } from './spool/spool.ts'

/** What gives readings of tables: the collector on a node, or something made up in tests and benches. */
export interface RowSource {
  start(): void
  readAll(): void
  stop(): Promise<void>
  /** The tables that cannot be read, by name; absent: this does not say. */
  readonly unreadable?: Readonly<Record<string, CollectionFailure>>
  /** How many rows of each table it leaves out, by name. */
  readonly leftOut?: Readonly<Record<string, number>>
}

export interface AgentOptions {
  readonly paths: Paths
  readonly host: string
  /** As configured; what the cluster says takes their place. */
  readonly servers: readonly string[]
  readonly port: number
  readonly heartbeatMs: number
  readonly log: Log
  /** The VRF in which the servers are; the default one if left out. */
  readonly vrf?: string
  /** What tells this machine from others of the same image (agent/identity/machine-id.ts); found out if left out. */
  readonly machineId?: string
  readonly spoolCapBytes?: number
  /**
   * Makes what reads the tables, and is told what to call with each reading, when other tables are
   * unreadable, and what takes large tables in parts.
   */
  createSource(
    onRows: (table: Table, rows: readonly Row[]) => void,
    onReadability: () => void,
    parts: RowSink,
  ): RowSource
  /**
   * Gives one sample of the counters of the interfaces, as lines of a batch; absent: they are not sampled.
   * What it throws is logged, and the next sample is taken all the same.
   */
  readonly sample?: { lines(): string[]; everyMs?: number }
  /**
   * Told of every batch when it is spooled, and of every number when this server acknowledges it: for
   * checkers.
   */
  readonly observer?: { spooled?(batch: Batch): void; acknowledged?(seq: number, ip: string): void }
}

const SPOOL_CAP_BYTES = 256 * 1024 * 1024
/**
 * Samples take no more of the spool than this share of its cap: what is left is for changes, which matter
 * more.
 */
const SAMPLES_SHARE = 0.5

/**
 * What an agent remembers besides its spool: who it is, and where the cluster said that its servers are. Keys
 * that a later release added are preserved.
 */
const memory = z.looseObject({
  id: z.string(),
  /** The configured servers in answer to which this was learned: a changed configuration makes it void. */
  configured: z.array(z.string()),
  learned: z.array(z.string()),
  /** The cluster that it belongs to; '' while it reports to a single server. */
  cluster: z.string(),
  /** The machine on which the identity was made; '' is any. */
  machine: z.string().default(''),
})

/**
 * One agent: readings become batches, batches go to the spool, the pusher carries the spool to the master.
 */
export class Agent {
  private readonly options: AgentOptions
  private readonly began = performance.now()
  private readonly agentStart = new StartTime(() => performance.now() - this.began)
  private readonly systemStart = new StartTime(readUptimeMs)
  private readonly clock = new NtpSyncState()
  private readonly times = new BatchClock((by) => this.clockWasSet(by))
  private readonly differ = new RowDiffer()
  private readonly backlog = new Backlog((payload, ageMs) => this.append(payload, ageMs))
  /** A table that was unknown stays so until its rows are in the store: old ones would pass for new. */
  private readonly unreadableBefore = new Map<string, { readonly was: CollectionFailure; lastSeq?: number }>()
  private readonly fullReadingOf = new Set<string>()
  private spool: Spool | undefined
  private pusher: Pusher | undefined
  private readings: RowSource | undefined
  private known: z.infer<typeof memory>
  private lossPending = false
  private sampling: NodeJS.Timeout | undefined
  private readonly reporter: ThrottledLog
  private readonly secret: AgentSecret
  private readonly certificates: KnownServers

  constructor(options: AgentOptions) {
    this.options = options
    this.reporter = new ThrottledLog(options.log)
    this.secret = new AgentSecret(options.paths, options.log)
    this.certificates = new KnownServers(options.paths.agentServers, options.log)
    this.known = { id: '', configured: [...options.servers], learned: [], cluster: '', machine: '' }
  }

  /** Throws one sentence if it cannot run here at all, e.g. because another agent has the spool. */
  start(): void {
    const { options } = this
    const { paths, log } = options
    this.spool = Spool.open(
      paths.spool,
      {
        capBytes: options.spoolCapBytes ?? SPOOL_CAP_BYTES,
        onLoss: () => {
          this.lossPending = true
        },
      },
      log,
    )
    this.remember()
    this.pusher = new Pusher({
      host: options.host,
      id: this.known.id,
      port: options.port,
      heartbeatMs: options.heartbeatMs,
      spool: this.spool,
      times: this.times,
      log,
      ...(options.vrf === undefined ? {} : { vrf: options.vrf }),
      certificates: this.certificates,
      servers: () => (this.known.learned.length > 0 ? this.known.learned : options.servers),
      configured: options.servers,
      // The first switch that ZTP has not named yet would own the name of all that come after it.
      credentials: () => (isDefaultHostname(options.host) ? {} : this.secret.credentials()),
      inCluster: () => this.known.cluster !== '',
      info: () => this.info(),
      requireOwnCluster: (standing) => this.requireOwn(standing),
      onStanding: (standing) => this.believe(standing),
      onStatus: (status) => this.writeStatus(status),
      onFullReadingDue: () => this.fullReading(),
      onCaughtUp: () => {
        // Only now: while nothing could be sent, a full reading would have pushed more out of the full spool.
        if (this.lossPending) this.fullReading()
        this.lossPending = false
        this.arrived(this.spool!.last)
      },
      onAcknowledged: (seq, ip) => {
        options.observer?.acknowledged?.(seq, ip)
        if (this.backlog.count > 0) this.backlog.onAcknowledged(this.spool!.countAfter(seq))
        this.arrived(seq)
      },
    })
    this.readings = options.createSource(
      (table, rows) => this.take(table, rows),
      () => this.pusher!.requestHeartbeat(),
      {
        beginSnapshot: (table) => this.takeParts(table),
        update: (table, before, after) => this.send(table, this.differ.diffRows(table, before, after)),
      },
    )
    this.pusher.start()
    this.readings.start()
    if (options.sample) {
      this.takeSample()
      this.sampling = setInterval(
        () => this.takeSample(),
        options.sample.everyMs ?? COUNTER_SAMPLE_INTERVAL_MS,
      )
    }
  }

  async stop(): Promise<void> {
    clearInterval(this.sampling)
    await this.readings?.stop()
    await this.pusher?.stop()
    this.backlog.flush()
    this.spool?.close()
  }

  /** How many batches were sent a second time because an answer to the first was not seen. */
  get replayed(): number {
    return this.pusher?.replayed ?? 0
  }

  private take(table: Table, rows: readonly Row[]): void {
    this.clock.update(table, rows)
    const reading = this.takeParts(table)
    reading.add(rows)
    reading.end()
  }

  private takeParts(table: Table): ReturnType<RowSink['beginSnapshot']> {
    const reading = this.differ.beginSnapshot(table)
    return {
      add: reading.add,
      end: () => {
        const payloads = this.fullReadingOf.delete(table.name) ? reading.full() : reading.changes()
        this.send(table, payloads)
      },
    }
  }

  private send({ name, incremental }: Table, payloads: readonly string[]): void {
    if (payloads.length === 0) return
    const before = this.readings?.unreadable?.[getTableTitle(name)]
    if (before) this.unreadableBefore.set(name, { was: before })
    if (incremental) this.backlog.add(name, payloads)
    else for (const payload of payloads) this.append(payload)
  }

  /** The store has all batches up to this one: the tables whose rows were in them are known now. */
  private arrived(seq: number): void {
    for (const [name, one] of this.unreadableBefore) {
      const isToCome = this.lossPending || this.fullReadingOf.has(name) || this.backlog.tables.includes(name)
      if (isToCome) delete one.lastSeq
      else one.lastSeq = Math.min(one.lastSeq ?? Infinity, this.spool!.last)
      if (seq < (one.lastSeq ?? Infinity)) continue
      this.unreadableBefore.delete(name)
      this.pusher!.requestHeartbeat()
    }
  }

  private append(payload: string, ageMs = 0): void {
    const batch = this.spool!.append(Math.max(0, this.times.next() - ageMs), payload)
    this.options.observer?.spooled?.(batch)
    this.pusher!.notify()
  }

  private takeSample(): void {
    const spool = this.spool!
    if (spool.problem !== undefined || spool.bytes > SAMPLES_SHARE * spool.capBytes) {
      this.reporter.warn(
        'skipping interface statistics while the spool is low on space, to leave room for state changes',
      )
      return
    }
    const payloads = new PayloadBuilder()
    try {
      for (const line of this.options.sample!.lines()) payloads.add(line)
    } catch (error) {
      this.reporter.warn(`cannot read the interface counters: ${errorMessage(error)}`)
      return
    }
    for (const payload of payloads.finish()) this.append(payload)
  }

  /** Every table is sent whole with its next reading, which is now. */
  private fullReading(): void {
    for (const name of this.differ.tables()) this.fullReadingOf.add(name)
    this.readings?.readAll()
  }

  private info(): AgentInfo {
    const { isSynchronized } = this.clock
    const { unreadable, leftOut = {} } = this.readings ?? {}
    const onTheirWay = [...this.unreadableBefore].map(
      ([name, { was }]) => [getTableTitle(name), was] as const,
    )
    return {
      version: VERSION,
      protocol: PROTOCOL_VERSION,
      systemStart: this.systemStart.time,
      agentStart: this.agentStart.time,
      spooledBatches: this.spool!.count + this.backlog.count,
      spooledBytes: this.spool!.bytes + this.backlog.size,
      stats: this.options.sample !== undefined,
      heartbeatMs: this.options.heartbeatMs,
      ...(unreadable === undefined
        ? {}
        : { unreadable: truncateToFitHeartbeat({ ...Object.fromEntries(onTheirWay), ...unreadable }) }),
      ...(Object.keys(leftOut).length === 0 ? {} : { leftOut }),
      ...(isSynchronized === undefined ? {} : { ntpSync: isSynchronized }),
    }
  }

  private clockWasSet(by: number): void {
    const how = `${formatAge(Math.abs(by))} ${by > 0 ? 'forward' : 'back'}`
    this.options.log.warning(
      `the system clock was stepped ${how}; adjusting the timestamps of spooled batches`,
    )
    this.pusher?.onClockStep()
  }

  private remember(): void {
    const { paths, servers, log } = this.options
    const text = readFileIfExists(paths.agentState)
    const parsed = text === undefined ? undefined : memory.safeParse(parseJsonObject(text))
    if (parsed?.success) this.known = parsed.data
    else if (parsed) log.warning(`${paths.agentState} is corrupt; recreating it`)
    if (this.known.configured.join() !== servers.join()) {
      this.known = { ...this.known, configured: [...servers], learned: [], cluster: '' }
    }
    const machine = this.options.machineId ?? readMachineId()
    const isCopy = this.known.machine !== '' && machine !== '' && this.known.machine !== machine
    if (isCopy) log.warning('the agent state was copied from another machine; generating a new identity')
    const isNew = this.known.id === '' || isCopy
    this.known = {
      ...this.known,
      machine: machine || this.known.machine,
      ...(isNew ? { id: deriveAgentId(paths.root, machine) } : {}),
    }
    if (isCopy) this.secret.discard()
    // Else the files would be of this machine, with the secret of another.
    if (!isCopy || this.secret.credentials().secret !== undefined) this.save()
  }

  private save(): void {
    this.attempt(() => replaceFile(this.options.paths.agentState, `${JSON.stringify(this.known)}\n`))
  }

  /** Takes the list of servers from the store, which has to be the one of this agent's cluster. */
  private believe(standing: ClusterInfo): void {
    this.requireOwn(standing)
    const { servers, clusterId, certificates } = standing
    const { cluster, learned } = this.known
    if (certificates) this.certificates.applyClusterPins(certificates)
    const now = servers.length > 1 ? clusterId : ''
    if (servers.length === 0 || (now === cluster && servers.join() === learned.join())) return
    if (servers.join() !== learned.join()) this.options.log.info(`server list updated: ${servers.join(' ')}`)
    this.known = { ...this.known, learned: [...servers], cluster: now }
    this.save()
  }

  /**
   * Throws if that is not the store of this agent's cluster: a server that lost its disk, or was replaced,
   * may be named as the master for a moment, and what it took would be lost.
   */
  private requireOwn({ servers, clusterId, previousClusterIds = [] }: ClusterInfo): void {
    const { cluster, learned } = this.known
    // The same servers may have turned HA off and on again while this agent was away.
    if (cluster !== '' && clusterId !== cluster && !previousClusterIds.includes(cluster)) {
      throw new Error(
        `the server does not belong to this agent's cluster ${cluster}; to use it anyway, run: netq config add server`,
      )
    }
    // An agent of a single server belongs to whatever cluster that one is in now.
    const isOther = servers.length > 1 && !servers.some((server) => learned.includes(server))
    if (cluster === '' && learned.length > 0 && isOther)
      throw new Error(
        `the server is not in a cluster with ${learned.join(', ')}; to use it anyway, run: netq config add server`,
      )
  }

  private writeStatus(status: PushStatus): void {
    const { spool } = this
    const full: AgentStatus = {
      pid: process.pid,
      updated: Date.now(),
      configured: this.options.servers,
      ...status,
      ...(status.asks && this.secret.fingerprint ? { fingerprint: this.secret.fingerprint } : {}),
      spooledBatches: spool!.count,
      spooledBytes: spool!.bytes,
      stats: this.options.sample !== undefined,
      ...(spool!.problem === undefined ? {} : { spoolProblem: spool!.problem }),
    }
    this.attempt(() => replaceFile(this.options.paths.agentStatus, `${JSON.stringify(full)}\n`))
  }

  /** A full disk must not stop the agent from pushing. */
  private attempt(write: () => void): void {
    try {
      write()
    } catch (error) {
      this.options.log.debug(errorMessage(error))
    }
  }
}

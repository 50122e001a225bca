import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { computeHeartbeatTimeoutMs } from '../../protocol/core/heartbeat-timing.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { MisreadDetector } from '../../protocol/stats/misread-counters.ts'
import { isSampleStale } from '../../protocol/stats/samples.ts'
import type { MeasurementFeed, SampleFeed, TableFeed } from '../../settings/thresholds/events.ts'
import {
  type HostMeasurements,
  type Measurement,
  measureBgpDrops,
  measureBgpPrefixes,
  measureHardware,
  measureInterfaces,
  measureOptics,
  measureResources,
  measureSensorStates,
  measureSensors,
} from '../../settings/thresholds/measurements.ts'
import type { Row } from '../../tables/core/table.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { type LatestSample, LatestSampleReader } from './latest-samples.ts'
import { LocalStoreReader } from './reader.ts'

/** Bounds the rows in memory, and how long a caller works without yielding to the event loop. */
const HOSTS_PER_GROUP = 25

interface FeedDefinition<Input extends unknown[]> {
  /** The tables whose rows `measure` gets, in order. */
  readonly tables?: readonly string[]
  measure(...input: [...Input, rows: readonly Row[][]]): Measurement[]
}

const SAMPLE_FEEDS: { readonly [Feed in SampleFeed]: FeedDefinition<[LatestSample<Feed>, MisreadDetector]> } =
  {
    resources: { measure: ({ data }) => measureResources(data) },
    interfaces: { measure: (sample, misreads) => measureInterfaces(sample, sample.previous, misreads) },
    hardware: { measure: (sample, misreads) => measureHardware(sample, sample.previous, misreads) },
    sensors: { measure: ({ data }) => measureSensors(data) },
    optics: { tables: ['link'], measure: ({ data }, _, [links]) => measureOptics(data, links!) },
  }

const TABLE_FEEDS: Readonly<Record<TableFeed, Required<FeedDefinition<[]>>>> = {
  'sensor-states': { tables: ['sensors'], measure: ([rows]) => measureSensorStates(rows!) },
  'bgp-prefixes': {
    tables: ['bgp', 'bgp-prefixes'],
    measure: ([sessions, counts]) => measureBgpPrefixes(sessions!, counts!),
  },
  'bgp-drops': { tables: ['bgp-details'], measure: ([rows]) => measureBgpDrops(rows!) },
}

export const isSampleFeed = (feed: MeasurementFeed): feed is SampleFeed => feed in SAMPLE_FEEDS

/** The heartbeats of a polled device go on while it does not answer. */
export const isAgentSilent = ({ seen, info }: AgentRecord, now: number): boolean =>
  now - seen >= computeHeartbeatTimeoutMs(info.heartbeatMs) || (info.device?.state ?? 'ok') !== 'ok'

/** False for a polled device that may lack the feed for good. */
export function providesFeed({ info }: AgentRecord, feed: MeasurementFeed): boolean {
  if (isSampleFeed(feed)) return !info.device || feed !== 'resources'
  return !TABLE_FEEDS[feed].tables.some((table) => info.notProvided?.includes(table))
}

/** A host's data in one feed, before its rows are read. */
interface FeedUpdate extends Omit<HostMeasurements, 'objects'> {
  measure(rows: readonly Row[][]): Measurement[]
}

/** Reads one feed of measurements from the local Redis. Each read yields only the hosts with new data. */
export class MeasurementReader {
  private readonly feed: MeasurementFeed
  private readonly samples: LatestSampleReader<SampleFeed> | undefined
  private times = new Map<string, number>()
  private misreads = new Map<string, MisreadDetector>()

  constructor(feed: MeasurementFeed) {
    this.feed = feed
    this.samples = isSampleFeed(feed) ? new LatestSampleReader(feed) : undefined
  }

  /** True if the host had data in the latest read, however old. */
  hasData(hostname: string): boolean {
    return this.times.has(hostname)
  }

  /** Skips stale data, such as the samples that an agent sends from its spool after an outage. */
  async *read(
    handle: StoreHandle,
    agents: readonly AgentRecord[],
    now: number,
  ): AsyncGenerator<HostMeasurements> {
    const { feed } = this
    const { tables = [] } = isSampleFeed(feed) ? SAMPLE_FEEDS[feed] : TABLE_FEEDS[feed]
    const all = isSampleFeed(feed) ? await this.listSamples(handle, feed, agents) : listTables(feed, agents)
    const updates = all.filter(
      ({ hostname, time, isStale }) => time !== this.times.get(hostname) && !isStale(now),
    )
    for (let i = 0; i < updates.length; i += HOSTS_PER_GROUP) {
      const group = updates.slice(i, i + HOSTS_PER_GROUP)
      const rows = await readRows(handle, tables, group)
      for (const { measure, ...update } of group)
        yield { ...update, objects: measure(rows.get(update.hostname)!) }
    }
    this.times = new Map(all.map(({ hostname, time }) => [hostname, time]))
  }

  private async listSamples(
    handle: StoreHandle,
    feed: SampleFeed,
    agents: readonly AgentRecord[],
  ): Promise<FeedUpdate[]> {
    const { measure } = SAMPLE_FEEDS[feed] as FeedDefinition<[LatestSample<SampleFeed>, MisreadDetector]>
    const hostnames = agents.map(({ hostname }) => hostname)
    const misreads = new Map(
      hostnames.map((name) => [name, this.misreads.get(name) ?? new MisreadDetector()]),
    )
    this.misreads = misreads
    return Array.from(await this.samples!.read(handle, hostnames), ([hostname, sample]) => {
      const { time } = sample
      const isStale = (now: number) => isSampleStale(feed, time, now)
      return { hostname, time, isStale, measure: (rows) => measure(sample, misreads.get(hostname)!, rows) }
    })
  }
}

/** A table is as recent as the agent's last contact, unless the agent cannot collect it. */
function listTables(feed: TableFeed, agents: readonly AgentRecord[]): FeedUpdate[] {
  const { tables, measure } = TABLE_FEEDS[feed]
  return agents.map((agent) => {
    const isUnreadable = tables.some((table) => agent.info.unreadable?.[table]) || !providesFeed(agent, feed)
    const isStale = (now: number) => isUnreadable || isAgentSilent(agent, now)
    return { hostname: agent.hostname, time: agent.seen, isStale, measure }
  })
}

async function readRows(
  handle: StoreHandle,
  tables: readonly string[],
  hosts: readonly FeedUpdate[],
): Promise<Map<string, Row[][]>> {
  const rows = new Map(hosts.map(({ hostname }) => [hostname, tables.map((): Row[] => [])]))
  if (tables.length === 0) {
    await yieldToEventLoop()
    return rows
  }
  const reader = new LocalStoreReader({ get: async () => handle })
  for await (const page of reader.scan(tables, [...rows.keys()], { ignoresKeys: true }))
    for (const { row } of page.rows) rows.get(page.hostname)![tables.indexOf(page.table)]!.push(row)
  return rows
}

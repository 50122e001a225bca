import type { Logger } from '../../base/platform/log.ts'
import { createNodeMatcher, isLabelSelector } from '../../base/text/net/node-selector.ts'
import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { isSampleStale, OPTIONAL_SAMPLE_KINDS } from '../../protocol/stats/samples.ts'
import type { MeasurementFeed, SampleFeed } from '../../settings/thresholds/events.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { isAgentSilent, isSampleFeed, MeasurementReader } from '../../store/read/measurement-reader.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readIntegrationNames, readThresholdRules } from '../../store/settings/read.ts'
import { type CompiledRule, compileRules } from './conditions.ts'
import { ThresholdEvaluator } from './evaluator.ts'

interface FeedState {
  readonly reader: MeasurementReader
  readonly rules: readonly CompiledRule[]
  /** By hostname: since when the store has had no sample of a live agent. */
  readonly emptySince: Map<string, number>
}

/** Reads the rules and the new data that they need, and passes both to the evaluator. */
export class ThresholdPoller {
  readonly evaluator: ThresholdEvaluator
  private readonly log: Logger
  private settingsText = ''
  private rules: readonly CompiledRule[] = []
  private feeds = new Map<MeasurementFeed, FeedState>()

  constructor(
    stored: readonly AlertCondition[],
    log: Logger,
    now: number,
    pendingKeys?: ReadonlySet<string>,
  ) {
    this.evaluator = new ThresholdEvaluator(stored, now, pendingKeys)
    this.log = log
  }

  async poll(handle: StoreHandle, now: number, signal?: AbortSignal): Promise<void> {
    const agents = await new LocalStoreReader({ get: async () => handle }).agents()
    await this.loadRules(handle, agents)
    this.evaluator.configure(this.rules, new Set(agents.map(({ hostname }) => hostname)))
    for (const [feed, state] of this.feeds) {
      const wanted = agents.filter(({ hostname }) => state.rules.some((rule) => rule.matchesHost(hostname)))
      for await (const host of state.reader.read(handle, wanted, now)) {
        if (signal?.aborted) return
        this.evaluator.observe(feed, host)
      }
      if (isSampleFeed(feed)) this.removeEndedFeeds(feed, state, wanted, now)
    }
  }

  /** After a change, new readers yield the latest data again, so that the change applies at once. */
  private async loadRules(handle: StoreHandle, agents: readonly AgentRecord[]): Promise<void> {
    const [rules, integrations] = await Promise.all([
      readThresholdRules(handle),
      readIntegrationNames(handle),
    ])
    const selections = rules
      .filter(({ hostname }) => isLabelSelector(hostname))
      .map((rule) => agents.filter(createNodeMatcher(rule.hostname)).map(({ hostname }) => hostname))
    const text = JSON.stringify([rules, integrations, selections])
    if (text === this.settingsText) return
    this.settingsText = text
    this.rules = compileRules(rules, integrations, agents)
    this.feeds = new Map()
    for (const [feed, group] of Map.groupBy(this.rules, ({ event }) => event.feed))
      this.feeds.set(feed, { reader: new MeasurementReader(feed), rules: group, emptySince: new Map() })
    for (const { rule, channels } of this.rules) {
      const deleted = rule.channels.filter((name) => !channels.includes(name))
      if (deleted.length === 0) continue
      const fallback = channels.length > 0 ? `notifying ${channels.join(', ')}` : 'using the filters'
      this.log.warning(`threshold rule ${rule.name}: no channel named ${deleted.join(', ')}; ${fallback}`)
    }
  }

  /**
   * A feed ends when an agent no longer collects it. The store also drops samples, in a restore or when it is
   * short of memory, and that says nothing about their values.
   */
  private removeEndedFeeds(
    feed: SampleFeed,
    { reader, emptySince }: FeedState,
    agents: readonly AgentRecord[],
    now: number,
  ): void {
    for (const agent of agents) {
      const { hostname, seen } = agent
      if (reader.hasData(hostname) || isAgentSilent(agent, now) || isCollected(feed, agent))
        emptySince.delete(hostname)
      else if (!emptySince.has(hostname)) emptySince.set(hostname, now)
      else if (isSampleStale(feed, emptySince.get(hostname)!, seen)) this.evaluator.removeFeed(feed, hostname)
    }
  }
}

function isCollected(feed: SampleFeed, { info }: AgentRecord): boolean {
  return !OPTIONAL_SAMPLE_KINDS.includes(feed) || info.stats === true
}

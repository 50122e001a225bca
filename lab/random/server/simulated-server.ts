import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { CheckSource } from '../../../src/alerts/checks/check-source.ts'
import { AlertEngine } from '../../../src/alerts/engine.ts'
import type { Logger } from '../../../src/base/platform/log.ts'
import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../src/checks/monitor/monitor.ts'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import type { CliCommand } from '../../../src/cli/core/command.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import type { PlannedChange } from '../../../src/protocol/change-gate/change.ts'
import { ANY_TABLE } from '../../../src/protocol/change-gate/patterns.ts'
import { DEFAULT_SETTLE_MS } from '../../../src/protocol/change-gate/report.ts'
import type { EvaluationRequest } from '../../../src/protocol/change-gate/requests.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import {
  CONTINUOUS_CHECKS_QUERY,
  EVALUATE_CHANGE_QUERY,
  hasLiveModel,
} from '../../../src/protocol/query/specs.ts'
import { executeContinuousQuery } from '../../../src/query/checks/continuous-query.ts'
import { ALL_CHECKS } from '../../../src/query/checks/index.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { executeQuery } from '../../../src/query/service/registry.ts'
import type { IntentRule } from '../../../src/settings/intent/schema.ts'
import { NO_STORED_LABELS } from '../../../src/settings/labels/schema.ts'
import { tables } from '../../../src/tables/index.ts'
import type { AgentReport, Trial } from '../recording.ts'
import type { GateAnswer, ScoredServer } from '../score/answers.ts'
import { MemoryAlertStore } from './memory-alert-store.ts'
import { MemoryStore } from './memory-store.ts'

/** The steps while a change is recent, and later. The engine takes a longer one for a jump of the clock. */
const STEP_MS = { recent: 1000, later: 5000 }
const RECENT_MS = 10_000
/** The rows of a whole trial have times before the simulated clock begins. */
const CLOCK_LEAD_MS = 600_000
const { settings: DEFAULT_SETTINGS } = await parseNotifierSections('', 'netq.yml')

let commands: readonly CliCommand[] | undefined

const NO_SAMPLES: QueryDataSources['samples'] = {
  readLatest: async () => new Map(),
  readInterfacesAt: async () => new Map(),
  readStreamStart: async () => undefined,
}
const none = async () => []
const fail = (message: string) => {
  throw new Error(message)
}
/** A warning means that the checks or the engine could not run, which must not pass for a wrong verdict. */
const STRICT_LOG: Logger = { debug() {}, info() {}, warning: fail, error: fail }

/** netqd's queries and the notifier's alert engine in this process, on a fake store and a simulated clock. */
export class SimulatedServer implements ScoredServer {
  intent: readonly IntentRule[] = []
  private readonly store: MemoryStore
  private readonly history: LocalHistory
  private readonly alertStore: MemoryAlertStore
  private readonly model: LiveModel
  private readonly monitor: CheckMonitor
  private readonly engine: AlertEngine
  private pollChecks: ((signal: AbortSignal) => Promise<number>) | undefined
  /** The latest query. Those that use the model must not overlap. */
  private lastQuery: Promise<unknown> = Promise.resolve()
  private changedAt = 0
  private plannedChange: PlannedChange | undefined

  private constructor({ recordedAt, healthy, facts }: Trial) {
    const store = new MemoryStore(recordedAt + CLOCK_LEAD_MS, healthy.reports)
    for (const { name, notProvided } of facts?.nodes ?? [])
      if (notProvided) store.notProvided.set(name, notProvided)
    this.store = store
    this.history = new LocalHistory(store.historyPath, 'ts01')
    this.alertStore = new MemoryAlertStore(store)
    let position = 0
    this.model = new LiveModel(async (onEntry) => {
      while (position < store.log.length) onEntry(store.log[position++]!)
      return true
    })
    this.monitor = new CheckMonitor(ALL_CHECKS, this.model, { now: () => store.now, cost: () => 0 })
    const checks = new CheckSource(
      {
        query: (request) => this.query(request),
        saveBindings: (edits) => this.alertStore.saveBindings(edits),
        applyBaselineEdit: async (edit) => store.applyBaselineEdit(edit),
        startLoop: (step) => {
          this.pollChecks = step
          return {
            stop: async () => {
              this.pollChecks = undefined
            },
          }
        },
      },
      STRICT_LOG,
    )
    this.engine = new AlertEngine({
      checks,
      sources: [checks],
      openStore: async () => this.alertStore,
      getSettings: () => DEFAULT_SETTINGS,
      getTime: () => store.now,
    })
  }

  /** Starts with the healthy rows of a trial. */
  static async start(trial: Trial): Promise<SimulatedServer> {
    const server = new SimulatedServer(trial)
    await server.store.recordAgents()
    server.store.now = trial.recordedAt + CLOCK_LEAD_MS
    return server
  }

  /** Receives reports, a tenth of a second after the previous ones. */
  async receive(reports: Readonly<Record<string, AgentReport>>): Promise<void> {
    this.store.now += 100
    this.changedAt = this.store.now
    for (const [host, report] of Object.entries(reports)) await this.store.push(host, report)
  }

  async wait(ms: number): Promise<void> {
    const { store } = this
    const { signal } = new AbortController()
    for (const end = store.now + ms; store.now < end; ) {
      store.now += store.now - this.changedAt < RECENT_MS ? STEP_MS.recent : STEP_MS.later
      store.checkpoint()
      while ((await this.pollChecks?.(signal)) === 0);
      await this.engine.step()
      // The engine searches for causes in the background.
      await yieldToEventLoop()
      await this.lastQuery
    }
  }

  ask<T>(...words: string[]): Promise<T> {
    commands ??= buildCommands(tables)
    const found = findCommand(commands, [...words, 'json'])
    if (!('command' in found && 'request' in found.command))
      throw new Error(`not a query: ${words.join(' ')}`)
    return this.query(found.command.request(found.args).body as QueryRequest)
  }

  async beginChange(): Promise<void> {
    const time = this.store.now
    const patterns = { expect: [ANY_TABLE], ignore: [] }
    this.plannedChange = { name: 'trial', by: 'lab', created: time, time, hasSilence: false, ...patterns }
  }

  async endChange(): Promise<GateAnswer> {
    const { name, expect, ignore } = this.plannedChange!
    const times = { since: this.changedAt, deliveredAt: this.changedAt, settleMs: DEFAULT_SETTLE_MS }
    const request: EvaluationRequest = {
      name,
      expect: [...expect],
      ignore: [...ignore],
      ...times,
      isFinal: true,
    }
    const args = { request: JSON.stringify(request) }
    return (await this.query<{ report: GateAnswer }>({ question: EVALUATE_CHANGE_QUERY, args })).report
  }

  async stop(): Promise<void> {
    await this.engine.stop()
    await this.lastQuery
    this.history.close()
    this.store.close()
  }

  private query<T>(request: QueryRequest): Promise<T> {
    const result = this.lastQuery.then(async () => {
      const sources = this.createSources(request)
      const at = this.store.now
      const { body } = await (request.question === CONTINUOUS_CHECKS_QUERY
        ? executeContinuousQuery(this.monitor, request, sources, at)
        : executeQuery(request, sources, at))
      return JSON.parse(body) as T
    })
    this.lastQuery = result.catch(() => {})
    return result
  }

  /** No statistics or samples exist, and no scored command reads the servers or the audit log. */
  private createSources(request: QueryRequest): QueryDataSources {
    const { store, history, alertStore } = this
    const sources: Partial<QueryDataSources> = {
      ...{
        store,
        history,
        acceptances: async () => alertStore.acceptances,
        acceptanceUses: none,
        intent: async () => this.intent,
        customChecks: none,
        devices: none,
        snapshots: none,
      },
      samples: NO_SAMPLES,
      blueprint: async () => undefined,
      storedLabels: async () => NO_STORED_LABELS,
      outages: async () => alertStore.saved.record,
      alertMembers: async (selection) => alertStore.listCheckMembers(selection),
      plannedChanges: async () => (this.plannedChange ? [this.plannedChange] : []),
      ...(hasLiveModel(request) && { model: () => this.model.update() }),
    }
    return sources as QueryDataSources
  }
}

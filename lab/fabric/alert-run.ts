import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { expectSuccess } from '../cluster/form.ts'
import type { LabServer } from '../cluster/server.ts'
import { until } from '../util/until.ts'
import { type AlertReceivers, RECEIVER_NAMES } from './alert-receivers.ts'
import { type AlertVerdict, formatNotifications, judgeNotifications } from './alert-verdict.ts'
import { listAgents, type NetqRunner } from './compare.ts'
import type { FabricNetwork } from './network.ts'
import { OutageRunner } from './outage-run.ts'
import { deadSwitch, type NodeScripts, type Outage } from './outages.ts'

export interface AlertRunSettings {
  /** The time from a fault to its notification. */
  readonly deadlineMs: number
  /** How long a fault lasts after its notification, during which no other may follow. */
  readonly holdMs: number
  /** The cluster whose master is killed after each notification, and restarted after its resolution. */
  readonly killMasterOf?: LabCluster | undefined
}

export interface AlertResult extends AlertVerdict {
  readonly name: string
  /** The summary and cause of the alert, just before the healing. */
  readonly description: string
  /** Every notification, and the output of `show alerts all json` before the healing and at the end. */
  readonly evidence: string
}

interface ShownAlert {
  readonly id: string
  readonly state: string
  readonly hostname: string
  readonly summary: string
  readonly silenced: boolean
  readonly conditions: readonly { readonly name: string }[]
  readonly cause: { readonly hostname: string; readonly text: string } | null
}

interface ShownAlerts {
  readonly alerts: readonly ShownAlert[]
  readonly evaluation: {
    readonly time: number
    readonly current: boolean
    readonly problems: string[]
  } | null
}

/** A late notification is still timed. */
const LATE_NOTIFICATION_MS = 15_000
const RESOLUTION_TIMEOUT_MS = 90_000
/** An agent is rotten after three heartbeats of 30 s. */
const ROTTEN_TIMEOUT_MS = 150_000
const POLL_INTERVAL_MS = 1000

/** Injects outages one at a time, and judges what the receivers get. */
export class AlertRunner {
  private readonly fabric: FabricNetwork
  private readonly receivers: AlertReceivers
  private readonly settings: AlertRunSettings
  private readonly outages: OutageRunner
  readonly netq: NetqRunner
  private killed: LabServer | undefined
  /** The notifications before this index are judged. A straggler counts against the next outage. */
  private judgedCount = 0

  constructor(
    fabric: FabricNetwork,
    netq: NetqRunner,
    receivers: AlertReceivers,
    settings: AlertRunSettings,
  ) {
    this.fabric = fabric
    this.receivers = receivers
    this.settings = settings
    this.netq = (...words) => {
      const survivor = this.killed && settings.killMasterOf?.servers.find((server) => server !== this.killed)
      return survivor ? settings.killMasterOf!.netq(survivor.name, ...words) : netq(...words)
    }
    this.outages = new OutageRunner(fabric, this.netq, settings.deadlineMs)
  }

  async run(outage: Outage): Promise<AlertResult> {
    const errors: string[] = []
    const note = (error: unknown) => void errors.push(errorMessage(error))
    const startedAt = performance.now()
    await this.apply(outage, 'begin')
      .then(() => this.holdFault(outage))
      .catch(note)
    const during = (await this.netq('show', 'alerts', 'all', 'json')).out
    const healedAt = performance.now()
    await this.apply(outage, 'heal').catch(note)
    await this.awaitRecovery().catch(note)
    await this.restartKilledServer().catch(note)
    const received = this.receivers.notifications.slice(this.judgedCount)
    const verdict = judgeNotifications(this.takeUnjudged(), { startedAt, healedAt }, this.settings.deadlineMs)
    const evidence = [
      `Healed after ${((healedAt - startedAt) / 1000).toFixed(1)} s. Notifications:`,
      formatNotifications(received, startedAt),
      `show alerts all json, before the healing: ${during.replace(/\n */g, '')}`,
      `show alerts, at the end:\n${(await this.netq('show', 'alerts')).out}`,
    ].join('\n')
    const problems = [...verdict.problems, ...errors]
    return { ...verdict, name: outage.name, problems, description: describeOpenAlerts(during), evidence }
  }

  async apply(scripts: NodeScripts, step: 'begin' | 'heal'): Promise<void> {
    await Promise.all(scripts.nodes.map((name) => this.fabric.getNode(name).script(scripts[step])))
  }

  /** Waits for an alert whose subject or cause is a node of the outage, and returns its ID. */
  async waitForPage({ name, nodes }: Outage, otherId?: string): Promise<string> {
    const isOwn = ({ id, state, silenced, hostname, cause }: ShownAlert) =>
      id !== otherId &&
      state === 'firing' &&
      !silenced &&
      nodes.some((node) => node === hostname || node === cause?.hostname)
    let found: ShownAlert | undefined
    const isPaged = ({ alerts }: ShownAlerts) => {
      found = alerts.find(isOwn)
      return found !== undefined
    }
    await this.waitForAlerts(`${name} pages`, isPaged, this.settings.deadlineMs)
    return found!.id
  }

  async acceptAlerts(isChosen: (alert: ShownAlert) => boolean): Promise<void> {
    const { alerts } = parseShownAlerts(await expectSuccess(this.netq('show', 'alerts', 'firing', 'json')))
    for (const { id } of alerts.filter(isChosen)) await expectSuccess(this.netq('accept', 'alert', id))
  }

  async decommission(hostname: string): Promise<void> {
    await this.waitUntilRotten(hostname)
    await expectSuccess(this.netq('decommission', hostname, 'yes'))
  }

  /** Returns the notifications since the last call, except those about a master that the run has killed. */
  takeUnjudged() {
    const unjudged = this.listUnjudged()
    this.judgedCount = this.receivers.notifications.length
    return unjudged
  }

  /** Waits until alerts are evaluated in full and none is open. */
  waitUntilQuiet(timeoutMs = RESOLUTION_TIMEOUT_MS): Promise<void> {
    const isQuiet = ({ alerts, evaluation }: ShownAlerts) =>
      alerts.length === 0 && evaluation?.current === true && evaluation.problems.length === 0
    return this.waitForAlerts('alerts are evaluated, and none is open', isQuiet, timeoutMs)
  }

  private listUnjudged() {
    const unjudged = this.receivers.notifications.slice(this.judgedCount)
    return this.settings.killMasterOf ? unjudged.filter(({ type }) => type !== 'Cluster') : unjudged
  }

  private async holdFault(outage: Outage): Promise<void> {
    const { deadlineMs, holdMs, killMasterOf } = this.settings
    await Promise.all([
      this.outages.waitUntilBroken(outage),
      this.waitForNotifications(false, deadlineMs + LATE_NOTIFICATION_MS),
    ])
    if (killMasterOf) await this.killMaster(killMasterOf)
    // The silent agent is the last symptom of a dead switch, and must join the same alert.
    if (outage === deadSwitch) await this.waitUntilRotten(outage.nodes[0]!)
    await delay(holdMs)
    await this.waitUntilNonePending(deadlineMs)
  }

  waitUntilNonePending(timeoutMs: number): Promise<void> {
    const isSettled = ({ alerts }: ShownAlerts) => alerts.every(({ state }) => state !== 'pending')
    return this.waitForAlerts('no further alert is pending', isSettled, timeoutMs)
  }

  async awaitRecovery(): Promise<void> {
    await this.outages.waitUntilHealthy()
    // Many outages break the same object, whose third alert would stay open.
    await this.acceptAlerts(({ summary }) => summary.includes('flapping'))
    await this.waitUntilQuiet()
    await this.waitForNotifications(true, LATE_NOTIFICATION_MS)
  }

  /** Waits until each receiver has a notification, or a resolution of each of its notifications. */
  private waitForNotifications(isResolution: boolean, timeoutMs: number): Promise<void> {
    const isComplete = (name: string) => {
      const own = this.listUnjudged().filter(({ receiver, type }) => receiver === name && type === 'Alert')
      const firings = own.filter((item) => !item.isResolution)
      if (!isResolution) return firings.length > 0
      return firings.every(({ incident }) =>
        own.some((item) => item.isResolution && item.incident === incident),
      )
    }
    const description = `both receivers get ${isResolution ? 'the resolution' : 'a notification'}`
    return until(description, () => RECEIVER_NAMES.every(isComplete), timeoutMs)
  }

  private waitForAlerts(what: string, isMet: (shown: ShownAlerts) => boolean, timeoutMs: number) {
    const poll = async () => {
      const out = await expectSuccess(this.netq('show', 'alerts', 'json'))
      const shown = parseShownAlerts(out)
      if (isMet(shown)) return true
      await delay(POLL_INTERVAL_MS)
      throw new Error(
        [describeOpenAlerts(out), ...(shown.evaluation?.problems ?? ['not evaluated'])].join('; '),
      )
    }
    return until(what, poll, timeoutMs)
  }

  private waitUntilRotten(hostname: string): Promise<void> {
    const isRotten = async () => {
      await delay(POLL_INTERVAL_MS)
      return (await listAgents(this.netq, 'Rotten')).includes(hostname)
    }
    return until(`${hostname} is rotten`, isRotten, ROTTEN_TIMEOUT_MS)
  }

  /** Resolves once the new master has evaluated the alerts. */
  private async killMaster(cluster: LabCluster): Promise<void> {
    this.killed = await cluster.master()
    await this.killed.kill()
    const killedAt = Date.now()
    const hasResumed = ({ evaluation }: ShownAlerts) =>
      evaluation !== null && evaluation.time * 1000 > killedAt && evaluation.problems.length === 0
    await this.waitForAlerts('a new master evaluates the alerts', hasResumed, RESOLUTION_TIMEOUT_MS)
  }

  private async restartKilledServer(): Promise<void> {
    const { killed } = this
    if (!killed) return
    await killed.restart()
    await until(`${killed.name} is a replica again`, () => this.settings.killMasterOf!.allOk(killed))
    this.killed = undefined
    await this.waitUntilQuiet()
  }
}

/** Leaves out the alerts about the servers: a run kills one, and their disk is this machine's. */
export function parseShownAlerts(json: string): ShownAlerts {
  const { alerts = [], evaluation = null } = JSON.parse(json || '{}') as Partial<ShownAlerts>
  const isAboutNetwork = ({ name }: { readonly name: string }) => name.toLowerCase() !== 'cluster'
  return { alerts: alerts.filter(({ conditions }) => conditions.some(isAboutNetwork)), evaluation }
}

function describeOpenAlerts(json: string): string {
  const open = parseShownAlerts(json).alerts.filter(({ state }) => state !== 'resolved')
  const texts = open.map(
    ({ summary, cause }) => `${summary} <- ${cause ? `${cause.hostname}: ${cause.text}` : 'no cause'}`,
  )
  return texts.join(' | ') || 'no open alert'
}

/** Formats one line: the seconds until the webhook and Alertmanager were told, the summary and the cause. */
export function formatAlertResult(result: AlertResult): string {
  const { name, problems, firedMs, resolvedMs, duplicates, description } = result
  const format = (times: readonly (number | undefined)[]) =>
    `${times.map((ms) => (ms === undefined ? '-' : Math.ceil(ms / 1000))).join('/')} s`.padStart(7)
  const repeated = duplicates > 0 ? `, ${duplicates} duplicates` : ''
  const times = `fired ${format(firedMs)}, resolved ${format(resolvedMs)}${repeated}`
  return `${problems.length > 0 ? 'FAIL' : 'ok  '} ${name.padEnd(23)} ${times}  ${description}`
}

import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import type { ConsoleClusterStatus } from '../console/console-api.ts'
import { DEVICE_STATE_LABELS, DEVICE_STATES, type DeviceState } from '../poller/device-state.ts'
import {
  type AlertsResponse,
  type ApiAlert,
  type ApiCheckResult,
  type ApiNote,
  isAboutNode,
  isFiring,
  isOpen,
  isOutdated,
  isSevere,
  listDoubts,
  type NotedResponse,
  type Polled,
} from './api-alerts.ts'
import { describeInEffect } from './in-effect.ts'

export interface AgentsResponse extends NotedResponse {
  readonly agents: readonly {
    readonly hostname: string
    readonly status: 'Fresh' | 'Waiting' | 'Rotten'
    /** The last heartbeat, in epoch seconds. */
    readonly lastChanged: number | null
    readonly lacksTimeDaemon?: boolean
    readonly unaccepted?: object
    readonly device?: { readonly state: DeviceState }
  }[]
}

export interface CheckAllResponse extends NotedResponse {
  readonly checks: readonly (ApiCheckResult & { readonly applicable: boolean })[]
}

export interface VerdictInputs {
  readonly alerts: Polled<AlertsResponse>
  readonly agents: Polled<AgentsResponse>
  /** Only for an earlier time. The history has no continuous results, so `check all` takes their place. */
  readonly pastChecks?: Polled<CheckAllResponse> | undefined
  /** Only for the present. */
  readonly cluster?: Polled<Pick<ConsoleClusterStatus, 'state' | 'channelProblems'>> | undefined
}

export interface NetworkVerdict {
  readonly level: 'good' | 'warning' | 'bad' | 'unknown'
  readonly headline: string
  /** Short phrases on what was found, worst first. */
  readonly findings: readonly string[]
  /** Sentences on why the findings may be stale or incomplete. */
  readonly doubts: readonly string[]
}

const MAX_NAMES = 4
const DEVICE_FINDINGS: Partial<Record<DeviceState, string>> = {
  'login-refused': 'refusing the login',
  'poller-down': 'without a poller',
}

/** Returns the results of the checks that apply to the network, or undefined if there are none to be had. */
export function selectCheckResults({
  alerts,
  pastChecks,
}: VerdictInputs): readonly ApiCheckResult[] | undefined {
  if (!pastChecks) return alerts.data?.evaluation?.checks
  return pastChecks.data?.checks.filter(({ applicable }) => applicable)
}

/** Lists the open alerts that a failure of the check has raised. */
export const listAlertsOfCheck = (check: string, alerts: readonly ApiAlert[]): ApiAlert[] =>
  alerts.filter(
    (alert) =>
      isOpen(alert) &&
      alert.conditions.some(
        ({ source, name, clearedAt }) => source === 'check' && name === check && !clearedAt,
      ),
  )

/**
 * Gives one verdict for the network. It is `good` only if current and complete evidence shows no fault.
 * @param omitsAlerted leaves out of the findings the failed checks and rotten agents that an open alert has
 */
export function evaluateNetwork(inputs: VerdictInputs, omitsAlerted = false): NetworkVerdict {
  const { alerts, agents, pastChecks } = inputs
  const open = alerts.data?.alerts.filter(isOpen) ?? []
  const checks = selectCheckResults(inputs) ?? []
  const listChecks = (verdict: string) => checks.flatMap((one) => (one.verdict === verdict ? one.check : []))
  const listAgents = (status: string) =>
    agents.data?.agents.flatMap((one) => (one.status === status && !one.device ? one.hostname : [])) ?? []
  const devices = agents.data?.agents.filter(({ device }) => device) ?? []
  const listDevices = (state: DeviceState) =>
    devices.flatMap(({ hostname, device }) => (device!.state === state ? hostname : []))
  const failed = listChecks('failed')
  const unknownClocks = checks.find(({ check }) => check === 'ntp')?.unknown ?? 0
  const withoutTimeDaemon =
    agents.data?.agents.flatMap((one) => (one.lacksTimeDaemon ? one.hostname : [])) ?? []
  const notSetUp = unknownClocks > 0 ? describeMissingTimeDaemons(withoutTimeDaemon) : []
  const isExplained = (check: string) =>
    check === 'ntp' && notSetUp.length > 0 && unknownClocks <= withoutTimeDaemon.length
  const undecided = listChecks('unknown').filter((check) => !isExplained(check))
  const rotten = listAgents('Rotten')
  const waiting = listAgents('Waiting')
  const listing = omitsAlerted ? open : []
  const silent = new Set(
    listing.flatMap(({ conditions }) =>
      conditions.flatMap(({ scope, hostname, clearedAt }) =>
        scope === 'node' && !clearedAt ? hostname : [],
      ),
    ),
  )
  const failures = [
    ...describeAlerts(open),
    ...describeNames(
      failed.filter((check) => listAlertsOfCheck(check, listing).length === 0),
      'check',
      'failed',
    ),
  ]
  const otherFindings = [
    ...describeNames(
      rotten.filter((hostname) => !silent.has(hostname)),
      'agent',
      'rotten',
    ),
    ...DEVICE_STATES.flatMap((state) =>
      state === 'ok'
        ? []
        : describeNames(listDevices(state), 'device', DEVICE_FINDINGS[state] ?? DEVICE_STATE_LABELS[state]),
    ),
    ...describeNames(waiting, 'agent', 'waiting'),
    ...describeNames(undecided, 'check', 'with unknown results'),
  ]
  const findings = [...failures, ...otherFindings]

  const outdated = [alerts, agents].find(isOutdated)
  if (outdated) {
    const age = outdated.data
      ? `The data is ${formatAge(outdated.ageMs)} old.`
      : 'The data could not be loaded.'
    const lastKnown = findings.map((finding, i) => (i === 0 ? `Last known: ${finding}` : finding))
    return { level: 'unknown', headline: 'Network status unknown', findings: lastKnown, doubts: [age] }
  }
  if (!alerts.data || !agents.data)
    return { level: 'unknown', headline: 'Loading the network status', findings: [], doubts: [] }

  const warnings = listWarnings([alerts.data, agents.data, pastChecks?.data])
  const gaps = warnings.filter(({ code }) => HOST_WARNING_CODES.includes(code))
  const blockers = listBlockers(
    inputs,
    warnings.filter((warning) => !gaps.includes(warning)),
  )
  const isModelOnly = alerts.data.probesOn === false
  const doubts = [...blockers, ...gaps.map(({ sentence }) => sentence), ...notSetUp]
  const has = pastChecks ? 'had' : 'has'
  const is = pastChecks ? 'was' : 'is'
  const need = pastChecks ? 'needed' : 'need'
  const toVerdict = (level: NetworkVerdict['level'], headline: string) => ({
    level,
    headline,
    findings,
    doubts,
  })
  const counted = open.filter((alert) => !isInformation(alert))
  const inNetwork = counted.filter(
    ({ conditions }) => conditions.length === 0 || conditions.some(isAboutNode),
  )
  const hasSevereAlert = inNetwork.some((alert) => isFiring(alert) && isSevere(alert))
  const acceptedAgents = checks.find(({ check }) => check === 'agents')?.accepted ?? 0
  if (
    hasSevereAlert ||
    agents.data.agents.filter(({ status }) => status === 'Rotten').length > acceptedAgents ||
    failed.some((check) => listAlertsOfCheck(check, open).some(isSevere))
  )
    return toVerdict('bad', `The network ${has} faults`)
  if (blockers.length > 0) return toVerdict('unknown', 'Network status unknown')
  const isInformational = (check: string) => {
    const raised = listAlertsOfCheck(check, open)
    return raised.length > 0 && raised.every(isInformation)
  }
  if (inNetwork.length > 0 || !failed.every(isInformational))
    return toVerdict('warning', `The network ${has} warnings`)
  if (counted.length > 0 || inputs.cluster?.data?.channelProblems?.length)
    return toVerdict('warning', `The telemetry servers ${need} attention`)
  if (otherFindings.length + gaps.length + notSetUp.length > 0)
    return toVerdict('unknown', 'No faults found, but results are incomplete')
  const basis = isModelOnly ? ', by the model alone' : ''
  // A check passes beside ports that a healthy network can leave unverified.
  const unverified = checks.flatMap((one) => (one.unknown > 0 ? one.check : []))
  return {
    ...toVerdict('good', `The network ${is} healthy${basis}${describeCaveat(alerts.data, checks)}`),
    findings: [
      ...(open.length > 0 ? failures : ['No alerts']),
      `${pluralize(checks.length - failed.length, 'check')} passed`,
      ...describeNames(
        checks.flatMap((one) => (one.accepted ? one.check : [])),
        'check',
        'with accepted failures',
      ),
      ...describeNames(unverified, 'check', 'with unverified ports'),
      `${pluralize(agents.data.agents.length - devices.length, 'agent')} fresh`,
      ...(devices.length > 0 ? [`${pluralize(devices.length, 'device')} polled`] : []),
    ],
  }
}

/** Such an alert is listed, but changes no verdict. Nor do the failures that it reports. */
const isInformation = ({ severity }: ApiAlert): boolean => severity === 'INFO'

/** A healthy verdict names what operators have quieted. The history and older sites have no counts. */
function describeCaveat({ inEffect }: AlertsResponse, checks: readonly ApiCheckResult[]): string {
  const parts = describeInEffect(inEffect).map(({ text }) => text)
  if (!inEffect?.acceptances && checks.some(({ accepted }) => accepted)) parts.push('accepted failures')
  return parts.length > 0 ? `, with ${new Intl.ListFormat('en-GB').format(parts)}` : ''
}

function describeAlerts(open: readonly ApiAlert[]): string[] {
  const firing = open.filter(isFiring).length
  const acknowledged = open.filter(({ state }) => state === 'acknowledged').length
  const pending = open.length - firing
  const suffix = acknowledged > 0 ? ` (${acknowledged} acknowledged)` : ''
  return [
    ...(firing > 0 ? [`${pluralize(firing, 'alert')} firing${suffix}`] : []),
    ...(pending > 0 ? [`${pluralize(pending, 'alert')} pending`] : []),
  ]
}

function describeNames(names: readonly string[], noun: string, state: string): string[] {
  if (names.length === 0) return []
  return [`${pluralize(names.length, noun)} ${state}: ${formatNames(names)}`]
}

function describeMissingTimeDaemons(hostnames: readonly string[]): string[] {
  if (hostnames.length === 0) return []
  return [
    `Not set up: no time daemon runs on ${formatNames(hostnames)}. Install one there: apt-get install chrony`,
  ]
}

function formatNames(names: readonly string[]): string {
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''
  return `${names.slice(0, MAX_NAMES).join(', ')}${more}`
}

/** The findings name these agents and devices already. What devices lack is not counted as verified. */
const AGENT_STATUS_CODES = ['rotten', 'waiting', 'device-stale', 'not-provided']

/** These concern single hosts, so the results for the rest of the network hold. */
const HOST_WARNING_CODES = [
  ...['unreadable', 'more-unreadable', 'left-out', 'no-rows', 'limited', 'more-limited', 'hellos-late'],
  ...['given-up', 'name-asked-for', 'more-names-asked-for', 'new-hosts-wait'],
]

/** Keeps one warning of each code, because the responses repeat a warning with different ages. */
function listWarnings(responses: readonly (NotedResponse | undefined)[]): ApiNote[] {
  const all = responses.flatMap(listDoubts).filter(({ code }) => !AGENT_STATUS_CODES.includes(code))
  return [...Map.groupBy(all, ({ code }) => code).values()].map(([first]) => first!)
}

/** Lists the reasons that nothing can be said about the network as a whole. */
function listBlockers(inputs: VerdictInputs, warnings: readonly ApiNote[]): string[] {
  const { alerts, agents, pastChecks, cluster } = inputs
  const sentences = warnings.map(({ sentence }) => sentence)
  const add = (code: string, sentence: string) => {
    if (!warnings.some((warning) => warning.code === code)) sentences.push(sentence)
  }
  const { current = false, problems = [], pendingChecks = [] } = alerts.data?.evaluation ?? {}
  // Agents stay fresh for 90 s after their last accepted heartbeat.
  if (cluster?.data?.state === 'no writes' && !isOutdated(cluster))
    add('no-writes', 'The telemetry servers accept no writes, so newer changes are not shown.')
  if (!agents.data?.agents.length) add('no-agents', 'No agent has reported.')
  if (pastChecks) {
    if (pastChecks.error) sentences.push(`The checks could not be run. ${pastChecks.error.message}`)
    else if (!pastChecks.data) sentences.push('The checks have not been run for this time yet.')
  } else if (!current) add('alerts-not-evaluated', 'Alerts and checks are not being evaluated.')
  else if (problems.length > 0) add('alerts-incomplete', `The evaluation is incomplete: ${problems[0]}`)
  else if (pendingChecks.length > 0)
    sentences.push(`Checks without a current result: ${pendingChecks.join(', ')}.`)
  if (!selectCheckResults(inputs)?.length && sentences.length === 0)
    sentences.push('No check has a result yet.')
  return sentences
}

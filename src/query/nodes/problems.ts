/* Says what is wrong with a node's reporting, and what to do about it. */

import { formatAge } from '../../base/text/format/duration.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { type AgentLiveness, hasClockSkew, isPolled } from '../../network/state/agent-liveness.ts'
import { listUnreadableTables, type UnreadableTable } from '../../network/state/unreadable-tables.ts'
import { quotaReasons } from '../../protocol/messages/quota-reasons.ts'
import type { DeviceState } from '../../protocol/poller/device-state.ts'
import type { ApprovalRequest, NodeProblem } from '../../protocol/query/node-records.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { getTableTitle } from '../../tables/index.ts'
import { getActiveQuota } from '../core/agent-warnings.ts'

const MAX_REASON_CHARS = 300

type Advice = Pick<NodeProblem, 'advice' | 'command'>

const advise = (text: string, command?: string): Advice =>
  command === undefined ? { advice: text, command: null } : { advice: `${text}: ${command}`, command }

const CHECK_SERVERS = advise('Check the telemetry servers', 'netq config ts check')

type Diagnosis = Pick<NodeProblem, 'level' | 'title'> & Advice

const AGENT_DIAGNOSES: Readonly<Record<string, Diagnosis>> = {
  Rotten: {
    level: 'bad',
    title: 'Not reporting',
    ...advise('Check that the node is up, and run there', 'netq config show server'),
  },
  Waiting: { level: 'unknown', title: 'State unknown', ...CHECK_SERVERS },
}

const DEVICE_DIAGNOSES: Readonly<Record<Exclude<DeviceState, 'ok'>, Diagnosis>> = {
  unreachable: {
    level: 'bad',
    title: 'Unreachable',
    ...advise('Check that the device is up, and that it admits the telemetry servers.'),
  },
  'login-refused': {
    level: 'bad',
    title: 'Login refused',
    ...advise('Check its credential. For details', 'netq show devices'),
  },
  'poller-down': { level: 'warning', title: 'Poller down', ...CHECK_SERVERS },
  pending: {
    level: 'unknown',
    title: 'Not polled yet',
    ...advise('If this lasts, see', 'netq show devices'),
  },
  unknown: AGENT_DIAGNOSES.Waiting!,
}

function toSentence(clause: string): string {
  const text = truncatePrintable(clause, MAX_REASON_CHARS).replace(/\.$/, '')
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

export function listLivenessProblems({ status, reason, deviceState }: AgentLiveness): NodeProblem[] {
  if (status === 'Fresh') return []
  const diagnosis =
    deviceState && deviceState !== 'ok' ? DEVICE_DIAGNOSES[deviceState] : AGENT_DIAGNOSES[status]!
  return [{ code: 'not-current', ...diagnosis, reason: toSentence(reason) }]
}

/** @param isKnown true if another agent has reported under the hostname */
export function describeRequest({ fingerprint }: ApprovalRequest, isKnown: boolean): NodeProblem {
  const agent = isKnown
    ? 'Another agent claims this name, as after a reinstallation'
    : 'A new node asks to join'
  return {
    code: 'approval',
    level: 'warning',
    title: 'Waits for approval',
    reason: `${agent}, with fingerprint ${fingerprint}.`,
    ...advise('Before you approve it, compare that on the node', 'netq config show server'),
  }
}

export function listAcceptanceProblems({ unaccepted }: AgentRecord): NodeProblem[] {
  if (!unaccepted) return []
  return [
    {
      code: 'unaccepted',
      level: 'hint',
      title: 'Unaccepted agent',
      reason: 'It joined without a token, so it can neither query nor probe.',
      ...advise('To let it query and probe', 'netq accept agent <hostname>'),
    },
  ]
}

export function listQuotaProblems(agent: AgentRecord, now: number): NodeProblem[] {
  const quota = getActiveQuota(agent, now)
  if (!quota) return []
  return [
    {
      code: 'limited',
      level: 'warning',
      title: 'Updates rejected',
      reason: toSentence(quotaReasons.toMessage(quota.limitation).sentence),
      ...advise('To see the limits', 'netq show limits'),
    },
  ]
}

function adviseOnFailure({ isGivenUp, isPolled }: UnreadableTable): string {
  if (isGivenUp) return 'Remove the excess rows on the node, or raise the limit.'
  if (isPolled) return 'Check what the credential may read on the device.'
  return 'Fix the program that it names. If you removed that on purpose, restart the agent.'
}

export function listCollectionProblems(agent: AgentRecord): NodeProblem[] {
  const failures = listUnreadableTables([agent])
  const [first] = failures
  if (!first) return []
  const tables = [...new Set(failures.map(({ table }) => getTableTitle(table)))].join(', ')
  return [
    {
      code: 'unreadable',
      level: 'warning',
      title: 'Incomplete data',
      reason: toSentence(`cannot read ${tables}: ${first.reason}`),
      ...advise(adviseOnFailure(first)),
    },
  ]
}

export function listClockProblems(agent: AgentRecord, lacksTimeDaemon: boolean): NodeProblem[] {
  const advice = lacksTimeDaemon
    ? advise('Install a time daemon', 'apt-get install chrony')
    : advise('Check its time servers', 'netq show ntp')
  // The skew of a device is that of its poller, and no daemon can be installed on it.
  const hasAgent = !isPolled(agent)
  if (hasAgent && hasClockSkew(agent)) {
    const reason = `Its clock is ${formatAge(Math.abs(agent.skew))} ${agent.skew > 0 ? 'behind' : 'ahead'}.`
    return [{ code: 'clock-skew', level: 'warning', title: 'Clock is off', reason, ...advice }]
  }
  if (agent.info.ntpSync === false) {
    const reason = 'Its time daemon is not synchronized.'
    return [{ code: 'clock-unsynchronized', level: 'warning', title: 'Clock may drift', reason, ...advice }]
  }
  const reason = 'No time daemon runs, so its clock may drift.'
  return hasAgent && lacksTimeDaemon
    ? [{ code: 'no-time-daemon', level: 'hint', title: 'No time daemon', reason, ...advice }]
    : []
}

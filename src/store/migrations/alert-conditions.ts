/** Converts the members of open alerts from store format 1. */

import type { AlertMember } from '../../protocol/alerts/alert.ts'
import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import { listPossibleHostnames } from '../../protocol/outages/outage-rows.ts'

/** Format 1 stores an accepted member without an alert, and its alert's ID in `acceptedIn`. */
export function migrateAlertMember(text: string): string {
  const { acceptedIn, ...stored } = JSON.parse(text) as AlertMember & { readonly acceptedIn?: string }
  const member = { ...stored, condition: deriveConditionFields(stored.condition) }
  const isAccepted = acceptedIn !== undefined && member.alertId === ''
  return JSON.stringify(isAccepted ? { ...member, alertId: acceptedIn, isAccepted } : member)
}

/** Releases before 0.4.0 stored these fields only within the key or the message. */
function deriveConditionFields(stored: AlertCondition): AlertCondition {
  const { key, source, message, diagnosis } = stored
  const condition = diagnosis
    ? { ...stored, diagnosis: { ...parseDiagnosis(diagnosis), ...diagnosis } }
    : stored
  if (source === 'threshold' && !condition.breach) {
    const [ruleId = '', , ...label] = key.split(' ')
    return { ...condition, breach: { ruleId, label: label.join(' ') } }
  }
  if (source !== 'check' || condition.item) return condition
  const [check, test, hostname, ...subject] = (diagnosis?.partOf ?? key).split('\t')
  if (hostname === undefined) return condition
  const item = { testId: `${check}\t${test}`, hostname, subject: subject.join('\t') }
  return { ...condition, item, namedNodes: listPossibleHostnames(message) }
}

function parseDiagnosis({ kind, object = '' }: Diagnosis): Partial<Diagnosis> {
  const words = object.split(' ')
  const [first = '', second] = words
  if (kind === 'session-down' && second) return { session: { vrf: first, neighbor: second } }
  if (kind === 'daemon' && (words.includes('lldp') || words.includes('lldpd'))) return { isLldp: true }
  return first === 'vtep-address-missing' ? { isVtepMissing: true } : {}
}

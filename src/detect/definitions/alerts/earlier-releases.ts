/** Derives what releases before 0.4.0 stored only within a key or a message. No other code reads those. */

import type { Outage } from '../outages/outage.ts'
import type { AlertCondition } from './condition.ts'
import type { Diagnosis } from './diagnosis.ts'

/** Any of these words may be a hostname. */
const listWords = (text: string): string[] => text.match(/\w[\w.-]*/g) ?? []

function parseDiagnosis({ kind, object = '' }: Diagnosis): Partial<Diagnosis> {
  const words = object.split(' ')
  const [first = '', second] = words
  if (kind === 'session-down' && second) return { session: { vrf: first, neighbor: second } }
  if (kind === 'daemon' && (words.includes('lldp') || words.includes('lldpd'))) return { isLldp: true }
  return first === 'vtep-address-missing' ? { isVtepMissing: true } : {}
}

export function upgradeCondition(stored: AlertCondition): AlertCondition {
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
  return { ...condition, item, namedNodes: listWords(message) }
}

export const listOutageNodes = ({ namedNodes, title }: Outage): readonly string[] =>
  namedNodes ?? listWords(title)

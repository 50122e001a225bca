import type { StoredAlert } from '../../src/protocol/alerts/alert.ts'
import type { Acceptance } from '../../src/settings/acceptances/schema.ts'

/** The record that `netq accept alert` stores. */
export function buildAlertAcceptance(id: string, alert?: Pick<StoredAlert, 'firedAt'>): Acceptance {
  const firedAt = alert?.firedAt
  const selector = { kind: 'alert', id, summary: '', ...(firedAt !== undefined && { firedAt }) } as const
  return { name: `alert-${id}`, created: 0, by: 'noc on 10.0.0.1', selector }
}

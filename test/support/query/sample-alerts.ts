import type { AlertingStatus, StoredAlert, StoredCondition } from '../../../src/protocol/alerts/alert.ts'

export const createCondition = (since: number, fields: Partial<StoredCondition> = {}): StoredCondition => ({
  key: 'bgp leaf01 swp51',
  source: 'check',
  name: 'bgp',
  scope: 'session',
  severity: 'ERROR',
  since,
  hostname: 'leaf01',
  interface: 'swp51',
  peer: 'spine01',
  message: 'leaf01 swp51: BGP session is not established',
  ...fields,
})

/** Returns a firing alert, as the notifier stores it. */
export const createAlert = (id: string, since: number, fields: Partial<StoredAlert> = {}): StoredAlert => ({
  id,
  state: 'firing',
  severity: 'ERROR',
  hostname: 'leaf01',
  since,
  firedAt: since + 5000,
  summary: 'leaf01 swp51 is down: 1 session',
  cause: { hostname: 'leaf01', text: 'link swp51 state up -> down', time: since - 1000 },
  conditions: [createCondition(since)],
  ...fields,
})

export const createAlertingStatus = (time: number, fields: Partial<AlertingStatus> = {}): AlertingStatus => ({
  time,
  checks: [{ check: 'bgp', verdict: 'passed', judged: 8, failed: 0, unknown: 0, time }],
  problems: [],
  ...fields,
})

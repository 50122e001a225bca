import type { AlertsResponse, ApiAlert, ApiCondition } from '../../src/protocol/alerts/api-alerts.ts'

/* Builders for the response of /api/v1/alerts, as the console reads it. */

const SINCE_SECONDS = Date.parse('2026-11-23T15:00:00.400Z') / 1000

export const createCondition = (overrides: Partial<ApiCondition> = {}): ApiCondition => ({
  source: 'check',
  name: 'mtu',
  scope: 'link',
  severity: 'ERROR',
  hostname: 'leaf01',
  interface: 'swp51',
  peer: 'spine01',
  message: 'MTU Mismatch',
  since: SINCE_SECONDS,
  clearedAt: null,
  examplePath: null,
  title: 'MTU Mismatch',
  detail: false,
  ...overrides,
})

export const createAlert = (overrides: Partial<ApiAlert> = {}): ApiAlert => ({
  id: '1',
  state: 'firing',
  severity: 'ERROR',
  hostname: 'leaf01',
  summary: 'MTU Mismatch',
  since: SINCE_SECONDS,
  firedAt: SINCE_SECONDS + 10,
  resolvedAt: null,
  cause: null,
  acknowledgment: null,
  silenced: false,
  accepted: false,
  flapping: false,
  returns: 0,
  clearedAt: null,
  resolvesAt: null,
  update: null,
  conditions: [createCondition()],
  omittedConditions: 0,
  ...overrides,
})

type Evaluation = NonNullable<AlertsResponse['evaluation']>

export const createEvaluation = (overrides: Partial<Evaluation> = {}): Evaluation => ({
  time: SINCE_SECONDS,
  current: true,
  problems: [],
  pendingChecks: [],
  checks: [{ check: 'mtu', verdict: 'passed', judged: 8, failed: 0, unknown: 0 }],
  ...overrides,
})

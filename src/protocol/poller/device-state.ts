/**
 * The states of a polled device, with their labels. `unknown`: the replica is stale, or the cluster could not
 * accept the poller's reports. network/state/agent-liveness.ts decides between them.
 */
export const DEVICE_STATE_LABELS = {
  ok: 'ok',
  unreachable: 'unreachable',
  'login-refused': 'login refused',
  'poller-down': 'poller down',
  pending: 'not polled yet',
  unknown: 'unknown',
} as const

export type DeviceState = keyof typeof DEVICE_STATE_LABELS

export const DEVICE_STATES = Object.keys(DEVICE_STATE_LABELS) as DeviceState[]

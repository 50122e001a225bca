import { DEVICE_STATE_LABELS, type DeviceState } from '../../../src/poller/definitions/device-state.ts'
import type { ApiRow } from '../../lib/api-rows.ts'

/** What `show agents` says about a polled device. */
export interface PolledDevice {
  readonly state: DeviceState
  readonly driver: string | null
  readonly address: string | null
  readonly poller: string | null
  /** The titles of the tables that it does not provide. */
  readonly notProvided: readonly string[]
}

/** Returns undefined for a node with an agent. */
export const getDevice = (agent: ApiRow) => agent.device as PolledDevice | undefined

export const formatDeviceBadge = ({ state }: PolledDevice): string =>
  state === 'ok' ? 'Polled' : `Polled device: ${DEVICE_STATE_LABELS[state]}`

/** Returns the entries of the system information that take the place of the agent's. */
export function describePolling({ driver, address, poller, notProvided }: PolledDevice) {
  return {
    Polled: driver && `${address} by ${driver.toUpperCase()}`,
    Poller: poller,
    Times: 'sampled: ~ marks the poll that found a change',
    'Not provided': notProvided.join(', '),
  }
}

/** Takes the place of a section that would otherwise look empty. */
export function NotProvidedSection({ title }: { readonly title: string }) {
  return (
    <section class="node-section" aria-label={title}>
      <div class="node-toolbar">
        <h2>{title}</h2>
        <span class="muted">not provided by this device</span>
      </div>
    </section>
  )
}

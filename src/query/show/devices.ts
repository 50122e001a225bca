import { formatAge } from '../../base/text/format/duration.ts'
import { correctClockSkew, evaluateDevice, getLastContact } from '../../network/state/agent-liveness.ts'
import { DEVICE_STATE_LABELS } from '../../protocol/poller/device-state.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'
import { describeHold } from '../../protocol/values/held-device.ts'
import { toHeldDevice } from '../../settings/devices/device-hold.ts'
import { type Device, formatDeviceAddress } from '../../settings/devices/schema.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  renderResultTable,
} from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const COLUMNS = defineColumns({
  hostname: 'Hostname',
  address: 'Address',
  driver: 'Driver',
  state: 'State',
  since: 'Since',
  poller: 'Poller',
  lastAnswer: 'Last Answer',
  reason: 'Reason',
})

/** Elsewhere a held device is `login-refused`, like any device whose login the poller withholds. */
const STATE_LABELS = { ...DEVICE_STATE_LABELS, held: 'held' } as const

const FIELDS = {
  hostname: stringSchema,
  address: { ...stringSchema, description: "with the port, unless it is the driver's standard one" },
  driver: stringSchema,
  credential: { ...stringSchema, description: 'the name of the credential' },
  state: createEnumSchema(...Object.keys(STATE_LABELS)),
  since: nullableTimestampSchema,
  poller: { ...nullableStringSchema, description: 'the server that polled the device last' },
  lastAnswer: nullableTimestampSchema,
  reason: nullableStringSchema,
}

/** Handles `show devices`: one record per device that an operator has added. */
export const devicesHandler = defineQuery(
  builtinQueries.devices,
  { name: 'devices', columns: COLUMNS, fields: FIELDS },
  async (params, { store, devices }, at) => {
    const matches = createHostFilter(params)
    const [all, agents, health] = await Promise.all([devices(), store.agents(matches), store.health()])
    const nodes = new Map(agents.map((agent) => [agent.hostname, agent]))
    const records = all
      .filter(({ name }) => matches(name))
      .map((device) => toRecord(device, nodes.get(device.name), health, at))
    const formatTime = (seconds: number | null) =>
      seconds === null ? '-' : `${formatAge(Math.max(0, at - 1000 * seconds))} ago`
    const cells = () =>
      records.map(({ hostname, address, driver, state, since, poller, lastAnswer, reason }) => [
        ...[hostname, address, driver, STATE_LABELS[state], formatTime(since)],
        ...[poller ?? '-', formatTime(lastAnswer), reason ?? '-'],
      ])
    const warnings = [
      ...buildReplicaWarnings(health, at),
      ...(records.length === 0 ? buildUnknownHostWarnings(agents, params.hostname) : []),
    ]
    const table = { name: 'devices', count: records.length, headers: toHeaders(COLUMNS), cells }
    return renderResultTable({ ...table, records: () => records }, params, warnings, { health, at })
  },
)

function toRecord(device: Device, node: AgentRecord | undefined, health: StoreHealth, at: number) {
  const liveness = evaluateDevice(node, health, at)
  const status = node?.info.device
  // A poll from before the device was added again says nothing about its new address or credential.
  const isOutdated = status?.state === liveness.deviceState && status.configured < device.created
  const state = isOutdated ? 'pending' : liveness.deviceState
  const isReported = node !== undefined && status?.state === state
  const lastAnswer = node && getLastContact(node)
  const pendingSince = Math.max(device.created, (status?.isPending && lastAnswer) || 0)
  const otherSince = { pending: pendingSince, 'poller-down': node?.seen }[state as string]
  const since = isReported ? correctClockSkew(status.since, node) : otherSince
  const record = {
    hostname: device.name,
    address: formatDeviceAddress(device),
    driver: device.driver,
    credential: device.credential,
    state,
    since: since ? since / 1000 : null,
    poller: status?.poller ?? null,
    lastAnswer: lastAnswer ? lastAnswer / 1000 : null,
    reason: isReported ? (status.reason ?? null) : state === 'pending' ? null : liveness.reason,
  }
  if (!device.isHeld) return record
  // The record decides, because the poller may be down or may not have reported yet.
  const heldSince = state === 'login-refused' ? record.since : null
  return { ...record, state: 'held' as const, since: heldSince, reason: describeHold(toHeldDevice(device)) }
}

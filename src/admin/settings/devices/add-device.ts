import { EXIT_NEEDS_CONFIRMATION } from '../../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../../protocol/messages/exit-status.ts'
import { type ProgressStep, progressSteps } from '../../../protocol/messages/progress.ts'
import { getTransport } from '../../../settings/devices/drivers.ts'
import type { TrustCheck } from '../../core/first-contact.ts'
import { emitFinalSteps } from '../../core/progress.ts'
import type { StreamingCommand } from '../../core/stream-steps.ts'
import type { DeviceAdder, PlannedDevice, TestOutcome } from './device-adder.ts'
import type { DeviceEntry } from './device-entry.ts'
import { identifyDevices } from './identify-devices.ts'

/** Prepares `netq add device`. Throws ApiError if the entry is invalid. */
export function prepareAddDevice(
  adder: DeviceAdder,
  entry: DeviceEntry,
  force: boolean,
  isTrusted: TrustCheck,
): StreamingCommand {
  const planned = adder.plan(entry)
  if (Array.isArray(planned)) throw new ApiError(apiErrors.create('bad-device', { problems: planned }))
  const { address } = planned
  return async (emit, isClientConnected) => {
    emit(progressSteps.create('device-testing', { address, credential: planned.credential.name }))
    const [device] = (await identifyDevices(adder, [planned], isTrusted, emit, isClientConnected)) ?? []
    if (!device) return EXIT_NEEDS_CONFIRMATION
    const test = await adder.test(device)
    const trust = describeTrust(device, test)
    if (trust) emit(progressSteps.create('device-trust', { trust }))
    if (test.state === 'ok') emit(describeFindings(test))
    else {
      emit(progressSteps.create('device-test-failed', { address, problem: test.problem }))
      if (!force) return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('device-force-hint'))
    }
    if (!isClientConnected()) return EXIT_STATUS.negative
    const stored = await adder.store(device, test)
    if ('problem' in stored)
      return emitFinalSteps(
        emit,
        EXIT_STATUS.negative,
        progressSteps.create('device-refused', { address, ...stored }),
      )
    return emitFinalSteps(
      emit,
      EXIT_STATUS.success,
      progressSteps.create('device-added', { address, ...stored }),
    )
  }
}

/** Says what identifies the device from now on. Returns undefined if its driver verifies nothing. */
export function describeTrust(planned: PlannedDevice, test: TestOutcome): string | undefined {
  const own = describeOwnTrust(planned, test)
  const { jumpFingerprint } = planned.endpoint
  return jumpFingerprint ? `${own}; the jump host's key pinned to ${jumpFingerprint}` : own
}

function describeOwnTrust({ endpoint }: PlannedDevice, test: TestOutcome): string | undefined {
  const { identity } = getTransport(endpoint.driver)
  if (!identity) return undefined
  if (endpoint.fingerprint) return `${identity} pinned to ${endpoint.fingerprint}`
  if (test.state === 'ok') return 'certificate verified by a system CA'
  return `no ${identity} is pinned; with \`force\`, \`netq show devices\` names the one to accept`
}

function describeFindings(test: Extract<TestOutcome, { state: 'ok' }>): ProgressStep {
  const { systemName, description, rows, unreadable, notProvided } = test
  return progressSteps.create('device-found', {
    ...(systemName !== undefined && { systemName }),
    ...(description !== undefined && { description }),
    tables: Object.entries(rows).map(([table, count]) => ({ table, rows: count })),
    unreadable: Object.entries(unreadable).map(([table, reason]) => ({ table, reason })),
    notProvided,
  })
}

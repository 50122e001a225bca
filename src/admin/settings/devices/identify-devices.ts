import { formatJumpHost, parseJumpHost } from '../../../base/text/net/jump-host.ts'
import { type EmitProgress, progressSteps } from '../../../protocol/messages/progress.ts'
import { getTransport } from '../../../settings/devices/drivers.ts'
import type { TrustCheck } from '../../core/first-contact.ts'
import type { DeviceAdder, IdentifyOutcome, PlannedDevice } from './device-adder.ts'
import { scheduleTests } from './test-scheduler.ts'

const hasUnknownJumpHost = ({ endpoint }: PlannedDevice): boolean =>
  endpoint.jump !== undefined && endpoint.jumpFingerprint === undefined

/** Omits the user, because all users of a jump host see one host key. */
const formatJumpAddress = ({ endpoint }: PlannedDevice): string =>
  formatJumpHost({ ...parseJumpHost(endpoint.jump!)!, user: undefined })

/**
 * Shows the fingerprints of the new jump hosts and devices, and pins those that the operator trusts. A device
 * can be identified only once its jump host is trusted. Resolves to undefined if a confirmation is missing.
 */
export async function identifyDevices<T extends PlannedDevice>(
  adder: DeviceAdder,
  devices: readonly T[],
  isTrusted: TrustCheck,
  emit: EmitProgress,
  shouldContinue: () => boolean,
): Promise<T[] | undefined> {
  const current = new Map(devices.map((device) => [device, device]))
  let isConfirmed = true
  const identify = async (targets: readonly T[], apply: (target: T, outcome: IdentifyOutcome) => void) =>
    scheduleTests(
      targets,
      async (target, skipped) => {
        const outcome = skipped ?? (await adder.identify(current.get(target)!))
        apply(target, outcome)
        return outcome.state === 'identified' ? 'ok' : outcome.state
      },
      shouldContinue,
    )
  const pin = (
    receivers: readonly T[],
    field: 'fingerprint' | 'jumpFingerprint',
    presenter: { readonly peer: string; readonly identity: string },
    outcome: IdentifyOutcome,
  ) => {
    if (outcome.state !== 'identified') {
      for (const one of receivers) current.set(one, { ...current.get(one)!, failure: outcome })
      return
    }
    const { fingerprint } = outcome
    if (fingerprint === undefined) return
    const step = progressSteps.create('device-presents', { ...presenter, fingerprint })
    emit(step)
    if (!isTrusted(step)) {
      isConfirmed = false
      return
    }
    for (const one of receivers) {
      const device = current.get(one)!
      current.set(one, { ...device, endpoint: { ...device.endpoint, [field]: fingerprint } })
    }
  }

  const byJumpHost = Map.groupBy(devices.filter(hasUnknownJumpHost), formatJumpAddress)
  const firstBehindEach = [...byJumpHost.values()].map(([first]) => first!)
  await identify(firstBehindEach, (first, outcome) => {
    const address = formatJumpAddress(first)
    const presenter = { peer: `The jump host ${address}`, identity: 'host key' }
    pin(byJumpHost.get(address)!, 'jumpFingerprint', presenter, outcome)
  })
  const reachable = devices.filter((one) => one.isFirstUse && !hasUnknownJumpHost(current.get(one)!))
  await identify(reachable, (device, outcome) => {
    const presenter = { peer: device.address, identity: getTransport(device.endpoint.driver).identity! }
    pin([device], 'fingerprint', presenter, outcome)
  })
  if (isConfirmed) return [...current.values()]
  emit(progressSteps.create('device-unconfirmed'))
  return undefined
}

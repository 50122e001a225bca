import { errorMessage } from '../../../base/platform/log.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../../protocol/cluster/local-api.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import { EXIT_STATUS } from '../../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../../protocol/messages/progress.ts'
import type { importDevicesRoute } from '../../../settings/devices/routes.ts'
import { formatDeviceAddress, MAX_DEVICES } from '../../../settings/devices/schema.ts'
import type { ClientConnectedCheck } from '../../core/deps.ts'
import type { TrustCheck } from '../../core/first-contact.ts'
import { emitFinalSteps } from '../../core/progress.ts'
import { describeTrust } from './add-device.ts'
import type { DeviceAdder, PlannedDevice, TestFailure, TestOutcome } from './device-adder.ts'
import { identifyDevices } from './identify-devices.ts'
import { scheduleTests } from './test-scheduler.ts'

const MAX_SHOWN_MISTAKES = 100

type ImportRequest = RouteInput<typeof importDevicesRoute>
type Mistake = ImportRequest['mistakes'][number]

type ListedDevice = PlannedDevice & { readonly line: number }

/** Runs `netq add devices`. A file with a mistake changes nothing; after that, each device stands alone. */
export async function importDevices(
  adder: DeviceAdder,
  request: ImportRequest,
  isTrusted: TrustCheck,
  emit: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<number> {
  const { devices, mistakes } = planImport(adder, request)
  if (mistakes.length > 0) {
    const shown = mistakes.slice(0, MAX_SHOWN_MISTAKES)
    for (const mistake of shown)
      emit(progressSteps.create('device-file-mistake', { file: request.file, ...mistake }))
    emit(progressSteps.create('device-file-refused', { mistakes: mistakes.length, shown: shown.length }))
    return EXIT_STATUS.negative
  }
  for (const warning of [...(request.warnings ?? []), ...describeIgnoredSettings(devices)])
    emit(progressSteps.create('device-file-warning', { file: request.file, warning }))
  const unchanged = devices.filter(isUnchanged)
  for (const { name = '', address } of unchanged)
    emit(progressSteps.create('device-unchanged', { name, address }))
  const changed = devices.filter((device) => !isUnchanged(device))
  if (request.dryRun) {
    for (const {
      name,
      address,
      credential,
      previous,
      endpoint: { jump },
    } of changed) {
      const facts = { ...(name && { name }), address, credential: credential.name, isUpdate: !!previous }
      emit(progressSteps.create('device-planned', { ...facts, ...(jump && { jump }) }))
    }
    return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('dry-run'))
  }
  if (changed.length > 0) emit(progressSteps.create('devices-testing', { count: changed.length }))
  const identified = await identifyDevices(adder, changed, isTrusted, emit, isClientConnected)
  if (!identified) return EXIT_NEEDS_CONFIRMATION
  const { stored, writeError } = await addAll(
    adder,
    identified,
    request.force === true,
    emit,
    isClientConnected,
  )
  const failed = changed.length - stored
  emit(progressSteps.create('devices-imported', { stored, unchanged: unchanged.length, failed }))
  if (writeError) return EXIT_STATUS.indeterminate
  return failed > 0 ? EXIT_STATUS.negative : EXIT_STATUS.success
}

function describeIgnoredSettings(devices: readonly PlannedDevice[]): string[] {
  const uses = devices.flatMap(({ ignored, name, address }) =>
    ignored.map((setting) => ({ setting, device: name ?? address })),
  )
  return [...Map.groupBy(uses, ({ setting }) => setting)].map(
    ([setting, list]) => `${setting} is ignored for ${formatShortList(list.map(({ device }) => device))}`,
  )
}

/** Adding a device again resets what its poller remembers, which a repeated import must not do. */
const isUnchanged = ({ previous, address, credential, endpoint }: PlannedDevice): boolean =>
  previous?.credential === credential.name &&
  previous.jump === endpoint.jump &&
  previous.jumpCredential === endpoint.jumpCredential &&
  previous.driver === endpoint.driver &&
  previous.fingerprint === endpoint.fingerprint &&
  previous.jumpFingerprint === endpoint.jumpFingerprint &&
  formatDeviceAddress(previous) === address

function planImport(adder: DeviceAdder, request: ImportRequest) {
  const devices: ListedDevice[] = []
  const mistakes: Mistake[] = [...request.mistakes]
  const firstLines = new Map<string, number>()
  for (const {
    line,
    credential = request.credential,
    driver = request.driver,
    ...entry
  } of request.entries) {
    const planned = adder.plan({ ...entry, credential, driver }, request.jumpCredential)
    if (Array.isArray(planned)) {
      mistakes.push(...planned.map((problem) => ({ line, problem })))
      continue
    }
    const keys = [`the address ${planned.address}`, ...(planned.name ? [`the name ${planned.name}`] : [])]
    const repeated = keys.find((key) => firstLines.has(key))
    if (repeated) mistakes.push({ line, problem: `${repeated} is also on line ${firstLines.get(repeated)}` })
    else for (const key of keys) firstLines.set(key, line)
    devices.push({ ...planned, line })
  }
  const added = devices.filter(({ previous }) => !previous).length
  if (added > adder.freeSlots)
    mistakes.push({ problem: `${pluralize(added, 'new device')} would exceed the limit of ${MAX_DEVICES}` })
  return { devices, mistakes: mistakes.sort((a, b) => (a.line ?? 0) - (b.line ?? 0)) }
}

/** Stops at the first write that fails, because the next ones would fail too. */
async function addAll(
  adder: DeviceAdder,
  devices: readonly ListedDevice[],
  force: boolean,
  emit: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<{ stored: number; writeError: boolean }> {
  const totals = { stored: 0, writeError: false }
  const add = async (device: ListedDevice, skipped: TestFailure | undefined) => {
    const { name, address, line } = device
    const test = skipped ?? (await adder.test(device))
    const result =
      test.state !== 'ok' && !force
        ? { problem: test.problem }
        : await adder.store(device, test).catch((error: unknown) => {
            totals.writeError = true
            return { problem: `the import stops here: ${errorMessage(error)}` }
          })
    if ('problem' in result)
      emit(progressSteps.create('device-not-imported', { ...(name && { name }), address, line, ...result }))
    else {
      totals.stored++
      const summary = [summarizeTest(test), describeTrust(device, test)].filter(Boolean).join('; ')
      emit(progressSteps.create('device-imported', { address, ...result, summary }))
    }
    return test.state
  }
  await scheduleTests(devices, add, () => isClientConnected() && !totals.writeError)
  return totals
}

function summarizeTest(test: TestOutcome): string {
  if (test.state !== 'ok') return `forced; ${test.problem}`
  const counts = Object.values(test.rows)
  const rows = pluralize(
    counts.reduce((sum, count) => sum + count, 0),
    'row',
  )
  const unreadable = Object.keys(test.unreadable).join(', ')
  return `${rows} in ${pluralize(counts.length, 'table')}${unreadable && `; unreadable: ${unreadable}`}`
}

import { EXIT_STATUS } from '../../../base/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../../base/messages/progress.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import type { RouteInput } from '../../../base/protocol/route.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import type { ClientConnectedCheck } from '../../../cluster/api/core/deps.ts'
import { emitFinalSteps } from '../../../cluster/api/core/progress.ts'
import type { importDevicesRoute } from '../routes.ts'
import { formatDeviceAddress, MAX_DEVICES } from '../schema.ts'
import { describeTrust } from './add-device.ts'
import type { DeviceAdder, PlannedDevice, TestOutcome } from './device-adder.ts'

const MAX_SHOWN_MISTAKES = 100

const MAX_PARALLEL_TESTS = 16
/** Central authentication commonly locks an account after five failures. */
const MAX_REFUSALS = 3

interface CredentialUse {
  running: number
  accepted: number
  refused: number
}

type ImportRequest = RouteInput<typeof importDevicesRoute>
type Mistake = ImportRequest['mistakes'][number]

type ListedDevice = PlannedDevice & { readonly line: number }

/** Runs `netq add devices`. A file with a mistake changes nothing; after that, each device stands alone. */
export async function importDevices(
  adder: DeviceAdder,
  request: ImportRequest,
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
  const { stored, writeError } = await addAll(adder, changed, request.force === true, emit, isClientConnected)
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
  const add = async (device: ListedDevice, mayTest: boolean) => {
    const { name, address, line, credential } = device
    const skipped = `not tested, because the credential ${credential.name} was refused ${MAX_REFUSALS} times`
    const test: TestOutcome = mayTest ? await adder.test(device) : { state: 'untested', problem: skipped }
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

/**
 * Runs `handle` for each device, several at a time. A credential starts with as many tests as it may fail,
 * and earns another with each success, so a wrong one is tried MAX_REFUSALS times at most.
 * @param handle must not test the device if `mayTest` is false, and must not reject
 */
async function scheduleTests<T extends { readonly credential: { readonly name: string } }>(
  devices: readonly T[],
  handle: (device: T, mayTest: boolean) => Promise<TestOutcome['state']>,
  shouldContinue: () => boolean,
): Promise<void> {
  const queues = [...Map.groupBy(devices, ({ credential }) => credential.name).values()].map((waiting) => ({
    waiting,
    use: { running: 0, accepted: 0, refused: 0 },
  }))
  const running = new Set<Promise<void>>()
  const start = (device: T, use: CredentialUse) => {
    use.running++
    const task = handle(device, use.refused < MAX_REFUSALS).then((state) => {
      use.running--
      if (state === 'ok') use.accepted++
      if (state === 'login-refused') use.refused++
      running.delete(task)
    })
    running.add(task)
  }
  for (;;) {
    const next = queues.find(({ waiting, use }) => waiting.length > 0 && use.running < computeWindow(use))
    if (next && running.size < MAX_PARALLEL_TESTS && shouldContinue()) start(next.waiting.shift()!, next.use)
    else if (running.size > 0) await Promise.race(running)
    else return
  }
}

const computeWindow = ({ accepted, refused }: CredentialUse): number =>
  refused === 0 ? MAX_REFUSALS + accepted : Math.max(1, MAX_REFUSALS - refused)

import { formatServiceCommand } from '../../../base/platform/daemon/container.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { callRoute } from '../../../http/client/call-route.ts'
import type { Credential } from '../../../settings/devices/credential.ts'
import { isTokenDevice } from '../../../settings/devices/device-hold.ts'
import { DRIVERS, getTransport } from '../../../settings/devices/drivers.ts'
import { parseDeviceFingerprint } from '../../../settings/devices/fingerprint.ts'
import { describeSharedPassword, findJumpCredential } from '../../../settings/devices/jump-credential.ts'
import {
  type DeviceTestResult,
  deviceTestResultSchema,
  TEST_DEVICE_TIMEOUT_MS,
} from '../../../settings/devices/poller-api.ts'
import { pollerTestRoute } from '../../../settings/devices/poller-routes.ts'
import type { Profiles } from '../../../settings/devices/profile.ts'
import {
  type Device,
  type DeviceEndpoint,
  formatDeviceAddress,
  MAX_DEVICES,
} from '../../../settings/devices/schema.ts'
import { parseProfiles, readAgentHosts, readDevicesWithCredentials } from '../../../store/settings/devices.ts'
import { openLocalStore } from '../../core/forward-to-master.ts'
import { editSection } from '../framework/edit-loop.ts'
import type { SettingsDeps } from '../framework/named-settings.ts'
import {
  chooseDriver,
  type DeviceEntry,
  describeAgentName,
  parseDeviceEntry,
  toDeviceName,
} from './device-entry.ts'
import { buildDeviceEdit, CHANGED_MEANWHILE } from './edits.ts'
import { disclosesPassword, type JumpFields, parseJumpFields } from './jump-entry.ts'
import { chooseLaterTime } from './section.ts'

export interface DeviceDeps extends SettingsDeps {
  readonly paths: Pick<InstallPaths, 'pollerSocket'>
}

/** A valid entry. Without a name, the device's system name is used. */
export interface PlannedDevice {
  readonly endpoint: DeviceEndpoint & JumpFields
  /** The inventory's connection settings that do not count. */
  readonly ignored: readonly string[]
  /** The address, with the port unless it is the standard one. */
  readonly address: string
  readonly credential: Credential
  readonly name?: string
  /** The record that it replaces. */
  readonly previous?: Device
  /** The token that stays its author, because the device keeps that token's jump host. */
  readonly by?: string
  /** Nothing identifies the device yet, so the operator must confirm its certificate or host key. */
  readonly isFirstUse: boolean
  /** Why it could not be identified. It is then not tested. */
  readonly failure?: TestFailure
}

/** In place of `unreachable` or `login-refused`, the state is `untested` if the poller did not answer. */
export interface TestFailure {
  readonly state: 'unreachable' | 'login-refused' | 'untested'
  readonly problem: string
}

export type TestOutcome = Extract<DeviceTestResult, { state: 'ok' }> | TestFailure
export type IdentifyOutcome = Extract<DeviceTestResult, { state: 'identified' }> | TestFailure

interface StoredState {
  readonly credentials: ReadonlyMap<string, Credential>
  readonly byName: ReadonlyMap<string, Device>
  readonly byAddress: ReadonlyMap<string, Device>
  readonly agentHosts: ReadonlySet<string>
  readonly profiles: Profiles
}

const POLLER_MARGIN_MS = 5000

const describeUsedAddress = (address: string, other: string) =>
  `${address} is already the device ${other}. To rename it, first run \`netq del device ${other}\``

/** Validates, tests and stores devices. Problems are lowercase clauses without a final period. */
export class DeviceAdder {
  private readonly deps: DeviceDeps
  private readonly by: string
  private readonly stored: StoredState

  private constructor(deps: DeviceDeps, by: string, stored: StoredState) {
    this.deps = deps
    this.by = by
    this.stored = stored
  }

  static async open(deps: DeviceDeps, by: string): Promise<DeviceAdder> {
    const store = await openLocalStore(deps)
    const [{ credentials, devices }, agentHosts] = await Promise.all([
      readDevicesWithCredentials(store),
      readAgentHosts(store),
    ])
    return new DeviceAdder(deps, by, {
      credentials: new Map(credentials.map((credential) => [credential.name, credential])),
      byName: new Map(devices.map((device) => [device.name, device])),
      byAddress: new Map(devices.map((device) => [formatDeviceAddress(device), device])),
      agentHosts,
      profiles: parseProfiles(await store.redis.hvals(store.keys.profiles)),
    })
  }

  get freeSlots(): number {
    return MAX_DEVICES - this.stored.byName.size
  }

  /** Finds the mistakes that need no test. The master checks again when it stores the device. */
  plan(entry: DeviceEntry, defaultJumpCredential?: string): PlannedDevice | string[] {
    const { credentials, byName, byAddress, agentHosts } = this.stored
    const parsed = parseDeviceEntry(entry)
    const problems = Array.isArray(parsed) ? parsed : []
    const credential = credentials.get(entry.credential ?? '')
    if (!credential) problems.push(this.describeMissingCredential(entry))
    if (!credential || Array.isArray(parsed)) return problems
    const known = parsed.name ? byName.get(parsed.name) : byAddress.get(formatDeviceAddress(parsed))
    const driver = chooseDriver(entry, credential.login, known?.driver)
    if (typeof driver !== 'string') return [driver.problem]
    const { port: standardPort, identity } = getTransport(driver)
    const { settings = [] } = entry
    const used = settings.filter(
      (one) =>
        one.transport === DRIVERS[driver].transport &&
        !(one.port && parsed.port) &&
        !(one.jump && entry.jump),
    )
    const inherited = parseDeviceEntry({
      address: parsed.address,
      port: used.findLast((one) => one.port)?.port,
    })
    if (Array.isArray(inherited)) return inherited
    const { port = inherited.port ?? standardPort } = parsed
    const location = { driver, address: parsed.address, ...(port !== standardPort && { port }) }
    const address = formatDeviceAddress(location)
    const sameAddress = byAddress.get(address)
    const name = parsed.name ?? sameAddress?.name
    if (name !== undefined && agentHosts.has(name)) return [describeAgentName(name)]
    if (sameAddress && sameAddress.name !== name) return [describeUsedAddress(address, sameAddress.name)]
    const previous = byName.get(name ?? '')
    // A device that is added again keeps its jump host, or its login would go somewhere else.
    const kept = DRIVERS[driver].transport === 'ssh' ? previous : undefined
    const listed = entry.jump ?? used.findLast((one) => one.jump)?.jump
    const named = listed ?? kept?.jump
    const jump = named === 'none' ? undefined : named
    const jumpCredential = entry.jumpCredential ?? (jump && (defaultJumpCredential ?? kept?.jumpCredential))
    const jumpFields = parseJumpFields(
      { jump, jumpCredential, jumpFingerprint: entry.jumpFingerprint },
      driver,
      (one) => credentials.get(one)?.login,
      byName.values(),
    )
    if (typeof jumpFields === 'string') return [jumpFields]
    if (disclosesPassword({ ...jumpFields, credential: credential.name }, previous, credential.login.type))
      return [describeSharedPassword('jump-credential')]
    // The operator has not seen a jump host that a token chose, and the test would send it a secret.
    const tokenRoute = listed === undefined && kept?.jump && isTokenDevice(kept) ? kept : undefined
    if (
      tokenRoute &&
      (tokenRoute.isHeld ||
        tokenRoute.credential !== credential.name ||
        tokenRoute.jumpCredential !== jumpFields.jumpCredential)
    )
      return [
        `an API token chose its jump host ${tokenRoute.jump}. Give a jump host or \`jump none\`, or first run \`netq accept device ${tokenRoute.name}\``,
      ]
    const given =
      entry.fingerprint === undefined ? undefined : parseDeviceFingerprint(driver, entry.fingerprint)
    if (given && 'problem' in given) return [given.problem]
    // A device that was added before is never trusted blindly again, whether or not it has a pin.
    const isKnown = previous !== undefined && getTransport(previous.driver).identity === identity
    const fingerprint = given?.fingerprint ?? (isKnown ? previous.fingerprint : undefined)
    return {
      endpoint: { ...location, ...jumpFields, ...(fingerprint && { fingerprint }) },
      ignored: settings.filter((one) => !used.includes(one)).map((one) => one.name),
      address,
      credential,
      isFirstUse: identity !== undefined && !isKnown && !given,
      ...(name !== undefined && { name }),
      ...(previous && { previous }),
      ...(tokenRoute && { by: tokenRoute.by }),
    }
  }

  /** Does not repeat the name, because a community in its place is a likely mistake. */
  private describeMissingCredential({ credential }: DeviceEntry): string {
    const names = [...this.stored.credentials.keys()]
    const advice =
      names.length > 0 ? `Use one of ${formatShortList(names)}` : 'Add one first, with `netq add credential`'
    return `${credential === undefined ? 'no credential is given' : 'no credential has that name'}. ${advice}`
  }

  /** Reads the fingerprint of the jump host if it has no pin, or else the device's, without a login. */
  identify(planned: PlannedDevice): Promise<IdentifyOutcome> {
    return this.callPoller(planned, true) as Promise<IdentifyOutcome>
  }

  /** Has this server's poller read the device once. */
  async test(planned: PlannedDevice): Promise<TestOutcome> {
    return planned.failure ?? (this.callPoller(planned, false) as Promise<TestOutcome>)
  }

  private async callPoller(
    { endpoint, credential: { name: credential, login }, previous }: PlannedDevice,
    identifiesOnly: boolean,
  ): Promise<TestOutcome | IdentifyOutcome> {
    const { credentials, profiles } = this.stored
    const jump = endpoint.jump && {
      jumpLogin: findJumpCredential({ ...endpoint, credential }, (name) => credentials.get(name))?.login,
    }
    const custom = Object.keys(profiles).length > 0 && { profiles }
    try {
      const result = await callRoute(
        this.deps.paths.pollerSocket,
        pollerTestRoute,
        {
          endpoint,
          login,
          name: previous?.name,
          ...jump,
          ...custom,
          ...(identifiesOnly && { identifiesOnly }),
        },
        TEST_DEVICE_TIMEOUT_MS + POLLER_MARGIN_MS,
        { schema: deviceTestResultSchema },
      )
      if (result.state === 'ok' || result.state === 'identified') return result
      return { state: result.state, problem: `${result.state.replace('-', ' ')}: ${result.reason}` }
    } catch (error) {
      const start = formatServiceCommand('start', 'netq-poller')
      const problem = `netq-poller on this server did not test it (${errorMessage(error)}). Use another server, or run \`${start}\``
      return { state: 'untested', problem }
    }
  }

  /** Stores a device on the master. Returns its name, or why it was refused. */
  async store(
    planned: PlannedDevice,
    test: TestOutcome,
  ): Promise<{ readonly name: string; readonly isUpdate: boolean } | { readonly problem: string }> {
    const { endpoint, address, credential, previous, by = this.by } = planned
    const systemName = test.state === 'ok' ? (test.systemName ?? '') : ''
    const name = planned.name ?? toDeviceName(systemName) ?? toDeviceName(endpoint.address)
    if (name === undefined) {
      const cause = systemName
        ? `its system name \`${systemName}\` does not identify it`
        : 'its system name is unknown'
      return { problem: `the device needs a name, because ${cause}. Give it one` }
    }
    const created = chooseLaterTime(Date.now(), [credential, previous])
    const device = { name, created, by, ...endpoint, credential: credential.name }
    const guard = endpoint.driver !== 'snmp' && { replaces: previous?.created ?? 0 }
    // Two devices may have the same system name, so only a name from the operator moves a device.
    const edit = buildDeviceEdit(device, { mayMove: planned.name !== undefined, ...guard })
    const { outcome, hasReplaced, devices } = await editSection(this.deps, ({ write }) => write(edit))
    if (outcome === 'OK') return { name, isUpdate: hasReplaced }
    if (outcome === 'AGENT') return { problem: describeAgentName(name) }
    if (outcome === 'ADDRESS') return { problem: describeUsedAddress(address, devices[0] ?? '') }
    if (outcome === 'CHANGED') return { problem: CHANGED_MEANWHILE }
    if (outcome === 'FULL') return { problem: `the limit of ${MAX_DEVICES} devices has been reached` }
    if (outcome === 'NOCREDENTIAL') return { problem: `the credential ${credential.name} has been deleted` }
    return {
      problem: `a device named ${name} exists at another address. Give this one another name, or give the name ${name} to change that device's address`,
    }
  }
}

import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import type { HeldDevice } from '../../../protocol/values/held-device.ts'
import { type RecordWrite, toRecordWrite } from '../../../settings/configuration-edit.ts'
import { type Credential, type Login, MAX_CREDENTIALS } from '../../../settings/devices/credential.ts'
import { toHeldDevice } from '../../../settings/devices/device-hold.ts'
import { DRIVER_NAMES, describeLoginMismatch, getTransport } from '../../../settings/devices/drivers.ts'
import { parseDeviceFingerprint } from '../../../settings/devices/fingerprint.ts'
import { describeSharedPassword, sharesCredential } from '../../../settings/devices/jump-credential.ts'
import { findLoginType, LOGIN_TYPES, toLoginFileKey } from '../../../settings/devices/login-types.ts'
import {
  MAX_PROFILES,
  type Profile,
  profileSchema,
  type StoredProfile,
} from '../../../settings/devices/profile.ts'
import {
  DEVICE_NAME_PATTERN,
  type Device,
  formatDeviceAddress,
  listUsedCredentials,
  MAX_DEVICES,
} from '../../../settings/devices/schema.ts'
import { PEM_MEDIA_TYPE } from '../../../settings/framework/configuration.ts'
import type { NamedSettingRecord } from '../../../settings/framework/named-setting.ts'
import { describeChoice, describeText, objectNameSchema } from '../framework/field-schemas.ts'
import {
  mapObjects,
  omitEmpty,
  type PlanContext,
  type Problem,
  parseRecords,
  refuse,
  type Section,
} from '../framework/section.ts'
import { type Custody, decideCustody } from './custody.ts'
import { chooseDriver, describeAgentName, parseDeviceEntry } from './device-entry.ts'
import { disclosesPassword, type JumpFields, parseJumpFields } from './jump-entry.ts'
import { parseLogin, readLoginValue } from './parse-login.ts'

type CredentialEntry = Readonly<Record<string, string | undefined>> & { readonly type: Login['type'] }

const listLoginFields = (type: string) =>
  Object.entries(findLoginType(type)?.values ?? {}).map(([argument, value]) => ({
    ...value,
    argument,
    key: toLoginFileKey(value.path),
    isSecret: Boolean(value.secret ?? value.isFile),
  }))

function createLoginSchema(type: string) {
  const fields = listLoginFields(type).map(({ key, description, choices, isFile }) => [
    key,
    describeText(key, description)
      .meta({ ...(choices && { examples: choices }), ...(isFile && { contentMediaType: PEM_MEDIA_TYPE }) })
      .optional(),
  ])
  return strictMappingSchema(
    z,
    { type: z.literal(type), ...Object.fromEntries(fields) },
    'expected a mapping',
  )
}

const toCredentialEntry = (login: Login): CredentialEntry => ({
  type: login.type,
  ...omitEmpty(
    Object.fromEntries(
      listLoginFields(login.type).map(({ key, path }) => [key, readLoginValue(login, path)]),
    ),
  ),
})

const toLogin = (entry: CredentialEntry): Login =>
  parseLogin(
    entry.type,
    Object.fromEntries(listLoginFields(entry.type).map(({ argument, key }) => [argument, entry[key]])),
  )

const LOGIN_NAMES = Object.keys(LOGIN_TYPES)

export const credentialsSection: Section<CredentialEntry> = {
  key: 'credentials',
  noun: 'credential',
  summary: 'The logins with which devices are polled.',
  hash: 'credentials',
  schema: z.record(
    objectNameSchema,
    z.discriminatedUnion(
      'type',
      LOGIN_NAMES.map(createLoginSchema) as [z.ZodObject],
      `a credential needs a \`type\`, one of ${LOGIN_NAMES.join(', ')}`,
    ),
  ),
  maxObjects: MAX_CREDENTIALS,
  read: (credentials) =>
    mapObjects(parseRecords<Credential>(credentials), ({ login }) => toCredentialEntry(login)),
  normalize: (entry) => toCredentialEntry(toLogin(entry)),
  isSecret: (key, { type }) => listLoginFields(type).some((field) => field.key === key && field.isSecret),
  // A weaker protocol exposes a secret too.
  getDestination: (entry) => [entry.type, entry.auth_protocol, entry.privacy_protocol],
  listWarnings(context) {
    const held = new Set(listHeldDevices(context).map(({ name }) => name))
    const names = formatShortList(listUnlistedReceivers(context).filter((name) => !held.has(name)))
    return names ? [`These devices get a changed credential: ${names}.`] : []
  },
  write: writeDevices,
}

/** Someone may have added a device under a dummy secret, to get the real one when a file restores it. */
function listUnlistedReceivers({ after, listChanged, isListed }: PlanContext): string[] {
  const changed = listChanged(credentialsSection).filter((name) => after(credentialsSection).has(name))
  return [...after(devicesSection)].flatMap(([name, entry]) =>
    listUsedCredentials(toStored(entry)).some((one) => changed.includes(one)) &&
    !isListed(devicesSection, name)
      ? name
      : [],
  )
}

const deviceEntrySchema = strictMappingSchema(
  z,
  {
    address: describeText('address', 'an IP address or a DNS name'),
    credential: describeText('credential', 'the name of a credential'),
    driver: describeChoice('driver', DRIVER_NAMES).optional(),
    port: z.int('`port` must be a number').describe("default: the driver's").optional(),
    fingerprint: describeText('fingerprint', 'that of its certificate or host key').optional(),
    jump: describeText('jump', 'an SSH jump host: [user@]host[:port]').optional(),
    jump_credential: describeText(
      'jump_credential',
      "the jump host's credential; required unless the device's is an SSH key",
    ).optional(),
    jump_fingerprint: describeText('jump_fingerprint', "that of the jump host's key").optional(),
  },
  'a device must be a mapping with the keys `address` and `credential`',
)
type Entry = z.infer<typeof deviceEntrySchema>

const toStored = ({
  jump_credential: jumpCredential,
  jump_fingerprint: jumpFingerprint,
  ...rest
}: Entry) => ({ ...rest, jumpCredential, jumpFingerprint })

const toJumpEntry = ({ jump, jumpCredential, jumpFingerprint }: JumpFields) => ({
  jump,
  jump_credential: jumpCredential,
  jump_fingerprint: jumpFingerprint,
})

function normalizeDevice(entry: Entry, name: string, { before, after }: PlanContext): Entry {
  const { credential } = entry
  const parsed = parseDeviceEntry({ address: entry.address, port: entry.port?.toString() })
  if (Array.isArray(parsed))
    refuse(
      parsed.join('; '),
      Array.isArray(parseDeviceEntry({ address: entry.address })) ? 'address' : 'port',
    )
  const previous = before(devicesSection).get(name)
  // The name is not repeated, because a community in its place is a likely mistake.
  const login =
    after(credentialsSection).get(credential) ?? refuse('no valid credential has that name', 'credential')
  const driver = chooseDriver({ driver: entry.driver }, login, previous?.driver)
  if (typeof driver !== 'string') refuse(driver.problem, 'driver')
  const { port: standardPort, identity } = getTransport(driver)
  const given =
    entry.fingerprint === undefined ? undefined : parseDeviceFingerprint(driver, entry.fingerprint)
  if (given && 'problem' in given) refuse(given.problem, 'fingerprint')
  // A file without the fingerprint does not undo `netq accept device`.
  const kept = previous && getTransport(previous.driver!).identity === identity ? previous : undefined
  const port = parsed.port === standardPort ? undefined : parsed.port
  // The file that described a device before the upgrade lacks the name that the migration has stored.
  const migrated = entry.jump && previous?.jump_credential === credential && login.type === 'password'
  const jump = parseJumpFields(
    toStored({ ...(migrated && { jump_credential: credential }), ...entry }),
    driver,
    (one) => after(credentialsSection).get(one),
    before(devicesSection).values().map(toStored),
  )
  if (typeof jump === 'string') refuse(jump, 'jump')
  if (disclosesPassword({ ...jump, credential }, previous && toStored(previous), login.type))
    refuse(describeSharedPassword('jump_credential'), 'jump_credential')
  return omitEmpty({
    address: parsed.address,
    credential,
    driver,
    port,
    fingerprint: (given ?? kept)?.fingerprint,
    ...toJumpEntry(jump),
  })
}

function listDeviceProblems(context: PlanContext): Problem[] {
  const { before, after, agentHosts, isListed, hasSecrets, isAdministrator } = context
  const listsDevices = [...after(devicesSection).keys()].some((name) => isListed(devicesSection, name))
  const unlisted = new Set(listsDevices ? listUnlistedReceivers(context) : [])
  const agents = new Set(agentHosts)
  const byAddress = Map.groupBy(after(devicesSection), ([, entry]) => formatDeviceAddress(entry))
  const findProblem = (name: string, entry: Entry, credential: string) => {
    const previous = before(devicesSection).get(name)
    const login = after(credentialsSection).get(credential)
    if (!login) return `it uses the credential ${credential}, which would not exist`
    if (unlisted.has(name))
      return `it would get the changed credential ${credential}, but is not among the file's devices. Add it, or use prune`
    const isNewPassword =
      login.type === 'password' && before(credentialsSection).get(credential)?.type !== 'password'
    if (isNewPassword && sharesCredential(toStored(entry))) return describeSharedPassword('jump_credential')
    const mismatch = describeLoginMismatch(entry.driver!, login.type)
    if (mismatch || isDeepStrictEqual(previous, entry)) return mismatch
    if (agents.has(name)) return describeAgentName(name)
    const [other] = byAddress.get(formatDeviceAddress(entry))!.find(([one]) => one !== name) ?? []
    if (other !== undefined) return `the device ${other} has the same address`
    // `netq add device` gives administrators that right anyway.
    if (hasSecrets(credentialsSection, credential) || (isAdministrator && !previous)) return undefined
    return `it would send the credential ${credential} somewhere new. Give that credential and its secret in the same file, or use: netq add device`
  }
  return [...after(devicesSection)].flatMap(([name, entry]) => {
    const problem = listUsedCredentials(toStored(entry))
      .map((one) => findProblem(name, entry, one))
      .find(Boolean)
    return problem ? [[name, problem] as const] : []
  })
}

export const devicesSection: Section<Entry> = {
  key: 'devices',
  noun: 'device',
  summary: 'The switches and routers without an agent, by hostname.',
  hash: 'devices',
  schema: z.record(
    z.string().regex(DEVICE_NAME_PATTERN, 'the name must be a lowercase hostname'),
    deviceEntrySchema,
  ),
  maxObjects: MAX_DEVICES,
  read: (devices) =>
    mapObjects(parseRecords<Device>(devices), ({ address, credential, driver, port, fingerprint, ...jump }) =>
      omitEmpty({ address, credential, driver, port, fingerprint, ...toJumpEntry(jump) }),
    ),
  normalize: normalizeDevice,
  listProblems: listDeviceProblems,
  listWarnings: ({ after, listChanged }) =>
    listChanged(devicesSection).some((name) => after(devicesSection).has(name))
      ? ['The devices are not tested first. For their state, and any key to accept, run: netq show devices']
      : [],
  write: writeDevices,
}

/** Lists the devices whose record a request writes: those that it changes, and those that it holds. */
function planDevices(context: PlanContext): (Omit<Device, 'created' | 'driver'> & Custody)[] {
  const stored = parseRecords<Device>(context.stored(devicesSection))
  const changed = new Set(context.listChanged(devicesSection))
  const replaced = new Set(context.listChanged(credentialsSection))
  return [...context.after(devicesSection)].flatMap(([name, entry]) => {
    const custody = decideCustody(stored.get(name), toStored(entry), replaced, context)
    return changed.has(name) || custody.isSecretWithheld ? { name, ...toStored(entry), ...custody } : []
  })
}

/** Lists the held devices among those that a request changes, or whose credential it replaces. */
export const listHeldDevices = (context: PlanContext): HeldDevice[] =>
  planDevices(context)
    .filter(({ isHeld }) => isHeld)
    .map(toHeldDevice)

/** Pollers notice a change by a later time, and the servers' clocks may differ. */
export const chooseLaterTime = (now: number, records: readonly (NamedSettingRecord | undefined)[]): number =>
  records.reduce((latest, record) => Math.max(latest, (record?.created ?? 0) + 1), now)

function writeDevices(context: PlanContext): RecordWrite[] {
  const { stored, before, after, listChanged, by, now } = context
  const records = [credentialsSection, devicesSection].flatMap((section) => [
    ...parseRecords<NamedSettingRecord>(stored(section)).values(),
  ])
  const created = chooseLaterTime(now, records)
  const credentials = listChanged(credentialsSection).map((name) => {
    const entry = after(credentialsSection).get(name)
    return toRecordWrite('credentials', name, entry && { name, created, by, login: toLogin(entry) })
  })
  // The plan's guards cover the other devices and the credentials, but not the agents.
  const devices = planDevices(context).map(
    ({ isSecretWithheld: _, ...device }): RecordWrite => ({
      ...toRecordWrite('devices', device.name, { ...device, created: created + 1 }),
      ...(!before(devicesSection).has(device.name) && { requires: { is: 'no-agent' } }),
    }),
  )
  const deletions = listChanged(devicesSection)
    .filter((name) => !after(devicesSection).has(name))
    .map((name) => toRecordWrite('devices', name, undefined))
  return [...credentials, ...devices, ...deletions]
}

export const profilesSection: Section<Profile> = {
  key: 'profiles',
  noun: 'profile',
  summary: "Where a make's MIBs have its sensors, CPU, memory, BGP sessions and neighbors.",
  hash: 'profiles',
  schema: z.record(objectNameSchema, profileSchema),
  maxObjects: MAX_PROFILES,
  read: (profiles) => mapObjects(parseRecords<StoredProfile>(profiles), ({ profile }) => profile),
  listProblems: ({ isAdministrator, listChanged, after }) =>
    listChanged(profilesSection)
      .filter((name) => !isAdministrator && after(profilesSection).has(name))
      .map(
        (name): Problem => [
          name,
          "a profile can read a device's secrets, so an API token cannot change it. Use: netq apply",
        ],
      ),
  write: ({ listChanged, after, now, by }) =>
    listChanged(profilesSection).map((name) => {
      const profile = after(profilesSection).get(name)
      return toRecordWrite('profiles', name, profile && { name, created: now, by, profile })
    }),
}

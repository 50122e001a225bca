import type { z } from 'zod'
import { BUILT_IN_PROFILES, ProfileSet } from '../collect/snmp/profiles/profile-set.ts'
import { describeLostSecret } from '../protocol/messages/lost-secrets.ts'
import type { DeviceAssignment } from '../protocol/poller/poll-status.ts'
import { describeHold } from '../protocol/values/held-device.ts'
import { type Credential, credentialSchema, type Login } from '../settings/devices/credential.ts'
import { toHeldDevice } from '../settings/devices/device-hold.ts'
import { findJumpCredential } from '../settings/devices/jump-credential.ts'
import { type DeviceEndpoint, deviceSchema } from '../settings/devices/schema.ts'
import { LOST_SECRET } from '../settings/framework/lost-secret.ts'
import { readAssignments } from '../store/read/pollers.ts'
import type { SecretStoreHandle } from '../store/secrets/records.ts'
import { parseProfiles, readDeviceAndCredentialTexts } from '../store/settings/devices.ts'

export interface AssignedDevice {
  readonly name: string
  readonly endpoint: DeviceEndpoint
  /** Undefined if the device is held, or its credential is of a later release or missing after a restore. */
  readonly login: Login | undefined
  /** Set if the device is held, or its secret is lost: the reason, with the command that ends that. */
  readonly hold?: string
  /** Differs between credentials, and when one is added again. */
  readonly credentialId: string
  readonly jumpLogin?: Login | undefined
  readonly jumpCredentialId?: string
  /** When the device or its credential was last added, in epoch milliseconds. */
  readonly configured: number
  readonly assignment: DeviceAssignment
  /** Differs if anything above does. */
  readonly revision: string
}

/** Parses the records of one hash, and only those whose text has changed. */
class RecordCache<T> {
  private readonly schema: z.ZodType<T>
  private records: ReadonlyMap<string, T | undefined> = new Map()

  constructor(schema: z.ZodType<T>) {
    this.schema = schema
  }

  /** Omits the records that this release does not understand. */
  parse(texts: readonly string[]): T[] {
    const { records, schema } = this
    this.records = new Map(
      texts.map((text) => [text, records.get(text) ?? schema.safeParse(JSON.parse(text)).data]),
    )
    return [...this.records.values()].filter((record) => record !== undefined)
  }
}

/** By name. It reads the text, because a credential without its SSH key fails the schema. */
function describeLostCredentials(texts: readonly string[]): Map<string, string> {
  const lost = texts
    .filter((text) => text.includes(LOST_SECRET))
    .map((text) => JSON.parse(text) as Credential)
  return new Map(
    lost.map(({ name, login }) => [name, describeLostSecret({ kind: 'credential', name, type: login.type })]),
  )
}

/** Reads all devices with their logins and assignments from the local replica. */
export class DeviceDirectory {
  private readonly devices = new RecordCache(deviceSchema)
  private readonly credentials = new RecordCache(credentialSchema)
  private profileText = ''
  /** Replaced only when a profile changes, because each device then lists its sensors again. */
  profiles = BUILT_IN_PROFILES

  /** Omits the devices that are not assigned yet. */
  async read(store: SecretStoreHandle): Promise<AssignedDevice[]> {
    const { redis, keys } = store
    const [texts, profileTexts, assignments] = await Promise.all([
      readDeviceAndCredentialTexts(store),
      redis.hvals(keys.profiles),
      readAssignments(store),
    ])
    const profileText = profileTexts.sort().join()
    if (profileText !== this.profileText) this.profiles = new ProfileSet(parseProfiles(profileTexts))
    this.profileText = profileText
    const credentials = new Map(this.credentials.parse(texts.credentials).map((one) => [one.name, one]))
    const lost = describeLostCredentials(texts.credentials)
    return this.devices.parse(texts.devices).flatMap((device) => {
      const assignment = assignments.get(device.name)
      const credential = credentials.get(device.credential)
      if (!assignment) return []
      const jump = findJumpCredential(device, (name) => credentials.get(name))
      const hold = device.isHeld
        ? describeHold(toHeldDevice(device))
        : (lost.get(device.credential) ?? lost.get(device.jumpCredential ?? ''))
      return {
        name: device.name,
        endpoint: device,
        login: hold ? undefined : credential?.login,
        ...(hold && { hold }),
        credentialId: `${device.credential} ${credential?.created}`,
        // With one count, a login at the jump host would clear the refusals of the devices.
        ...(device.jump && {
          jumpLogin: hold ? undefined : jump?.login,
          jumpCredentialId: `${jump?.name} jump-${jump?.created}`,
        }),
        configured: Math.max(device.created, credential?.created ?? 0, jump?.created ?? 0),
        assignment,
        revision: [
          assignment.epoch,
          assignment.server,
          device.created,
          credential?.created,
          jump?.created,
          // A restore brings a lost secret back with its old time.
          hold,
        ].join(),
      }
    })
  }
}

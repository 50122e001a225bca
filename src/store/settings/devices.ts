import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { POLLED_OWNER } from '../../protocol/poller/poll-status.ts'
import type { Credential } from '../../settings/devices/credential.ts'
import { type Profiles, storedProfileSchema } from '../../settings/devices/profile.ts'
import type { Device } from '../../settings/devices/schema.ts'
import { hasLostSecret } from '../../settings/framework/lost-secret.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readControlHash } from '../migrations/read.ts'
import { decryptText, type SecretStoreHandle } from '../secrets/records.ts'

const parseRecords = <T extends { readonly name: string }>(texts: readonly string[]): T[] =>
  texts.map((text) => JSON.parse(text) as T).sort((a, b) => naturalCompare(a.name, b.name))

const readDeviceTexts = async (store: StoreHandle): Promise<string[]> =>
  Object.values(await readControlHash(store, 'devices'))

export const readDevices = async (store: StoreHandle): Promise<Device[]> =>
  parseRecords(await readDeviceTexts(store))

/** Leaves the secrets encrypted. */
export const readCredentials = async ({ redis, keys }: StoreHandle): Promise<Credential[]> =>
  parseRecords(await redis.hvals(keys.credentials))

/**
 * Reads the records of both hashes as they were at one moment, because an older device with a newer secret
 * could get one that is not meant for it, and the reverse too. The poller's user may not use MULTI.
 * It decrypts the secrets, so the code that answers queries must not call it.
 */
export async function readDeviceAndCredentialTexts(
  store: SecretStoreHandle,
): Promise<{ devices: string[]; credentials: string[] }> {
  const { redis, keys, readKey } = store
  for (;;) {
    const earlier = await redis.hvals(keys.credentials)
    const devices = await readDeviceTexts(store)
    const credentials = await redis.hvals(keys.credentials)
    if (earlier.sort().join() === credentials.sort().join())
      return { devices, credentials: credentials.map((text) => decryptText(readKey, 'credentials', text)) }
  }
}

/** For a caller that sends a secret to a stored address. It omits the credentials whose secret is lost. */
export async function readDevicesWithCredentials(
  store: SecretStoreHandle,
): Promise<{ devices: Device[]; credentials: Credential[] }> {
  const { devices, credentials } = await readDeviceAndCredentialTexts(store)
  return {
    devices: parseRecords(devices),
    credentials: parseRecords<Credential>(credentials).filter((one) => !hasLostSecret(one)),
  }
}

/** Reads the names that no device can have. */
export async function readAgentHosts({ redis, keys }: StoreHandle): Promise<Set<string>> {
  const [hosts, owners] = await Promise.all([redis.smembers(keys.hosts), redis.hgetall(keys.owners)])
  return new Set([...hosts, ...Object.keys(owners)].filter((host) => owners[host] !== POLLED_OWNER))
}

/** Omits the profiles that this release does not understand. */
export const parseProfiles = (texts: readonly string[]): Profiles =>
  Object.fromEntries(
    parseRecords(texts).flatMap((record) => {
      const { data } = storedProfileSchema.safeParse(record)
      return data ? [[data.name, data.profile]] : []
    }),
  )

import type { Credential } from '../../contracts/devices/credential.ts'
import type { Device } from '../../contracts/devices/device.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import type { StoreHandle } from '../client/local-connection.ts'

const parseRecords = <T extends { readonly name: string }>(texts: readonly string[]): T[] =>
  texts.map((text) => JSON.parse(text) as T).sort((a, b) => naturalCompare(a.name, b.name))

export const readDevices = async ({ redis, keys }: StoreHandle): Promise<Device[]> =>
  parseRecords(await redis.hvals(keys.devices))

/** Reads secrets. Only cts-auth and the poller may call it, never the code that answers queries. */
export const readCredentials = async ({ redis, keys }: StoreHandle): Promise<Credential[]> =>
  parseRecords(await redis.hvals(keys.credentials))

import { z } from 'zod'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { parseJumpHost } from '../../base/text/net/jump-host.ts'
import { SETTING_NAME_PATTERN } from '../../protocol/values/schemas.ts'
import { namedRecordSchema } from '../framework/named-setting.ts'
import { DRIVER_NAMES } from './drivers.ts'
import { isDeviceFingerprint } from './fingerprint.ts'

export const MAX_DEVICES = 5000

/** A hostname as the store spells it: lowercase, without a trailing dot. */
export const DEVICE_NAME_PATTERN = /^[a-z0-9]([a-z0-9._-]{0,98}[a-z0-9_-])?$/

export const deviceFingerprintSchema = z.string().refine(isDeviceFingerprint)

/** Where and how a device is read. */
export const deviceEndpointSchema = z.object({
  driver: z.enum(DRIVER_NAMES),
  /** An IP address or a DNS name. */
  address: z.union([z.ipv4(), z.ipv6(), z.hostname()]),
  /** The driver's standard port if absent. */
  port: z.int().min(1).max(65_535).optional(),
  /** The pinned certificate or host key. Without it, only a certificate from a system CA is trusted. */
  fingerprint: deviceFingerprintSchema.optional(),
  /** The SSH server through which the device is reached: `[user@]host[:port]`. */
  jump: z.string().refine(parseJumpHost).optional(),
  jumpFingerprint: deviceFingerprintSchema.optional(),
})
export type DeviceEndpoint = z.infer<typeof deviceEndpointSchema>

export const formatDeviceAddress = ({ address, port }: Pick<DeviceEndpoint, 'address' | 'port'>): string =>
  port === undefined ? address : formatEndpoint(address, port)

/** A record of the Redis hash `c:devices`. Its name is the node's hostname. */
export const deviceSchema = namedRecordSchema.extend({
  ...deviceEndpointSchema.shape,
  name: z.string().regex(DEVICE_NAME_PATTERN),
  credential: z.string().regex(SETTING_NAME_PATTERN),
  /** If absent, the jump host gets the device's credential, provided that it is an SSH key. */
  jumpCredential: z.string().regex(SETTING_NAME_PATTERN).optional(),
  /** No login is sent until an administrator accepts the device. See device-hold.ts. */
  isHeld: z.literal(true).optional(),
})
export type Device = z.infer<typeof deviceSchema>

export const listUsedCredentials = ({
  credential,
  jumpCredential = credential,
}: Pick<Device, 'credential' | 'jumpCredential'>): string[] => [...new Set([credential, jumpCredential])]

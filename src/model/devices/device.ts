import { z } from 'zod'
import { formatEndpoint } from '../../text/net/endpoint.ts'
import { namedRecordSchema, SETTING_NAME_PATTERN } from '../settings/named-setting.ts'

/** The ways of reading a device. `poller/drivers.ts` has a driver for each. */
const DEVICE_DRIVERS = ['snmp'] as const
export type DriverName = (typeof DEVICE_DRIVERS)[number]
export const STANDARD_PORTS: Readonly<Record<DriverName, number>> = { snmp: 161 }

export const MAX_DEVICES = 5000

/** A hostname as the store spells it: lowercase, without a trailing dot. */
export const DEVICE_NAME_PATTERN = /^[a-z0-9]([a-z0-9._-]{0,98}[a-z0-9_-])?$/

/** Where and how a device is read. */
export const deviceEndpointSchema = z.object({
  driver: z.enum(DEVICE_DRIVERS),
  /** An IP address or a DNS name. */
  address: z.union([z.ipv4(), z.ipv6(), z.hostname()]),
  /** The driver's standard port if absent. */
  port: z.int().min(1).max(65_535).optional(),
})
export type DeviceEndpoint = z.infer<typeof deviceEndpointSchema>

export const formatDeviceAddress = ({ address, port }: DeviceEndpoint): string =>
  port === undefined ? address : formatEndpoint(address, port)

/** A record of the Redis hash `c:devices`. Its name is the node's hostname. */
export const deviceSchema = namedRecordSchema.extend({
  ...deviceEndpointSchema.shape,
  name: z.string().regex(DEVICE_NAME_PATTERN),
  credential: z.string().regex(SETTING_NAME_PATTERN),
})
export type Device = z.infer<typeof deviceSchema>

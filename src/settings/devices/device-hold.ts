/**
 * An API token can add a device at any address under a dummy secret, and wait for an administrator to repair
 * the credential. So a device that a token has added or changed is held when its credential is replaced.
 */

import type { HeldDevice } from '../../protocol/values/held-device.ts'
import { TOKEN_AUTHOR_PREFIX } from '../framework/named-setting.ts'
import { type Device, formatDeviceAddress } from './schema.ts'

/** A device keeps the token as its author until an administrator accepts it or gives its address. */
export const isTokenDevice = ({ by }: Pick<Device, 'by'>): boolean => by.startsWith(TOKEN_AUTHOR_PREFIX)

export function toHeldDevice(device: Pick<Device, 'name' | 'address' | 'port' | 'jump'>): HeldDevice {
  const route = device.jump === undefined ? '' : ` through the jump host ${device.jump}`
  return { name: device.name, address: formatDeviceAddress(device) + route }
}

import { formatJumpHost, isSameJumpHost, parseJumpHost } from '../../../base/text/net/jump-host.ts'
import type { Login } from '../../../settings/devices/credential.ts'
import { DRIVERS, type DriverName, describeLoginMismatch } from '../../../settings/devices/drivers.ts'
import { parseDeviceFingerprint } from '../../../settings/devices/fingerprint.ts'
import { sharesCredential } from '../../../settings/devices/jump-credential.ts'
import type { Device } from '../../../settings/devices/schema.ts'

export type JumpFields = Pick<Device, 'jump' | 'jumpCredential' | 'jumpFingerprint'>

/**
 * Returns the stored form of a device's jump host, or its mistake as a lowercase clause.
 * @param devices a jump host keeps the pin that any of them has for it
 */
export function parseJumpFields(
  typed: JumpFields,
  driver: DriverName,
  findLogin: (credential: string) => Pick<Login, 'type'> | undefined,
  devices: Iterable<JumpFields>,
): JumpFields | string {
  const { jumpCredential } = typed
  if (typed.jump === undefined)
    return (jumpCredential ?? typed.jumpFingerprint) ? 'no jump host is given' : {}
  if (DRIVERS[driver].transport !== 'ssh') return `the driver ${driver} does not use SSH, and so no jump host`
  const parsed = parseJumpHost(typed.jump)
  if (!parsed) return 'a jump host is written as [user@]host[:port]'
  if (jumpCredential !== undefined && describeLoginMismatch(driver, findLogin(jumpCredential)?.type ?? ''))
    return 'the credential of the jump host must be the name of a password or an SSH key'
  const given =
    typed.jumpFingerprint === undefined ? undefined : parseDeviceFingerprint(driver, typed.jumpFingerprint)
  if (given && 'problem' in given) return given.problem
  const jump = formatJumpHost(parsed)
  const jumpFingerprint =
    given?.fingerprint ??
    Iterator.from(devices).find((one) => one.jumpFingerprint && isSameJumpHost(one.jump, jump))
      ?.jumpFingerprint
  return { jump, ...(jumpCredential && { jumpCredential }), ...(jumpFingerprint && { jumpFingerprint }) }
}

type JumpRoute = JumpFields & Pick<Device, 'credential'>

/**
 * True if the jump host would get the device's password, which it did not get before. A device from an
 * earlier release may name its own password for the jump host, and `show security` reports it.
 */
export function disclosesPassword(
  next: JumpRoute,
  previous: JumpRoute | undefined,
  type: Login['type'],
): boolean {
  const isUnchanged =
    previous?.credential === next.credential &&
    previous.jumpCredential === next.credential &&
    next.jumpCredential === next.credential &&
    isSameJumpHost(previous.jump, next.jump)
  return type === 'password' && sharesCredential(next) && !isUnchanged
}

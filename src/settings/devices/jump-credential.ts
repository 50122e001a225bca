/** A jump host learns the password that logs in to it, but not an SSH key. So only a key may open both. */

import type { Credential } from './credential.ts'
import type { Device } from './schema.ts'

type JumpRoute = Pick<Device, 'credential' | 'jump' | 'jumpCredential'>

/** Returns the credential that logs in to a device's jump host. */
export function findJumpCredential(
  { credential, jumpCredential }: JumpRoute,
  find: (name: string) => Credential | undefined,
): Credential | undefined {
  const found = find(jumpCredential ?? credential)
  return jumpCredential !== undefined || found?.login.type === 'ssh-key' ? found : undefined
}

/** True if a device has a jump host without a credential of its own. */
export const sharesCredential = ({ jump, credential, jumpCredential = credential }: JumpRoute): boolean =>
  jump !== undefined && jumpCredential === credential

/** Names the devices from an earlier release whose jump host still gets their password. */
export function listDisclosedDevices(stored: {
  readonly devices: readonly Device[]
  readonly credentials: readonly Credential[]
}): string[] {
  const passwords = stored.credentials.filter(({ login }) => login.type === 'password')
  const names = new Set(passwords.map(({ name }) => name))
  return stored.devices
    .filter(({ credential, jumpCredential }) => jumpCredential === credential && names.has(credential))
    .map(({ name }) => name)
}

export const describeSharedPassword = (option: 'jump-credential' | 'jump_credential'): string =>
  `its jump host would get the device's password. Give \`${option}\` with another credential, or use an SSH key for both`

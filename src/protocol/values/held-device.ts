/** How a held device (settings/devices/device-hold.ts) is named to operators. */

export interface HeldDevice {
  readonly name: string
  /** With its port and its jump host, which also gets a secret. */
  readonly address: string
}

/** Returns the reason why a held device is not polled, as a lowercase clause. */
export const describeHold = ({ name, address }: HeldDevice): string =>
  `it is held, because an API token configured it and its credential was then replaced. If ${address} may get the secret, run: netq accept device ${name}`

/** Returns the line with which a command that replaces a credential names a held device. */
export const formatHoldNotice = ({ name, address }: HeldDevice): string =>
  `Held: the device ${name} at ${address} is not polled with the new secret, because an API token configured it. If it is yours, run: netq accept device ${name}`

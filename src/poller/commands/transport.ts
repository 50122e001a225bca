/** What the runners for eAPI and SSH have in common. */

import type { Duplex } from 'node:stream'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { DeviceUnreachableError } from '../../collect/driver.ts'
import type { ShowCommand, Vendor } from '../../collect/vendors/vendor.ts'
import type { IdentityCheck } from './identity-check.ts'
import type { TransportLimits } from './limits.ts'
import type { DeviceLogins } from './login-gate.ts'
import type { CommandAnswer } from './runner.ts'

const MAX_DETAIL_CHARS = 100
/** Masking all of a huge message would stall the poller. */
const MAX_MASKED_CHARS = 4000

export interface TransportOptions {
  readonly address: string
  readonly port: number
  readonly vendor: Pick<Vendor, 'classifyError' | 'maskSecrets'>
  readonly identity: IdentityCheck
  readonly logins: DeviceLogins
  readonly limits: TransportLimits
  /** Connects through a jump host. Only SSH uses it. */
  readonly tunnel?: ((address: string, port: number) => Promise<Duplex>) | undefined
}

export const toFailure = ({ text }: ShowCommand, detail: string): CommandAnswer => ({
  state: 'failed',
  reason: `${text}: ${detail}`,
})

/** Makes a device's error message fit for a reason. */
export const quoteDeviceError = ({ vendor }: Pick<TransportOptions, 'vendor'>, message: string): string =>
  truncatePrintable(
    vendor.maskSecrets(message.trim().slice(0, MAX_MASKED_CHARS)).trim().replace(/\s+/g, ' '),
    MAX_DETAIL_CHARS,
  )

/** Quotes only the error's code, because its message may hold text from the device. */
export function toUnreachableError(service: string, port: number, error: unknown): DeviceUnreachableError {
  const { code } = error as { code?: unknown }
  const where = `${service} on port ${port}`
  const reasons: Partial<Record<string, string>> = {
    ETIMEDOUT: `no answer from ${where}; check the address and the access lists`,
    ECONNREFUSED: `the connection to port ${port} was refused; check that ${service} is enabled`,
    ENOTFOUND: 'its name does not resolve; check the name and DNS',
    EAI_AGAIN: 'its name does not resolve; check the name and DNS',
    EHOSTUNREACH: 'no route to the device',
    ENETUNREACH: 'no route to the device',
    ECONNRESET: `${where} closed the connection`,
    EPIPE: `${where} closed the connection`,
  }
  return new DeviceUnreachableError(
    reasons[String(code)] ?? `no valid answer from ${where}${typeof code === 'string' ? ` (${code})` : ''}`,
  )
}

import { type DeviceSession, DeviceUnreachableError, LoginRefusedError } from '../collect/driver.ts'
import { VENDORS } from '../collect/vendors/index.ts'
import type { Vendor } from '../collect/vendors/vendor.ts'
import { isSnmpLogin, type Login } from '../contracts/devices/credential.ts'
import type { DeviceEndpoint } from '../contracts/devices/device.ts'
import { describeLoginMismatch, getTransport } from '../contracts/devices/drivers.ts'
import { EapiRunner } from './commands/eapi-runner.ts'
import { IdentityCheck } from './commands/identity-check.ts'
import { createLimits } from './commands/limits.ts'
import type { LoginStanding } from './commands/login-budget.ts'
import { LoginGate } from './commands/login-gate.ts'
import type { LoginLedger } from './commands/login-ledger.ts'
import type { CommandRunner } from './commands/runner.ts'
import { CommandSession } from './commands/session.ts'
import { SshRunner } from './commands/ssh-runner.ts'
import { snmpDriver } from './snmp/snmp-driver.ts'

interface DeviceAccess {
  readonly endpoint: DeviceEndpoint
  readonly login: Login | undefined
  /** Absent until the device has been added. */
  readonly name?: string | undefined
  /** Devices with the same one are throttled together. An operator's own attempt has none. */
  readonly credentialId?: string
  readonly standing?: LoginStanding
  /** With this, the first certificate or host key is trusted. It is called if that needs a pin. */
  onFirstUse?(fingerprint: string): void
}

export type SessionOpener = (device: DeviceAccess) => DeviceSession

/** Opens the driver of each device. All devices of a poller share the limits on logins. */
export class DeviceDrivers {
  private readonly gate: LoginGate
  private readonly vendors: Readonly<Partial<Record<string, Vendor>>>

  constructor(vendors: DeviceDrivers['vendors'] = VENDORS, ledger?: LoginLedger) {
    this.gate = new LoginGate(ledger)
    this.vendors = vendors
  }

  /** Sends nothing before the first poll, which also reports why a device cannot be read at all. */
  readonly openSession: SessionOpener = (device) => {
    const { endpoint, login } = device
    if (endpoint.driver === 'snmp' && login && isSnmpLogin(login)) return snmpDriver.open(endpoint, login)
    try {
      const { vendor, runner } = this.openRunner(device)
      return new CommandSession(vendor, runner)
    } catch (error) {
      return { poll: () => Promise.reject(error), close() {} }
    }
  }

  /** Starts no more logins, and waits until the running ones have been counted. */
  finishLogins(timeoutMs: number): Promise<void> {
    return this.gate.stop(timeoutMs)
  }

  /** Throws if the device has no vendor's driver, or no credential that fits it. */
  openRunner(device: DeviceAccess): { vendor: Vendor; runner: CommandRunner } {
    const { endpoint, login, name, credentialId, standing, onFirstUse } = device
    const { driver, address, port = getTransport(driver).port, fingerprint } = endpoint
    if (!login) throw new LoginRefusedError('its credential is missing')
    const mismatch = describeLoginMismatch(driver, login.type)
    if (mismatch) throw new LoginRefusedError(mismatch)
    const vendor = this.vendors[driver]
    if (!vendor || isSnmpLogin(login))
      throw new DeviceUnreachableError(
        `this release has no parsers for the driver ${driver}; use an SNMP credential`,
      )
    const options = {
      address,
      port,
      vendor,
      identity: new IdentityCheck({ pin: fingerprint, name, onFirstUse }),
      logins: this.gate.open(credentialId, standing),
      limits: createLimits(vendor),
    }
    const isEapi = vendor.transport === 'eapi' && login.type === 'password'
    return { vendor, runner: isEapi ? new EapiRunner(options, login) : new SshRunner(options, login) }
  }
}

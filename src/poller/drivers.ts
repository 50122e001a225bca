import { parseJumpHost } from '../base/text/net/jump-host.ts'
import {
  type DeviceSession,
  DeviceUnreachableError,
  LoginRefusedError,
  LoginWithheldError,
} from '../collect/driver.ts'
import type { ProfileSet } from '../collect/snmp/profiles/profile-set.ts'
import { VENDORS } from '../collect/vendor-list.ts'
import type { Vendor } from '../collect/vendors/vendor.ts'
import type { SnmpLogin } from '../settings/devices/credential.ts'
import { isSnmpLogin, type Login } from '../settings/devices/credential.ts'
import { describeLoginMismatch, getTransport } from '../settings/devices/drivers.ts'
import type { DeviceEndpoint } from '../settings/devices/schema.ts'
import { EapiRunner } from './commands/eapi-runner.ts'
import { IdentityCheck } from './commands/identity-check.ts'
import { JumpHost } from './commands/jump-host.ts'
import { createLimits } from './commands/limits.ts'
import type { LoginStanding } from './commands/login-budget.ts'
import { LoginGate } from './commands/login-gate.ts'
import type { LoginLedger } from './commands/login-ledger.ts'
import type { CommandRunner } from './commands/runner.ts'
import { CommandSession } from './commands/session.ts'
import { SshRunner } from './commands/ssh-runner.ts'
import type { TransportOptions } from './commands/transport.ts'
import { SnmpClient } from './snmp/client.ts'
import { SnmpSession } from './snmp/session.ts'

export const snmpDriver = {
  /** Sends nothing before the first poll. */
  open: (endpoint: DeviceEndpoint, login: SnmpLogin, getProfiles?: () => ProfileSet): DeviceSession =>
    new SnmpSession(new SnmpClient(endpoint, login), getProfiles),
}

interface DeviceAccess {
  readonly endpoint: DeviceEndpoint
  readonly login: Login | undefined
  /** Why the device is held, in which case it has no login. */
  readonly hold?: string
  /** Absent until the device has been added. */
  readonly name?: string | undefined
  /** Devices with the same one are throttled together. An operator's own attempt has none. */
  readonly credentialId?: string
  readonly standing?: LoginStanding
  /** With this, the first peer without a pin is only identified: the jump host, or else the device. */
  onIdentified?(fingerprint: string | undefined): void
  /** Like `login` and `credentialId`, for the jump host. */
  readonly jumpLogin?: Login | undefined
  readonly jumpCredentialId?: string
  getProfiles?(): ProfileSet
}

export type SessionOpener = (device: DeviceAccess) => DeviceSession

/** Opens the driver of each device. All devices of a poller share the limits on logins. */
export class DeviceDrivers {
  private readonly gate: LoginGate
  private readonly jumpHosts = new Map<string, JumpHost>()
  private readonly vendors: Readonly<Partial<Record<string, Vendor>>>

  constructor(vendors: DeviceDrivers['vendors'] = VENDORS, ledger?: LoginLedger) {
    this.gate = new LoginGate(ledger)
    this.vendors = vendors
  }

  /** Sends nothing before the first poll, which also reports why a device cannot be read at all. */
  readonly openSession: SessionOpener = (device) => {
    const { endpoint, login } = device
    if (endpoint.driver === 'snmp' && login && isSnmpLogin(login))
      return snmpDriver.open(endpoint, login, device.getProfiles)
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
    const { endpoint, login, name, credentialId, standing, onIdentified } = device
    const { driver, address, port = getTransport(driver).port, fingerprint } = endpoint
    if (device.hold !== undefined) throw new LoginWithheldError(device.hold)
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
      identity: new IdentityCheck({ pin: fingerprint, name, onIdentified }),
      logins: this.gate.open(credentialId, standing),
      limits: createLimits(vendor),
      tunnel: this.findTunnel(device, vendor),
    }
    const isEapi = vendor.transport === 'eapi' && login.type === 'password'
    return { vendor, runner: isEapi ? new EapiRunner(options, login) : new SshRunner(options, login) }
  }

  /** The polled devices behind a jump host share one connection, because sshd limits concurrent logins. */
  private findTunnel(
    { endpoint, jumpLogin: login, jumpCredentialId, onIdentified }: DeviceAccess,
    vendor: Vendor,
  ): TransportOptions['tunnel'] {
    const { jump, jumpFingerprint: pin } = endpoint
    if (jump === undefined) return undefined
    if (!login || isSnmpLogin(login))
      throw new LoginRefusedError(
        'the credential of its jump host is missing. Add the device again with `jump-credential`',
      )
    const { user = login.user, ...location } = parseJumpHost(jump)!
    const options = {
      ...location,
      vendor,
      identity: new IdentityCheck({ pin, name: jump, isJumpHost: true, onIdentified }),
      logins: this.gate.open(jumpCredentialId),
      limits: createLimits(vendor),
    }
    const key = [jump, pin, jumpCredentialId].join()
    const isShared = jumpCredentialId !== undefined
    const host = this.jumpHosts.get(key) ?? new JumpHost(options, { ...login, user }, isShared)
    if (isShared) this.jumpHosts.set(key, host)
    return (address, port) => host.openTunnel(address, port)
  }
}

import { DeviceUnreachableError, LoginRefusedError } from '../../../collect/driver.ts'
import type { SnmpLogin } from '../../../settings/devices/credential.ts'
import { AddressResolver } from './address.ts'
import { type Outcome, SnmpChannel, type SnmpRequest } from './channel.ts'

export const ERROR_STATUS = { tooBig: 1, noSuchName: 2, authorizationError: 16 } as const

/** An outcome that concerns one request. After `silence`, the device has answered another. */
export type Reply = Exclude<Outcome, { kind: 'refused' | 'out-of-sync' }>

/** The waits after each transmission. A request and a probe together give a dead device 5 s. */
export const WAITS_MS = { request: [1500, 1500], probe: [1000, 1000], patient: [4000, 4000] }
export type Waits = typeof WAITS_MS

/** One for each poll, so that a table that stalls does not delay the state of the links. */
const MAX_REQUESTS_IN_FLIGHT = 2
const MAX_RESYNCS = 2
/** sysUpTime, which costs an agent nothing. */
const PROBE: SnmpRequest = { oids: ['1.3.6.1.2.1.1.3.0'] }

interface Waiter {
  readonly resolve: (channel: SnmpChannel) => void
  readonly reject: (error: unknown) => void
}

/** Sends requests to one device, and tells a failed request from an unreachable device or a refused login. */
export class SnmpRequester {
  private readonly login: SnmpLogin
  private readonly port: number
  private readonly waitsMs: Waits
  private readonly resolver: AddressResolver
  private readonly channels: readonly SnmpChannel[]
  /** A stack, so that the second channel opens only if it is needed. */
  private readonly idle: SnmpChannel[]
  private readonly waiters = new Set<Waiter>()
  private answeredAt: number | undefined
  private isClosed = false

  constructor(address: string, port: number, login: SnmpLogin, waitsMs: Waits) {
    this.login = login
    this.port = port
    this.waitsMs = waitsMs
    this.resolver = new AddressResolver(address)
    this.channels = Array.from({ length: MAX_REQUESTS_IN_FLIGHT }, () => new SnmpChannel(login, port))
    this.idle = [...this.channels]
  }

  /**
   * Rejects with DeviceUnreachableError or LoginRefusedError, as do the requests that wait behind it.
   * @param isPatient waits longer, for a device that is known to be alive
   */
  async send(request: SnmpRequest, signal: AbortSignal, isPatient: boolean): Promise<Reply> {
    signal.throwIfAborted()
    const channel = this.idle.pop() ?? (await this.waitForChannel(signal))
    try {
      return await this.sendOn(channel, request, signal, isPatient)
    } catch (error) {
      if (error instanceof DeviceUnreachableError || error instanceof LoginRefusedError)
        for (const waiter of this.waiters) waiter.reject(error)
      throw error
    } finally {
      const [next] = this.waiters
      if (next) next.resolve(channel)
      else this.idle.push(channel)
    }
  }

  close(): void {
    this.isClosed = true
    for (const channel of this.channels) channel.close()
  }

  private waitForChannel(signal: AbortSignal): Promise<SnmpChannel> {
    return new Promise((resolve, reject) => {
      const leaving =
        <T>(settle: (value: T) => void) =>
        (value: T) => {
          this.waiters.delete(waiter)
          signal.removeEventListener('abort', onAbort)
          settle(value)
        }
      const waiter: Waiter = { resolve: leaving(resolve), reject: leaving(reject) }
      const onAbort = () => waiter.reject(signal.reason)
      signal.addEventListener('abort', onAbort)
      this.waiters.add(waiter)
    })
  }

  private async sendOn(
    channel: SnmpChannel,
    request: SnmpRequest,
    signal: AbortSignal,
    isPatient: boolean,
  ): Promise<Reply> {
    const { waitsMs } = this
    const to = await this.resolver.resolve(signal)
    const isInUse = performance.now() - (this.answeredAt ?? -Infinity) < waitsMs.probe[0]!
    const outcome = await this.exchange(
      channel,
      to,
      request,
      isPatient ? waitsMs.patient : waitsMs.request,
      signal,
    )
    if (outcome.kind === 'refused') {
      if (request.vlan === undefined) throw new LoginRefusedError(outcome.reason)
      return { kind: 'error-status', status: ERROR_STATUS.authorizationError }
    }
    // An agent may do nothing else for seconds while it loads a large table.
    const mayBeBusy = isInUse && request.repetitions !== undefined
    if ((outcome.kind === 'silence' && !outcome.isLate) || isUnauthorized(outcome))
      await this.probe(channel, to, mayBeBusy ? waitsMs.patient : waitsMs.probe, signal)
    return outcome
  }

  /** Rejects unless the device answers the smallest request. */
  private async probe(
    channel: SnmpChannel,
    to: string,
    waitsMs: number[],
    signal: AbortSignal,
  ): Promise<void> {
    channel.resetSession()
    let outcome = await this.exchange(channel, to, PROBE, waitsMs, signal)
    // A refused login is retried slowly, so a few lost packets must not condemn one that has worked.
    if (outcome.kind === 'silence' && outcome.isDiscovered && this.answeredAt !== undefined) {
      channel.resetSession()
      outcome = await this.exchange(channel, to, PROBE, this.waitsMs.patient, signal)
    }
    if (outcome.kind === 'refused') throw new LoginRefusedError(outcome.reason)
    if (isUnauthorized(outcome))
      throw new LoginRefusedError(
        'the device gives this login no access; check its security level and its view',
      )
    if (outcome.kind !== 'silence' || outcome.isLate) return
    if (outcome.isDiscovered)
      throw new LoginRefusedError(
        'the device is reachable but ignores this login, as it does if the privacy protocol, the privacy ' +
          'passphrase or the context is wrong',
      )
    throw new DeviceUnreachableError(this.explainSilence(to, outcome))
  }

  private async exchange(
    channel: SnmpChannel,
    to: string,
    request: SnmpRequest,
    waitsMs: readonly number[],
    signal: AbortSignal,
  ): Promise<Exclude<Outcome, { kind: 'out-of-sync' }>> {
    for (let resyncs = 0; resyncs <= MAX_RESYNCS; resyncs++) {
      this.throwIfEnded(signal)
      const outcome = await channel.exchange(to, request, waitsMs, signal)
      this.throwIfEnded(signal)
      if (outcome.kind === 'answer') this.answeredAt = performance.now()
      if (outcome.kind !== 'out-of-sync') return outcome
      if (resyncs > 0) channel.resetSession()
    }
    return {
      kind: 'refused',
      reason: 'the device refuses its own SNMPv3 engine ID or time; restart its agent',
    }
  }

  private throwIfEnded(signal: AbortSignal): void {
    signal.throwIfAborted()
    if (this.isClosed) throw new Error('the SNMP client is closed')
  }

  private explainSilence(
    to: string,
    { otherAddress, sendError }: Extract<Outcome, { kind: 'silence' }>,
  ): string {
    if (otherAddress)
      return `the answer to a request to ${to} came from ${otherAddress}; add the device with that address`
    if (sendError) return `cannot send to ${to} (${sendError}); check the server's routes and firewall`
    const silence = `no answer from ${to} on UDP port ${this.port}; check the address and the device's access list`
    return this.login.type === 'snmp-v2c'
      ? `${silence}, and the community: a wrong one gets no answer`
      : silence
  }
}

const isUnauthorized = (outcome: Outcome): boolean =>
  outcome.kind === 'error-status' && outcome.status === ERROR_STATUS.authorizationError

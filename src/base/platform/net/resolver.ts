/**
 * The daemons' only resolver. Node's own runs getaddrinfo on two threads, which a silent name server occupies
 * long after the callers have given up. Every other name then waits, even one in /etc/hosts.
 */

import dns, { type LookupOptions } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { domainToASCII } from 'node:url'
import { LookupProcesses } from './lookup-processes.ts'

/** Allows for one dead name server (5 s), and is shorter than a request to a receiver. */
const WAIT_MS = 8000
/** A name's previous addresses are used after this time, as RFC 8767 describes for name servers. */
const WAIT_BEFORE_PREVIOUS_MS = 1000
const MAX_PREVIOUS_AGE_MS = 24 * 3_600_000
/** Callers share a lookup that started this recently. An older one may have missed a change of /etc/hosts. */
const SHARE_MS = 1000
/** getent does not say why it found nothing. From this duration on, a name server has timed out. */
const MIN_SYSTEM_TIMEOUT_MS = 1000
const MAX_NAMES = 10_000

/** The codes of Node's resolver: the name has no address, or there was no answer. */
type FailureCode = 'ENOTFOUND' | 'EAI_AGAIN'

type LookupCallback = Parameters<LookupFunction>[2]
/** What `dns.lookup` takes after the name. A number is an IP version. */
type LookupArguments = [done: LookupCallback] | [options: LookupOptions | number, done: LookupCallback]

interface NameState {
  latest?: { readonly startedAt: number; readonly result: Promise<readonly string[] | FailureCode> }
  previous?: { readonly foundAt: number; readonly addresses: readonly string[] } | undefined
}

const processes = new LookupProcesses()
/** Ordered by last use. */
const names = new Map<string, NameState>()

/**
 * Returns the addresses of a name as the system resolves it, or an IP address itself. The list is never
 * empty. Rejects within 8 s, with the code ENOTFOUND or EAI_AGAIN.
 */
export async function resolveName(name: string): Promise<readonly string[]> {
  if (isIP(name) !== 0) return [name]
  const state = getState(name)
  const now = performance.now()
  if (!state.latest || now - state.latest.startedAt >= SHARE_MS)
    state.latest = { startedAt: now, result: lookUp(name, state) }
  const waitMs = getPrevious(state) ? WAIT_BEFORE_PREVIOUS_MS : WAIT_MS
  const timeout = Promise.withResolvers<FailureCode>()
  // Timers run before I/O, so after a stall of this process the answer may be waiting already.
  const timer = setTimeout(() => setImmediate(timeout.resolve, 'EAI_AGAIN'), waitMs)
  const result = await Promise.race([state.latest.result, timeout.promise])
  clearTimeout(timer)
  if (typeof result !== 'string') return result
  const previous = getPrevious(state)
  if (!previous) throw createLookupError(name, result)
  return previous
}

/** Like `resolveName`, but returns one address, and IPv4 if the name has both kinds. */
export async function resolveToOneAddress(name: string): Promise<string> {
  const addresses = await resolveName(name)
  return addresses.find((address) => isIP(address) === 4) ?? addresses[0]!
}

/**
 * Makes every socket of this thread resolve names here. A `lookup` option per connection would not do,
 * because Node ignores it when it connects to a proxy.
 */
export function installResolver(): void {
  const nodeLookup = dns.lookup
  const lookup = (name: string, ...rest: LookupArguments) => {
    // Node handles these without a thread.
    if (!name || isIP(name) !== 0) return Reflect.apply(nodeLookup, dns, [name, ...rest])
    const [options, done] = rest.length === 1 ? [{}, rest[0]] : rest
    const { family, all }: LookupOptions = typeof options === 'number' ? { family: options } : options
    resolveName(name).then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: isIP(address) }))
        const usable = found.filter((one) => !family || one.family === family)
        if (!usable[0]) done(createLookupError(name, 'ENOTFOUND'), [])
        else if (all) done(null, usable)
        else done(null, usable[0].address, usable[0].family)
      },
      (error: Error) => done(error, []),
    )
  }
  Object.assign(dns, { lookup })
}

/** An answer that comes after its callers have given up still serves the next ones. */
async function lookUp(name: string, state: NameState): Promise<readonly string[] | FailureCode> {
  const asciiName = /^[!-~]+$/.test(name) ? name : domainToASCII(name)
  const startedAt = performance.now()
  const addresses = asciiName === '' ? [] : await processes.lookUp(asciiName)
  const now = performance.now()
  if (addresses?.length) {
    state.previous = { foundAt: now, addresses }
    return addresses
  }
  if (!addresses || now - startedAt >= MIN_SYSTEM_TIMEOUT_MS) return 'EAI_AGAIN'
  state.previous = undefined
  return 'ENOTFOUND'
}

function getState(name: string): NameState {
  const state = names.get(name) ?? {}
  names.delete(name)
  names.set(name, state)
  if (names.size > MAX_NAMES) names.delete(names.keys().next().value!)
  return state
}

function getPrevious({ previous }: NameState): readonly string[] | undefined {
  const isRecent = previous && performance.now() - previous.foundAt < MAX_PREVIOUS_AGE_MS
  return isRecent ? previous.addresses : undefined
}

const createLookupError = (hostname: string, code: FailureCode): Error =>
  Object.assign(new Error(`getaddrinfo ${code} ${hostname}`), { code, syscall: 'getaddrinfo', hostname })

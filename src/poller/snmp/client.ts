import snmp from 'net-snmp'
import type { SnmpColumn, SnmpReader, SnmpValue } from '../../collect/snmp/reader.ts'
import type { SnmpLogin } from '../../settings/devices/credential.ts'
import type { DeviceEndpoint } from '../../settings/devices/schema.ts'
import { ColumnWalk } from './transport/column-walk.ts'
import { ERROR_STATUS, type Reply, SnmpRequester, WAITS_MS, type Waits } from './transport/requester.ts'
import { toValue } from './transport/values.ts'

const SNMP_PORT = 161

/** Of one walk. `rows` is per column. */
const WALK_LIMITS = { rows: 200_000, bytes: 32_000_000, timeMs: 45_000 }

/** So many counters fill one Ethernet frame. */
const MAX_VALUES_PER_REQUEST = 60
/** How long a device that needed smaller requests gets them, before twice the size is tried. */
const SMALL_REQUESTS_MS = 600_000

/** Tests shorten these. */
export interface ClientLimits {
  readonly waitsMs?: Waits
  readonly walk?: Partial<typeof WALK_LIMITS>
}

type Failure = Exclude<Reply, { kind: 'answer' }>

/** Reads one device with SNMP v2c or v3. Sends nothing before the first call. */
export class SnmpClient implements SnmpReader {
  private readonly requester: SnmpRequester
  private readonly limits: typeof WALK_LIMITS
  /** The number of values that the device is known to return at once. */
  private size = MAX_VALUES_PER_REQUEST
  private resizedAt = 0

  constructor(
    endpoint: Pick<DeviceEndpoint, 'address' | 'port'>,
    login: SnmpLogin,
    limits: ClientLimits = {},
  ) {
    const { address, port = SNMP_PORT } = endpoint
    this.requester = new SnmpRequester(address, port, login, limits.waitsMs ?? WAITS_MS)
    this.limits = { ...WALK_LIMITS, ...limits.walk }
  }

  async get(oids: readonly string[], signal: AbortSignal): Promise<(SnmpValue | undefined)[]> {
    if (oids.length === 0) return []
    if (oids.length <= MAX_VALUES_PER_REQUEST) {
      let reply = await this.requester.send({ oids }, signal, false)
      if (reply.kind === 'silence') reply = await this.requester.send({ oids }, signal, true)
      if (reply.kind === 'answer')
        return reply.lists.map(([varbind], i) => {
          if (varbind?.oid !== oids[i]) throw new Error(`the device answered ${oids[i]} with another object`)
          return toValue(varbind!)
        })
      if (oids.length === 1 && hasStatus(reply, ERROR_STATUS.noSuchName)) return [undefined]
      if (oids.length === 1 || reply.kind === 'silence') throw describeFailure(reply, oids[0]!)
    }
    const half = Math.ceil(oids.length / 2)
    return [...(await this.get(oids.slice(0, half), signal)), ...(await this.get(oids.slice(half), signal))]
  }

  async walk(
    columns: readonly string[],
    signal: AbortSignal,
    { vlan, maxRows = Number.POSITIVE_INFINITY }: Parameters<SnmpReader['walk']>[2] = {},
  ): Promise<SnmpColumn[]> {
    const deadline = performance.now() + this.limits.timeMs
    const walks = columns.map((column) => new ColumnWalk(column))
    let size = this.chooseSize()
    let isTooLarge = false
    let isPatient = false
    for (let open = walks; open.length > 0; open = open.filter(({ isDone }) => !isDone)) {
      if (performance.now() > deadline)
        throw new Error(`the device took more than ${this.limits.timeMs / 1000} s to list ${columns[0]}`)
      const asked = open.slice(0, size)
      const oids = asked.map(({ cursor }) => cursor)
      const repetitions = Math.floor(size / asked.length)
      // Most devices ignore a request for a VLAN that they lack, and there may be many of those.
      const reply = await this.requester.send(
        { oids, repetitions, vlan },
        signal,
        isPatient && vlan === undefined,
      )
      if (reply.kind === 'answer' && reply.lists.length > 0) {
        for (const [i, list] of reply.lists.entries()) asked[i]!.add(list)
        this.checkSize(walks, columns[0]!, Math.min(maxRows, this.limits.rows))
        continue
      }
      // Less also helps against a bad value behind the end of the column, which a large request runs into.
      if (size === 1 && (isPatient || reply.kind !== 'silence'))
        throw describeFailure(reply.kind === 'answer' ? undefined : reply, oids[0]!)
      isPatient = reply.kind === 'silence' && size < 8
      isTooLarge ||=
        reply.kind === 'silence' || reply.kind === 'answer' || hasStatus(reply, ERROR_STATUS.tooBig)
      size = isPatient ? 1 : Math.ceil(size / (reply.kind === 'silence' ? 3 : 2))
    }
    // Only a walk that succeeded shows that the size was the problem.
    if (isTooLarge) this.resize(size)
    return walks.map(({ values }) => values)
  }

  /** Calls in progress reject. */
  close(): void {
    this.requester.close()
  }

  private chooseSize(): number {
    if (this.size < MAX_VALUES_PER_REQUEST && performance.now() - this.resizedAt > SMALL_REQUESTS_MS)
      this.resize(Math.min(2 * this.size, MAX_VALUES_PER_REQUEST))
    return this.size
  }

  private resize(size: number): void {
    this.size = size
    this.resizedAt = performance.now()
  }

  private checkSize(walks: readonly ColumnWalk[], name: string, maxRows: number): void {
    if (walks.some(({ rows }) => rows > maxRows))
      throw new Error(`the device has more than ${maxRows} entries in ${name}`)
    if (walks.reduce((sum, { bytes }) => sum + bytes, 0) > this.limits.bytes)
      throw new Error(`the device sent more than ${this.limits.bytes / 1e6} MB for ${name}`)
  }
}

const hasStatus = (reply: Reply, status: number): boolean =>
  reply.kind === 'error-status' && reply.status === status

function describeFailure(failure: Failure | undefined, oid: string): Error {
  if (!failure) return new Error(`the device sent an empty answer for ${oid}`)
  if (failure.kind === 'undecodable') return new Error(`the device sent an undecodable answer for ${oid}`)
  if (failure.kind === 'silence') return new Error(`the device answers, but not in time for ${oid}`)
  return new Error(`the device reported ${snmp.ErrorStatus[failure.status] ?? 'an error'} for ${oid}`)
}

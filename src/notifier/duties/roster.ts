import { randomUUID } from 'node:crypto'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { DutyRecord } from '../../protocol/alerts/duties.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { locateDuty, readDutyTexts } from '../../store/read/duties.ts'
import type { ConnectionPurpose, MasterConnections } from '../store/master-connections.ts'
import { Duty, PULSE_INTERVAL_MS } from './duty.ts'
import { handBack, type Seat } from './rules.ts'

/** The loops that ask within this time share one reading. */
const MAX_READING_AGE_MS = 150
/** While a duty may move, its deadlines are checked this often. */
const UNSETTLED_INTERVAL_MS = 200
/** The holder and the master can both change a record, but not in a row. */
const MAX_WRITE_ATTEMPTS = 3

export interface DutyRosterDeps {
  readonly log: Logger
  readonly masters: Pick<MasterConnections, 'open' | 'follow'>
  connectLocally(): Promise<StoreHandle>
  /** Returns this server's address, as in the server list. */
  getSelf(): string
  /** The monotonic time in milliseconds. */
  getTime(): number
}

/** Keeps this notifier's duties in step with the store. */
export class DutyRoster {
  /** Fires when a record or a term has changed. */
  readonly changed = new ChangeSignal()
  /** Fires when `step` has a new duty to look at. */
  readonly enlisted = new ChangeSignal()
  private readonly deps: DutyRosterDeps
  private readonly duties = new Map<string, Duty>()
  private readonly process = randomUUID()
  /** Undefined while the local Redis is neither the master nor in sync with one. */
  seat: Seat | undefined
  private reading: Promise<void> | undefined
  private readAt = Number.NEGATIVE_INFINITY
  /** Reads and writes take turns, so that an earlier record never replaces a later one. */
  private lastTurn: Promise<unknown> = Promise.resolve()
  private pulses = 0
  private pulsedAt = Number.NEGATIVE_INFINITY
  private lastProblem: string | undefined

  constructor(deps: DutyRosterDeps) {
    this.deps = deps
  }

  /** Returns the monotonic time in milliseconds. */
  getTime(): number {
    return this.deps.getTime()
  }

  /** Returns a duty, and follows it from now on. @param isCandidate false never to take it */
  enlist(name: string, isCandidate = true): Duty {
    const duty = this.duties.get(name) ?? new Duty(name)
    this.duties.set(name, duty)
    if (duty.isCandidate !== isCandidate || !duty.record) this.enlisted.notify()
    duty.isCandidate = isCandidate
    return duty
  }

  /** Forgets the duty of a receiver that was removed. */
  remove(name: string): void {
    this.duties.delete(name)
  }

  /** Follows a change in the store, and sends the pulse. Returns the ms until either needs another look. */
  async step(): Promise<number> {
    await this.reading?.catch(() => {})
    this.readAt = Number.NEGATIVE_INFINITY
    await this.refresh()
    const { seat } = this
    // Nothing announces that a replica's link is up again.
    if (!seat) return PULSE_INTERVAL_MS
    const now = this.getTime()
    const delays = [...this.duties.values()].map((duty) => duty.getDelayMs(seat, now))
    const hasPulse = seat.members.length > 1 && this.duties.values().some(({ term }) => term)
    const untilPulseMs = hasPulse ? this.pulsedAt + PULSE_INTERVAL_MS - now : Infinity
    return Math.max(UNSETTLED_INTERVAL_MS, Math.min(untilPulseMs, ...delays))
  }

  /** Reads the duties, and takes those that are due. Rejects if the local Redis does not respond. */
  async refresh(): Promise<void> {
    const { getTime } = this.deps
    if (getTime() - this.readAt < MAX_READING_AGE_MS) return
    this.reading ??= this.runInTurn(() => this.sync()).finally(() => {
      this.reading = undefined
    })
    await this.reading
  }

  /** Connects to the master's Redis, which may be the local one. */
  async openMaster(purpose: ConnectionPurpose): Promise<StoreHandle> {
    if (!this.seat) throw new Error('the master is not known')
    const { self, master } = this.seat
    return this.deps.masters.open(master === self ? undefined : master, purpose)
  }

  /** Returns a duty to a master that has asked for it. The caller must not be in the midst of that duty. */
  async handBackIfWanted(duty: Duty): Promise<void> {
    await this.update(duty, (record, seat) => (record.wantedBy ? handBack(record, seat) : record))
  }

  /** Changes the record of a duty that this notifier holds. */
  async update(duty: Duty, change: (record: DutyRecord, seat: Seat) => DutyRecord): Promise<void> {
    const computeChange = () => {
      if (!duty.term || !this.seat) return undefined
      const changed = change(duty.record!, this.seat)
      return changed === duty.record ? undefined : changed
    }
    if (!computeChange()) return
    await this.runInTurn(async () => {
      for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
        const changed = computeChange()
        if (!changed || (await this.write(duty, changed, this.seat!))) return
      }
    })
  }

  private runInTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.lastTurn.then(work)
    this.lastTurn = turn.catch(() => {})
    return turn
  }

  private async sync(): Promise<void> {
    const { connectLocally, masters, getTime, log } = this.deps
    const startedAt = getTime()
    const duties = [...this.duties.values()]
    const terms = duties.map(({ term }) => term)
    const local = await connectLocally()
    const seat = await this.readSeat(local)
    this.seat = seat
    const isMaster = seat?.self === seat?.master
    // A holder's replica may not have its latest write yet.
    const mustAskMaster = () => duties.some((duty) => duty.decide(seat!, getTime()) || duty.term)
    if (seat && (isMaster || !duties.some(({ term }) => term))) await this.read(local, seat, duties)
    try {
      if (seat && mustAskMaster()) await this.act(seat, duties)
      else masters.follow(undefined)
    } catch (error) {
      // In a write outage no holder has a pulse.
      for (const duty of duties) duty.observePulse(undefined, getTime())
      const problem = `cannot take or keep a duty: ${errorMessage(error)}`
      if (problem !== this.lastProblem) log.info(problem)
      this.lastProblem = problem
      if (!isMaster) for (const duty of duties) duty.endTerm()
    }
    for (const duty of seat ? [] : duties) {
      duty.observePulse(undefined, getTime())
      duty.endTerm()
    }
    this.readAt = startedAt
    if (duties.some(({ term }, i) => term !== terms[i])) this.changed.notify()
  }

  private async readSeat({ redis, keys }: StoreHandle): Promise<Seat | undefined> {
    const [reply, list] = await Promise.all([redis.info('replication'), redis.hget(keys.cluster, 'servers')])
    const info = new RedisInfo(reply)
    const servers = list?.split(' ').filter((server) => server !== '') ?? []
    const self = this.deps.getSelf()
    const seat = { self, process: this.process, reign: info.text('master_replid')! }
    if (info.text('role') === 'master')
      return { ...seat, master: self, members: servers.includes(self) ? servers : [self] }
    const master = info.text('master_host')!
    const isInSync = info.text('master_link_status') === 'up' && servers.includes(master)
    return isInSync && servers.includes(self) ? { ...seat, master, members: servers } : undefined
  }

  private async read(store: StoreHandle, seat: Seat, duties: readonly Duty[]): Promise<void> {
    const { redis, keys } = store
    const [texts, pulses] = await Promise.all([
      readDutyTexts(
        store,
        duties.map(({ name }) => name),
      ),
      redis.hmget(keys.alerting, ...seat.members.map((server) => `pulse ${server}`)),
    ])
    const now = this.deps.getTime()
    for (const duty of duties) this.adopt(duty, texts.get(duty.name)!, seat)
    for (const duty of duties) {
      const { record } = duty
      // The pulse of another process on the holder's server says nothing about this duty.
      const holderPulse = record && pulses.find((pulse) => pulse?.startsWith(`${record.process} `))
      const pulse = record?.reign === seat.reign ? holderPulse : ''
      duty.observePulse(`${seat.reign} ${pulse}`, now)
    }
  }

  /** A replica decides again on the master's data, because its own copy may trail. */
  private async act(seat: Seat, duties: readonly Duty[]): Promise<void> {
    const { getTime } = this.deps
    const master = await this.openMaster('alerts')
    if (seat.self !== seat.master) await this.read(master, seat, duties)
    for (const duty of duties) {
      const decided = duty.decide(seat, getTime())
      if (decided) await this.write(duty, decided, seat)
    }
    const isDue = getTime() - this.pulsedAt >= PULSE_INTERVAL_MS
    if (!isDue || seat.members.length === 1 || !duties.some(({ term }) => term)) return
    await master.redis.call('FCALL', 'netq_pulse', 0, seat.self, `${this.process} ${++this.pulses}`)
    this.pulsedAt = getTime()
  }

  /** @returns false if the record had changed, which the duty then has */
  private async write(duty: Duty, record: DutyRecord, seat: Seat): Promise<boolean> {
    const { redis } = await this.openMaster('alerts')
    const { hash, field } = locateDuty(duty.name)
    const text = duty.format(record, this.deps.getTime())
    const stored = String(await redis.call('FCALL', 'netq_duty', 0, hash, field, duty.text, text))
    this.adopt(duty, stored, seat)
    this.lastProblem = undefined
    return stored === text
  }

  private adopt(duty: Duty, text: string, seat: Seat): void {
    const { log, getTime } = this.deps
    const { record: previous, term } = duty
    duty.adopt(text, seat, getTime())
    if (duty.record !== previous || duty.term !== term) this.changed.notify()
    const { name, record } = duty
    if (!record || !previous || record.server === previous.server || record.reign !== previous.reign) return
    // While every server fails, the duty moves with each attempt.
    const level = record.tried.length < seat.members.length ? 'info' : 'debug'
    if ([record.server, previous.server].includes(seat.self))
      log[level](`${name}: handed over from ${previous.server} to ${record.server}`)
  }
}

import { NO_WIRING, type Wiring } from '../../protocol/alerts/diagnosis.ts'
import { TICK_MS } from '../../protocol/stats/packet-counts.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { LatestSampleReader } from '../../store/read/latest-samples.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import {
  type CableBalance,
  cableBalanceTable,
  parseCableBalance,
  toCableBalanceRow,
} from '../../tables/link/cable-balance.ts'
import { BalanceTracker } from './balance-tracker.ts'

/** An agent sends a reading within a second. */
const DELIVERY_MS = 1500
/** A restore, a rename or a failover can change the rows, so they are read again every minute. */
const STEPS_PER_RELOAD = 12
const ROWS_PER_WRITE = 200

interface BalanceRecorderDeps {
  /** Returns the master's store, or undefined unless this server evaluates the alerts. */
  openIfOnDuty(): Promise<StoreHandle | undefined>
  /** Returns the local store. */
  openReplica(): Promise<StoreHandle>
  getWiring(): Wiring
}

interface Term {
  readonly tracker: BalanceTracker
  readonly samples: LatestSampleReader<'packets'>
  /** By receiving port. */
  stored: ReadonlyMap<string, CableBalance>
  stepCount: number
}

/** Compares the agents' packet counts, and stores the verdicts that have changed. */
export class BalanceRecorder {
  private readonly deps: BalanceRecorderDeps
  private term: Term | undefined

  constructor(deps: BalanceRecorderDeps) {
    this.deps = deps
  }

  /** Returns the delay until the next step, in milliseconds. */
  async step(): Promise<number> {
    // The notifier's other loops report an outage of Redis.
    const master = await this.deps.openIfOnDuty().catch(() => null)
    const wiring = this.deps.getWiring()
    if (master === undefined) this.term = undefined
    if (master && wiring !== NO_WIRING) await this.record(master, wiring)
    return TICK_MS - ((Date.now() - DELIVERY_MS) % TICK_MS)
  }

  private async record(master: StoreHandle, wiring: Wiring): Promise<void> {
    const replica = await this.deps.openReplica()
    this.term ??= await startTerm(replica)
    const { term } = this
    if (++term.stepCount % STEPS_PER_RELOAD === 0) term.stored = await readBalances(replica)
    const samples = await term.samples.read(replica)
    const readings = new Map([...samples].map(([hostname, { data }]) => [hostname, data.readings]))
    const balances = indexByReceiver(term.tracker.step(wiring, readings, Date.now()))
    const edits = listEdits(term.stored, balances)
    for (let i = 0; i < edits.length; i += ROWS_PER_WRITE)
      await master.redis.call('FCALL', 'netq_cable_balances', 0, ...edits.slice(i, i + ROWS_PER_WRITE).flat())
    term.stored = balances
  }
}

async function startTerm(store: StoreHandle): Promise<Term> {
  const stored = await readBalances(store)
  const tracker = new BalanceTracker([...stored.values()])
  return { tracker, samples: new LatestSampleReader('packets', 'none'), stored, stepCount: 0 }
}

async function readBalances(store: StoreHandle): Promise<Map<string, CableBalance>> {
  const hostnames = await store.redis.smembers(store.keys.hosts)
  const reader = new LocalStoreReader({ get: async () => store })
  const balances: CableBalance[] = []
  for await (const { rows } of reader.scan([cableBalanceTable.name], hostnames, { ignoresKeys: true }))
    balances.push(...rows.flatMap((row) => parseCableBalance(row) ?? []))
  return indexByReceiver(balances)
}

/** A port that was moved to another cable has two for a while, of which the later one counts. */
function indexByReceiver(balances: readonly CableBalance[]): Map<string, CableBalance> {
  const index = new Map<string, CableBalance>()
  for (const balance of balances) {
    const key = `${balance.receiver.hostname} ${balance.receiver.port}`
    if (balance.since >= (index.get(key)?.since ?? 0)) index.set(key, balance)
  }
  return index
}

/** Returns the arguments of netq_cable_balances. */
function listEdits(stored: Term['stored'], wanted: Term['stored']): string[][] {
  const encode = (balance: CableBalance | undefined) =>
    balance ? JSON.stringify(toCableBalanceRow(balance)) : ''
  const edits: string[][] = []
  for (const [key, { receiver }] of new Map([...stored, ...wanted])) {
    const before = stored.get(key)
    const after = wanted.get(key)
    if (before !== after && encode(before) !== encode(after))
      edits.push([receiver.hostname, receiver.port, encode(after)])
  }
  return edits
}

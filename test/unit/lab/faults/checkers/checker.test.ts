import { describe, expect, it } from 'vitest'
import { findConcurrentWriters, findLongestAckGap } from '../../../../../lab/faults/checkers/single-writer.ts'
import {
  type Acknowledgement,
  AgentJournal,
  type JournalEntry,
} from '../../../../../lab/verify/agent-journal.ts'
import {
  type AllowedLoss,
  EMPTY_PREFIX,
  type LogVerification,
  verifyLog,
} from '../../../../../lab/verify/log-verifier.ts'
import type { RawLogEntry } from '../../../../../lab/verify/read-log.ts'
import { diffDumps, type StoreDump } from '../../../../../lab/verify/store-dump.ts'

const MASTER = '10.0.0.5'
const row = (mtu: number) => `{"mtu":${mtu}}`
const change = (mtu: number) => `P\tlink\tswp${mtu % 2}\t${row(mtu)}`

/** The journal of an agent with a full sync and then one change per batch, up to `last`. */
function agent(last: number, acknowledged = last): AgentJournal {
  const entries: JournalEntry[] = [{ what: 'start', time: 0, life: 1 }]
  for (let seq = 1; seq <= last; seq++) {
    const payload = seq === 1 ? reading : change(seq)
    entries.push({ what: 'made', time: seq * 10, prev: seq - 1, seq, payload })
    if (seq <= acknowledged) entries.push({ what: 'ok', time: seq * 10 + 5, seq, ip: MASTER })
  }
  const journal = new AgentJournal('a')
  journal.record(entries)
  return journal
}
const reading = `B\tlink\nS\tlink\tswp0\t${row(0)}\nS\tlink\tswp1\t${row(1)}\nE\tlink`

const entry = (prev: number, seq: number, lines: readonly string[]): RawLogEntry => {
  const text = lines.join('\n')
  return {
    id: `${seq}-0`,
    host: 'a',
    prev,
    seq,
    changed: 0,
    text,
    resent: false,
    before: [],
    raw: `${prev} ${seq} ${text}`,
  }
}
/** The correct log for `agent(last)`. */
function buildLog(last: number): RawLogEntry[] {
  return Array.from({ length: last }, (_, i) =>
    i === 0
      ? entry(0, 1, [`P\tlink\tswp0\t${row(0)}`, `P\tlink\tswp1\t${row(1)}`])
      : entry(i, i + 1, [change(i + 1)]),
  )
}

const none: AllowedLoss = { diskFull: false }
function verify(journal: AgentJournal, log: readonly RawLogEntry[], permitted = none): LogVerification {
  return verifyLog(journal, log, log.at(-1)?.seq ?? 0, EMPTY_PREFIX, permitted)
}

describe('verifyLog', () => {
  it('accepts a complete log and computes the state', () => {
    const { base, ...found } = verify(agent(5), buildLog(5))
    expect(found).toMatchObject({ lost: 0, duplicated: 0, rolledBack: 0, faults: [] })
    expect(base.seq).toBe(5)
    expect(base.model.rows.get('link\tswp1')).toBe(row(5))
  })

  it('continues from a verified prefix', () => {
    const { base } = verify(agent(3), buildLog(3))
    expect(verifyLog(agent(6), buildLog(6).slice(3), 6, base, none).faults).toEqual([])
  })

  it('counts acknowledged changes missing in the middle', () => {
    const log = buildLog(5).filter(({ seq }) => seq !== 3)
    const { lost, faults } = verify(agent(5), log)
    expect(lost).toBe(1)
    expect(faults).toEqual(['a: batch 3 is missing from the log'])
  })

  it('counts acknowledged changes missing at the end', () => {
    const { lost, faults } = verify(agent(5), buildLog(3))
    expect(lost).toBe(2)
    expect(faults).toEqual(['a: batch 5 is acknowledged, but the store has applied only 3'])
  })

  it('detects a duplicated and a reordered batch', () => {
    const log = buildLog(4)
    expect(verify(agent(4), [...log, log[2]!]).duplicated).toBe(1)
    const turned = [log[0]!, log[2]!, log[1]!, log[3]!]
    expect(verify(agent(4), turned).faults.join()).toContain('is duplicated or out of order')
  })

  it('detects a change resent under a new sequence number', () => {
    const { duplicated, faults } = verify(agent(3), [...buildLog(3), entry(3, 4, [change(3)])])
    expect(duplicated).toBe(1)
    expect(faults).toEqual(['a: batch 4 (entry 4-0) differs from the journal: it is not in the journal'])
  })

  it('detects an entry that differs from its batch', () => {
    const log = buildLog(3)
    const { faults } = verify(agent(3), [log[0]!, entry(1, 2, [change(4)]), log[2]!])
    expect(faults.join()).toContain('batch 2 (entry 2-0) differs from the journal')
  })

  it('accepts that a full sync without changes leaves no entry', () => {
    const journal = agent(1)
    journal.record([
      { what: 'start', time: 20, life: 2 },
      { what: 'made', time: 21, prev: 1, seq: 2, payload: reading },
      { what: 'ok', time: 22, seq: 2, ip: MASTER },
    ])
    expect(verifyLog(journal, buildLog(1), 2, EMPTY_PREFIX, none).faults).toEqual([])
  })

  it('accepts only the one unjournaled batch of a killed process', () => {
    const journal = agent(2)
    journal.record([
      { what: 'start', time: 30, life: 2 },
      { what: 'made', time: 31, prev: 3, seq: 4, payload: change(4) },
      { what: 'ok', time: 32, seq: 4, ip: MASTER },
    ])
    expect(verify(journal, buildLog(4)).faults).toEqual([])
    expect(verify(journal, [...buildLog(4), entry(4, 5, [change(5)])]).faults.join()).toContain(
      'it is not in the journal',
    )
  })

  it('allows a gap only for changes made before a restore', () => {
    const log = [
      ...buildLog(2),
      entry(2, 4, ['G\t3\t4\tthe store no longer has them']),
      entry(4, 5, [change(5)]),
    ]
    const before = verify(agent(5), log, { diskFull: false, restored: 45 })
    expect(before).toMatchObject({ lost: 0, rolledBack: 2, faults: [] })
    expect(verify(agent(5), log, { diskFull: false, restored: 35 }).lost).toBe(2)
    expect(verify(agent(5), log).lost).toBe(2)
  })

  it('allows a gap of unacknowledged changes only after a full disk', () => {
    const log = [...buildLog(2), entry(2, 4, ['G\t3\t4\tthe disk was full'])]
    expect(verify(agent(4, 2), log, { diskFull: true }).faults).toEqual([])
    expect(verify(agent(4, 2), log).faults).toEqual(['a: unexplained gap 3-4 (the disk was full)'])
  })
})

describe('AgentJournal', () => {
  it('renumbers batches spooled before the first connection', () => {
    const journal = new AgentJournal('a')
    const made = (time: number, seq: number): JournalEntry => {
      return { what: 'made', time, prev: seq - 1, seq, payload: change(time) }
    }
    // The spool ended at 3 and the store at 5, so batches 4 and 5 became 6 and 7.
    journal.record([
      { what: 'start', time: 0, life: 1 },
      made(1, 1),
      { what: 'ok', time: 2, seq: 3, ip: MASTER },
    ])
    journal.record([made(3, 2), made(4, 3), { what: 'start', time: 5, life: 2 }, made(6, 4), made(7, 5)])
    journal.record([{ what: 'ok', time: 8, seq: 5, ip: MASTER }, made(9, 8)])
    const numbers = [...journal.batches].map(([seq, [one]]) => `${seq}: ${one!.payload}`)
    expect(numbers.sort()).toEqual(
      [
        [1, 1],
        [2, 3],
        [3, 4],
        [6, 6],
        [7, 7],
        [8, 9],
      ].map(([seq, mtu]) => `${seq}: ${change(mtu!)}`),
    )
  })
})

describe('findConcurrentWriters', () => {
  const by = (ip: string, from: number, to: number): Acknowledgement => ({ ip, seq: 0, from, to })

  it('detects alternating acknowledgments of two servers', () => {
    expect(findConcurrentWriters([by('A', 0, 5), by('B', 10, 15), by('A', 20, 25)])).toHaveLength(1)
  })

  it('accepts a failover with a late reply', () => {
    const acknowledgements = [by('A', 0, 5), by('A', 8, 60), by('B', 40, 50), by('B', 55, 65), by('A', 7, 70)]
    expect(findConcurrentWriters(acknowledgements)).toEqual([])
  })

  it('accepts a switchover and a later switch back', () => {
    expect(findConcurrentWriters([by('A', 0, 5), by('B', 300, 310), by('A', 900, 910)])).toEqual([])
  })

  it('findLongestAckGap measures across servers', () => {
    expect(findLongestAckGap([by('A', 0, 100), by('B', 0, 2600), by('B', 0, 2700)], 50, 3000)).toBe(2500)
  })
})

describe('diffDumps', () => {
  const copy = (server: string, log: RawLogEntry[], rows: [string, string][]): StoreDump => ({
    server,
    length: log.length,
    log,
    applied: 3,
    appliedSeqs: new Map([['a', 3]]),
    states: new Map([['a', new Map(rows)]]),
  })

  it('names each difference between two servers', () => {
    const rows: [string, string][] = [['link\tswp1', row(3)]]
    const whole = copy('ts01', buildLog(3), rows)
    expect(diffDumps(whole, copy('ts02', buildLog(3), rows))).toEqual([])
    expect(diffDumps(whole, copy('ts02', buildLog(3).slice(0, 2), rows))).toEqual([
      'the logs of ts01 and ts02 have 3 and 2 entries',
      'the logs of ts01 and ts02 differ from entry 3-0 on (a, batch 3)',
    ])
    expect(diffDumps(whole, copy('ts02', buildLog(3), []))).toEqual([
      'the states of a on ts01 and ts02 differ in 1 rows',
    ])
  })
})

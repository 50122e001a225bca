import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { listCodeFacts } from './codes.ts'
import { listCommandFacts } from './commands.ts'
import { listConfigFacts } from './config-output.ts'
import { describeJson } from './describe.ts'
import { listMetricFacts } from './metrics.ts'
import { listQueryFacts } from './queries.ts'
import { listRouteFacts } from './routes.ts'

/*
 * contract.txt lists what programs may rely on (docs/reference/stability.md), one fact per line. A fact is
 * small enough that an addition never alters it, so any removal or change shows up as a missing line.
 */
const CONTRACT_FILE = join(import.meta.dirname, 'contract.txt')
const recorded = readFileSync(CONTRACT_FILE, 'utf8').split('\n').filter(Boolean)

describe('the public contract', () => {
  let current: Set<string>

  beforeAll(async () => {
    current = new Set([
      ...listCommandFacts(),
      ...listCodeFacts(),
      ...(await listQueryFacts()),
      ...(await listConfigFacts()),
      ...(await listRouteFacts()),
      ...(await listMetricFacts()),
    ])
  })

  it('has lost nothing', () => {
    const broken = recorded.filter((fact) => !current.has(fact))
    expect(broken, 'Programs rely on these facts. Restore them; add new names beside the old ones').toEqual(
      [],
    )
  })

  it('has every addition on record; to record them: npm test -- test/unit/stability -u', async () => {
    // The snapshot includes the recorded facts, so an update cannot drop one.
    const facts = [...new Set([...recorded, ...current])].sort()
    await expect(`${facts.join('\n')}\n`).toMatchFileSnapshot(CONTRACT_FILE)
  })
})

describe('the facts of a JSON value', () => {
  const original = { changes: [{ time: 1_795_446_000, gap: 420_000, to: 'ts01' }] }
  const findBroken = (change: object) => {
    const facts = describeJson('x', { changes: [{ ...original.changes[0], ...change }] })
    return describeJson('x', original).filter((fact) => !facts.includes(fact))
  }

  it.each([
    ['a removed key', { to: undefined }, ['x .changes[].to: string']],
    ['another type', { to: ['ts01'] }, ['x .changes[].to: string']],
    [
      'another unit of a timestamp',
      { time: 1_795_446_000_000 },
      ['x .changes[].time: number, epoch seconds'],
    ],
    ['another unit of a duration', { gap: 420 }, ['x .changes[].gap: number, milliseconds']],
    ['an added key', { from: 'ts02' }, []],
  ])('after %s', (_, change, broken) => {
    expect(findBroken(change)).toEqual(broken)
  })
})

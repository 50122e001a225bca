import { describe, expect, it } from 'vitest'
import { parseGrayOptions } from '../../../../lab/fabric/gray/options.ts'
import { listLoadedCables, planFaults } from '../../../../lab/fabric/gray/plan.ts'
import { formatSummary } from '../../../../lab/fabric/gray/report.ts'
import { formatCable, type Page, scorePages } from '../../../../lab/fabric/gray/score.ts'
import type { Trial } from '../../../../lab/fabric/gray/trial.ts'
import { FAULT_KINDS } from '../../../../lab/fabric/gray/wire.ts'
import { buildLeafSpine, DEFAULT_SIZES } from '../../../../lab/fabric/topology.ts'
import { Random } from '../../../../lab/faults/random.ts'

const topology = buildLeafSpine(DEFAULT_SIZES)
const cable = topology.cables.findIndex((_, i) => formatCable(topology, i) === 'leaf03 swp51 - spine01 swp3')
const record = { cable, startedAt: 1000, repairedAt: 61_000 }
const RIGHT: Page = { receivedAt: 21_000, text: 'ERROR spine01 swp3 - leaf03 swp51 loses 5% of its packets' }
const score = (...pages: Partial<Page>[]) =>
  scorePages(
    topology,
    record,
    pages.map((page) => ({ ...RIGHT, ...page })),
  )

describe('the score of a cable fault', () => {
  it.each<Partial<Page>>([
    {},
    { text: 'leaf03 swp51 flaps; affects server01, server03' },
    { text: 'server01 loses packets to server03 at swp3 on spine01' },
    { text: 'server01 loses packets', cause: 'spine01 link swp3: state: up -> down' },
    { details: ['leaf03 swp51: the BGP session is down', 'server02 loses probes'] },
  ])('accepts one page that names the link alone: %j', (page) => {
    expect(score(page)).toMatchObject({ problem: undefined, pagedMs: 20_000 })
  })

  it.each<[Partial<Page>, string]>([
    [{ text: 'probes between spine01 and leaf03 lose packets' }, 'does not name the link'],
    [{ text: 'leaf01 swp51 loses packets; affects leaf03' }, 'does not name the link'],
    [{ text: 'spine01 swp31 is down' }, 'does not name the link'],
    [{ text: 'server03 loses packets', details: [RIGHT.text] }, 'does not name the link'],
    [{ text: 'leaf03 swp51 or swp52 loses packets' }, 'also names leaf03 swp52 - spine02 swp3'],
    [{ cause: 'server04 link eth1: mtu changed' }, 'also names server04 eth1 - leaf03 swp4'],
    [{ details: ['spine01 swp1 loses packets'] }, 'also names leaf01 swp51 - spine01 swp1'],
    [{ receivedAt: 500 }, 'did not come during the fault'],
    [{ receivedAt: 62_000 }, 'did not come during the fault'],
  ])('rejects %j', (page, problem) => {
    expect(score(page).problem).toContain(problem)
  })

  it('rejects silence, and a second page even after the repair', () => {
    expect(score()).toMatchObject({ problem: 'no page', pagedMs: undefined })
    expect(score({}, { receivedAt: 70_000 })).toMatchObject({ problem: '2 pages', pagedMs: 20_000 })
  })

  it('counts a miss as late in the medians', () => {
    const trials = [
      { fault: { kind: 'loss', lossPercent: 5 }, scores: [score({})] },
      { fault: { kind: 'loss', lossPercent: 5 }, scores: [score({ receivedAt: 31_000 }, {})] },
      { fault: { kind: 'flap' }, scores: [score()] },
    ] as unknown as Trial[]
    expect(formatSummary(['netq'], trials).split('\n').slice(2)).toEqual([
      '| netq | all | 3 | 1 | 2 | 3 | 30.0 s |',
      '| netq | 5% loss | 2 | 1 | 2 | 3 | 25.0 s |',
      '| netq | flap | 1 | 0 | 0 | 0 | no page |',
    ])
  })
})

describe('the plan of cable faults', () => {
  const cables = listLoadedCables(topology)
  const plan = (seed: number) =>
    planFaults(new Random(seed), cables, { faultCount: 40, kinds: FAULT_KINDS, lossPercent: 1 })

  it('uses the links between the servers', () => {
    expect(cables.map((one) => formatCable(topology, one).split(' - ')[0])).toEqual([
      ...['leaf01 swp51', 'leaf01 swp52', 'leaf03 swp51', 'leaf03 swp52'],
      ...['server01 eth1', 'server02 eth1', 'server03 eth1', 'server04 eth1'],
    ])
  })

  it('depends on the seed alone', () => {
    expect(plan(7)).toEqual(plan(7))
    expect(plan(7)).not.toEqual(plan(8))
  })

  it.each([1, 2, 3, 4, 5])('is balanced, and never takes a link twice in a row: seed %i', (seed) => {
    const faults = plan(seed)
    for (const kind of FAULT_KINDS) expect(faults.filter((fault) => fault.kind === kind)).toHaveLength(10)
    for (const one of cables) expect(faults.filter((fault) => fault.cable === one)).toHaveLength(5)
    expect(faults.filter((fault, i) => fault.cable === faults[i - 1]?.cable)).toEqual([])
  })
})

describe('the options of cable faults', () => {
  const parse = (line: string) => parseGrayOptions(line.split(' '))

  it('choose the share by the probes, unless it is given', () => {
    expect(parse('--gray 4')).toMatchObject({ faultCount: 4, hasProbes: false, lossPercent: 1 })
    expect(parse('--gray 4 --probes on')).toMatchObject({ hasProbes: true, lossPercent: 5 })
    expect(parse('--gray 4 --share 0.5 --kinds loss,flap')).toMatchObject({
      lossPercent: 0.5,
      kinds: ['loss', 'flap'],
    })
  })

  it.each([
    ['--gray 0', 'must be at least 1'],
    ['--gray many', '--gray takes a whole number, not "many"'],
    ['--gray 1 --probes yes', '--probes takes on or off'],
    ['--gray 1 --kinds loss,cut', 'not "cut"'],
    ['--gray 1 --share 100', '--share takes a percentage'],
    ['--gray 1 --leaves 2', "Unknown option '--leaves'"],
  ])('reject %s', (line, message) => {
    expect(() => parse(line)).toThrow(message)
  })
})

import { describe, expect, it } from 'vitest'
import { createNodeMatcher, findSelectorProblem } from '../../../../src/base/text/net/node-selector.ts'

const nodes = [
  { hostname: 'leaf01', labels: { role: 'leaf', site: 'AMS1' } },
  { hostname: 'leaf02', labels: { role: 'leaf', site: 'fra1' } },
  { hostname: 'spine01', labels: { role: 'spine', site: 'ams1' } },
  { hostname: 'server01' },
]
const select = (pattern: string) => nodes.filter(createNodeMatcher(pattern)).map(({ hostname }) => hostname)

describe('a node pattern', () => {
  it.each([
    ['LEAF0?', ['leaf01', 'leaf02']],
    ['role=leaf', ['leaf01', 'leaf02']],
    ['Site=ams*', ['leaf01', 'spine01']],
    ['role=leaf+site=ams1', ['leaf01']],
    ['role=leaf site=ams1', ['leaf01']],
    ['role!=leaf', ['spine01', 'server01']],
    ['role=*+role!=leaf', ['spine01']],
    ['role!=*', ['server01']],
    ['s*+site=ams1', ['spine01']],
    ['role=lea', []],
    ['constructor=*', []],
  ])('%s selects %j', (pattern, expected) => {
    expect(findSelectorProblem(pattern)).toBeUndefined()
    expect(select(pattern)).toEqual(expected)
  })

  it.each([
    'role=',
    '=leaf',
    'role==leaf',
    'role!=',
    'role=leaf+',
    'role!=a,site=b',
    'role=~leaf',
    'a=b&c=d',
  ])('%s is invalid and selects nothing', (pattern) => {
    expect(findSelectorProblem(pattern)).toContain('role=leaf+site=ams')
    expect(select(pattern)).toEqual([])
  })
})

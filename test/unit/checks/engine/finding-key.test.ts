import { expect, it } from 'vitest'
import { bgpCheck } from '../../../../src/checks/bgp.ts'
import { toCheckFinding, toFindingKey } from '../../../../src/checks/engine/evaluate.ts'

const check = { ...bgpCheck, detailColumns: ['pairs'] }
const toKey = (about: Record<string, string>, reason: string) =>
  toFindingKey(toCheckFinding(check, check.tests[0]!, 'leaf01', { verdict: 'failed', about, reason }))

it('identifies a finding by its reason in place of its detail columns', () => {
  expect(toKey({ pairs: '2' }, 'no route')).toBe(toKey({ pairs: '9' }, 'no route'))
  expect(toKey({ pairs: '2' }, 'no route')).not.toBe(toKey({ pairs: '2' }, 'port down'))
  expect(toKey({ pairs: '2', vrf: 'red' }, 'no route')).not.toBe(
    toKey({ pairs: '2', vrf: 'blue' }, 'no route'),
  )
})

it('ignores the reason of a finding without detail columns', () => {
  expect(toKey({ vrf: 'red' }, 'no route')).toBe(toKey({ vrf: 'red' }, 'port down'))
})

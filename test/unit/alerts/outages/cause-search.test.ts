import { expect, test } from 'vitest'
import { CauseSearch } from '../../../../src/alerts/cause-search.ts'
import { NOW } from '../../../support/query/fake-reader.ts'

const CAUSE = { hostname: 'leaf01', text: 'link swp51: mtu: 9216 -> 1400', time: NOW - 15_000 }

test.each([
  [undefined, undefined],
  [true, CAUSE],
])("an outage 45 s before its alert has the alert's cause if probes dated it: %s", (isSampled, expected) => {
  const search = new CauseSearch({})
  const outage = {
    id: 'first1',
    alertId: '7',
    start: { time: NOW - 45_000, uncertaintyMs: 45_000 },
    isSampled,
  }
  search.stepOutages(
    new Map([[outage.id, outage]]),
    new Map([['7', { cause: CAUSE, since: NOW }]]),
    NOW + 5000,
  )
  expect(search.getCause('outage', outage.id)).toEqual(expected)
})

import { expect, test } from 'vitest'
import { OutageCauseSearch } from '../../../../src/alerting/outages/cause-search.ts'
import { NOW } from '../../../support/query/fake-reader.ts'

const CAUSE = { hostname: 'leaf01', text: 'link swp51: mtu: 9216 -> 1400', time: NOW - 15_000 }

test.each([
  [undefined, undefined],
  [true, CAUSE],
])("an outage 45 s before its alert has the alert's cause if probes dated it: %s", (isSampled, expected) => {
  const search = new OutageCauseSearch(async () => undefined)
  const outage = {
    id: 'first1',
    alertId: '7',
    start: { time: NOW - 45_000, uncertaintyMs: 45_000 },
    isSampled,
  }
  search.step(new Map([[outage.id, outage]]), new Map([['7', { cause: CAUSE, since: NOW }]]), NOW + 5000)
  expect(search.getCause(outage.id)).toEqual(expected)
})

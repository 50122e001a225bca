import { expect, test } from 'vitest'
import { Baseline } from '../../../src/network/expectations/baseline.ts'
import { toRouteKey } from '../../../src/network/expectations/baseline-keys.ts'
import { readLimit } from '../../support/limits.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { leafSpine } from '../query/trace/helpers.ts'

test.each([
  [
    'a lost prefix',
    () => leafSpine().drop('route', ({ row }) => row.prefix === '10.1.2.0/24' && !row.origin),
  ],
  [
    'a discard route',
    () => leafSpine().route('leaf01', '10.1.2.128/25', [], { type: 'blackhole', protocol: 'boot' }),
  ],
  [
    'a port',
    () =>
      leafSpine().change('leaf02', 'swp1', { state: 'down' }).change('server02', 'eth1', { state: 'down' }),
  ],
])('%s that was accepted pages again once it has worked for 10 s, also after a restart', async (_, fail) => {
  const { server, pages, change, accept } = await simulateCluster(leafSpine())
  await change(fail(), 30)
  await accept(pages[0].alert.id)
  await server.engine.stop()
  await change(leafSpine(), 5)
  await change(fail(), 30)
  expect(pages).toHaveLength(1)
  await change(leafSpine(), 15)
  expect(Baseline.of(await server.store.baseline()).accepted.size).toBe(0)
  await change(fail(), 30)
  expect(pages.map(({ severity }) => severity)).toEqual([pages[0].severity, pages[0].severity])
})

test('the newest accepted destinations are remembered', () => {
  const limit = readLimit('MAX_ACCEPTED_DESTINATIONS')
  const keys = Array.from({ length: limit + 1 }, (_, i) =>
    toRouteKey('default', `10.${i >> 8}.${i & 255}.0/24`),
  )
  const expected = { sources: new Set(['leaf01']), origins: [] }
  const apply = ({ rows }) => Baseline.of(new Map(rows.filter(([, text]) => text !== '')))
  const learned = apply(Baseline.of(new Map()).planEdit(new Map(keys.map((key) => [key, expected])), true))
  const { accepted } = apply(learned.planAcceptance(keys.map((key) => [key, ['leaf01']])))
  expect([...accepted.keys()]).toEqual(keys.slice(1).map(({ text }) => text))
})

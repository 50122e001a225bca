import { expect, test } from 'vitest'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { DATABASE, parseRule } from '../../support/query/flows.ts'
import { leafSpine } from '../query/trace/helpers.ts'

test.each([
  ['leaf02', 'forward'],
  ['server02', 'input'],
])('a filter on %s that drops declared DNS pages once, and resolves', async (hostname, hook) => {
  const pipeline = createPipeline(await leafSpine().learn())
  pipeline.rules = await parseRule(`from: server01, reach: ${DATABASE}, port: 53, protocol: udp`)
  await pipeline.run(5)
  await pipeline.report(putChain(leafSpine(), hostname, hook, ['udp dport 53 drop'])).run(90)
  expect(pipeline.pages).toEqual([
    expect.stringContaining(`CRITICAL db (udp/53) is dropped on ${hostname} by rule udp dport 53 drop`),
  ])
  await pipeline.report(leafSpine()).run(15)
  expect(pipeline.alerts).toMatchObject([{ state: 'resolved' }])
})

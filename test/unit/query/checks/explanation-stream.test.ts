import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { toCheckJsonContent } from '../../../../src/query/checks/explanation-report.ts'

const createResult = (count) => ({
  verdict: 'failed',
  changes: Array.from({ length: count }, (_, i) => ({ rank: i + 1, after: { nexthops: ['swp1]', '}'] } })),
  changesComplete: true,
})

it.each([{ verdict: 'passed' }, createResult(1000)])('holds a short result as a whole', (json) => {
  expect(toCheckJsonContent(json, { args: { json: true } })).toEqual({ json })
})

it.each([false, true])('streams every change of a long explanation, with inOneLine %s', async (inOneLine) => {
  const json = createResult(1001)
  const { type, chunks } = toCheckJsonContent(json, { args: { json: true }, inOneLine })
  const body = await text(chunks)
  expect([type, JSON.parse(body)]).toEqual(['json', json])
  expect(body.indexOf('\n') === body.length - 1).toBe(inOneLine)
})

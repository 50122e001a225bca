import { AssertionError } from 'node:assert'
import { expect, test } from 'vitest'
import { toErrorReply } from '../../../src/http/reply.ts'
import { OverloadedError } from '../../../src/http/request-queue.ts'
import { UnexpectedError } from '../../../src/http/unexpected-error.ts'

function replyTo(error: unknown) {
  const logged: string[] = []
  const record = (level: string) => (message: string) => void logged.push(`${level}: ${message}`)
  const log = {
    debug: record('debug'),
    info: record('info'),
    warning: record('warning'),
    error: record('error'),
  }
  return { reply: toErrorReply(error, log), logged }
}

test.each([
  new TypeError('secret detail'),
  new RangeError('secret detail'),
  new ReferenceError('secret detail'),
  new SyntaxError('secret detail'),
  new AssertionError({ message: 'secret detail' }),
  new UnexpectedError('secret detail'),
])('a bug is logged with its stack and gets 500 without its text or Retry-After: %s', (error) => {
  const { reply, logged } = replyTo(error)
  expect(reply.problem).toMatchObject({ status: 500, title: 'Internal Server Error', code: 'internal-error' })
  expect(reply.headers).toBeUndefined()
  expect(reply.body).not.toContain('secret')
  expect(logged).toEqual([expect.stringMatching(/^error: .*secret detail.*reply\.test\.ts\S*:\d+/)])
})

test('a thrown value that is not an Error is a bug', () => {
  expect(replyTo(undefined).reply.status).toBe(500)
})

test('an outage gets 503 with its message, and is logged without a stack', () => {
  const { reply, logged } = replyTo(Object.assign(new Error('Redis is loading'), { code: 'ECONNRESET' }))
  expect(reply).toMatchObject({
    problem: { status: 503, code: 'unavailable', detail: 'Redis is loading.' },
    headers: { 'retry-after': '5' },
  })
  expect(logged).toEqual(['warning: Redis is loading'])
})

test('overload gets 503 with its retry delay, and is not logged', () => {
  const { reply, logged } = replyTo(new OverloadedError('Full.', 7))
  expect(reply).toMatchObject({ problem: { status: 503, code: 'busy' }, headers: { 'retry-after': '7' } })
  expect(logged).toEqual([])
})

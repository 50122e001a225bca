import { expect, onTestFinished, test, vi } from 'vitest'
import { ExecutionSlots, OverloadedError, RequestQueue } from '../../../src/http/request-queue.ts'
import { TokenBucket } from '../../../src/http/token-bucket.ts'

const createQueue = (maxWaiting: number, maxPerClient: number, slots = new ExecutionSlots(1)) =>
  new RequestQueue(slots, { maxWaiting, maxPerClient, deadlineMs: 55_000 })

/** A request whose execution and delivery the test completes by hand. */
class ManualRequest {
  readonly executed = Promise.withResolvers<void>()
  readonly sent = Promise.withResolvers<void>()
  readonly done: Promise<void>
  hasStarted = false

  constructor(queue: RequestQueue, clientId: string, log: string[] = []) {
    const execute = () => {
      this.hasStarted = true
      log.push(clientId)
      return this.executed.promise
    }
    this.done = queue.run(clientId, { execute, deliver: () => this.sent.promise })
  }

  async complete(): Promise<void> {
    this.executed.resolve()
    this.sent.resolve()
    await this.done
  }
}

test('limits concurrency and serves clients round-robin', async () => {
  const queue = createQueue(10, 10)
  const log: string[] = []
  const requests = ['busy', 'busy', 'busy', 'busy', 'other', 'third'].map(
    (clientId) => new ManualRequest(queue, clientId, log),
  )
  expect(log).toEqual(['busy'])
  for (const request of requests) request.executed.resolve()
  for (const request of requests) request.sent.resolve()
  await Promise.all(requests.map(({ done }) => done))
  expect(log).toEqual(['busy', 'busy', 'other', 'third', 'busy', 'busy'])
})

test('rejects immediately when the queue is full, and accepts again once a request finishes', async () => {
  const queue = createQueue(1, 10)
  const first = new ManualRequest(queue, 'a')
  const second = new ManualRequest(queue, 'b')
  await expect(new ManualRequest(queue, 'c').done).rejects.toThrow(OverloadedError)
  await first.complete()
  const third = new ManualRequest(queue, 'c')
  await second.complete()
  await third.complete()
})

test('a full queue sheds the newest request of the client with the longest backlog', async () => {
  const queue = createQueue(4, 10)
  const many = ['a', 'a', 'a', 'a', 'b'].map((clientId) => new ManualRequest(queue, clientId))
  const other = new ManualRequest(queue, 'c')
  await expect(many[3]!.done).rejects.toThrow('The query queue on this server is full')
  for (const request of [many[0]!, many[1]!, many[4]!, other, many[2]!]) await request.complete()
})

test('an unread response counts against its client and blocks no other', async () => {
  const queue = createQueue(10, 2)
  const unread = [new ManualRequest(queue, 'a'), new ManualRequest(queue, 'a')]
  for (const request of unread) request.executed.resolve()
  await new ManualRequest(queue, 'b').complete()
  expect(unread.every(({ hasStarted }) => hasStarted)).toBe(true)
  await expect(new ManualRequest(queue, 'a').done).rejects.toThrow('or unread responses')
  for (const request of unread) await request.complete()
  await new ManualRequest(queue, 'a').complete()
})

test('a failed request releases its slot', async () => {
  const queue = createQueue(1, 1)
  const deliver = async () => {}
  const execute = async () => 1
  const fail = () => Promise.reject(new Error('failed'))
  await expect(queue.run('a', { execute: fail, deliver })).rejects.toThrow('failed')
  await expect(queue.run('a', { execute, deliver: fail })).rejects.toThrow('failed')
  await queue.run('a', { execute, deliver })
})

test('queues that share slots take turns, and each has its own waiting limit', async () => {
  const slots = new ExecutionSlots(1)
  const flooded = createQueue(3, 10, slots)
  const quiet = createQueue(3, 10, slots)
  const log: string[] = []
  const requests = ['a', 'b', 'c', 'd'].map((clientId) => new ManualRequest(flooded, clientId, log))
  await expect(new ManualRequest(flooded, 'e').done).rejects.toThrow(OverloadedError)
  requests.push(new ManualRequest(quiet, 'x', log), new ManualRequest(quiet, 'y', log))
  expect(log).toEqual(['a'])
  await Promise.all(requests.map((request) => request.complete()))
  expect(log).toEqual(['a', 'b', 'x', 'c', 'y', 'd'])
})

test('the deadline rejects only requests that waited, and never frees a slot that is in use', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const queue = createQueue(10, 10)
  const first = new ManualRequest(queue, 'a')
  const running = new ManualRequest(queue, 'b')
  const waiting = new ManualRequest(queue, 'c')
  const rejections = [running, waiting].map(({ done }) => expect(done).rejects.toThrow(OverloadedError))
  await vi.advanceTimersByTimeAsync(50_000)
  await first.complete()
  await vi.advanceTimersByTimeAsync(5000)
  await Promise.all(rejections)
  const next = new ManualRequest(queue, 'd')
  expect([running, waiting, next].map(({ hasStarted }) => hasStarted)).toEqual([true, false, false])
  running.executed.resolve()
  await next.complete()
  expect(waiting.hasStarted).toBe(false)

  const slow = new ManualRequest(queue, 'a')
  await vi.advanceTimersByTimeAsync(100_000)
  await slow.complete()
})

test('TokenBucket allows a burst and then a steady rate, separately for each key', () => {
  const rate = new TokenBucket(10, 20)
  for (let i = 0; i < 10; i++) expect(rate.tryTake('one', 1000)).toBe(true)
  expect(rate.tryTake('one', 1000)).toBe(false)
  expect(rate.tryTake('other', 1000)).toBe(true)
  expect(rate.tryTake('one', 1050)).toBe(true)
  expect(rate.tryTake('one', 1050)).toBe(false)
  for (let i = 0; i < 10; i++) expect(rate.tryTake('one', 5000)).toBe(true)
})

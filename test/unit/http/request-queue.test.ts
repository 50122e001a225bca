import { expect, test } from 'vitest'
import { OverloadedError, QueryQueues, RequestQueue } from '../../../src/http/request-queue.ts'
import { TokenBucket } from '../../../src/http/token-bucket.ts'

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
    this.done = queue.run(clientId, execute, () => this.sent.promise)
  }

  async complete(): Promise<void> {
    this.executed.resolve()
    this.sent.resolve()
    await this.done
  }
}

test('limits concurrency and serves clients round-robin', async () => {
  const queue = new RequestQueue({ maxRunning: 1, maxWaiting: 10, maxPerClient: 10 })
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

test('runs checks, traces and history queries one at a time, without blocking live queries', async () => {
  const queues = new QueryQueues({ maxRunning: 4, maxWaiting: 10, maxPerClient: 10 })
  const submit = (question: string, args = {}) => new ManualRequest(queues.of({ question, args }), 'a')
  const slow = [submit('check-all'), submit('trace'), submit('bgp', { changes: true }), submit('diff')]
  expect(slow.map(({ hasStarted }) => hasStarted)).toEqual([true, false, true, false])
  await submit('agents').complete()
  for (const request of slow) await request.complete()
})

test('rejects immediately when the queue is full, and accepts again once a request finishes', async () => {
  const queue = new RequestQueue({ maxRunning: 1, maxWaiting: 1, maxPerClient: 10 })
  const first = new ManualRequest(queue, 'a')
  const second = new ManualRequest(queue, 'b')
  await expect(new ManualRequest(queue, 'c').done).rejects.toThrow(OverloadedError)
  await first.complete()
  const third = new ManualRequest(queue, 'c')
  await second.complete()
  await third.complete()
})

test('a full queue sheds the newest request of the client with the longest backlog', async () => {
  const queue = new RequestQueue({ maxRunning: 1, maxWaiting: 4, maxPerClient: 10 })
  const many = ['a', 'a', 'a', 'a', 'b'].map((clientId) => new ManualRequest(queue, clientId))
  const other = new ManualRequest(queue, 'c')
  await expect(many[3]!.done).rejects.toThrow('The query queue on this server is full')
  for (const request of [many[0]!, many[1]!, many[4]!, other, many[2]!]) await request.complete()
})

test('an unread response counts against its client and blocks no other', async () => {
  const queue = new RequestQueue({ maxRunning: 1, maxWaiting: 10, maxPerClient: 2 })
  const unread = [new ManualRequest(queue, 'a'), new ManualRequest(queue, 'a')]
  for (const request of unread) request.executed.resolve()
  await new ManualRequest(queue, 'b').complete()
  expect(unread.every(({ hasStarted }) => hasStarted)).toBe(true)
  await expect(new ManualRequest(queue, 'a').done).rejects.toThrow('or unread responses')
  for (const request of unread) await request.complete()
  await new ManualRequest(queue, 'a').complete()
})

test('a failed request releases its slot', async () => {
  const queue = new RequestQueue({ maxRunning: 1, maxWaiting: 1, maxPerClient: 1 })
  const deliver = async () => {}
  await expect(queue.run('a', () => Promise.reject(new Error('no')), deliver)).rejects.toThrow('no')
  await expect(
    queue.run(
      'a',
      async () => 1,
      () => Promise.reject(new Error('gone')),
    ),
  ).rejects.toThrow('gone')
  await queue.run('a', async () => 1, deliver)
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

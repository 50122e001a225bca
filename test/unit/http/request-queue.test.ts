import { expect, test } from 'vitest'
import { OverloadedError, QueryQueues, RequestQueue } from '../../../src/http/request-queue.ts'
import { TokenBucket } from '../../../src/http/token-bucket.ts'

/** A question whose answer is made, and sent, when the test says so. */
class Asked {
  readonly made = Promise.withResolvers<void>()
  readonly sent = Promise.withResolvers<void>()
  readonly over: Promise<void>
  begun = false

  constructor(gate: RequestQueue, who: string, log: string[] = []) {
    const make = () => {
      this.begun = true
      log.push(who)
      return this.made.promise
    }
    this.over = gate.run(who, make, () => this.sent.promise)
  }

  async answer(): Promise<void> {
    this.made.resolve()
    this.sent.resolve()
    await this.over
  }
}

test('so many answers are made at a time; whoever has many questions waits behind who has few', async () => {
  const gate = new RequestQueue({ maxRunning: 1, maxWaiting: 10, maxPerClient: 10 })
  const log: string[] = []
  const all = ['busy', 'busy', 'busy', 'busy', 'other', 'third'].map((who) => new Asked(gate, who, log))
  expect(log).toEqual(['busy'])
  for (const one of all) one.made.resolve()
  for (const one of all) one.sent.resolve()
  await Promise.all(all.map(({ over }) => over))
  expect(log).toEqual(['busy', 'busy', 'other', 'third', 'busy', 'busy'])
})

test('checks, traces and questions of the past are answered one at a time, and hold up none of now', async () => {
  const gates = new QueryQueues({ maxRunning: 4, maxWaiting: 10, maxPerClient: 10 })
  const asked = (question: string, args = {}) => new Asked(gates.of({ question, args }), 'a')
  const long = [asked('check-all'), asked('trace'), asked('bgp', { changes: true }), asked('diff')]
  expect(long.map(({ begun }) => begun)).toEqual([true, false, true, false])
  await asked('agents').answer()
  for (const one of long) await one.answer()
})

test('those who are too many are refused at once, and one that is done makes room', async () => {
  const gate = new RequestQueue({ maxRunning: 1, maxWaiting: 1, maxPerClient: 10 })
  const first = new Asked(gate, 'a')
  const second = new Asked(gate, 'b')
  await expect(new Asked(gate, 'c').over).rejects.toThrow(OverloadedError)
  await first.answer()
  const third = new Asked(gate, 'c')
  await second.answer()
  await third.answer()
})

test('where too many wait, it is the last of who has most that is refused, and not who has few', async () => {
  const gate = new RequestQueue({ maxRunning: 1, maxWaiting: 4, maxPerClient: 10 })
  const many = ['a', 'a', 'a', 'a', 'b'].map((who) => new Asked(gate, who))
  const other = new Asked(gate, 'c')
  await expect(many[3]!.over).rejects.toThrow('busy with the questions of others')
  for (const one of [many[0]!, many[1]!, many[4]!, other, many[2]!]) await one.answer()
})

test('an answer that nobody reads counts against who asked, and holds up nobody else', async () => {
  const gate = new RequestQueue({ maxRunning: 1, maxWaiting: 10, maxPerClient: 2 })
  const unread = [new Asked(gate, 'a'), new Asked(gate, 'a')]
  for (const one of unread) one.made.resolve()
  await new Asked(gate, 'b').answer()
  expect(unread.every(({ begun }) => begun)).toBe(true)
  await expect(new Asked(gate, 'a').over).rejects.toThrow('or their answers not read')
  for (const one of unread) await one.answer()
  await new Asked(gate, 'a').answer()
})

test('a question that fails makes room for the next', async () => {
  const gate = new RequestQueue({ maxRunning: 1, maxWaiting: 1, maxPerClient: 1 })
  const use = async () => {}
  await expect(gate.run('a', () => Promise.reject(new Error('no')), use)).rejects.toThrow('no')
  await expect(
    gate.run(
      'a',
      async () => 1,
      () => Promise.reject(new Error('gone')),
    ),
  ).rejects.toThrow('gone')
  await gate.run('a', async () => 1, use)
})

test('a rate: a burst, and then so many a second; nobody is held up by another', () => {
  const rate = new TokenBucket(10, 20)
  for (let i = 0; i < 10; i++) expect(rate.tryTake('one', 1000)).toBe(true)
  expect(rate.tryTake('one', 1000)).toBe(false)
  expect(rate.tryTake('other', 1000)).toBe(true)
  expect(rate.tryTake('one', 1050)).toBe(true)
  expect(rate.tryTake('one', 1050)).toBe(false)
  for (let i = 0; i < 10; i++) expect(rate.tryTake('one', 5000)).toBe(true)
})

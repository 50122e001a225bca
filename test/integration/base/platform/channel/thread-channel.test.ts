import { resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { ThreadChannel } from '../../../../../src/base/platform/channel/thread-channel.ts'

interface Calls {
  readonly request: { readonly input: number }
  readonly reply: { readonly output: unknown }
}

const MODULE_PATH = resolve(import.meta.dirname, '../../../../../src/base/platform/channel/thread-channel.ts')

/** Starts a thread that runs `code` for each call, with `input`, `reply` and `parent` in scope. */
function start(code: string) {
  const worker = new Worker(
    `const { ThreadChannel } = require(${JSON.stringify(MODULE_PATH)})
    const parent = new ThreadChannel(require('node:worker_threads').parentPort)
    parent.serve(async ({ input }, reply) => { ${code} })`,
    { eval: true },
  )
  const channel = new ThreadChannel<Calls, Calls>(worker)
  const exited = new Promise((resolve) => worker.once('exit', resolve))
  onTestFinished(() => channel.close())
  return { channel, worker, exited }
}

test('matches replies to concurrent calls, in any order', async () => {
  const { channel } = start('setTimeout(reply, input, { output: input })')
  const replies = await Promise.all([200, 0, 100].map((input) => channel.call({ input })))
  expect(replies).toEqual([{ output: 200 }, { output: 0 }, { output: 100 }])
  expect(channel.isIdle).toBe(true)
})

test('the thread can call its parent during a call', async () => {
  const { channel } = start('reply(await parent.call({ input: input + 1 }))')
  channel.serve(({ input }, reply) => reply({ output: input * 10 }))
  const replies = await Promise.all([1, 2].map((input) => channel.call({ input })))
  expect(replies).toEqual([{ output: 20 }, { output: 30 }])
})

test('transfers a buffer without copying it', async () => {
  const { channel } = start(`globalThis.buffer ??= new ArrayBuffer(8)
    if (input === 1) reply({ output: buffer }, [buffer])
    else reply({ output: buffer.detached })`)
  expect(await channel.call({ input: 1 })).toEqual({ output: new ArrayBuffer(8) })
  expect(await channel.call({ input: 2 })).toEqual({ output: true })
})

test('a timeout kills a hung thread, and only the call that timed out is blamed', async () => {
  const { channel, exited } = start('for (;;) {}')
  const bystander = expect(channel.call({ input: 1 })).rejects.toMatchObject({ failure: 'closed' })
  await expect(channel.call({ input: 2 }, { timeoutMs: 200 })).rejects.toMatchObject({ failure: 'timeout' })
  await bystander
  await exited
  await expect(channel.call({ input: 3 })).rejects.toMatchObject({ failure: 'timeout' })
})

test('the limits of a call end with it', async () => {
  const { channel } = start('reply({ output: input })')
  await channel.call({ input: 1 })
  await channel.call({ input: 2 }, { timeoutMs: 500, heapMib: 1 })
  await delay(700)
  expect(await channel.call({ input: 3 })).toEqual({ output: 3 })
})

test('kills a thread whose reply outgrows the heap limit', async () => {
  const { channel, exited } = start('for (const output = []; ; ) output.push({})')
  await expect(channel.call({ input: 1 }, { heapMib: 50 })).rejects.toMatchObject({ failure: 'memory' })
  await exited
})

test.each([
  ["throw new Error('bug')", { failure: 'crash', cause: { message: 'bug' } }],
  ['process.exit(0)', { failure: 'exit' }],
])('fails the call at once if the thread runs %s', async (code, expected) => {
  await expect(start(code).channel.call({ input: 1 })).rejects.toMatchObject(expected)
})

test('reports the end of an idle thread once', async () => {
  const { channel, worker } = start('reply({ output: input })')
  const ends: unknown[] = []
  channel.onEnd = ({ failure }, wasIdle) => ends.push([failure, wasIdle])
  await channel.call({ input: 1 })
  await worker.terminate()
  await channel.close()
  expect(ends).toEqual([['exit', true]])
})

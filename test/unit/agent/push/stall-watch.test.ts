import { expect, test } from 'vitest'
import { StallWatch } from '../../../../src/agent/push/stall-watch.ts'

const master = '10.0.0.5'
const never = new Promise<never>(() => {})
const running = new AbortController().signal

test('abandons a stalled request once the other servers name a successor', async () => {
  const answers = [undefined, undefined, '10.0.0.6']
  const finder = { findSuccessor: async () => answers.shift() }
  await expect(new StallWatch(finder.findSuccessor, running).waitForReply(never, master)).rejects.toThrow(
    '10.0.0.6 is now the master',
  )
})

test('keeps waiting for a slow master that has not been replaced', async () => {
  const { promise, resolve } = Promise.withResolvers<string>()
  let polls = 0
  const finder = { findSuccessor: async () => void (++polls === 3 && resolve('reply')) }
  expect(await new StallWatch(finder.findSuccessor, running).waitForReply(promise, master)).toBe('reply')
})

test('lets a stopping agent abandon a stalled request', async () => {
  const finder = { findSuccessor: async () => undefined }
  await expect(
    new StallWatch(finder.findSuccessor, AbortSignal.abort()).waitForReply(never, master),
  ).rejects.toThrow('stopping')
})

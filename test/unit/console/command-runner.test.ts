import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable, Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { ConsoleCommandRunner } from '../../../src/console/command-runner.ts'

test('an account that reads no answers has four commands at once, and the others have theirs', async () => {
  const commands = new ConsoleCommandRunner()
  let begun = 0
  /** A line whose answer nobody reads, or one that is read. */
  const typed = (user: string, isRead: boolean) => {
    const call = Readable.from([Buffer.from('{"words":["--version"]}')]) as unknown as IncomingMessage
    const response = new Writable({
      write(_piece, _encoding, done) {
        begun += 1
        if (isRead) done()
      },
    })
    const answer = Object.assign(response, { writeHead: () => response }) as unknown as ServerResponse
    return commands.run({ root: '/nowhere', session: '' }, user, call, answer)
  }
  for (let i = 0; i < 4; i++) void typed('bob', false)
  await expect.poll(() => begun).toBe(4)
  expect(await typed('bob', true)).toBe('Too many commands of yours are carried out: wait for one of them.')
  expect(await typed('alice', true)).toBeUndefined()
})

import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable, Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { ConsoleCommandRunner } from '../../../src/console/command-runner.ts'

test('a user who reads no output is limited to four commands, without blocking other users', async () => {
  const commands = new ConsoleCommandRunner()
  let started = 0
  /** Starts a command whose output is either consumed or left unread. */
  const startCommand = (user: string, isRead: boolean) => {
    const request = Readable.from([Buffer.from('{"words":["--version"]}')]) as unknown as IncomingMessage
    const response = new Writable({
      write(_chunk, _encoding, done) {
        started += 1
        if (isRead) done()
      },
    })
    const serverResponse = Object.assign(response, { writeHead: () => response }) as unknown as ServerResponse
    return commands.run('command', { root: '/nowhere', session: '' }, user, request, serverResponse)
  }
  for (let i = 0; i < 4; i++) void startCommand('bob', false)
  await expect.poll(() => started).toBe(4)
  expect(await startCommand('bob', true)).toBe('You have too many commands running. Wait for one to finish.')
  expect(await startCommand('alice', true)).toBeUndefined()
})

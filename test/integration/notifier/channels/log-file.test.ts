import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import { hangDirectory } from '../../../support/hanging-share.ts'
import { createChannelContext, notification } from '../../../support/notifier/receiver.ts'

const directory = mkdtempSync(join(tmpdir(), 'log-'))
afterAll(() => rmSync(directory, { recursive: true }))

test('a log file that hangs times out, leaves the other threads free, and recovers', async () => {
  const logFile = join(directory, 'log', 'netq-notifier.log')
  const uncover = hangDirectory(join(directory, 'log'))
  const send = (timeoutMs: number) =>
    createChannel({ type: 'syslog', name: 'syslog' }, createChannelContext({ logFile, timeoutMs })).send(
      [notification(0)],
      new AbortController().signal,
    )
  for (let attempts = 0; attempts < 8; attempts++)
    expect(await send(20)).toEqual({ accepted: 0, problem: `writing to ${logFile} timed out` })
  expect(await readdir(directory)).toEqual(['log'])
  uncover()
  expect(await send(60_000)).toEqual({ accepted: 1 })
  expect(readFileSync(logFile, 'utf8').trim().split('\n')).toHaveLength(1)
})

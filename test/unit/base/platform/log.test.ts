import { expect, it, onTestFinished } from 'vitest'
import { BackgroundLoop } from '../../../../src/base/platform/daemon/background-loop.ts'
import { describeError, describeUnexpectedError } from '../../../../src/base/platform/log.ts'
import { recordingLog } from '../../../support/agent/helpers.ts'

it('describes an unexpected error on one line, with its stack and causes', () => {
  const error = new Error('outer\nline', { cause: new Error('inner', { cause: 'root' }) })
  expect(describeUnexpectedError(error)).toMatch(
    /^outer; line \[at .*log\.test\.ts.*\]; caused by: inner \[at .*\]; caused by: root$/,
  )
})

it('stops at a circular cause', () => {
  const error = new Error('loop')
  error.cause = error
  expect(describeUnexpectedError(error).split('caused by')).toHaveLength(6)
})

it('adds the stack only for programming errors', () => {
  expect(describeError(new Error('disk full'))).toBe('disk full')
  expect(describeError(new TypeError('bug'))).toMatch(/^bug \[at /)
})

it('a background loop logs a programming error with its stack', async () => {
  const log = recordingLog()
  const loop = new BackgroundLoop('sync', log, () => Promise.reject(new TypeError('bug')))
  onTestFinished(() => loop.stop())
  await expect.poll(() => log.lines).toEqual([expect.stringMatching(/^WARNING: sync: bug \[at /)])
})

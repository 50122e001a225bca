import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Notifier } from '../../../src/app/notifier.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

test('a clone that reaches the members drops its unsent alarm, and resolves it once they accept writes', async () => {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'clone-notifier-')))
  const receiver = new WebhookReceiver()
  await receiver.start()
  const channel = { name: 'pager', type: 'webhook', url: receiver.url, secret: SECRET }
  const text = JSON.stringify({ 'notifier-integrations': [channel] })
  replaceFile(paths.notifierSettings, JSON.stringify({ version: 1, text }))

  let view: object = {}
  const fakeCtsAuth = createServer((_, response) => response.end(JSON.stringify(view)))
  mkdirSync(dirname(paths.ctsAuthSocket), { recursive: true })
  await once(fakeCtsAuth.listen(paths.ctsAuthSocket), 'listening')
  let polls = 0
  let attempts = 0
  const notifier = new Notifier({
    paths,
    log: { debug() {}, info() {}, warning() {}, error() {} },
    getAgentStatus: evaluateLiveness,
    listUnreadableTables,
    logLevel() {},
    onPollEnd: () => polls++,
  })
  onTestFinished(async () => {
    vi.useRealTimers()
    await notifier.stop()
    await Promise.all([receiver.stop(), fakeCtsAuth[Symbol.asyncDispose]()])
    rmSync(paths.root, { recursive: true, force: true })
  })
  const waitForPoll = (before = polls) => until('the notifier has polled', () => polls > before)

  // The network is down: no member can be found, and the alarm cannot be delivered.
  receiver.answer = () => {
    attempts++
    return 503
  }
  notifier.start()
  await waitForPoll()
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 20_000, shouldAdvanceTime: true })
  await until('the alarm is queued', () => attempts > 0)

  const misplaced = { self: '127.0.0.8', formed: false, servers: [] }
  view = { ...misplaced, acceptsWrites: false }
  await waitForPoll()
  receiver.answer = () => 200
  await waitForPoll()
  expect(receiver.events).toEqual([])

  view = { ...misplaced, acceptsWrites: true }
  await until('an event has arrived', () => receiver.events.length > 0)
  expect(receiver.events).toMatchObject([{ id: expect.stringMatching(/^writes-\d+-end$/) }])
})

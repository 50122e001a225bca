import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { forwardAcknowledgment } from '../../../src/query/rest/acknowledgment.ts'
import { forwardChangeGateCall } from '../../../src/query/rest/change-gate.ts'
import { forwardConfigurationCall } from '../../../src/query/rest/configuration.ts'
import { forwardSilenceChange } from '../../../src/query/rest/silences.ts'
import { silencesRoute } from '../../../src/query/rest/write-routes.ts'

const SOCKET = '/nonexistent/cts-auth.sock'
const OBJECT_URL = new URL('https://localhost/api/v1/configuration/labels/a')

function createFakeRequest(method: string, levels: number): IncomingMessage {
  const body = `{"comment":${'['.repeat(levels)}${']'.repeat(levels)}}`
  const fields = { method, url: '/', headers: {}, socket: { remoteAddress: '127.0.0.1' } }
  return Object.assign(Readable.from([Buffer.from(body)]), fields) as never
}

test.each([
  ['an object', () => forwardConfigurationCall(SOCKET, createFakeRequest('PUT', 100_000), OBJECT_URL)],
  ['a silence', () => forwardSilenceChange(SOCKET, createFakeRequest('POST', 4000), silencesRoute.path)],
  ['a comment', () => forwardAcknowledgment(SOCKET, createFakeRequest('POST', 4000), { id: '1', do: 'ack' })],
  [
    'a change',
    () =>
      forwardChangeGateCall(SOCKET, createFakeRequest('POST', 4000), { name: 'a', verb: 'begin' }, () => {}),
  ],
])('%s that is nested too deeply is a bad request, and no outage of cts-auth', async (_, send) => {
  await expect(send()).rejects.toMatchObject({
    message: expect.stringContaining('levels of nested lists and objects. Nothing was changed.'),
    reply: { status: 400 },
  })
})

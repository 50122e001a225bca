import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { classifyResponse } from '../../../../src/notifier/channels/classify-response.ts'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import type { Integration } from '../../../../src/settings/notifier/channel-types.ts'
import { createChannelContext, notifications, startHttpReceiver } from '../../../support/notifier/receiver.ts'
import { caseFixture } from '../../../support/tables/fixtures.ts'

const neverAborted = new AbortController().signal
let response: { status: number; body: string }
let server: Awaited<ReturnType<typeof startHttpReceiver>>
beforeEach(async () => {
  server = await startHttpReceiver((_received, reply) => {
    reply.writeHead(response.status).end(response.body)
    return true
  })
})
afterEach(() => server.close())

const slackFails = caseFixture('59-slack-200-not-ok')
const pagerdutyKey = caseFixture('63-pagerduty-400-key')
const teams = (status: number) =>
  `Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error ${status} with ContextId tcid=0`

/** One integration of each HTTP type. */
const integrations = (): Integration[] => [
  { name: 's', type: 'slack', severity: 'INFO', webhook: server.url('/services/x') },
  { name: 'p', type: 'pagerduty', severity: 'INFO', api_integration_key: 'key', url: server.url('/') },
  { name: 'w', type: 'webhook', severity: 'INFO', url: server.url('/'), secret: '0123456789abcdef' },
]

describe.each([0, 1, 2])('HTTP integration %i', (index) => {
  const sent = (status: number, body: string) => {
    response = { status, body }
    return createChannel(integrations()[index]!, createChannelContext()).send(notifications(1), neverAborted)
  }

  it('retries after a 200 response with an error body', async () => {
    const host = `127.0.0.1:${server.port}`
    const problem = `${host} returned HTTP 200 (OK): the key or URL in netq.yml was rejected`
    expect(await sent(200, slackFails)).toEqual({ accepted: 0, problem })
    const { accepted, problem: of429, refused } = await sent(200, teams(429))
    expect({ accepted, of429, refused }).toEqual({
      accepted: 0,
      of429: `${host} returned HTTP 200 (OK), but the response body reports an error`,
      refused: undefined,
    })
    expect(await sent(200, '{"ok":false,"error":"invalid_payload"}')).toMatchObject({ refused: true })
  })

  it('retries after a 400 response caused by a wrong key', async () => {
    const { accepted, problem, refused } = await sent(400, pagerdutyKey)
    expect({ accepted, refused }).toEqual({ accepted: 0, refused: undefined })
    expect(problem).toContain('returned HTTP 400 (Bad Request): the key or URL in netq.yml was rejected')
    expect(problem).not.toContain('routing')
    expect(await sent(400, '{"status":"invalid event","errors":["summary is too long"]}')).toMatchObject({
      refused: true,
    })
  })
})

describe('classifyResponse', () => {
  it.each([
    ['', 'accepted'],
    ['ok', 'accepted'],
    ['1', 'accepted'],
    ['<html>thank you</html>', 'accepted'],
    ['{"ok":true,"warning":"missing_charset"}', 'accepted'],
    ['{"ok":true,"error":""}', 'accepted'],
    ['{"status":"success","message":"Event processed","dedup_key":"x"}', 'accepted'],
    ['{"result":"Request will be processed","took":0.3,"requestId":"x"}', 'accepted'],
    ['{"errcode":0,"errmsg":"ok"}', 'accepted'],
    ['{"StatusCode":0,"StatusMessage":"success","code":0,"msg":"success"}', 'accepted'],
    ['{"code":200,"msg":"OK"}', 'accepted'],
    ['{"error":null,"errors":[]}', 'accepted'],
    ['{"accepted": tru', 'accepted'],
    ['[]', 'accepted'],
    [slackFails, 'bad-credentials'],
    ['{"ok":false,"error":"ratelimited"}', 'retry'],
    ['{"ok":false,"error":"invalid_blocks"}', 'bad-message'],
    ['{"ok":false,"error_code":429,"description":"Too Many Requests"}', 'retry'],
    ['{"success":false}', 'retry'],
    ['{"status":"error","message":"queue is full"}', 'retry'],
    ['{"result":"failure","message":"routing key is invalid"}', 'bad-credentials'],
    ['{"errcode":310000,"errmsg":"sign not match"}', 'retry'],
    ['{"code":11232,"msg":"frequency limited"}', 'retry'],
    ['{"error":{"message":"no","status":"failure"}}', 'retry'],
    ['{"errors":["nope"]}', 'retry'],
    ['no_service', 'bad-credentials'],
    [teams(429), 'retry'],
    [teams(502), 'retry'],
    [teams(413), 'bad-message'],
  ])('classifies 200 with %s as %s', (body, meaning) => {
    expect(classifyResponse(200, body)).toBe(meaning)
    expect(classifyResponse(202, body)).toBe(meaning)
  })

  it.each([
    [400, pagerdutyKey, 'bad-credentials'],
    [
      400,
      '{"status":"invalid event","errors":["Length of \'routing_key\' is incorrect (should be 32)"]}',
      'bad-credentials',
    ],
    [400, '{"status":"invalid event","errors":["\'payload.summary\' is missing or blank"]}', 'bad-message'],
    [400, 'invalid_token', 'bad-credentials'],
    [400, 'invalid_payload', 'bad-message'],
    [400, 'no_text', 'bad-message'],
    [400, 'user_not_found', 'bad-credentials'],
    [400, 'Bad payload received by generic incoming webhook.', 'bad-message'],
    [400, '{"error":{"code":"InvalidRequest","message":"Invalid webhook URL"}}', 'bad-credentials'],
    [400, '<html><title>Bad Request</title></html>', 'bad-message'],
    [400, '', 'bad-message'],
    [422, '{"message":"Key format is not valid!","took":0.0}', 'bad-credentials'],
    [422, '{"message":"Message is too long"}', 'bad-message'],
    [413, 'invalid_token', 'bad-message'],
    [415, '', 'bad-message'],
    // An echo of the event is not treated as the reason.
    [400, '{"title":"Bad","received":{"message":"BGP: authentication failed"}}', 'bad-message'],
    ...[401, 403, 404, 407, 408, 410, 429, 500, 503].map((status) => [status, '', 'retry'] as const),
  ] as [number, string, string][])('classifies %i with %s as %s', (status, body, meaning) => {
    expect(classifyResponse(status, body)).toBe(meaning)
  })
})

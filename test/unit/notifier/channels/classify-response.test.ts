import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { classifyResponse } from '../../../../src/notifier/channels/classify-response.ts'
import { createChannel, type Integration } from '../../../../src/notifier/channels/index.ts'
import { contextFor, receiver, some } from '../../../support/notifier/receiver.ts'
import { inCase } from '../../../support/tables/fixtures.ts'

const never = new AbortController().signal
let answer: { status: number; body: string }
let server: Awaited<ReturnType<typeof receiver>>
beforeEach(async () => {
  server = await receiver((_received, reply) => {
    reply.writeHead(answer.status).end(answer.body)
    return true
  })
})
afterEach(() => server.close())

const slackFails = inCase('59-slack-200-not-ok')
const pagerdutyKey = inCase('63-pagerduty-400-key')
const teams = (status: number) =>
  `Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error ${status} with ContextId tcid=0`

/** Every kind of receiver that is spoken to by HTTP. */
const integrations = (): Integration[] => [
  { name: 's', type: 'slack', severity: 'INFO', webhook: server.url('/services/x') },
  { name: 'p', type: 'pagerduty', severity: 'INFO', api_integration_key: 'key', url: server.url('/') },
  { name: 'w', type: 'webhook', severity: 'INFO', url: server.url('/'), secret: '0123456789abcdef' },
]

describe.each([0, 1, 2])('receiver %i', (which) => {
  const sent = (status: number, body: string) => {
    answer = { status, body }
    return createChannel(integrations()[which]!, contextFor()).send(some(1), never)
  }

  it('59: that says 200 and no gets the events again', async () => {
    const host = `127.0.0.1:${server.port}`
    const problem = `${host} answered 200 (OK): it does not take the key or the address that is in netq.yml`
    expect(await sent(200, slackFails)).toEqual({ taken: 0, problem })
    const { accepted, problem: of429, refused } = await sent(200, teams(429))
    expect({ taken: accepted, of429, refused }).toEqual({
      taken: 0,
      of429: `${host} answered 200 (OK), and in its text that it did not take the message`,
      refused: undefined,
    })
    expect(await sent(200, '{"ok":false,"error":"invalid_payload"}')).toMatchObject({ refused: true })
  })

  it('63: that says 400 for a key gets the events when the key is right', async () => {
    const { accepted, problem, refused } = await sent(400, pagerdutyKey)
    expect({ taken: accepted, refused }).toEqual({ taken: 0, refused: undefined })
    expect(problem).toContain('answered 400 (Bad Request): it does not take the key or the address')
    expect(problem).not.toContain('routing')
    expect(await sent(400, '{"status":"invalid event","errors":["summary is too long"]}')).toMatchObject({
      refused: true,
    })
  })
})

describe('an answer', () => {
  it.each([
    ['', 'yes'],
    ['ok', 'yes'],
    ['1', 'yes'],
    ['<html>thank you</html>', 'yes'],
    ['{"ok":true,"warning":"missing_charset"}', 'yes'],
    ['{"ok":true,"error":""}', 'yes'],
    ['{"status":"success","message":"Event processed","dedup_key":"x"}', 'yes'],
    ['{"result":"Request will be processed","took":0.3,"requestId":"x"}', 'yes'],
    ['{"errcode":0,"errmsg":"ok"}', 'yes'],
    ['{"StatusCode":0,"StatusMessage":"success","code":0,"msg":"success"}', 'yes'],
    ['{"code":200,"msg":"OK"}', 'yes'],
    ['{"error":null,"errors":[]}', 'yes'],
    ['{"accepted": tru', 'yes'],
    ['[]', 'yes'],
    [slackFails, 'address'],
    ['{"ok":false,"error":"ratelimited"}', 'later'],
    ['{"ok":false,"error":"invalid_blocks"}', 'message'],
    ['{"ok":false,"error_code":429,"description":"Too Many Requests"}', 'later'],
    ['{"success":false}', 'later'],
    ['{"status":"error","message":"queue is full"}', 'later'],
    ['{"result":"failure","message":"routing key is invalid"}', 'address'],
    ['{"errcode":310000,"errmsg":"sign not match"}', 'later'],
    ['{"code":11232,"msg":"frequency limited"}', 'later'],
    ['{"error":{"message":"no","status":"failure"}}', 'later'],
    ['{"errors":["nope"]}', 'later'],
    ['no_service', 'address'],
    [teams(429), 'later'],
    [teams(502), 'later'],
    [teams(413), 'message'],
  ])('59: of 200 with %s means %s', (body, meaning) => {
    expect(classifyResponse(200, body)).toBe(meaning)
    expect(classifyResponse(202, body)).toBe(meaning)
  })

  it.each([
    [400, pagerdutyKey, 'address'],
    [
      400,
      '{"status":"invalid event","errors":["Length of \'routing_key\' is incorrect (should be 32)"]}',
      'address',
    ],
    [400, '{"status":"invalid event","errors":["\'payload.summary\' is missing or blank"]}', 'message'],
    [400, 'invalid_token', 'address'],
    [400, 'invalid_payload', 'message'],
    [400, 'no_text', 'message'],
    [400, 'user_not_found', 'address'],
    [400, 'Bad payload received by generic incoming webhook.', 'message'],
    [400, '{"error":{"code":"InvalidRequest","message":"Invalid webhook URL"}}', 'address'],
    [400, '<html><title>Bad Request</title></html>', 'message'],
    [400, '', 'message'],
    [422, '{"message":"Key format is not valid!","took":0.0}', 'address'],
    [422, '{"message":"Message is too long"}', 'message'],
    [413, 'invalid_token', 'message'],
    [415, '', 'message'],
    // What it repeats of an event is none of its reasons.
    [400, '{"title":"Bad","received":{"message":"BGP: authentication failed"}}', 'message'],
    ...[401, 403, 404, 407, 408, 410, 429, 500, 503].map((status) => [status, '', 'later'] as const),
  ] as [number, string, string][])('63: of %i with %s means %s', (status, body, meaning) => {
    expect(classifyResponse(status, body)).toBe(meaning)
  })
})

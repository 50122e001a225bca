import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import {
  alertNotification,
  createChannelContext,
  notification,
  notifications,
  startHttpReceiver,
} from '../../../support/notifier/receiver.ts'

const neverAborted = new AbortController().signal
let rejectBlocks: { status: number; body: string } | undefined
let response: { status: number; headers: Record<string, string> } | undefined
let server: Awaited<ReturnType<typeof startHttpReceiver>>
beforeEach(async () => {
  response = undefined
  rejectBlocks = undefined
  server = await startHttpReceiver(({ body }, reply) => {
    if (rejectBlocks && JSON.parse(body).blocks) {
      reply.writeHead(rejectBlocks.status).end(rejectBlocks.body)
      return true
    }
    if (response) reply.writeHead(response.status, response.headers).end()
    return response !== undefined
  })
})
afterEach(() => server.close())

const slackTo = (overrides: { tag?: string; url?: string } = {}) =>
  createChannel(
    { name: 's', type: 'slack', severity: 'INFO', webhook: server.url('/services/T/B/x'), ...overrides },
    createChannelContext(),
  )
const bodies = () => server.received.map(({ body }) => JSON.parse(body))
const plain = (text: string) => ({ type: 'plain_text', text, emoji: false })
const section = (...elements: object[]) => ({ type: 'rich_text_section', elements })
const label = (text: string) => ({ type: 'text', text, style: { bold: true } })

describe('Slack', () => {
  it('sends each event escaped, and the tag verbatim', async () => {
    const events = [
      notification(1, { message: 'BGP: <!channel> & <http://x|y>\nforged', severity: 'CRITICAL' }),
      notification(2),
    ]
    expect(await slackTo({ tag: '<@netops>' }).send(events, neverAborted)).toEqual({ accepted: 2 })
    expect(server.received[0]!.path).toBe('/services/T/B/x')
    expect(bodies()).toEqual([
      {
        text: [
          '*CRITICAL* BGP: &lt;!channel&gt; &amp; &lt;http[:]//x|y&gt; forged',
          '2017-08-28T22:43:32Z [1511476000001-0.0]',
          '',
          '*ERROR* LINK: leaf01 swp2: state changed from up to down',
          '2017-08-28T22:43:32Z [1511476000002-0.0]',
          '<@netops>',
        ].join('\n'),
        blocks: [
          { type: 'header', text: plain('CRITICAL: BGP: < !channel> & < http[:]//x|y> forged') },
          { type: 'context', elements: [plain('2017-08-28T22:43:32Z [1511476000001-0.0]')] },
          { type: 'header', text: plain('ERROR: LINK: leaf01 swp2: state changed from up to down') },
          { type: 'context', elements: [plain('2017-08-28T22:43:32Z [1511476000002-0.0]')] },
          { type: 'section', text: { type: 'mrkdwn', text: '<@netops>', verbatim: false } },
        ],
        link_names: true,
        unfurl_links: false,
      },
    ])
  })

  it.each([
    ['@channel (@here) .@everyone @1st #ops', '@ channel (@ here) .@ everyone @ 1st # ops'],
    ['<@U123> <!subteam^S1> <#C1>', '&lt;@ U123&gt; &lt;!subteam^S1&gt; &lt;# C1&gt;'],
    ['https://a.example www.a.example', 'https[:]//a.example www[.]a.example'],
    ['*all* _is_ ~not~ `well` @here', "`*all*` `_is_` `~not~` `'well'` @ here"],
    ['2001:db8:100::1 is down', '`2001:db8:100::1` is down'],
    ['vlan10@bridge vrf_red: port #1', 'vlan10@bridge vrf_red: port #1'],
  ])("keeps a peer's %s as text, while the tag notifies", async (message, expected) => {
    await slackTo({ tag: '@channel' }).send([notification(1, { message })], neverAborted)
    const text = `*ERROR* ${expected}\n2017-08-28T22:43:32Z [1511476000001-0.0]\n@channel`
    expect(bodies()).toMatchObject([{ text, link_names: true }])
  })

  it('sends a page as blocks, and the same as text', async () => {
    const url = 'https://ts01:9443/alerts/7'
    const loss = { victims: ['server03'], victimCount: 1, service: 'connectivity' }
    const headline = { fault: 'leaf01 vni10 is shut down', loss }
    const alert = {
      headline,
      url,
      since: 0,
      cause: 'leaf01 *a* <b>',
      conditions: ['a: @here'],
      conditionCount: 3,
    }
    await slackTo().send([alertNotification(alert)], neverAborted)
    const [{ text, blocks }] = bodies()
    expect(text.split('\n')).toEqual([
      '*ERROR* server03 lost connectivity: leaf01 vni10 is shut down',
      'Probable cause: leaf01 `*a*` &lt;b&gt;',
      'Next: `netq show alerts 7`',
      `<${url}|Open in netq>`,
      'Also:',
      '- a: @ here',
      '- and 2 more',
      'Alert 7, since 1970-01-01T00:00:00Z [1511476000007-0.0]',
    ])
    const items = ['a: @ here', 'and 2 more'].map((item) => section({ type: 'text', text: item }))
    expect(blocks).toEqual([
      { type: 'header', text: plain('ERROR: server03 lost connectivity: leaf01 vni10 is shut down') },
      {
        type: 'rich_text',
        elements: [
          section(label('Probable cause: '), { type: 'text', text: 'leaf01 *a* < b>' }),
          section(label('Next: '), { type: 'text', text: 'netq show alerts 7', style: { code: true } }),
          section({ type: 'link', url, text: 'Open in netq' }),
          section(label('Also:')),
          { type: 'rich_text_list', style: 'bullet', elements: items },
        ],
      },
      { type: 'context', elements: [plain('Alert 7, since 1970-01-01T00:00:00Z [1511476000007-0.0]')] },
    ])
  })

  it('sends a resolution without code marks, a command or conditions', async () => {
    const alert = { summary: 'leaf01 swp1 is down', since: 0, resolvedAt: 99_000 }
    await slackTo().send([alertNotification(alert, { recovers: true })], neverAborted)
    expect(bodies()[0].text.split('\n')).toEqual([
      '*RESOLVED* leaf01 swp1 is down',
      'Probable cause: leaf01 stopped reporting',
      'Alert 7, lasted 1m:39s [1511476000007-0.0]',
    ])
  })

  it("stays within Slack's limits", async () => {
    const conditions = Array.from({ length: 20 }, (_, n) => `${n}${'&'.repeat(1000)}`)
    const large = alertNotification({ summary: '<@a'.repeat(28), conditions })
    await slackTo({ tag: '@ops' }).send(Array(10).fill(large), neverAborted)
    await slackTo({ tag: '@ops' }).send(Array(20).fill(large), neverAborted)
    const [{ blocks }, truncated] = bodies()
    expect(blocks).toHaveLength(31)
    expect(blocks[0].text.text.length).toBeLessThanOrEqual(150)
    expect(truncated).not.toHaveProperty('blocks')
    expect(truncated.text.length).toBeLessThan(40_000)
    expect(truncated.text).toMatch(/\n\.\.\. and 16 more, .*\n@ops$/)
  })

  it.each([
    [400, 'invalid_blocks'],
    [400, 'invalid_payload'],
    [200, '{"ok":false,"error":"invalid_blocks"}'],
  ])('sends the text alone after the response %i %s to blocks', async (status, body) => {
    rejectBlocks = { status, body }
    expect(await slackTo({ tag: '@ops' }).send([alertNotification()], neverAborted)).toEqual({ accepted: 1 })
    const [{ blocks, ...message }, ...others] = bodies()
    expect([blocks.length, others]).toEqual([4, [message]])
  })

  it('sends the text alone in the third attempt, if a relay fails on blocks', async () => {
    rejectBlocks = { status: 500, body: '' }
    const slack = slackTo()
    const accepted = []
    for (let i = 0; i < 3; i++) accepted.push((await slack.send(notifications(1), neverAborted)).accepted)
    expect(accepted).toEqual([0, 0, 1])
    rejectBlocks = undefined
    await slack.send(notifications(1), neverAborted)
    expect(bodies().map((body) => 'blocks' in body)).toEqual([true, true, false, true])
  })

  it('adds a summary line above 20 events', async () => {
    await slackTo().send(notifications(20), neverAborted)
    await slackTo().send(
      [
        ...notifications(18),
        notification(18, { severity: 'INFO' }),
        ...notifications(2, { severity: 'CRITICAL', type: 'Agent' }),
      ],
      neverAborted,
    )
    const [few, many] = bodies()
    expect(few.text.split('\n\n')).toHaveLength(20)
    expect(few).not.toHaveProperty('link_names')
    const lines = many.text.split('\n')
    expect(lines[0]).toBe('*21 events*: 2 CRITICAL, 18 ERROR, 1 INFO (19 Link, 2 Agent)')
    expect(lines).toHaveLength(22)
  })

  it('sends as many lines as fit and counts the rest', async () => {
    const events = notifications(500, { message: `LINK: ${'x'.repeat(200)} & ${'y'.repeat(200)}` })
    expect(await slackTo({ tag: '@ops' }).send(events, neverAborted)).toEqual({ accepted: 500 })
    const [{ text }] = bodies()
    expect(text.length).toBeLessThan(40_000)
    expect(text.length).toBeGreaterThan(38_000)
    const lines = text.split('\n')
    expect(lines[0]).toMatch(/^\*500 events\*: 500 ERROR/)
    const missing = 500 - (lines.length - 3)
    expect(lines.at(-2)).toBe(
      `... and ${missing} more, up to [1511476000499-0.0]; see the notifier log for the full list`,
    )
    expect(lines.at(-1)).toBe('@ops')
  })

  it('honors Retry-After', async () => {
    response = { status: 429, headers: { 'retry-after': '30' } }
    const sent = await slackTo().send(notifications(3), neverAborted)
    expect(sent).toMatchObject({ accepted: 0, retryAfterMs: 30_000 })
    expect(sent.problem).not.toContain('services')
  })

  it('posts to the url override if set', async () => {
    await slackTo({ url: server.url('/proxy') }).send(notifications(1), neverAborted)
    expect(server.received[0]!.path).toBe('/proxy')
  })
})

import { afterEach, expect, test, vi } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { toSafeJson } from '../../../../src/base/text/format/json.ts'
import { formatPrometheusMetrics } from '../../../../src/base/text/format/prometheus.ts'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import { wrapText } from '../../../../src/base/text/format/wrap.ts'
import { completeCommandLine } from '../../../../src/cli/parse/completion.ts'
import type { Notification } from '../../../../src/notifier/channel.ts'
import { toFiringAlert } from '../../../../src/notifier/channels/alertmanager-format.ts'
import { toPagerDutyEvent } from '../../../../src/notifier/channels/pagerduty-format.ts'
import { buildSlackBlocks, formatSlackText } from '../../../../src/notifier/channels/slack-format.ts'
import { encodeRfc5424Message, formatLogFileLine } from '../../../../src/notifier/channels/syslog-format.ts'
import { formatClusterHealth } from '../../../../src/protocol/cluster/health.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'

/**
 * A hostile name from the network, tested on every path to a terminal. C1 controls drive the terminal (U+009B
 * equals ESC `[`), U+202E reverses the following text, and U+200B makes two names look identical.
 */
const HOSTILE = 'ev\u202eil\u009b2J\u200bx\u2066y\u00adz\u{e0041}\u2028'
const HARMFUL = /[\p{Cf}\p{Zl}\p{Zp}\0-\x08\x0b-\x1f\x7f-\x9f]/u

const notification: Notification = {
  filter: HOSTILE,
  event: {
    id: '1-0.0',
    time: 0,
    hostname: HOSTILE,
    type: 'Link',
    severity: 'ERROR',
    message: HOSTILE,
    subject: HOSTILE,
    recovers: false,
  },
}
const checkResult = {
  state: 'degraded',
  exit: 1,
  writesTaken: true,
  master: HOSTILE,
  reasons: [{ code: 'unanswered', facts: { problem: HOSTILE }, sentence: HOSTILE }],
  ageSeconds: 0,
} as const
const { payload } = toPagerDutyEvent(notification) as {
  payload: { summary: string; source: string; component: string; custom_details: object }
}

afterEach(() => vi.restoreAllMocks())

test.each([
  ['a table', formatTable(['Hostname'], [[HOSTILE]])],
  ['wrapped text', wrapText(`${HOSTILE}\n`, 80)],
  ['text on a narrow terminal', wrapText(`${HOSTILE}\n`, 10)],
  ['JSON from an older server', wrapText(JSON.stringify({ [HOSTILE]: HOSTILE }), 80)],
  ['JSON', toSafeJson({ [HOSTILE]: HOSTILE }, 2)],
  ['the cluster check JSON', formatClusterHealth(checkResult, true)],
  [
    'a reason',
    controllerReasons.format(
      controllerReasons.schema.parse(controllerReasons.create('replica', { server: HOSTILE })),
    ),
  ],
  [
    'a metric',
    formatPrometheusMetrics([
      { name: 'a', type: 'gauge', help: 'b', samples: [{ labels: { host: HOSTILE }, value: 1 }] },
    ]),
  ],
  ['the notifier log', formatLogFileLine(notification, 'ts01', 1)],
  ['syslog', encodeRfc5424Message(notification, 'ts01', 1).toString().replace('] \ufeff', '] ')],
  ['Alertmanager', JSON.stringify(toFiringAlert(notification.event, 0))],
  ['Slack', formatSlackText([notification], undefined)],
  ["Slack's blocks", JSON.stringify(buildSlackBlocks([notification], undefined))],
  [
    'PagerDuty',
    [payload.summary, payload.source, payload.component, JSON.stringify(payload.custom_details)].join(),
  ],
])('sanitizes %s', (_, text) => {
  expect(text).toMatch(/il/)
  expect(text).not.toMatch(HARMFUL)
})

test('sanitizes log lines', () => {
  const lines: string[] = []
  vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  createLog('program', 'info', (line) => lines.push(line)).info(`from ${HOSTILE}`)
  expect(lines.join('')).toMatch(/INFO: from ev\?il\?2J\?x\?y\?z\?\?\n$/)
})

test('names that differ only in invisible characters get distinct metric labels', () => {
  const samples = ['a', 'a\u200b'].map((host) => ({ labels: { host }, value: 1 }))
  const lines = formatPrometheusMetrics([{ name: 'm', type: 'gauge', help: 'h', samples }])
    .split('\n')
    .slice(2, 4)
  expect(lines).toEqual(['m{host="a"} 1', 'm{host="a\\\\u200b"} 1'])
})

test('completion does not offer unprintable names', async () => {
  const targets = {
    isDemo: true,
    servers: [
      { root: '/', name: 'ts01' },
      { root: '/', name: HOSTILE },
    ],
    node: { root: '/', name: 'node' },
  }
  expect(await completeCommandLine([], ['--on', ''], targets)).toEqual(['ts01', 'node'])
})

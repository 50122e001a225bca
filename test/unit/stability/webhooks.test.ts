import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { AlertRouter } from '../../../src/detect/alerts/alert-router.ts'
import { toEventCondition } from '../../../src/detect/alerts/event-conditions.ts'
import { NetworkGraph } from '../../../src/detect/alerts/network-graph.ts'
import { AlertTracker } from '../../../src/detect/alerts/tracker.ts'
import { Watermarks } from '../../../src/detect/alerts/watermarks.ts'
import { toAlertEvent } from '../../../src/detect/definitions/alerts/alert-event.ts'
import { NO_WIRING } from '../../../src/detect/definitions/alerts/diagnosis.ts'
import { createChannel } from '../../../src/notifier/channels/index.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import { runWebhooks, type WebhookRequest } from '../../fixtures/releases/webhooks.ts'

interface Difference {
  readonly reason: string
  /** The fields that differ, each with its recorded value and today's. If absent, the requests are others. */
  readonly fields?: Record<string, [recorded: string, today: string]>
}

const LINK_EVENT = 'LINK: leaf01 swp1: state changed from up to down'

/** An alert of 0.2.0 came 7 s later, and had an event as its title. */
const ALERT_TIME_AND_TITLE: Difference['fields'] = {
  '0.body.events.0.id': ['1795446011000-0.0', '1795446004000-0.0'],
  '0.body.events.0.time': ['2026-11-23T15:00:11.000Z', '2026-11-23T15:00:04.000Z'],
  '0.body.events.0.message': ['ALERT 1: LINK: leaf01 swp1', 'ALERT 1: leaf01 swp1 is down'],
  '0.body.events.0.alert.summary': [LINK_EVENT, 'leaf01 swp1 is down'],
  '0.body.events.1.alert.summary': [LINK_EVENT, 'leaf01 swp1 is down'],
}

/** The scenarios in which today's requests differ from a release's on purpose. docs/upgrade.md has each. */
const DIFFERENCES: Record<string, Record<string, Difference>> = {
  '0.1.0': {
    'new cluster': { reason: 'A cluster that 0.2.0 or later created sends alerts in place of events.' },
    'new cluster, a None filter for links': {
      reason: 'In 0.2.0 such a filter leaves the alert, and dropping it would silently stop pages.',
    },
  },
  '0.2.0': {
    'new cluster': {
      reason: 'Since 0.3.0 an alert pages sooner, and its title and host name the cause.',
      fields: {
        ...ALERT_TIME_AND_TITLE,
        '0.body.events.0.hostname': ['spine01', 'leaf01'],
        '0.body.events.0.subject': ['Alert spine01 1', 'Alert leaf01 1'],
        '0.body.events.1.hostname': ['spine01', 'leaf01'],
        '0.body.events.1.subject': ['Alert spine01 1', 'Alert leaf01 1'],
      },
    },
    'new cluster, a None filter for links': {
      reason: 'Since 0.3.0 an alert pages sooner, and its title names the cause.',
      fields: ALERT_TIME_AND_TITLE,
    },
  },
  '0.3.0': {},
  '0.4.0': {},
}

function readRecorded(version: string): Record<string, WebhookRequest[]> {
  const path = join(import.meta.dirname, `../../fixtures/releases/webhooks/${version}.json`)
  return JSON.parse(readFileSync(path, 'utf8'))
}

/** Lists the recorded fields that have another value today, by path. Today's may have more keys. */
function listChangedFields(recorded: unknown, current: unknown, path = ''): [string, unknown[]][] {
  if (!(recorded instanceof Object && current instanceof Object))
    return recorded === current ? [] : [[path.slice(1), [recorded, current]]]
  const keys = [...Object.keys(recorded), ...(Array.isArray(recorded) ? ['length'] : [])]
  return keys.flatMap((key) =>
    listChangedFields(Reflect.get(recorded, key), Reflect.get(current, key), `${path}.${key}`),
  )
}

/** A message is stable up to and including the new state. The explanation after that may be reworded. */
const toStableText = (text: string) =>
  text
    .split(/[;,]| \(| after /)[0]!
    .split(': ')
    .slice(0, 3)
    .join(': ')

function dropExplanations(requests: WebhookRequest[] | undefined) {
  return JSON.parse(JSON.stringify(requests ?? null), (key, value) => {
    if (key === 'conditions') return value.map(toStableText)
    return key === 'message' || key === 'summary' ? toStableText(value) : value
  })
}

let today: Record<string, WebhookRequest[]>

beforeAll(async () => {
  const context = {
    graph: new NetworkGraph(NO_WIRING),
    isAccepted: () => false,
    watermarks: new Watermarks(),
    isSearching: () => false,
  }
  const alerts = { AlertTracker, AlertRouter, toEventCondition, toAlertEvent, context }
  today = await runWebhooks({
    parseSections: parseNotifierSections,
    extractEvents,
    routeEvent,
    createChannel,
    alerts,
  })
})

describe.each(Object.keys(DIFFERENCES))('the webhook requests of %s', (version) => {
  const recorded = readRecorded(version)

  it('cover every scenario; to record them, see test/fixtures/releases', () => {
    expect(Object.keys(recorded)).toEqual(Object.keys(today))
  })

  // A later release may add keys, so the recorded ones are a subset.
  it.each(Object.keys(recorded).filter((name) => !DIFFERENCES[version]![name]))('still hold: %s', (name) => {
    expect(recorded[name]).not.toEqual([])
    expect(dropExplanations(today[name])).toMatchObject(dropExplanations(recorded[name]))
  })

  for (const [name, { reason, fields }] of Object.entries(DIFFERENCES[version]!))
    it(`differ on purpose: ${name}. ${reason}`, () => {
      const changed = listChangedFields(dropExplanations(recorded[name]), dropExplanations(today[name]))
      if (fields) expect(Object.fromEntries(changed)).toEqual(fields)
      else expect(changed).not.toEqual([])
    })
})

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { toAlertEvent } from '../../../src/model/alerts/alert-event.ts'
import { NO_WIRING } from '../../../src/model/alerts/diagnosis.ts'
import { AlertRouter } from '../../../src/notifier/alerts/alert-router.ts'
import { toEventCondition } from '../../../src/notifier/alerts/event-conditions.ts'
import { NetworkGraph } from '../../../src/notifier/alerts/network-graph.ts'
import { AlertTracker } from '../../../src/notifier/alerts/tracker.ts'
import { createChannel } from '../../../src/notifier/channels/index.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import { runWebhooks, type WebhookRequest } from '../../fixtures/releases/webhooks.ts'

/** The scenarios in which today's requests differ from a release's on purpose, with the reason. */
const DIFFERENCES: Record<string, Record<string, string>> = {
  '0.1.0': {
    'new cluster': 'A cluster that 0.2.0 or later created sends alerts in place of events.',
    'new cluster, a None filter for links':
      'In 0.2.0 such a filter leaves the alert, and dropping it would silently stop pages.',
  },
  '0.2.0': {},
  '0.3.0': {},
}

/** An alert of 0.2.0 came 7 s later, had an event as its title, and could name the far end as its host. */
const correctAlerts = (text: string) =>
  text
    .replaceAll('1795446011000', '1795446004000')
    .replaceAll('15:00:11', '15:00:04')
    .replace(
      /(ALERT 1: |"summary": ")LINK: leaf01 swp1: state changed from up to down/g,
      '$1leaf01 swp1 is down',
    )
    .replace(/("hostname": "|Alert )spine01/g, '$1leaf01')

function readRecorded(version: string): Record<string, WebhookRequest[]> {
  const text = readFileSync(
    join(import.meta.dirname, `../../fixtures/releases/webhooks/${version}.json`),
    'utf8',
  )
  return JSON.parse(version === '0.2.0' ? correctAlerts(text) : text)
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
  const context = { graph: new NetworkGraph(NO_WIRING), isAccepted: () => false, isAwaitingNews: () => false }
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

  for (const [name, reason] of Object.entries(DIFFERENCES[version]!))
    it(`differ on purpose: ${name}. ${reason}`, () => {
      expect(dropExplanations(today[name])).not.toMatchObject(dropExplanations(recorded[name]))
    })
})

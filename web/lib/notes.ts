/** Decides which notes of a REST response the console shows, and how. Unknown codes are warnings. */

import type { ApiNote } from '../../src/protocol/alerts/api-alerts.ts'
import { formatAbsoluteTime, type TimeZoneChoice } from './time-text.ts'

type Facts = Readonly<Record<string, unknown>>

export type { ApiNote }

/** These only repeat the time or range that was asked for, which the page already shows. */
const OMITTED_CODES = ['as-of', 'changes', 'differences']

/** These explain a result without casting doubt on it, so they are shown as plain text. */
const REMARK_CODES = [
  ...['past-begins', 'past-kept', 'changes-lately', 'audit-lately', 'audit-by-server', 'failed-before'],
  ...['alerts-unverified', 'read-as-netql', 'not-asked'],
  ...['no-blueprint', 'no-own-checks', 'no-optics', 'probes-off'],
]

/** Replaces sentences that tell the reader which words to add to a command line. */
const CONSOLE_SENTENCES: Readonly<Record<string, (facts: Facts) => string>> = {
  'past-begins': ({ time }) => `History starts at ${time}.`,
  'changes-lately': () => 'Showing the last hour.',
  'audit-lately': () => 'Showing the last day.',
  'alerts-unverified': () => 'History does not record whether alerts were being evaluated at this time.',
  'more-unreadable': ({ tables }) => `UNREADABLE: more tables could not be collected (${tables}).`,
  'unknown-alert': ({ id }) => `Unknown alert ${id}. A resolved alert moves to the history after a while.`,
}

const TIME_FACTS = ['time', 'from', 'until']
/** Far more than one page shows. A page that polls produces new sentences for as long as it is open. */
const MAX_REMEMBERED_NOTES = 1000

/** Pages pass notes around as text, mixed with their own messages. This leads back to the code and facts. */
const notesByText = new Map<string, ApiNote>()

/** Returns the text of the notes worth showing. */
export function listNoteTexts(notes: readonly ApiNote[]): string[] {
  return notes
    .filter(({ code }) => !OMITTED_CODES.includes(code))
    .map((note) => {
      const text = (note.facts && CONSOLE_SENTENCES[note.code]?.(note.facts)) ?? note.sentence
      notesByText.delete(text)
      notesByText.set(text, note)
      if (notesByText.size > MAX_REMEMBERED_NOTES) notesByText.delete(notesByText.keys().next().value!)
      return text
    })
}

export interface Message {
  /** Equal for messages that say the same. */
  readonly key: string
  readonly text: string
  readonly isRemark: boolean
}

/** Prepares texts for display: without repetitions, and with the times of notes in the chosen zone. */
export function toMessages(texts: readonly string[], zone: TimeZoneChoice): Message[] {
  const messages = texts.map((text): Message => {
    const { code, facts } = notesByText.get(text) ?? {}
    if (code === undefined || facts === undefined) return { key: text, text, isRemark: false }
    // Durations grow from one response to the next.
    const key = JSON.stringify([code, facts], (name, value) => (/seconds$/i.test(name) ? undefined : value))
    return { key, text: localizeTimes(text, facts, zone), isRemark: REMARK_CODES.includes(code) }
  })
  return [...new Map(messages.map((message) => [message.key, message])).values()]
}

function localizeTimes(text: string, facts: Facts, zone: TimeZoneChoice): string {
  return TIME_FACTS.map((name) => String(facts[name])).reduce((result, value) => {
    const time = Date.parse(value)
    return Number.isNaN(time) ? result : result.replaceAll(value, formatAbsoluteTime(time, zone))
  }, text)
}

import { kind, name, plain, type Value, vocabulary } from './catalog.ts'
import { reasons } from './controller-reasons.ts'

/** What a change that was asked for waits for, or what is done for it now; without a full stop. */
export const waits = vocabulary({
  'change-before': plain('the change before it'),
  'no-master': plain('no server is the master now: waiting for one'),
  'not-looked': kind({ server: name }, (f) => `${f.server}: it has not looked at this yet`),
  /** What the master, which makes the changes, does or waits for. */
  doing: kind({ server: name, reason: reasons.schema }, (f) => `${f.server}: ${reasons.words(f.reason)}`),
})

export type Wait = Value<typeof waits>

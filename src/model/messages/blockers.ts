import { kind, name, plain, text, type Value, vocabulary } from './catalog.ts'
import { unreachable } from './unreachable.ts'
import { waits } from './wait-reasons.ts'

/**
 * What keeps a change of the servers from beginning now; a change that has begun only waits for the same.
 * Without a full stop.
 */
export const obstacles = vocabulary({
  /** `change`: as the operator typed it. */
  'change-before': kind(
    { change: text, server: name, waitsFor: waits.schema },
    (f) =>
      `${f.change} was asked for on ${f.server} before. It waits (${waits.words(f.waitsFor)}); take it back with: netq config ts cancel`,
  ),
  'no-master': plain('No server is the master now'),
  'asker-left': plain('Whoever typed this does not wait for it any more'),
  'no-report': kind(
    { server: name, why: unreachable.schema },
    (f) => `${f.server} cannot be the master: ${unreachable.words(f.why)}`,
  ),
  'never-asked': kind({ server: name }, (f) => `${f.server} cannot be the master: it was not asked yet`),
  'not-online': kind(
    { server: name },
    (f) => `${f.server} is not a replica that is online, so it cannot be the master`,
  ),
  'no-quorum': plain('The Sentinels have no quorum, so the master cannot be changed'),
})

export type Obstacle = Value<typeof obstacles>

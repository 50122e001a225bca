import { type ControllerReason, controllerReasons } from '../messages/controller-reasons.ts'

/*
 * Protocol 1 has no reason codes: it sends and matches the text of a controller reason. The
 * strings in this file are part of that wire format and must not be reworded.
 */

/** The text that protocol 1 sends for each reason without facts. */
const LEGACY_TEXTS: Partial<Record<ControllerReason['code'], string>> = {
  starting: 'starting',
  'redis-loading': 'Redis is loading its data',
  'redis-loaded': 'Redis has loaded its data: agents may come',
  'sentinel-slow':
    'the Sentinel here was started by somebody else: it is to read the roles as often as the others',
  'sentinel-unneeded': 'HA is off: a Sentinel has nothing to watch',
  'alone-stopped': 'HA is off and Redis is not running',
  'alone-replica': 'HA is off: the only server is the master',
  alone: 'a single server, and in order',
  forming: 'all three servers were given the same list',
  idle: 'this server is the master',
  'next-master': 'this server is to be the next master',
  'equal-priority': 'all servers have equal priority again',
  'sentinels-learning': 'the Sentinels are told of the switchover',
  'watching-replicas': 'the master has its replicas',
  'ended-here': 'HA is turned off: this server goes on alone',
  ending: 'HA is to be turned off: waiting until a replica knows it too',
  replaced: 'this server was replaced: it is in the cluster no more',
  'stopped-leaderless': 'Redis is not running, and no other server is the master',
  'master-died': 'the master process here has died; leaving it to the Sentinels',
  'asking-failover': 'the master here has died; a replica takes over',
  'sentinels-choosing': 'no master; the Sentinels are choosing one',
  leaderless: 'no master is seen; looking again',
  electing: 'no master, and no replica that the Sentinels could promote: the servers choose the newest copy',
  'waiting-for-sentinels': 'waiting until the other Sentinels are set aside',
  'waiting-for-third': 'no master; waiting a moment for the third server, which may have the newest copy',
  'no-copy': 'no master, and none of those present has a copy of the cluster yet: waiting for the others',
  'newest-here': 'this server has the newest copy of those present',
  'waiting-for-confirmation': 'waiting for a replica that can confirm the new list',
  'waiting-for-calm': 'waiting until the Sentinels are calm',
  'several-new': 'Only one server can be replaced at a time. Nothing was changed',
  'given-up': 'The change was not possible within an hour and is given up',
  'staged-lost':
    'What was read of the backup is not in the store any more, because the master was lost meanwhile. Nothing was changed: run the command again',
  'putting-aside': 'a backup is being restored: what this server holds is put aside first',
  'dropping-staged': 'a restore has ended halfway: all stays as it was',
}

/** Converts the text of a protocol 1 peer to a reason. Unrecognized text is kept verbatim, as `said`. */
export function parseLegacyReason(sentence: string): ControllerReason {
  const [code] = Object.entries(LEGACY_TEXTS).find(([, text]) => text === sentence) ?? []
  if (code === undefined) return controllerReasons.create('said', { sentence })
  return { code, facts: {} } as ControllerReason
}

/**
 * Returns the text to send beside a reason's code. A protocol 1 peer shows the progress of a restore only if
 * it recognizes the old wording. It also matches three reasons whose current wording still fits; the tests
 * pin those.
 */
export function formatLegacyReason(reason: ControllerReason): string {
  switch (reason.code) {
    case 'fencing':
      return `${reason.facts.name} is to be restored: agents wait`
    case 'waiting-for-aside':
      return `waiting until ${reason.facts.servers.join(' and ')} put aside what they hold`
    case 'swapping':
      return `${reason.facts.name} takes the place of what is stored`
    case 'putting-aside':
      return LEGACY_TEXTS[reason.code]!
    default:
      return controllerReasons.format(reason)
  }
}

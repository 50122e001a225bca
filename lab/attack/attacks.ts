import { announce, manyLarge } from './announce.ts'
import { askers } from './askers.ts'
import { emptyTheLog } from './empty-the-log.ts'
import { fillTheStore } from './fill-the-store.ts'
import { flood } from './flood.ts'
import { forbidden } from './forbidden.ts'
import { handshakes } from './handshakes.ts'
import { idleAtRedis, idleAtSentinel } from './idle.ts'
import { longPassword } from './long-password.ts'
import { madeUpHosts } from './made-up-hosts.ts'
import { names } from './names.ts'
import { questions } from './questions.ts'
import { sentinelMemory } from './sentinel-memory.ts'
import { silent } from './silent.ts'
import type { Sockets, Target } from './sockets.ts'
import { unread } from './unread.ts'
import { vanishing } from './vanishing.ts'
import { waiting } from './waiting.ts'

type Attack = (sockets: Sockets, target: Target) => Promise<void>

/**
 * What a host on the network may try against the servers, without a log-in; `user-...`: and a user of one of
 * them, who has its address.
 */
export const attacks = {
  announce,
  unread,
  'idle-redis': idleAtRedis,
  'idle-sentinel': idleAtSentinel,
  'sentinel-memory': sentinelMemory,
  'long-password': longPassword,
  forbidden,
  names,
  waiting,
  'many-large': manyLarge,
  flood,
  askers,
  silent,
  questions,
  handshakes,
  'empty-the-log': emptyTheLog,
  'fill-the-store': fillTheStore,
  'user-flood': flood,
  'user-idle': idleAtRedis,
  'made-up-hosts': madeUpHosts,
  vanishing,
} as const satisfies Record<string, Attack>

export type AttackName = keyof typeof attacks

export const attackNames = Object.keys(attacks) as AttackName[]

export const isOfUser = (name: AttackName) => name.startsWith('user-')

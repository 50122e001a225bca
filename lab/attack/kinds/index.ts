import { waiting } from './blocked-wait.ts'
import { flood } from './command-flood.ts'
import { madeUpHosts } from './fake-hosts.ts'
import { forbidden } from './forbidden-commands.ts'
import { questions } from './health-flood.ts'
import { names } from './hostname-takeover.ts'
import { announce, manyLarge } from './huge-bulk-length.ts'
import { idleAtRedis, idleAtSentinel } from './idle-connections.ts'
import { emptyTheLog } from './log-flood.ts'
import { longPassword } from './long-password.ts'
import { vanishing } from './mass-delete.ts'
import { fillTheStore } from './memory-fill.ts'
import { askers } from './query-flood.ts'
import { sentinelMemory } from './sentinel-memory.ts'
import { unread } from './slow-reader.ts'
import { silent } from './slowloris.ts'
import type { Sockets, Target } from './sockets.ts'
import { handshakes } from './tls-flood.ts'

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

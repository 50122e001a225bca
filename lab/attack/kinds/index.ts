import { runBlockedWait } from './blocked-wait.ts'
import { runCommandFlood } from './command-flood.ts'
import { runFakeHosts } from './fake-hosts.ts'
import { runForbiddenCommands } from './forbidden-commands.ts'
import { runHealthFlood } from './health-flood.ts'
import { runHostnameTakeover } from './hostname-takeover.ts'
import { runHugeBulkLength, runManyLargeCommands } from './huge-bulk-length.ts'
import { runIdleRedis, runIdleSentinel } from './idle-connections.ts'
import { runLogFlood } from './log-flood.ts'
import { runLongPassword } from './long-password.ts'
import { runMassDelete } from './mass-delete.ts'
import { runMemoryFill } from './memory-fill.ts'
import { runQueryFlood } from './query-flood.ts'
import { runSentinelMemory } from './sentinel-memory.ts'
import { runSlowReader } from './slow-reader.ts'
import { runSlowloris } from './slowloris.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'
import { runTlsFlood } from './tls-flood.ts'

type Attack = (sockets: AttackSockets, target: AttackTarget) => Promise<void>

/**
 * Abuse that an unauthenticated host on the network can attempt. The `user-` attacks come from an
 * unprivileged local user of a server, and so from that server's address.
 */
export const attacks = {
  announce: runHugeBulkLength,
  unread: runSlowReader,
  'idle-redis': runIdleRedis,
  'idle-sentinel': runIdleSentinel,
  'sentinel-memory': runSentinelMemory,
  'long-password': runLongPassword,
  forbidden: runForbiddenCommands,
  names: runHostnameTakeover,
  waiting: runBlockedWait,
  'many-large': runManyLargeCommands,
  flood: runCommandFlood,
  askers: runQueryFlood,
  silent: runSlowloris,
  questions: runHealthFlood,
  handshakes: runTlsFlood,
  'empty-the-log': runLogFlood,
  'fill-the-store': runMemoryFill,
  'user-flood': runCommandFlood,
  'user-idle': runIdleRedis,
  'made-up-hosts': runFakeHosts,
  vanishing: runMassDelete,
} as const satisfies Record<string, Attack>

export type AttackName = keyof typeof attacks

export const attackNames = Object.keys(attacks) as AttackName[]

export const isLocalUserAttack = (name: AttackName) => name.startsWith('user-')

/**
 * - `data`: the cluster keeps the settings that it has.
 * - `settings`: the backup's settings replace them.
 * - `drill`: likewise, and the server contacts nothing from then on.
 * - `end-drill`: there is no backup, and the drill is deleted.
 */
export type RestoreMode = 'data' | 'settings' | 'drill' | 'end-drill'

export const RESTORE_STAGING_STEPS = ['begin', 'stage', 'ready'] as const
/** A phase of staging a backup in the store before it is restored. */
export type RestoreStagingStep = (typeof RESTORE_STAGING_STEPS)[number]

export const STAGING_REDIS_COMMANDS = ['SET', 'HSET', 'SADD', 'XADD', 'XSETID'] as const
/** A Redis write of staged data. The key excludes the cluster prefix, as in `d:log`. */
export type StagedRedisWrite = readonly [
  name: (typeof STAGING_REDIS_COMMANDS)[number],
  key: string,
  ...args: (string | Buffer)[],
]

/** The master's store, as the target for staging a backup. */
export interface RestoreStagingTarget {
  step(step: RestoreStagingStep, id: string): Promise<void>
  write(commands: readonly StagedRedisWrite[], id: string): Promise<void>
}

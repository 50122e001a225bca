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
  write(commands: readonly StagedRedisWrite[]): Promise<void>
}

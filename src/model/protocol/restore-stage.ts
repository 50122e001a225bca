export const STAGE_STEPS = ['begin', 'stage', 'ready'] as const
/** A phase of staging a backup in the store before it is restored. */
export type StageStep = (typeof STAGE_STEPS)[number]

export const STAGE_WRITE_COMMANDS = ['SET', 'HSET', 'SADD', 'XADD', 'XSETID'] as const
/** A Redis write of staged data. The key excludes the cluster prefix, as in `d:log`. */
export type StageWrite = readonly [
  name: (typeof STAGE_WRITE_COMMANDS)[number],
  key: string,
  ...args: (string | Buffer)[],
]

/** The master's store, as the target for staging a backup. */
export interface RestoreStage {
  step(step: StageStep, id: string): Promise<void>
  write(commands: readonly StageWrite[]): Promise<void>
}

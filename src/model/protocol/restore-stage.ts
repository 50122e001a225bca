export const STAGE_STEPS = ['begin', 'stage', 'ready'] as const
/** What is said of a staging as it goes on. */
export type StageStep = (typeof STAGE_STEPS)[number]

export const STAGE_WRITE_COMMANDS = ['SET', 'HSET', 'SADD', 'XADD', 'XSETID'] as const
/** A write of what is staged: the key is what it is called behind the prefix of a cluster, e.g. `d:log`. */
export type StageWrite = readonly [
  name: (typeof STAGE_WRITE_COMMANDS)[number],
  key: string,
  ...args: (string | Buffer)[],
]

/** Where a backup is staged: the store of the master. Its methods reject with a sentence. */
export interface RestoreStage {
  step(step: StageStep, id: string): Promise<void>
  write(commands: readonly StageWrite[]): Promise<void>
}

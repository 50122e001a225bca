import { expect, it } from 'vitest'
import { MigrationExecutor } from '../../../../../src/cluster/control/act/migration.ts'

it('keeps one backup, however often the migration fails', async () => {
  const archive = new Set(['from a restore'])
  let attempts = 0
  let isBroken = true
  const fakeFiles = {
    async writeSafetyCopy() {
      const path = `attempt ${++attempts}`
      archive.add(path)
      return path
    },
    removeSafetyCopy: (path) => archive.delete(path),
    async migrateStore() {
      if (isBroken) throw new Error('the disk is full')
    },
  }
  const executor = new MigrationExecutor({
    files: fakeFiles,
    log: { info() {}, warning() {} },
    clock: { monotonicNow: () => 0 },
    secrets: () => ({ prefix: '' }),
  } as never)

  for (let i = 0; i < 6; i++) await executor.run()
  expect(executor.problem).toBe('the disk is full')
  expect([...archive]).toEqual(['from a restore', 'attempt 6'])

  isBroken = false
  await executor.run()
  expect(executor.problem).toBeUndefined()
  expect([...archive]).toEqual(['from a restore', 'attempt 7'])
})

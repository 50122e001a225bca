import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { skip } from '../../setup/skip.ts'

const program = join(import.meta.dirname, 'incremental-table-child.ts')

interface Burst {
  readonly missing: readonly string[]
  readonly wrong: readonly string[]
  readonly read: number
}

/** Runs the child program in a new network namespace. */
async function runBursts(...numbers: readonly number[]): Promise<Burst[]> {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  const argv = ['-n', process.execPath, program, ...numbers.map(String)]
  const { stdout, stderr } = await promisify(execFile)('unshare', argv)
  expect(stderr).toBe('')
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Burst)
}

const NO_DIFFERENCE = { missing: [], wrong: [], read: expect.any(Number) }

it('netlink events produce the same rows as a full dump', async () => {
  expect(await runBursts(3, 40)).toEqual(Array(3).fill(NO_DIFFERENCE))
})

it('the rows still match a full dump after a netlink buffer overflow', async () => {
  const bursts = await runBursts(2, 40, 4096)
  expect(bursts).toEqual(Array(2).fill(NO_DIFFERENCE))
  expect(bursts.at(-1)!.read).toBeGreaterThan(3)
})

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { skip } from '../../setup/skip.ts'

const program = join(import.meta.dirname, 'follower-child.ts')

interface Burst {
  readonly missing: readonly string[]
  readonly wrong: readonly string[]
  readonly read: number
}

/** Random changes in a namespace of their own, as follower-child.ts makes them. */
async function changed(...numbers: readonly number[]): Promise<Burst[]> {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  const argv = ['-n', process.execPath, program, ...numbers.map(String)]
  const { stdout, stderr } = await promisify(execFile)('unshare', argv)
  expect(stderr).toBe('')
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Burst)
}

const same = { missing: [], wrong: [], read: expect.any(Number) }

it('what the kernel says of single objects makes the same rows as reading all of them', async () => {
  expect(await changed(3, 40)).toEqual(Array(3).fill(same))
})

it('so it does where the kernel had more to say than it could keep', async () => {
  const bursts = await changed(2, 40, 4096)
  expect(bursts).toEqual(Array(2).fill(same))
  expect(bursts.at(-1)!.read).toBeGreaterThan(3)
})

import { readdirSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { spawnProcess } from '../../../../../src/base/platform/native/spawn.ts'

const env = { PATH: process.env.PATH, NAME: 'swp1' }
const shell = async (script: string) => (await spawnProcess(['sh', '-c', script], env))!

test('a process gets an empty stdin, its own session and default signal handling', async () => {
  const program = await shell(
    'cat; echo "$NAME"; read -r _ _ _ _ group session _ </proc/$$/stat; echo $group $session; grep SigIgn /proc/$$/status; echo why >&2',
  )
  const [stdout, stderr] = await Promise.all([text(program.stdout), text(program.stderr)])
  expect(stdout).toBe(`swp1\n${program.pid} ${program.pid}\nSigIgn:\t0000000000000000\n`)
  expect(stderr).toBe('why\n')
  expect(await program.exited).toEqual({ status: 0, killedBy: undefined })
})

test('reports the exit status or signal of many processes and leaks no descriptors', async () => {
  const open = () => readdirSync('/proc/self/fd').length
  const before = open()
  const ends = Array.from({ length: 30 }, async (_, i) => {
    const program = await shell(i % 2 === 0 ? `exit ${i}` : 'kill -TERM $$')
    program.stdout.resume()
    program.stderr.resume()
    return program.exited
  })
  const expected = (_: unknown, i: number) =>
    i % 2 === 0 ? { status: i, killedBy: undefined } : { status: 0, killedBy: 'SIGTERM' }
  expect(await Promise.all(ends)).toEqual(Array.from({ length: 30 }, expected))
  await expect.poll(open).toBeLessThanOrEqual(before)
})

test('returns undefined for a missing program and rejects for a non-executable file', async () => {
  expect(await spawnProcess(['nosuchprogram'], env)).toBeUndefined()
  expect(await spawnProcess(['/nosuch/program'], env)).toBeUndefined()
  await expect(spawnProcess(['/etc/passwd'], env)).rejects.toThrow('permission denied')
})

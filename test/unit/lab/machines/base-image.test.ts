import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { ensureBaseImage } from '../../../../lab/machines/base-image.ts'
import { freshFolder } from '../../../support/agent/helpers.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

test.each([
  ['does not end', 'sleep 300', /^debootstrap could not make .* from http\S+ within 1 s:\nRetrieving/],
  ['fails', 'exit 1', /^debootstrap could not make .* from http\S+:\nRetrieving/],
])('a debootstrap that %s is given up, with the reason, and leaves nothing', (_, line, why) => {
  const folder = freshFolder()
  const [cache, programs] = [join(folder, 'cache'), join(folder, 'bin')]
  mkdirSync(programs)
  writeFileSync(join(programs, 'debootstrap'), `#!/bin/sh\necho Retrieving InRelease\n${line}\n`)
  chmodSync(join(programs, 'debootstrap'), 0o755)
  vi.stubEnv('XDG_CACHE_HOME', cache)
  vi.stubEnv('PATH', `${programs}:${process.env.PATH}`)
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  expect(() => ensureBaseImage({ withinS: 1 })).toThrow(why)
  expect(said).toHaveBeenCalledWith(expect.stringMatching(/^Making the base .* with what http\S+ has; /))
  expect(readdirSync(join(cache, 'netq-lab'))).toEqual([])
})

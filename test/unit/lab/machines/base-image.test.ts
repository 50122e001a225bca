import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { ensureBaseImage } from '../../../../lab/machines/base-image.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

test.each([
  ['does not end', 'sleep 300', /^debootstrap could not build .* from http\S+ within 1 s:\nRetrieving/],
  ['fails', 'exit 1', /^debootstrap could not build .* from http\S+:\nRetrieving/],
])('reports a debootstrap that %s, and leaves no files', (_, line, why) => {
  const folder = createTempDir()
  const cache = join(folder, 'cache')
  const programs = join(folder, 'bin')
  mkdirSync(programs)
  writeFileSync(join(programs, 'debootstrap'), `#!/bin/sh\necho Retrieving InRelease\n${line}\n`)
  chmodSync(join(programs, 'debootstrap'), 0o755)
  vi.stubEnv('XDG_CACHE_HOME', cache)
  vi.stubEnv('PATH', `${programs}:${process.env.PATH}`)
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  expect(() => ensureBaseImage({ timeoutS: 1 })).toThrow(why)
  expect(said).toHaveBeenCalledWith(expect.stringMatching(/^Building the base image from http\S+; /))
  expect(readdirSync(join(cache, 'netq-lab'))).toEqual([])
})

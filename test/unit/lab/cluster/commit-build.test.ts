import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { buildCommit } from '../../../../lab/cluster/commit-build.ts'

const directory = mkdtempSync(join(tmpdir(), 'commit-'))
const clone = join(directory, 'clone')
const git = (...args: string[]) =>
  execFileSync('git', ['-C', clone, '-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args])

/** Commits a fake build script, which appends this text to the CLI bundle. */
function commitFakeBuild(text: string): void {
  const script = `import fs from 'node:fs'
    fs.mkdirSync('dist', { recursive: true })
    fs.appendFileSync('dist/netq.cjs', '${text}')`
  writeFileSync(join(clone, 'scripts/run.mjs'), script)
  git('add', '--all')
  git('commit', '--quiet', '--message', text)
}

beforeAll(() => {
  vi.stubEnv('XDG_CACHE_HOME', join(directory, 'cache'))
  mkdirSync(join(clone, 'scripts'), { recursive: true })
  git('init', '--quiet')
})
afterAll(() => rmSync(directory, { recursive: true }))

test('a build is cached by its commit, not by a name that can move', () => {
  commitFakeBuild('first')
  const first = buildCommit('HEAD', clone)
  commitFakeBuild('second')
  expect(readFileSync(buildCommit('HEAD', clone).program, 'utf8')).toBe('second')
  expect(buildCommit('HEAD~1', clone)).toEqual(first)
  expect(readFileSync(first.program, 'utf8')).toBe('first')
})

test('an unknown commit is refused', () => {
  expect(() => buildCommit('abcdef0', clone)).toThrow(
    'Commit abcdef0 is not in this clone. Nothing was built.',
  )
})

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { listChangedFiles } from '../../../scripts/changed-files.mjs'

let root: string
const git = (...args: string[]) =>
  execFileSync('git', ['-C', root, '-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args])
const write = (name: string) => writeFileSync(join(root, name), name)
function commit(...names: string[]) {
  names.forEach(write)
  git('add', '.')
  git('commit', '--quiet', '--message', 'test')
}

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'changed-'))
  git('init', '--quiet', '--initial-branch', 'main')
  commit('unchanged', 'old name')
  git('branch', 'work')
  commit('only upstream')
  git('checkout', '--quiet', 'work')
  commit('committed')
  git('mv', 'old name', 'new name')
  write('untracked')
})
afterAll(() => rmSync(root, { recursive: true }))

test('lists the uncommitted changes, and with an upstream branch also the commits since the fork', () => {
  expect(listChangedFiles(root)).toEqual(['new name', 'old name', 'untracked'])
  git('branch', '--quiet', '--set-upstream-to', 'main')
  expect(listChangedFiles(root)).toEqual(['committed', 'new name', 'old name', 'untracked'])
  expect(listChangedFiles(root, 'HEAD')).toEqual(['new name', 'old name', 'untracked'])
})

test.each(['mian', '--all'])('refuses the revision %s instead of selecting nothing', (revision) => {
  expect(() => listChangedFiles(root, revision)).toThrow(`with ${revision}. No test was run.`)
})

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const root = join(import.meta.dirname, '../../..')
const STABILITY_PAGE = 'docs/reference/stability.md'

it('only the stability page names a release by its commit, which means nothing to an operator', () => {
  const commits =
    readFileSync(join(root, STABILITY_PAGE), 'utf8').match(/\b[0-9a-f]{7}(?=[0-9a-f]* \|$)/gm) ?? []
  const paths = ['src', 'web', 'packaging', 'docs', 'README.md', 'CHANGELOG.md']
  const { stdout } = spawnSync('git', ['grep', '-lE', commits.join('|'), '--', ...paths], {
    cwd: root,
    encoding: 'utf8',
  })
  expect(stdout).toBe(`${STABILITY_PAGE}\n`)
})

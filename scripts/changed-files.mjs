import { spawnSync } from 'node:child_process'
import { SetupError } from './setup-error.mjs'

/**
 * Lists the files that differ from the point where this branch left `base`, including uncommitted, untracked
 * and deleted ones, and both names of a renamed one.
 * @param {string} root
 * @param {string} [base] a revision; by default the upstream branch, or HEAD if there is none
 * @returns {string[]}
 */
export function listChangedFiles(root, base) {
  const git = (/** @type {string[]} */ ...args) => {
    const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
    return status === 0 ? stdout : undefined
  }
  const findForkPoint = (/** @type {string} */ revision) => git('merge-base', '--', revision, 'HEAD')?.trim()
  const forkPoint =
    base === undefined ? (findForkPoint('@{upstream}') ?? findForkPoint('HEAD')) : findForkPoint(base)
  const tracked = forkPoint && git('diff', '--name-only', '--no-renames', '-z', forkPoint)
  const untracked = git('ls-files', '--others', '--exclude-standard', '-z')
  if (tracked === undefined || untracked === undefined)
    throw new SetupError(
      `git cannot compare this directory with ${base ?? 'HEAD'}. No test was run. ` +
        'In a clone, run: npm run test:changed -- [<revision>]',
    )
  return `${tracked}${untracked}`.split('\0').filter(Boolean)
}

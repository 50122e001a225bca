/** Decides whether the manual's site in dist/docs must be built, and runs scripts/site/main.ts if so. */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { hashInputs } from './inputs.mjs'
import { environment, node24 } from './modules.mjs'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'

const INPUTS = [
  'docs',
  'scripts/site',
  'packaging/ansible',
  'packaging/container',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'package-lock.json',
  'scripts/deb-modules.ts',
  'scripts/docs/markdown.ts',
  'web/icon.svg',
]

/** @param {string} root */
export function siteIsCurrent(root) {
  if (!existsSync(stampPath(root)) || !existsSync(join(root, 'dist/docs'))) return false
  return readFileSync(stampPath(root), 'utf8') === hashInputs(root, INPUTS)
}

/**
 * On an error it throws a SetupError and leaves dist/docs unchanged.
 * @param {string} root
 */
export async function buildSite(root) {
  const digest = hashInputs(root, INPUTS)
  await step('Building the manual', async () => {
    // The tests set NODE_ENV, which would select Vue's development build.
    const env = { ...environment(root), NODE_ENV: 'production' }
    await promisify(execFile)(node24(root), [join(root, 'scripts/site/main.ts')], { cwd: root, env }).catch(
      ({ stdout, stderr }) => {
        process.stderr.write(`\n${stdout}${stderr}`)
        throw new SetupError('The manual could not be built; see the error above. dist/docs was not changed.')
      },
    )
  })
  writeFileSync(stampPath(root), digest)
}

/** @param {string} root */
const stampPath = (root) => join(root, 'dist/.site-built-from')

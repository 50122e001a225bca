/** Decides whether the manual's site in dist/docs must be built, and runs scripts/site/main.ts if so. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import { listFiles } from './build.mjs'
import { environment, node24 } from './modules.mjs'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'

const INPUT_DIRECTORIES = ['docs', 'scripts/site', 'packaging/ansible', 'packaging/container']
const INPUT_FILES = [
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
  return readFileSync(stampPath(root), 'utf8') === hashInputs(root)
}

/**
 * On an error it throws a SetupError and leaves dist/docs unchanged.
 * @param {string} root
 */
export async function buildSite(root) {
  const digest = hashInputs(root)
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

/** @param {string} root */
function hashInputs(root) {
  const hash = createHash('sha256')
  const inputs = INPUT_DIRECTORIES.flatMap((directory) => listFiles(join(root, directory))).sort()
  for (const path of [...inputs, ...INPUT_FILES.map((file) => join(root, file))])
    hash
      .update(`${relative(root, path)}\0`)
      .update(readFileSync(path))
      .update('\0')
  return hash.digest('hex')
}

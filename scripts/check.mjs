import { spawn } from 'node:child_process'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { environment, node24 } from './modules.mjs'

/** Each thread of tsc works out the same types again. That pays only if the four checks leave cores idle. */
const TSC = ['tsc', '--noEmit', '--checkers', cpus().length > 4 ? '4' : '1']

const checks = [
  { what: 'Types', argv: TSC },
  { what: 'Types of the web console', argv: [...TSC, '--project', 'web'] },
  { what: 'Format and lint', argv: ['biome', 'check'] },
  { what: 'Unused code', argv: ['knip', '--no-progress'] },
]

/**
 * Runs all checks concurrently and prints the output of those that fail.
 * @param {string} root
 * @returns {Promise<number>} the exit status: 1 if any failed
 */
export async function check(root) {
  const results = await Promise.all(checks.map(({ argv }) => run(root, argv)))
  for (const [index, { what, argv }] of checks.entries()) {
    const { ok, output } = results[index] ?? { ok: false, output: '' }
    process.stdout.write(
      ok ? `${what}: passed (${argv[0]})\n` : `${output}\n${what}: FAILED, see above (${argv[0]})\n`,
    )
  }
  return results.every(({ ok }) => ok) ? 0 : 1
}

/**
 * @param {string} root
 * @param {readonly string[]} argv
 * @returns {Promise<{ ok: boolean, output: string }>}
 */
function run(root, [tool = '', ...rest]) {
  const program = join(root, 'node_modules/.bin', tool)
  const child = spawn(node24(root), [program, ...rest], {
    cwd: root,
    // tsc keeps most of what it allocates, so Go's default collects garbage to little effect.
    env: { GOGC: '400', ...environment(root) },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output += text
    })
  }
  return new Promise((end, reject) => {
    child.on('error', reject)
    child.on('close', (code) => end({ ok: code === 0, output }))
  })
}

/**
 * `netq demo [options]` of the npm package: installs the system's programs as `npm run demo` does, then runs
 * the demo in this process. `bin/netq` passes all its arguments, starting with `demo`.
 */
import { delimiter } from 'node:path'
import { SetupError } from './setup-error.mjs'
import { ensureSystem } from './system.mjs'

process.argv.splice(2, 1)
const options = process.argv.slice(2)
// Debian keeps `ip` and `nft` off the PATH of ordinary users.
process.env.PATH = [process.env.PATH, '/usr/sbin', '/sbin'].join(delimiter)

try {
  const needsOnlyStore = options.some((option) => ['--ha', '--recorded', '--start'].includes(option))
  /** @type {import('./tiers.mjs').Need[]} */
  const needs = [needsOnlyStore ? 'store' : 'system']
  if (options.includes('--fabric')) needs.push('fabric')
  if (!options.includes('--help') && !options.includes('-h')) await ensureSystem(needs)
} catch (error) {
  if (!(error instanceof SetupError)) throw error
  console.error(error.message)
  process.exit(1)
}
await import(new URL('../dist/demo.js', import.meta.url).href)

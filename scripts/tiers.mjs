/** The test tiers: one directory under test/ each (docs/development/testing.md). */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * @typedef {'store' | 'redis' | 'system' | 'machines' | 'docker' | 'clocks' | 'fabric' | 'bundles'
 *   | 'site' | 'packages'} Need
 */

/**
 * What each tier needs installed or built, in the order in which the tiers run.
 * @type {Readonly<Record<string, readonly Need[]>>}
 */
export const TIERS = {
  unit: ['bundles'],
  integration: ['redis', 'bundles'],
  cluster: ['redis', 'bundles'],
  system: ['system', 'clocks', 'bundles'],
  machines: ['system', 'machines', 'bundles', 'packages'],
}

/**
 * Vitest's projects and their tiers. It replaces a worker whose next file is of another project, and the new
 * one takes 2 s to load the modules. The cluster and system files alternate, so they share a project.
 */
export const PROJECTS = {
  unit: ['unit'],
  integration: ['integration'],
  cluster: ['cluster', 'system'],
  machines: ['machines'],
}

/**
 * What single files need, and is too slow to set up for every test of their tiers.
 * @type {Readonly<Record<string, readonly Need[]>>}
 */
const NEEDS_BY_FILE = {
  'test/system/console/manual.test.ts': ['site'],
  'test/cluster/server/anonymous-access.test.ts': ['site'],
  'test/system/install/npm.test.ts': ['site'],
  'test/system/scripts/restricted.test.ts': ['site'],
  'test/system/lab/kubernetes.test.ts': ['machines', 'docker', 'packages'],
}

/** The paths that `npm test` runs. */
export const DEFAULT_PATHS = ['test/unit/', 'test/integration/', 'test/cluster/server/failover.test.ts']

/**
 * Turns a command line into Vitest's arguments and the set-up that they need. Paths below a tier's directory
 * select the tests; without one, `defaults` do. Any other argument goes to Vitest unchanged.
 * @param {readonly string[]} args
 * @param {readonly string[]} defaults
 * @returns {{ args: string[], needs: Need[] }}
 */
export function planTests(args, defaults) {
  const selected = args.some((arg) => findTier(arg) !== undefined) ? [...args] : [...defaults, ...args]
  const tiers = Object.keys(TIERS).filter((tier) => selected.some((arg) => findTier(arg) === tier))
  // Vitest selects by prefix, so the whole tier includes the container tests.
  const hasContainers = selected.some((arg) => /(^|\/)test\/machines(\/?$|\/containers)/.test(arg))
  const needs = [...new Set(tiers.flatMap((tier) => TIERS[tier] ?? []))]
  const prefixes = selected.filter(findTier).map((arg) => arg.slice(arg.lastIndexOf('test/')))
  for (const [file, own] of Object.entries(NEEDS_BY_FILE))
    if (prefixes.some((prefix) => file.startsWith(prefix))) needs.push(...own)
  const projects = Object.entries(PROJECTS).filter(([, own]) => own.some((tier) => tiers.includes(tier)))
  return {
    args: [...projects.map(([name]) => `--project=${name}`), ...selected],
    needs: hasContainers ? [...needs, 'docker', 'fabric'] : needs,
  }
}

/**
 * Like planTests, with a separate plan for each selected tier. The options apply to all of them.
 * @param {readonly string[]} args
 * @param {readonly string[]} defaults
 */
export function planEachTier(args, defaults) {
  const selected = args.some(findTier) ? args : [...defaults, ...args]
  return Object.keys(TIERS)
    .filter((tier) => selected.some((arg) => findTier(arg) === tier))
    .map((tier) => selected.filter((arg) => [tier, undefined].includes(findTier(arg))))
    .map((own) => planTests(own, []))
}

/**
 * @param {string} root
 * @returns {string[]} the test files of all tiers, relative to `root`
 */
export function listTestFiles(root) {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => `test/${file}`)
    .sort()
}

/** @param {string} path */
export function findTier(path) {
  return Object.keys(TIERS).find((tier) => new RegExp(`(^|/)test/${tier}(/|$)`).test(path))
}

/**
 * `node scripts/run.mjs <target> [arguments...]` works with Node 18 or later. It installs what is missing
 * (system packages, npm packages with Node 24, bundles), then runs the target with Node 24.
 */

import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, bundlesAreCurrent } from './build.mjs'
import { listChangedFiles } from './changed-files.mjs'
import { check } from './check.mjs'
import { runWithNode24 } from './child.mjs'
import { ENGINE_PACKAGES, ENGINE_PATHS, ensureEngine } from './engines.mjs'
import { installServer } from './install-server.mjs'
import { ensureLdapPackages } from './ldap-packages.mjs'
import { withLock } from './lock.mjs'
import { installModules, modulesAreCurrent, node24 } from './modules.mjs'
import { SetupError } from './setup-error.mjs'
import { buildSite, siteIsCurrent } from './site.mjs'
import { selectSlowTests } from './slow-tests.mjs'
import { SLOW_TIER } from './slow-tier.mjs'
import { ensureSystem, formatInstallCommand, isOnPath, listPrograms } from './system.mjs'
import { DEFAULT_PATHS, findTier, listTestFiles, planEachTier, planTests, TIERS } from './tiers.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))

const VITEST = [join(root, 'node_modules/.bin/vitest'), 'run', '--root', root]

/** @type {(script: string) => (args: string[]) => Promise<number>} */
const runs = (script) => (args) => runWithNode24(root, [join(root, script), ...args])

/** @typedef {import('./tiers.mjs').Need} Need */
/** @typedef {{ needs: Need[], run: (args: string[]) => Promise<number> }} Target */

/**
 * A target that runs the tests at `defaults`, or those that its arguments name. It sets up only what their
 * tiers need.
 * @param {readonly string[]} defaults
 * @returns {Target}
 */
const testTarget = (defaults) => ({
  needs: [],
  async run(args) {
    const plan = planTests(args, defaults)
    await setUp(plan.needs)
    return runWithNode24(root, [...VITEST, ...plan.args])
  },
})

/**
 * Plain `npm test`: runs the quick tests for which the programs can be installed, and names the others.
 * @param {string[]} args
 */
async function testQuickly(args) {
  const { needs } = planTests([], DEFAULT_PATHS)
  let hasRequired = true
  try {
    await ensureSystem(needs)
  } catch (error) {
    if (!(error instanceof SetupError)) throw error
    console.error(`${error.message}\nOnly the unit tests will run.`)
    hasRequired = false
  }
  await setUp(['bundles'])
  process.env.NETQ_TEST_QUICK = '1'
  const excluded = SLOW_TIER.map((file) => `--exclude=${file}`)
  const plan = planTests([...excluded, ...args], hasRequired ? DEFAULT_PATHS : ['test/unit/'])
  const status = await runWithNode24(root, [...VITEST, ...plan.args])
  const missing = listPrograms(needs).filter(([program]) => !isOnPath(program))
  if (missing.length > 0) {
    const what = hasRequired ? 'the tests that need them' : 'the integration tests and the failover test'
    console.log(`Missing programs: ${missing.map(([program]) => program).join(', ')}. Left out: ${what}.`)
    console.log(`To include them, run as root: ${formatInstallCommand(missing)}`)
  }
  return status
}

/**
 * Runs the unit and integration tiers, or the paths in the arguments. Each tier runs where only the programs
 * that it declares exist.
 * @param {string[]} args
 */
async function testRestricted(args) {
  if (process.getuid?.() !== 0) throw new SetupError('Hiding programs needs root. No test was run.')
  const plans = planEachTier(args, ['test/unit/', 'test/integration/'])
  await setUp(plans.flatMap(({ needs }) => needs))
  const resultsFile = process.env.NETQ_TEST_JSON
  const testResults = []
  let status = 0
  for (const plan of plans) {
    if (resultsFile) rmSync(resultsFile, { force: true })
    const restricted = [join(root, 'scripts/restricted.mjs'), plan.needs.join(), node24(root)]
    status = Math.max(status, await runWithNode24(root, [...restricted, ...VITEST, ...plan.args]))
    // .ci/run reads one file, which each run of Vitest replaces.
    if (resultsFile && existsSync(resultsFile))
      testResults.push(...JSON.parse(readFileSync(resultsFile, 'utf8')).testResults)
    const wasInterrupted = status > 128
    if (wasInterrupted) break
  }
  if (resultsFile) writeFileSync(resultsFile, JSON.stringify({ testResults }))
  return status
}

/**
 * Runs the engine tests, or those that the arguments name, with another engine first on the PATH.
 * @param {string} name
 * @returns {Target}
 */
const engineTarget = (name) => ({
  needs: [],
  async run(args) {
    process.env.PATH = [await ensureEngine(root, name), process.env.PATH].join(delimiter)
    process.stdout.write(execFileSync('redis-server', ['--version']))
    return testTarget(ENGINE_PATHS).run(args)
  },
})

/**
 * Runs the checks, the tests of `npm test`, the slow tier, and the cluster and system tests of what changed.
 * @param {string[]} args the revision to compare with, if not the upstream branch
 */
async function testChanged([base, ...rest]) {
  if (rest.length > 0) throw new SetupError('Usage: npm run test:changed -- [<revision>]. No test was run.')
  const changed = listChangedFiles(root, base)
  const { files, needsMachines } = selectSlowTests(changed, listTestFiles(root))
  console.log([`Changed files: ${changed.length}. Slow test files: ${files.length}.`, ...files].join('\n  '))
  const status = (await check(root)) || (await testTarget([...DEFAULT_PATHS, ...files]).run([]))
  if (needsMachines) console.log('This change also needs the machines tier. Run: npm run test:machines')
  return status
}

/** @type {Record<string, Target>} */
const targets = {
  demo: { needs: ['system', 'bundles', 'site'], run: runs('dist/demo.js') },
  'demo --fabric': {
    needs: ['system', 'fabric', 'bundles', 'site'],
    run: (args) => runs('dist/demo.js')(['--fabric', ...args]),
  },
  'demo --ha': {
    needs: ['store', 'bundles', 'site'],
    run: (args) => runs('dist/demo.js')(['--ha', ...args]),
  },
  // The running demo has what it needs, and may have been started without the optional packages.
  'demo --start': { needs: ['bundles'], run: (args) => runs('dist/demo.js')(['--start', ...args]) },
  'demo --recorded': {
    needs: ['store', 'bundles', 'site'],
    run: (args) => runs('dist/demo.js')(['--recorded', ...args]),
  },
  bench: { needs: ['system', 'bundles'], run: runs('dist/bench.js') },
  test: {
    needs: [],
    // CI, and a developer who names a path, get all its files and all their cases.
    run: (args) => (args.some(findTier) ? testTarget(DEFAULT_PATHS).run(args) : testQuickly(args)),
  },
  'test:restricted': { needs: [], run: testRestricted },
  'test:slow': testTarget(SLOW_TIER),
  'test:changed': { needs: [], run: testChanged },
  'test:all': {
    needs: [],
    run(args) {
      process.env.NETQ_TEST_ALL = '1'
      return testTarget(Object.keys(TIERS).map((tier) => `test/${tier}/`)).run(args)
    },
  },
  ...Object.fromEntries(Object.keys(TIERS).map((tier) => [`test:${tier}`, testTarget([`test/${tier}/`])])),
  ...Object.fromEntries(Object.keys(ENGINE_PACKAGES).map((name) => [`test:${name}`, engineTarget(name)])),
  lab: { needs: ['system', 'machines', 'bundles', 'packages'], run: runs('dist/machines.js') },
  'lab attack': { needs: ['system', 'bundles'], run: runs('dist/attack.js') },
  'lab designs': { needs: ['system', 'fabric', 'bundles'], run: runs('dist/designs.js') },
  'lab fabric': { needs: ['system', 'fabric', 'bundles'], run: runs('dist/fabric.js') },
  'lab netlab': { needs: ['system', 'fabric', 'bundles'], run: runs('dist/netlab.js') },
  'lab random': { needs: ['system', 'fabric', 'bundles'], run: runs('dist/random.js') },
  'lab record-demo': { needs: ['system', 'fabric', 'bundles'], run: runs('dist/record-demo.js') },
  faults: { needs: ['system', 'clocks', 'bundles'], run: runs('dist/faults.js') },
  check: { needs: [], run: () => check(root) },
  // .ci/run starts these three early, beside other stages.
  setup: { needs: ['system', 'clocks', 'machines', 'docker', 'bundles', 'packages'], run: async () => 0 },
  'setup caches': {
    needs: [],
    async run() {
      for (const name of Object.keys(ENGINE_PACKAGES)) await ensureEngine(root, name)
      return runs('test/setup/fill-caches.ts')(['image'])
    },
  },
  'setup releases': { needs: [], run: () => runs('test/setup/fill-caches.ts')(['releases']) },
  build: { needs: ['bundles'], run: async () => 0 },
  docs: { needs: [], run: runs('scripts/docs/main.ts') },
  'docs:site': { needs: ['site'], run: async () => 0 },
  images: { needs: ['bundles', 'site'], run: runs('scripts/images.ts') },
  deb: { needs: ['bundles', 'site'], run: runs('scripts/deb.ts') },
  'install:server': {
    needs: ['bundles', 'site'],
    run: (args) => installServer(root, () => runs('scripts/deb.ts')(['--downloads', ...args])),
  },
}

/** npm consumes these options silently if the `--` before them is missing. */
const OPTIONS = [
  'check',
  'fabric',
  'fresh',
  'recorded',
  'start',
  'minutes',
  'seed',
  'kernel',
  'bare',
  'base',
  'downloads',
  'engine',
  'with',
]

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof SetupError)) throw error
  console.error(error.message)
  process.exitCode = 1
}

/** @param {string[]} argv */
async function main([first = '', ...rest]) {
  // A two-word target may need less setup than its first word.
  const own = `${first} ${rest[0]}`
  const hasTwoWords = Object.hasOwn(targets, own)
  const name = hasTwoWords ? own : first
  const args = hasTwoWords ? rest.slice(1) : rest
  if (Number.parseInt(process.versions.node, 10) < 18) {
    throw new SetupError(`Node 18 or newer is required, and this is ${process.version}. Nothing was changed.`)
  }
  // Before any set-up, as even a target without needs installs the npm packages.
  if (name === 'prepare') return preparePackage()
  const target = Object.hasOwn(targets, name) ? targets[name] : undefined
  if (!target)
    throw new SetupError(`Usage: node scripts/run.mjs <${Object.keys(targets).join('|')}> [arguments...]`)
  const taken = OPTIONS.find((option) => process.env[`npm_config_${option}`] !== undefined)
  if (taken)
    throw new SetupError(
      `npm consumed the option --${taken}. Nothing was started. Put -- before it: npm run ${first} -- --${taken}`,
    )
  await setUp(target.needs)
  return target.run(args)
}

/**
 * npm's `prepare` script: builds what the npm package holds, for `npm pack` and for an installation from git.
 * npm also runs it after `npm ci` and `npm install`, which must not build or start another `npm ci`; it sets
 * `npm_package_resolved` only when it packs or links the package.
 */
async function preparePackage() {
  if (process.env.npm_package_resolved === undefined) return 0
  // npm passes --global on to the install that prepares its temporary clone, which then replaces the
  // destination with a link to that clone.
  if (process.env._PACOTE_NO_PREPARE_ !== undefined && process.env.npm_config_global === 'true')
    throw new SetupError(
      'npm cannot install a package globally from git if it has to be built. netq was not installed. ' +
        'Run: npm pack <git URL> && npm install -g ./netq-*.tgz',
    )
  await setUp(['bundles', 'site'], 'npm-package')
  return runs('scripts/npm-licences.ts')([])
}

/**
 * Checks without the lock first, to avoid waiting when nothing is missing, and again under it, because the
 * previous holder may have done the work.
 * @param {readonly Need[]} needs
 * @param {import('./build.mjs').Scope} scope
 */
async function setUp(needs, scope = 'all') {
  await ensureSystem(needs)
  if (needs.includes('clocks')) await ensureLdapPackages(root)
  const lacksBundles = () => needs.includes('bundles') && !bundlesAreCurrent(root, scope)
  if (!modulesAreCurrent(root) || lacksBundles()) {
    await withLock(join(root, 'dist/.lock'), async (lock) => {
      if (!modulesAreCurrent(root)) await installModules(root, lock)
      if (lacksBundles()) await build(root, scope)
    })
  }
  if ((needs.includes('site') || needs.includes('packages')) && !siteIsCurrent(root)) {
    // Its own lock, so that tests which need only the bundles do not wait.
    await withLock(join(root, 'dist/.site-lock'), async () => {
      if (!siteIsCurrent(root)) await buildSite(root)
    })
  }
  if (needs.includes('packages') && (await runs('scripts/deb.ts')([])) !== 0)
    throw new SetupError('The Debian packages could not be built; see the error above. Nothing was started.')
}

/**
 * Bundles src/app/main/<name>.ts, the lab and the benchmarks into dist/<name>.js (netq.cjs for the CLI), and
 * the web console into dist/web.
 */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, extname, join, relative } from 'node:path'
import { hashInputs } from './inputs.mjs'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'

const INPUTS = ['src', 'lab', 'bench', 'web', 'scripts/loaders', 'scripts/build.mjs', 'package-lock.json']

/** @typedef {'all' | 'npm-package'} Scope The npm package has few of the lab's programs. */

/**
 * True if the bundles match the current sources.
 * @param {string} root
 * @param {Scope} scope
 */
export function bundlesAreCurrent(root, scope) {
  const stamp = stampPath(root)
  if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== hashInputs(root, INPUTS)) return false
  return listOutputs(listEntries(root, scope)).every((file) => existsSync(join(root, 'dist', file)))
}

/**
 * Builds the bundles and replaces them atomically, so running programs are unaffected. On a build error it
 * throws a SetupError and leaves the bundles unchanged.
 * @param {string} root
 * @param {Scope} scope
 */
export async function build(root, scope = 'all') {
  const digest = hashInputs(root, INPUTS)
  const entries = listEntries(root, scope)
  await step('Bundling the programs', async () => {
    // With Go's default, esbuild spends a third of its time on collecting garbage.
    process.env.GOGC ??= '400'
    const esbuild = await import('esbuild')
    try {
      const outputs = await Promise.all([
        esbuild.build({
          absWorkingDir: root,
          entryPoints: pages.map((name) => `web/${name}`),
          entryNames: '[name]',
          outdir: join(root, 'dist/web'),
          bundle: true,
          minify: true,
          // A module that the console imports on demand is a file of its own.
          splitting: true,
          // The hash keeps a page that was open during an upgrade from loading code of another release.
          chunkNames: '[name]-[hash]',
          format: 'esm',
          target: 'es2022',
          jsx: 'automatic',
          jsxImportSource: 'preact',
          preserveSymlinks: true,
          metafile: true,
          loader: { '.html': 'copy', '.svg': 'copy' },
          logLevel: 'silent',
          write: false,
        }),
        ...Object.entries(BUILD_OPTIONS).map(([kind, options]) =>
          esbuild.build({
            absWorkingDir: root,
            entryPoints: entries
              .filter((entry) => getProgramKind(bundleName(entry)) === kind)
              .map((entry) => ({ in: entry, out: bundleName(entry) })),
            outdir: join(root, 'dist'),
            bundle: true,
            platform: 'node',
            ...options,
            target: 'node24',
            // Keeps the output reproducible when node_modules is a symlink.
            preserveSymlinks: true,
            metafile: true,
            loader: { '.lua': 'text' },
            logLevel: 'silent',
            write: false,
          }),
        ),
      ])
      mkdirSync(join(root, 'dist/web'), { recursive: true })
      const [cliLoader, daemonLoader] = await Promise.all([
        bundleLoader(root, 'cli', 'cjs'),
        bundleLoader(root, 'daemon', 'esm'),
      ])
      for (const { path, contents, text } of outputs.flatMap(({ outputFiles }) => outputFiles)) {
        const kind = getProgramKind(basename(path, extname(path)))
        if (kind === 'module') {
          replaceFile(path, path.endsWith('.js') ? escapeNonAscii(text) : contents)
          continue
        }
        const { source, digest } = wrapForLoader(escapeNonAscii(text))
        if (kind === 'cli') {
          replaceFile(
            path,
            `${cliLoader.replace('@DIGEST@', digest)}//=\n//${source.replaceAll('\n', '\n//')}`,
          )
        } else {
          replaceFile(toDaemonBundle(path), `${source}\n//${digest}`)
          replaceFile(path, daemonLoader)
        }
      }
      for (const [source, name] of Object.entries(COPIED_FILES))
        replaceFile(join(root, 'dist', name), readFileSync(join(root, source)))
      // The chunks of earlier builds would be served and packaged.
      for (const name of readdirSync(join(root, 'dist/web')))
        if (!outputs[0].outputFiles.some(({ path }) => basename(path) === name))
          rmSync(join(root, 'dist/web', name))
      const packages = outputs.flatMap(({ metafile }) => (metafile ? listPackages(root, metafile) : []))
      writeFileSync(join(root, 'dist/packages.json'), JSON.stringify(Object.fromEntries(packages)))
    } catch (error) {
      const { errors } = /** @type {{ errors?: import('esbuild').Message[] }} */ (error)
      if (!errors) throw error
      const messages = await esbuild.formatMessages(errors, {
        kind: 'error',
        color: process.stderr.isTTY === true,
      })
      process.stderr.write(`\n${messages.join('')}`)
      throw new SetupError('The build failed; see the errors above. The programs in dist/ were not changed.')
    } finally {
      // Otherwise the esbuild service would run as long as the demo.
      await esbuild.stop()
    }
  })
  removeStaleBundles(root, entries)
  writeFileSync(stampPath(root), digest)
}

/** The files that are copied, not bundled, with their names in dist/. */
const COPIED_FILES = {
  'src/app/main/netq-standby.pl': 'netq-standby.pl',
  'lab/demo/recorded/fabric.jsonl': 'demo-recording.jsonl',
}

/**
 * @param {string} path
 * @param {string | Uint8Array} contents
 */
function replaceFile(path, contents) {
  writeFileSync(`${path}.new`, contents)
  renameSync(`${path}.new`, path)
}

/**
 * @param {string} root
 * @param {string} name
 * @param {import('esbuild').Format} format
 */
async function bundleLoader(root, name, format) {
  const { outputFiles } = await (await import('esbuild')).build({
    absWorkingDir: root,
    entryPoints: [`scripts/loaders/${name}.mjs`],
    bundle: true,
    platform: 'node',
    format,
    logLevel: 'silent',
    write: false,
  })
  return outputFiles.map(({ text }) => text).join('')
}

/**
 * Turns a CommonJS bundle into the function that its loader calls.
 * @param {string} code
 */
function wrapForLoader(code) {
  // A cached vm.Script cannot use `import()`, so the loader lends its own.
  const body = code.replace(/\bimport\("/g, '__import("')
  const source = `(function (require, __dirname, __import) {${body}\n})`
  return { source, digest: createHash('sha256').update(source).digest('hex') }
}

/**
 * Packages loaded at run time: koffi has a native binary, and only developers need the browser driver.
 * Bundling the rest cuts a daemon's start time by 20-30% and its memory by 12-17 MB (see README.md).
 */
const UNBUNDLED = ['koffi', 'playwright-core']

/** CommonJS packages need `require` in an ES module bundle. */
const REQUIRE = "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)"

/**
 * Loads node:http with `require`. An `import` evaluates all its exports, including fetch and WebSocket, which
 * costs a fifteenth of a daemon's start time.
 * @type {import('esbuild').Plugin}
 */
const httpAsNeeded = {
  name: 'http-as-needed',
  setup(build) {
    const namespace = 'as-needed'
    build.onResolve({ filter: /^node:http$/ }, ({ path, namespace: from }) =>
      from === namespace ? { path, external: true } : { path, namespace },
    )
    build.onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: `module.exports = require('${path}')`,
    }))
  },
}

/**
 * Drops zod's 60 other locales, which add 400 kB to each bundle.
 * @type {import('esbuild').Plugin}
 */
const englishOnly = {
  name: 'english-only',
  setup(build) {
    build.onLoad({ filter: /\/zod\/v4\/locales\/index\.js$/ }, () => ({
      contents: "export { default as en } from './en.js'",
    }))
  },
}

/**
 * Leaves out ssh2's optional native parts, whether or not npm has built them. ssh2 catches the error, and
 * uses Node's ciphers.
 * @type {import('esbuild').Plugin}
 */
const sshWithoutAddons = {
  name: 'ssh-without-addons',
  setup(build) {
    const namespace = 'left-out'
    build.onResolve({ filter: /^cpu-features$|\/sshcrypto\.node$/ }, ({ path }) => ({ path, namespace }))
    build.onLoad({ filter: /./, namespace }, () => ({ contents: "throw new Error('not bundled')" }))
  },
}

/** @type {import('esbuild').BuildOptions} */
const FOR_LOADER = { format: 'cjs', define: { 'import.meta.dirname': '__dirname' } }

/** @type {Record<ReturnType<typeof getProgramKind>, import('esbuild').BuildOptions>} */
const BUILD_OPTIONS = {
  // CommonJS starts in 1.4 times the time of an empty program, against 1.7 for an ES module.
  cli: {
    ...FOR_LOADER,
    // Few commands need these packages, and every command parses the whole bundle.
    external: [...UNBUNDLED, 'hyparquet-writer', 'yaml', 'zod'],
    minifyWhitespace: true,
    // The loader reads a single line fastest.
    supported: { 'template-literal': false },
    outExtension: { '.js': '.cjs' },
  },
  daemon: { ...FOR_LOADER, plugins: [englishOnly, sshWithoutAddons], external: UNBUNDLED },
  module: {
    format: 'esm',
    banner: { js: REQUIRE },
    plugins: [httpAsNeeded, englishOnly, sshWithoutAddons],
    external: UNBUNDLED,
  },
}

/**
 * Escapes non-ASCII characters: a single one beyond Latin-1 makes V8 store the whole source with two bytes
 * per character. esbuild leaves them only in comments and regular expressions, where escapes are equivalent.
 * @param {string} text
 */
const escapeNonAscii = (text) =>
  text.replace(/[\x80-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Lists for each bundle the directories of the npm packages it contains and the names of those it loads at
 * run time.
 * @param {string} root
 * @param {import('esbuild').Metafile} metafile
 */
function listPackages(root, { inputs, outputs }) {
  const findPackageDirectory = (/** @type {string} */ path) =>
    /^.*\bnode_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(path)?.[0]
  return Object.entries(outputs).map(([path, output]) => {
    const files = Object.keys(output.inputs)
    const sources = files.filter((file) => findPackageDirectory(file) === undefined)
    const loaded = sources.flatMap((file) => inputs[file]?.imports ?? []).filter(({ external }) => external)
    // esbuild lists its own bundled helpers as an external `<runtime>`, for example in a file with `using`.
    const names = loaded
      .map((one) => one.path)
      .filter((name) => !name.startsWith('node:') && name !== '<runtime>')
    const embedded = files.flatMap((file) => listEmbeddedFiles(root, file))
    const folders = [...files, ...embedded].map(findPackageDirectory).filter((folder) => folder !== undefined)
    return [
      relative('dist', path),
      { bundled: [...new Set(folders)].sort(), loaded: [...new Set(names)].sort() },
    ]
  })
}

/**
 * The MCP SDK contains copies of other packages without their licenses, which are therefore taken from the
 * installed packages. `content-type` is installed only for that.
 * @param {string} root
 * @param {string} file
 */
function listEmbeddedFiles(root, file) {
  if (!file.includes('/@modelcontextprotocol/')) return []
  const regions = readFileSync(join(root, file), 'utf8').match(/^\/\/#region .*node_modules.*/gm) ?? []
  return regions.map((line) => line.slice(line.lastIndexOf('node_modules/')))
}

/** The files that a browser requests. */
const pages = ['index.html', 'icon.svg', 'styles/style.css', 'console.tsx']

/** @param {string} root */
const stampPath = (root) => join(root, 'dist/.built-from')

/** These start through scripts/loaders/daemon.mjs, so they cannot use `await` at the top level. */
const DAEMONS = [
  ...['cts-auth', 'netqd', 'netqd-worker', 'netq-agent', 'netq-gui'],
  ...['netq-history', 'netq-notifier', 'netq-poller', 'netq-stats-pushd'],
]

/** @param {string} name */
const getProgramKind = (name) => (name === 'netq' ? 'cli' : DAEMONS.includes(name) ? 'daemon' : 'module')

/** @param {string} loader */
const toDaemonBundle = (loader) => loader.replace(/\.js$/, '.bundle.js')

/**
 * Lists the files of a program in dist/. The first is the one to run.
 * @param {string} name
 */
export function listProgramFiles(name) {
  const kind = getProgramKind(name)
  const file = `${name}.${kind === 'cli' ? 'cjs' : 'js'}`
  return kind === 'daemon' ? [file, toDaemonBundle(file)] : [file]
}

/** @param {readonly string[]} entries */
const listOutputs = (entries) => entries.map(bundleName).flatMap(listProgramFiles)

/**
 * Entry points outside src/app/main, with the name of each one's bundle.
 * @type {Readonly<Record<string, string>>}
 */
const LAB_PROGRAMS = {
  'lab/demo/main.ts': 'demo',
  'lab/demo/recorded/record-main.ts': 'record-demo',
  'lab/machines/main.ts': 'machines',
  'lab/attack/main.ts': 'attack',
  'lab/attack/attacker-main.ts': 'attacker',
  'lab/fabric/main.ts': 'fabric',
  'lab/fabric/gray/load-main.ts': 'fabric-load',
  'lab/util/browser.ts': 'lab-browser',
  'lab/designs/main.ts': 'designs',
  'lab/netlab/main.ts': 'netlab',
  'lab/netlab/record-main.ts': 'netlab-record',
  'lab/random/main.ts': 'random',
  'lab/random/live/node-main.ts': 'random-node',
  'lab/faults/main.ts': 'faults',
  'lab/faults/run.ts': 'fault-run',
  'lab/faults/testbed/agent-main.ts': 'fault-agent',
  'lab/faults/testbed/sync-recorder-main.ts': 'fault-sync-recorder',
  'bench/bench.ts': 'bench',
}

/** @param {string} entry */
const bundleName = (entry) => LAB_PROGRAMS[entry] ?? basename(entry, '.ts')

/**
 * @param {string} root
 * @param {Scope} scope
 */
function listEntries(root, scope) {
  const programs = readdirSync(join(root, 'src/app/main')).filter((name) => name.endsWith('.ts'))
  const { files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const labPrograms = Object.keys(LAB_PROGRAMS).filter(
    (entry) => scope === 'all' || files.includes(`dist/${bundleName(entry)}.js`),
  )
  return [...programs.sort().map((name) => `src/app/main/${name}`), ...labPrograms]
}

/**
 * Deletes the bundles of earlier builds that this one did not replace.
 * @param {string} root
 * @param {readonly string[]} entries
 */
function removeStaleBundles(root, entries) {
  const wanted = listOutputs(entries)
  for (const name of readdirSync(join(root, 'dist'))) {
    const path = join(root, 'dist', name)
    if (/\.c?js$/.test(name) && !wanted.includes(name)) rmSync(path)
  }
}

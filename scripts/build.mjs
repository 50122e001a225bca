/**
 * Bundles the programs: src/cmd/<name>.ts, those of lab and bench/bench.ts to dist/<name>.js (netq.cjs), each
 * with all that it imports; and the pages of the console, web/, to dist/web.
 */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { step } from './progress.mjs'
import { Sentence } from './sentence.mjs'

/**
 * Whether the bundles are those of the sources as they are now.
 * @param {string} root
 */
export function bundlesAreCurrent(root) {
  const stamp = stampIn(root)
  if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== digestOf(root)) return false
  return entriesIn(root).every((entry) => existsSync(bundleOf(root, entry)))
}

/**
 * Makes the bundles. A running program keeps the one it was started with, and none is ever seen half written.
 * Throws a Sentence if the sources cannot be bundled; the bundles are then as they were.
 * @param {string} root
 */
export async function build(root) {
  const digest = digestOf(root)
  const entries = entriesIn(root)
  await step('Bundling the programs', async () => {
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
          format: 'esm',
          target: 'es2022',
          jsx: 'automatic',
          jsxImportSource: 'preact',
          loader: { '.html': 'copy', '.svg': 'copy' },
          logLevel: 'silent',
          write: false,
        }),
        ...[false, true].map((asScript) =>
          esbuild.build({
            absWorkingDir: root,
            entryPoints: entries
              .filter((entry) => isScript(entry) === asScript)
              .map((entry) => ({ in: entry, out: bundleName(entry) })),
            outdir: join(root, 'dist'),
            bundle: true,
            platform: 'node',
            ...(asScript
              ? {
                  format: 'cjs',
                  // They are for few of its commands, and each reads all of the bundle.
                  packages: 'external',
                  outExtension: { '.js': '.cjs' },
                  define: { 'import.meta.dirname': '__dirname' },
                }
              : {
                  format: 'esm',
                  banner: { js: REQUIRE },
                  plugins: [httpAsNeeded, englishOnly],
                  external: UNBUNDLED,
                }),
            target: 'node24',
            // Where node_modules is a link: the same sources give the same bytes.
            preserveSymlinks: true,
            metafile: true,
            loader: { '.lua': 'text' },
            logLevel: 'silent',
            write: false,
          }),
        ),
      ])
      mkdirSync(join(root, 'dist/web'), { recursive: true })
      for (const { path, contents, text } of outputs.flatMap(({ outputFiles }) => outputFiles)) {
        writeFileSync(`${path}.new`, /\.c?js$/.test(path) ? inAscii(text) : contents)
        renameSync(`${path}.new`, path)
      }
      const packages = outputs.flatMap(({ metafile }) => (metafile ? packagesIn(metafile) : []))
      writeFileSync(join(root, 'dist/packages.json'), JSON.stringify(Object.fromEntries(packages)))
    } catch (error) {
      const { errors } = /** @type {{ errors?: import('esbuild').Message[] }} */ (error)
      if (!errors) throw error
      const said = await esbuild.formatMessages(errors, {
        kind: 'error',
        color: process.stderr.isTTY === true,
      })
      process.stderr.write(`\n${said.join('')}`)
      throw new Sentence(
        'The sources cannot be bundled, for the reasons above. The programs in dist/ are as they were.',
      )
    } finally {
      // Its service would stay for as long as the demo runs.
      await esbuild.stop()
    }
  })
  removeOthers(root, entries)
  writeFileSync(stampIn(root), digest)
}

/**
 * Packages that bundles leave to Node to load: koffi has a binary, and a browser is of use to nobody but
 * developers. With the others in its bundle a daemon starts in 0.7 to 0.8 of the time, and takes 12 to 17 MB
 * less (decision 04): their files were looked for, read and compiled one by one.
 */
const UNBUNDLED = ['koffi', 'playwright-core']

/** What packages in the older form call. */
const REQUIRE = "import { createRequire } from 'node:module'\nconst require = createRequire(import.meta.url)"

/**
 * An `import` of node:http reads all that it exports, and so loads what no program here uses: fetch and
 * WebSocket, a fifteenth of a daemon's start. `require` does not.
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
 * zod brings its messages in 60 languages, 400 kB in each program, and none but English is ever asked for.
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
 * One letter beyond Latin-1, and V8 keeps all of a program's text with two bytes a letter. esbuild leaves
 * such letters in comments and regular expressions only, where an escape means the same.
 * @param {string} text
 */
const inAscii = (text) =>
  text.replace(/[\x80-\uffff]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * The npm packages that are in each bundle, as folders below the checkout, and the names of those that its
 * sources leave to Node to load.
 * @param {import('esbuild').Metafile} metafile
 */
function packagesIn({ inputs, outputs }) {
  const folderOf = (/** @type {string} */ path) =>
    /^.*\bnode_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(path)?.[0]
  return Object.entries(outputs).map(([path, output]) => {
    const files = Object.keys(output.inputs)
    const own = files.filter((file) => folderOf(file) === undefined)
    const loaded = own.flatMap((file) => inputs[file]?.imports ?? []).filter(({ external }) => external)
    // esbuild lists its own bundled helpers as an external `<runtime>`, for example in a file with `using`.
    const names = loaded
      .map((one) => one.path)
      .filter((name) => !name.startsWith('node:') && name !== '<runtime>')
    const folders = files.map(folderOf).filter((folder) => folder !== undefined)
    return [basename(path), { bundled: [...new Set(folders)].sort(), loaded: [...new Set(names)].sort() }]
  })
}

/** What a browser asks for; the others are in console.tsx. */
const pages = ['index.html', 'icon.svg', 'styles/style.css', 'console.tsx']

/** @param {string} root */
const stampIn = (root) => join(root, 'dist/.built-from')

/**
 * @param {string} root
 * @param {string} entry
 */
const bundleOf = (root, entry) => join(root, 'dist', bundleName(entry) + (isScript(entry) ? '.cjs' : '.js'))

/**
 * The command is typed by people and by loops: as a CommonJS script it starts in 1.4 times the time of an
 * empty program, as a module in 1.7 times.
 * @param {string} entry
 */
const isScript = (entry) => entry === 'src/cmd/netq.ts'

/**
 * Entry points outside src/cmd, with the name of each one's bundle.
 * @type {Readonly<Record<string, string>>}
 */
const LAB_PROGRAMS = {
  'lab/demo/main.ts': 'demo',
  'lab/machines/main.ts': 'machines',
  'lab/attack/main.ts': 'attack',
  'lab/attack/attacker-main.ts': 'attacker',
  'lab/fabric/main.ts': 'fabric',
  'lab/faults/main.ts': 'faults',
  'lab/faults/run.ts': 'fault-run',
  'lab/faults/testbed/agent-main.ts': 'fault-agent',
  'bench/bench.ts': 'bench',
}

/** @param {string} entry */
const bundleName = (entry) => LAB_PROGRAMS[entry] ?? basename(entry, '.ts')

/** @param {string} root */
function entriesIn(root) {
  const programs = readdirSync(join(root, 'src/cmd')).filter((name) => name.endsWith('.ts'))
  return [...programs.sort().map((name) => `src/cmd/${name}`), ...Object.keys(LAB_PROGRAMS)]
}

/**
 * Bundles of programs that are no more.
 * @param {string} root
 * @param {readonly string[]} entries
 */
function removeOthers(root, entries) {
  const wanted = entries.map((entry) => bundleOf(root, entry))
  for (const name of readdirSync(join(root, 'dist'))) {
    const path = join(root, 'dist', name)
    if (/\.c?js$/.test(name) && !wanted.includes(path)) rmSync(path)
  }
  for (const name of readdirSync(join(root, 'dist/web')))
    if (!pages.some((page) => basename(page) === name.replace(/\.js$/, '.tsx')))
      rmSync(join(root, 'dist/web', name))
}

/**
 * Of all that a bundle depends on: the sources, the packages (esbuild among them), and how this file bundles.
 * @param {string} root
 */
function digestOf(root) {
  const hash = createHash('sha256')
  const sources = ['src', 'lab', 'bench', 'web'].flatMap((top) => filesBelow(join(root, top))).sort()
  for (const path of [...sources, join(root, 'package-lock.json'), join(root, 'scripts/build.mjs')]) {
    hash.update(`${path}\0`).update(readFileSync(path)).update('\0')
  }
  return hash.digest('hex')
}

/**
 * @param {string} folder
 * @returns {string[]}
 */
function filesBelow(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((item) => {
    const path = join(folder, item.name)
    if (item.isDirectory()) return filesBelow(path)
    return item.isFile() ? [path] : []
  })
}

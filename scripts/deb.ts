/**
 * `npm run deb [-- --arch amd64|arm64]` builds dist/deb/netq-agent_<version>_<arch>.deb and
 * netq-ts_<version>_<arch>.deb from the bundles. The build is reproducible.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { fill, type Package, packages, withServices } from './deb-contents.ts'
import { step } from './progress.mjs'
import { Sentence } from './sentence.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const cpus = { amd64: 'x64', arm64: 'arm64' } as const
type Arch = keyof typeof cpus

try {
  await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof Sentence)) throw error
  console.error(error.message)
  process.exitCode = 1
}

async function main(words: string[]): Promise<void> {
  const arch = archOf(words)
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const time = timeOfSources()
  const folder = mkdtempSync(join(tmpdir(), 'netq-deb-'))
  const target = join(root, 'dist/deb')
  try {
    for (const name of packages) {
      const file = join(target, `${name}_${version}_${arch}.deb`)
      await step(`Building ${name}_${version}_${arch}.deb`, () => {
        const place = join(folder, name)
        mkdirSync(place, { recursive: true })
        fill(name, place, {
          root,
          version,
          arch,
          cpu: cpus[arch],
          time,
          cache: join(root, 'dist/.npm'),
        })
        control(name, place, { version, arch })
        even(place, time)
        mkdirSync(target, { recursive: true })
        pack(place, file, time)
      })
      process.stdout.write(`${file}\n`)
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function archOf(words: string[]): Arch {
  const [option, value = '', ...more] = words
  if (option === undefined) return process.arch === 'arm64' ? 'arm64' : 'amd64'
  if (option === '--arch' && more.length === 0 && (value === 'amd64' || value === 'arm64')) return value
  throw new Sentence('Usage: npm run deb [-- --arch amd64|arm64]\nNothing was built.')
}

/** Returns the file timestamp: SOURCE_DATE_EPOCH, else the last commit's time, else a fixed date. */
function timeOfSources(): Date {
  const log = spawnSync('git', ['-C', root, 'log', '-1', '--format=%ct'], { encoding: 'utf8' })
  const seconds = Number(process.env.SOURCE_DATE_EPOCH || (log.status === 0 && log.stdout) || 1_767_225_600)
  return new Date(seconds * 1000)
}

/** Writes DEBIAN/: the control file, maintainer scripts, conffiles and checksums. */
function control(name: Package, place: string, { version, arch }: { version: string; arch: Arch }): void {
  const source = join(root, 'packaging', name)
  const folder = join(place, 'DEBIAN')
  const files = filesBelow(place)
  const size = files.reduce((sum, path) => sum + Math.ceil(lstatSync(join(place, path)).size / 1024), 0)
  const text = readFileSync(join(source, 'control'), 'utf8')
    .replaceAll('@version@', version)
    .replace('@arch@', arch)
    .replace('@size@', String(size))
  const sums = files
    .filter((path) => !path.startsWith('etc/'))
    .map((path) => `${md5(join(place, path))}  ${path}\n`)
  const conffiles = files.filter((path) => path.startsWith('etc/')).map((path) => `/${path}\n`)
  mkdirSync(folder)
  writeFileSync(join(folder, 'control'), text)
  writeFileSync(join(folder, 'conffiles'), conffiles.join(''))
  writeFileSync(join(folder, 'md5sums'), sums.join(''))
  for (const script of ['preinst', 'postinst', 'prerm', 'postrm']) {
    if (!existsSync(join(source, script))) continue
    writeFileSync(join(folder, script), withServices(name, readFileSync(join(source, script), 'utf8')))
    chmodSync(join(folder, script), 0o755)
  }
}

function md5(path: string): string {
  return createHash('md5').update(readFileSync(path)).digest('hex')
}

/** npm packages set the executable bit on all kinds of files, so it is ignored there. */
function runs(path: string): boolean {
  return (lstatSync(path).mode & 0o111) !== 0 && !path.includes('/node_modules/')
}

/** Normalizes modes and timestamps for a reproducible build. */
function even(place: string, time: Date): void {
  for (const item of readdirSync(place, { withFileTypes: true })) {
    const path = join(place, item.name)
    if (item.isDirectory()) even(path, time)
    else if (place.endsWith('/etc/sudoers.d')) chmodSync(path, 0o440)
    else chmodSync(path, runs(path) ? 0o755 : 0o644)
    lutimesSync(path, time, time)
  }
  chmodSync(place, 0o755)
  lutimesSync(place, time, time)
}

function pack(place: string, file: string, time: Date): void {
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(time.getTime() / 1000) }
  // xz level 1 takes 9 s for 34 MB; the default takes 60 s for 28 MB (2 cores).
  const argv = ['--root-owner-group', '-Zxz', '-z1', '--build', place, file]
  const { error, status, stderr } = spawnSync('dpkg-deb', argv, { env, encoding: 'utf8' })
  if (error) {
    throw new Sentence(
      `dpkg-deb cannot be run (${error.message}): the packages are built on Debian. Nothing was built.`,
    )
  }
  if (status !== 0) throw new Sentence(`dpkg-deb exited with status ${status}: ${stderr.trim()}`)
}

/** Returns sorted relative paths. */
function filesBelow(folder: string, prefix = ''): string[] {
  return readdirSync(join(folder, prefix), { withFileTypes: true })
    .flatMap((item) => {
      const path = prefix === '' ? item.name : `${prefix}/${item.name}`
      return item.isDirectory() ? filesBelow(folder, path) : [path]
    })
    .sort()
}

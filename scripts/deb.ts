/**
 * `npm run deb [-- --arch amd64|arm64]` builds dist/deb/netq-agent_<version>_<arch>.deb and
 * netq-ts_<version>_<arch>.deb from the bundles. The build is reproducible. With `--downloads` it adds
 * the agent as an RPM and a tarball, and netq-downloads with all of them for both architectures, and with
 * netq-ts.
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
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  type Package,
  packages,
  readMaintainerScript,
  stageDownloads,
  stagePackage,
  toDebianVersion,
} from './deb-contents.ts'
import { listLibraryDependencies, readLinkerNeeds } from './deb-libraries.ts'
import { hashInputs } from './inputs.mjs'
import { buildPortablePackages } from './portable-packages.ts'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const cpus = { amd64: 'x64', arm64: 'arm64' } as const
type Arch = keyof typeof cpus

/** The stamp of the bundles stands for them, the sources and the lock file. */
const INPUTS = ['dist/.built-from', 'dist/docs', 'packaging', 'scripts', 'package.json', 'CHANGELOG.md']

try {
  await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof SetupError)) throw error
  console.error(error.message)
  process.exitCode = 1
}

async function main(args: string[]): Promise<void> {
  const hasDownloads = args.includes('--downloads')
  const chosen = parseArch(args.filter((arg) => arg !== '--downloads'))
  const own = chosen ?? (process.arch === 'arm64' ? 'arm64' : 'amd64')
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const time = readSourceTime()
  const digest = `${hashInputs(root, INPUTS)} ${time.getTime()}`
  const folder = mkdtempSync(join(tmpdir(), 'netq-deb-'))
  const cache = join(root, 'dist/.npm')
  const downloads: string[] = []
  try {
    for (const arch of hasDownloads && !chosen ? (['amd64', 'arm64'] as const) : [own]) {
      for (const name of packages.filter((one) => arch === own || one === 'netq-agent')) {
        const staging = join(folder, `${name}-${arch}`)
        const build = { name, version, arch, time, digest, staging }
        const putFiles = () => stagePackage(name, staging, { ...build, root, cpu: cpus[arch], cache })
        const file = await buildDeb(build, putFiles)
        if (hasDownloads) downloads.push(file)
        if (!hasDownloads || name !== 'netq-agent') continue
        downloads.push(...(await buildPortable(build, putFiles, file)))
      }
    }
    if (!hasDownloads) return
    const staging = join(folder, 'downloads')
    await buildDeb(
      { name: 'netq-downloads', version, arch: 'all', time, digest: `${digest} ${downloads}`, staging },
      () => stageDownloads(staging, downloads, { root, version }),
    )
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

interface DebBuild {
  readonly name: Package | 'netq-downloads'
  readonly version: string
  readonly arch: Arch | 'all'
  readonly time: Date
  /** Identifies all that the package is made from. */
  readonly digest: string
  readonly staging: string
}

/** Each run of the machines tier asks for the packages. */
function buildUnlessCurrent(name: string, digest: string, files: readonly string[], build: () => void): void {
  const stamp = join(root, 'dist', `.${name}-built-from`)
  const describeBuild = () => [digest, ...files.map((file) => statSync(file).mtimeMs)].join(' ')
  if ([stamp, ...files].every(existsSync) && readFileSync(stamp, 'utf8') === describeBuild()) return
  build()
  writeFileSync(stamp, describeBuild())
}

function ensureStaged(build: DebBuild, putFiles: () => void): void {
  if (existsSync(build.staging)) return
  mkdirSync(build.staging)
  putFiles()
  writeControl(build)
  normalize(build.staging, build.time)
}

/** Returns the paths of the RPM and the tarball that have the files of this netq-agent package. */
async function buildPortable(
  build: DebBuild & { readonly arch: Arch },
  putFiles: () => void,
  deb: string,
): Promise<string[]> {
  const stem = deb.replace(/\.deb$/, '')
  const files = [`${stem}.rpm`, `${stem}.tar.gz`]
  await step(`Building the RPM and the tarball for ${build.arch}`, () =>
    buildUnlessCurrent(`portable-${build.arch}`, build.digest, files, () => {
      ensureStaged(build, putFiles)
      buildPortablePackages(build, stem)
    }),
  )
  return files
}

/** Returns the path of the package. */
async function buildDeb(build: DebBuild, putFiles: () => void): Promise<string> {
  const { name, version, arch, time, digest, staging } = build
  const file = join(root, 'dist/deb', `${name}_${version}_${arch}.deb`)
  await step(`Building ${name}_${version}_${arch}.deb`, () =>
    buildUnlessCurrent(`${name}-${arch}`, digest, [file], () => {
      ensureStaged(build, putFiles)
      mkdirSync(dirname(file), { recursive: true })
      // Another test run may be installing the previous file.
      const partial = `${file}.${process.pid}`
      pack(staging, partial, time, name !== 'netq-downloads')
      renameSync(partial, file)
    }),
  )
  process.stdout.write(`${file}\n`)
  return file
}

function parseArch(args: string[]): Arch | undefined {
  const [option, value = '', ...more] = args
  if (option === undefined) return undefined
  if (option === '--arch' && more.length === 0 && (value === 'amd64' || value === 'arm64')) return value
  throw new SetupError('Usage: npm run deb [-- --arch amd64|arm64] [--downloads]\nNothing was built.')
}

/** Returns the file timestamp: SOURCE_DATE_EPOCH, else the last commit's time, else a fixed date. */
function readSourceTime(): Date {
  const log = spawnSync('git', ['-C', root, 'log', '-1', '--format=%ct'], { encoding: 'utf8' })
  const seconds = Number(process.env.SOURCE_DATE_EPOCH || (log.status === 0 && log.stdout) || 1_767_225_600)
  return new Date(seconds * 1000)
}

/** Writes DEBIAN/: the control file, maintainer scripts, conffiles and checksums. */
function writeControl({ name, version, arch, staging }: DebBuild): void {
  const source = join(root, 'packaging', name)
  const folder = join(staging, 'DEBIAN')
  const files = listFiles(staging).filter((path) => lstatSync(join(staging, path)).isFile())
  const size = files.reduce((sum, path) => sum + Math.ceil(lstatSync(join(staging, path)).size / 1024), 0)
  const libraries = listLibraryDependencies(
    files.map((path) => readLinkerNeeds(readFileSync(join(staging, path)))),
  )
  const text = readFileSync(join(source, 'control'), 'utf8')
    .replaceAll('@version@', toDebianVersion(version))
    .replace('@libraries@, ', libraries.map((entry) => `${entry}, `).join(''))
    .replace('@arch@', arch)
    .replace('@size@', String(size))
  const sums = files
    .filter((path) => !path.startsWith('etc/'))
    .map((path) => `${md5(join(staging, path))}  ${path}\n`)
  const conffiles = files.filter((path) => path.startsWith('etc/')).map((path) => `/${path}\n`)
  mkdirSync(folder)
  writeFileSync(join(folder, 'control'), text)
  writeFileSync(join(folder, 'conffiles'), conffiles.join(''))
  writeFileSync(join(folder, 'md5sums'), sums.join(''))
  for (const script of ['preinst', 'postinst', 'prerm', 'postrm']) {
    if (name === 'netq-downloads' || !existsSync(join(source, script))) continue
    writeFileSync(join(folder, script), readMaintainerScript(root, name, script))
    chmodSync(join(folder, script), 0o755)
  }
}

function md5(path: string): string {
  return createHash('md5').update(readFileSync(path)).digest('hex')
}

/** npm packages set the executable bit on all kinds of files, so it is ignored there. */
function isExecutable(path: string): boolean {
  return (lstatSync(path).mode & 0o111) !== 0 && !path.includes('/node_modules/')
}

/** Normalizes modes and timestamps for a reproducible build. */
function normalize(staging: string, time: Date): void {
  for (const item of readdirSync(staging, { withFileTypes: true })) {
    const path = join(staging, item.name)
    if (item.isDirectory()) normalize(path, time)
    else if (staging.endsWith('/etc/sudoers.d')) chmodSync(path, 0o440)
    else if (item.isFile()) chmodSync(path, isExecutable(path) ? 0o755 : 0o644)
    lutimesSync(path, time, time)
  }
  chmodSync(staging, 0o755)
  lutimesSync(staging, time, time)
}

function pack(staging: string, file: string, time: Date, compresses: boolean): void {
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(time.getTime() / 1000) }
  // As in the RPM and the tarball. xz at level 1 saves a quarter of the size, and takes five times as long.
  // Debian 11 cannot unpack zstd.
  const argv = [
    '--root-owner-group',
    ...(compresses ? ['-Zgzip', '-z3'] : ['-Znone']),
    '--build',
    staging,
    file,
  ]
  const { error, status, stderr } = spawnSync('dpkg-deb', argv, { env, encoding: 'utf8' })
  if (error) {
    throw new SetupError(
      `dpkg-deb cannot be run (${error.message}): the packages are built on Debian. Nothing was built.`,
    )
  }
  if (status !== 0) throw new SetupError(`dpkg-deb exited with status ${status}: ${stderr.trim()}`)
}

/** Returns sorted relative paths. */
function listFiles(folder: string, prefix = ''): string[] {
  return readdirSync(join(folder, prefix), { withFileTypes: true })
    .flatMap((item) => {
      const path = prefix === '' ? item.name : `${prefix}/${item.name}`
      return item.isDirectory() ? listFiles(folder, path) : [path]
    })
    .sort()
}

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
import { buildPortablePackages } from './portable-packages.ts'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const cpus = { amd64: 'x64', arm64: 'arm64' } as const
type Arch = keyof typeof cpus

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
  const folder = mkdtempSync(join(tmpdir(), 'netq-deb-'))
  const downloads: string[] = []
  try {
    for (const arch of hasDownloads && !chosen ? (['amd64', 'arm64'] as const) : [own]) {
      for (const name of packages.filter((one) => arch === own || one === 'netq-agent')) {
        const build = { version, arch, time, staging: join(folder, `${name}-${arch}`) }
        const file = await buildDeb(name, build, () =>
          stagePackage(name, build.staging, {
            ...build,
            root,
            cpu: cpus[arch],
            cache: join(root, 'dist/.npm'),
          }),
        )
        if (hasDownloads) downloads.push(file)
        if (!hasDownloads || name !== 'netq-agent') continue
        downloads.push(...(await buildPortable(build, file)))
      }
    }
    const staging = join(folder, 'downloads')
    if (hasDownloads)
      await buildDeb('netq-downloads', { version, arch: 'all', time, staging }, () =>
        stageDownloads(staging, downloads, { root, version }),
      )
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

interface DebBuild {
  readonly version: string
  readonly arch: Arch | 'all'
  readonly time: Date
  readonly staging: string
}

/** Compression takes most of the time, and each run of the machines tier asks for the packages. */
function buildUnlessCurrent(name: string, digest: string, files: readonly string[], build: () => void): void {
  const stamp = join(root, 'dist', `.${name}-built-from`)
  const describeBuild = () => [digest, ...files.map(md5)].join(' ')
  if ([stamp, ...files].every(existsSync) && readFileSync(stamp, 'utf8') === describeBuild()) return
  build()
  writeFileSync(stamp, describeBuild())
}

/** Returns the paths of the RPM and the tarball that have the files of this netq-agent package. */
async function buildPortable(build: DebBuild & { readonly arch: Arch }, deb: string): Promise<string[]> {
  const stem = deb.replace(/\.deb$/, '')
  const files = [`${stem}.rpm`, `${stem}.tar.gz`]
  const sources = ['package.json', 'scripts/deb-contents.ts', 'scripts/portable-packages.ts']
  const inputs = [deb, ...sources.map((path) => join(root, path))]
  const digest = [hashTree(join(root, 'packaging/portable')), ...inputs.map(md5)].join(' ')
  await step(`Building the RPM and the tarball for ${build.arch}`, () =>
    buildUnlessCurrent(`portable-${build.arch}`, digest, files, () => buildPortablePackages(build, stem)),
  )
  return files
}

/** Returns the path of the package. */
async function buildDeb(
  name: Package | 'netq-downloads',
  build: DebBuild,
  stage: () => void,
): Promise<string> {
  const { version, arch, time, staging } = build
  const file = join(root, 'dist/deb', `${name}_${version}_${arch}.deb`)
  await step(`Building ${name}_${version}_${arch}.deb`, () => {
    mkdirSync(staging, { recursive: true })
    stage()
    writeControl(name, build)
    normalize(staging, time)
    mkdirSync(dirname(file), { recursive: true })
    buildUnlessCurrent(`${name}-${arch}`, hashTree(staging), [file], () => {
      // Another test run may be installing the previous file.
      const partial = `${file}.${process.pid}`
      pack(staging, partial, time, name !== 'netq-downloads')
      renameSync(partial, file)
    })
  })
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
function writeControl(name: Package | 'netq-downloads', { version, arch, staging }: DebBuild): void {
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

/** Hashes all that a package is made from, which includes this script. */
function hashTree(staging: string): string {
  const hash = createHash('sha256').update(readFileSync(import.meta.filename))
  for (const path of listFiles(staging)) {
    const { mode, mtimeMs } = lstatSync(join(staging, path))
    hash.update(`${path} ${mode} ${mtimeMs} ${md5(join(staging, path))}\n`)
  }
  return hash.digest('hex')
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
  // xz level 1 takes 9 s for 34 MB; the default takes 60 s for 28 MB (2 cores).
  const argv = [
    '--root-owner-group',
    ...(compresses ? ['-Zxz', '-z1'] : ['-Znone']),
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

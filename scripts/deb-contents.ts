/** The file layout of the Debian packages. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, parse } from 'node:path'
import { gzipSync } from 'node:zlib'
import { resolvePaths } from '../src/base/platform/paths.ts'
import {
  filterServices,
  getServiceDeclaration,
  listServicesInStopOrder,
  type ServiceName,
} from '../src/base/platform/service-catalog.ts'
import { renderInfluxConfig } from '../src/stats/influx/config.ts'
import { listProgramFiles } from './build.mjs'
import {
  type Cpu,
  collectLicenses,
  copyModule,
  ensurePackage,
  listRuntimeModules,
  listWebBundles,
} from './deb-modules.ts'
import { node24 } from './modules.mjs'

interface Build {
  readonly root: string
  readonly version: string
  readonly arch: 'amd64' | 'arm64'
  /** The architecture as Node names it. */
  readonly cpu: Cpu
  /** The time of the last commit, for reproducible builds. */
  readonly time: Date
  readonly cache: string
}

const LIB = 'usr/lib/netq'

export const packages = ['netq-agent', 'netq-ts'] as const
export type Package = (typeof packages)[number]

/**
 * The epoch ranks every release above NVIDIA's package of the same name, netq-agent 4.x. As usual in Debian,
 * file names omit it.
 */
export const toDebianVersion = (version: string): string => `1:${version}`

const listServices = (name: Package) => filterServices((declared) => declared.package === name)
/** Only the npm package has `netq watch lab`, which is for trying netq without installing services. */
const unpackagedPrograms = ['netq-lab-server.js', 'netq-watch.js']
/** All other programs of src/app/main belong to netq-ts. */
const agentPrograms = [
  'netq.cjs',
  'netq-container.js',
  'netq-mcp.js',
  'netq-parsers.js',
  ...listServices('netq-agent').map((name) => `${name}.js`),
]
export const agentUnits = listUnits(listServices('netq-agent'))

function listUnits(names: readonly ServiceName[]): string[] {
  return names.map((name) => `${getServiceDeclaration(name).unit}.service`)
}

/** Expands placeholders such as `@units@` to the package's services. */
export function expandServices(name: Package, text: string): string {
  const all = listServices(name)
  const select = (predicate: (declared: ReturnType<typeof getServiceDeclaration>) => boolean) =>
    all.filter((one) => predicate(getServiceDeclaration(one)))
  const toLog = select(({ writesOwnLog }) => !writesOwnLog)
  const logs = (names: readonly ServiceName[]) =>
    names.map((one) => `/${getServiceDeclaration(one).log}`).join('\n')
  const lists: Record<string, string> = {
    units: listUnits(all).join(' '),
    // Started by systemd at boot.
    enabled: listUnits(select(({ supervisedByCtsAuth }) => !supervisedByCtsAuth)).join(' '),
    // `together` units are part of netq-appliance; `apart` units are not.
    together: listUnits(
      select(({ supervisedByCtsAuth, standalone }) => !supervisedByCtsAuth && !standalone),
    ).join(' '),
    apart: listUnits(select(({ standalone }) => standalone === true)).join(' '),
    stopped: listUnits(
      name === 'netq-ts' ? listServicesInStopOrder().filter((one) => all.includes(one)) : all,
    ).join(' '),
    // Restarted on upgrade: all units that cts-auth does not restart, including InfluxDB.
    restarted: listUnits(select(({ supervisedByCtsAuth }) => !supervisedByCtsAuth)).join(' '),
    programs: toLog.map((one) => `"${one}"`).join(', '),
    logs: logs(toLog),
    'own-logs': logs(select(({ writesOwnLog }) => writesOwnLog === true)),
  }
  return text.replace(/@([a-z-]+)@/g, (placeholder, list) => lists[list] ?? placeholder)
}

/** The upgrade check runs before any file of the package is unpacked, so the script contains its bundle. */
export function readMaintainerScript(root: string, name: Package, script: string): string {
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  return expandServices(name, read(`packaging/${name}/${script}`)).replace('#UPGRADE-CHECK#\n', () =>
    read('packaging/upgrade-check.sh').replace('@program@\n', () => read('dist/netq-upgrade-check.js')),
  )
}

/** Writes a package's files, except for DEBIAN/, into a staging directory. */
export function stagePackage(name: Package, staging: string, build: Build): void {
  const { root, cpu, cache } = build
  const all = globSync('*.ts', { cwd: join(root, 'src/app/main') }).map((file) =>
    file === 'netq.ts' ? 'netq.cjs' : file.replace(/\.ts$/, '.js'),
  )
  const programs = all
    .filter((file) => !unpackagedPrograms.includes(file))
    .filter((file) => agentPrograms.includes(file) === (name === 'netq-agent'))
    .sort()
  const modules = (files: string[]) =>
    listRuntimeModules(
      root,
      files.map((file) => join(root, 'dist', file)),
      cpu,
    )
  // Both packages share one node_modules, so netq-ts ships only what netq-agent lacks.
  const shared = modules(agentPrograms)
  const own = name === 'netq-agent' ? shared : modules(programs).filter((folder) => !shared.includes(folder))
  for (const folder of own) copyModule(root, folder, join(staging, LIB), cache)
  for (const file of programs.flatMap((program) => listProgramFiles(parse(program).name)))
    put(staging, `${LIB}/${file}`, readFileSync(join(root, 'dist', file)))
  const bundles = programs.map((file) => join(root, 'dist', file))
  put(staging, `usr/share/doc/${name}/licences.gz`, gzip(collectLicenses(root, bundles)))
  stageCommon(name, staging, build)
  if (name === 'netq-agent') stageAgent(staging, build)
  else stageServer(staging, build)
}

function stageCommon(name: Package, staging: string, { root, version, time }: Build): void {
  const from = (file: string) =>
    expandServices(name, readFileSync(join(root, 'packaging', name, file), 'utf8'))
  put(staging, `etc/rsyslog.d/${name}.conf`, from('rsyslog.conf'))
  put(staging, `etc/logrotate.d/${name}`, from('logrotate.conf'))
  put(staging, `usr/lib/tmpfiles.d/${name}.conf`, from('tmpfiles.conf'))
  put(staging, `usr/share/lintian/overrides/${name}`, from('lintian-overrides'))
  put(staging, `usr/share/doc/${name}/copyright`, readFileSync(join(root, 'packaging/copyright')))
  const entry = [
    `${name} (${toDebianVersion(version)}) unstable; urgency=medium\n`,
    '  * See CHANGELOG.md in this directory.\n',
    ` -- The netq maintainers <maintainers@netq.example.org>  ${time.toUTCString().replace('GMT', '+0000')}\n`,
  ]
  put(staging, `usr/share/doc/${name}/changelog.gz`, gzip(entry.join('\n')))
  put(staging, `usr/share/doc/${name}/CHANGELOG.md.gz`, gzip(readFileSync(join(root, 'CHANGELOG.md'))))
  for (const unit of readdirSync(join(root, 'packaging/units'))) {
    if (unit === 'hardened.conf' || agentUnits.includes(unit) !== (name === 'netq-agent')) continue
    put(staging, `lib/systemd/system/${unit}`, expandServices(name, unitText(root, unit)))
  }
}

/** Expands `@hardened@` to the contents of hardened.conf. */
export function unitText(root: string, unit: string): string {
  const read = (file: string) => readFileSync(join(root, 'packaging/units', file), 'utf8')
  return read(unit).replace('@hardened@\n', () => read('hardened.conf'))
}

function stageAgent(staging: string, { root, version, cpu, cache, time }: Build): void {
  const node = ensurePackage(root, `node_modules/node-linux-${cpu}`, cache)
  const from = (file: string) => readFileSync(join(root, 'packaging/netq-agent', file), 'utf8')
  putProgram(staging, 'node', readFileSync(join(node, 'bin/node')))
  put(staging, `${LIB}/package.json`, `${JSON.stringify({ name: 'netq', version, type: 'module' })}\n`)
  put(staging, `${LIB}/netq-standby.pl`, readFileSync(join(root, 'dist/netq-standby.pl')))
  put(staging, `${LIB}/replace-nvidia-netq`, from('replace-nvidia-netq'), 0o755)
  put(staging, 'usr/bin/netq', from('netq'), 0o755)
  put(staging, 'usr/share/doc/netq-agent/node-license.gz', gzip(readFileSync(join(node, 'LICENSE'))))
  put(staging, 'usr/share/netq/netq.yml', from('netq.yml'))
  put(staging, 'etc/sudoers.d/netq-agent', from('sudoers'))
  // With a conffile in it, dpkg keeps etc/netq until the package is purged.
  put(
    staging,
    'etc/netq/config.d/README',
    'Files here that end with .yml override ../netq.yml, in the order of their names.\n',
  )
  const completion = (shell: string) =>
    spawnSync(node24(root), [join(root, 'dist/netq.cjs'), 'completion', shell]).stdout
  put(staging, 'usr/share/bash-completion/completions/netq', completion('bash'))
  put(staging, 'usr/share/zsh/vendor-completions/_netq', completion('zsh'))
  const page = from('netq.1')
    .replace('@date@', time.toISOString().slice(0, 10))
    .replaceAll('@version@', version)
  put(staging, 'usr/share/man/man1/netq.1.gz', gzip(page))
}

function stageServer(staging: string, { root, version }: Build): void {
  put(staging, 'etc/netq/influxdb.conf', renderInfluxConfig(resolvePaths('/'), undefined))
  const release = readFileSync(join(root, 'packaging/netq-ts/app-release'), 'utf8')
  put(staging, 'etc/app-release', release.replace('@version@', version))
  for (const name of ['cts-backup', 'cts-support']) {
    put(staging, `usr/sbin/${name}`, `#!/bin/sh\nexec /${LIB}/bin/node /${LIB}/${name}.js "$@"\n`, 0o755)
  }
  for (const name of ['step-down', 'store-engine'])
    put(staging, `${LIB}/${name}`, readFileSync(join(root, 'packaging/netq-ts', name)), 0o755)
  for (const file of readdirSync(join(root, 'dist/web')))
    put(staging, `${LIB}/web/${file}`, readFileSync(join(root, 'dist/web', file)))
  put(staging, 'usr/share/doc/netq-ts/web-licences.gz', gzip(collectLicenses(root, listWebBundles(root))))
  const manual = join(root, 'dist/docs')
  for (const file of globSync('**/*.*', { cwd: manual }))
    put(staging, `${LIB}/docs/${file}`, readFileSync(join(manual, file)))
  put(staging, 'usr/share/doc/netq-ts/docs-licences.gz', readFileSync(join(manual, 'licences.txt.gz')))
  put(staging, 'etc/pam.d/netq', readFileSync(join(root, 'packaging/netq-ts/pam')))
  put(staging, 'usr/sbin/cts-backup', readFileSync(join(root, 'packaging/netq-ts/cts-backup')), 0o755)
}

/** The install script has the checksums of the packages, and the install line has that of the script. */
export function stageDownloads(
  staging: string,
  files: readonly string[],
  { root, version }: Pick<Build, 'root' | 'version'>,
): void {
  const { downloads } = resolvePaths('/')
  const checksums: string[] = []
  const serve = (name: string, content: string | Uint8Array) => {
    put(staging, join(downloads, name), content)
    checksums.push(`${createHash('sha256').update(content).digest('hex')}  ${name}`)
  }
  const readSource = (name: string) => readFileSync(join(root, 'packaging/netq-downloads', name), 'utf8')
  // A script has the checksums of the files before it.
  const serveScript = (name: string) =>
    serve(name, readSource(name).replace('@version@', version).replace('@checksums@', checksums.join('\n')))
  for (const file of files) serve(parse(file).base, readFileSync(file))
  serveScript('install.sh')
  // With this, join.sh builds the package again on a new server.
  const control = readSource('control').replace('@version@', toDebianVersion(version))
  serve('control', control.replace('Installed-Size: @size@\n', ''))
  serveScript('join.sh')
  put(staging, 'usr/share/doc/netq-downloads/copyright', readFileSync(join(root, 'packaging/copyright')))
}

/**
 * SELinux gives a file below /usr/lib the type `bin_t` only in a directory named `bin`. Any other type leaves
 * a service in systemd's own domain, where V8 cannot start. The link keeps the path of release 0.4.0.
 */
export function putProgram(staging: string, name: string, content: string | Uint8Array): void {
  put(staging, `${LIB}/bin/${name}`, content, 0o755)
  symlinkSync(`bin/${name}`, join(staging, LIB, name))
}

function put(staging: string, path: string, content: string | Uint8Array, mode = 0o644): void {
  mkdirSync(dirname(join(staging, path)), { recursive: true })
  writeFileSync(join(staging, path), content)
  chmodSync(join(staging, path), mode)
}

/** Reproducible: the gzip header has no time or file name. */
function gzip(content: string | Uint8Array): Uint8Array {
  return gzipSync(content, { level: 9 })
}

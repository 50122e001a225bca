/** Builds the agent's RPM and tarball from the files of its Debian package. */

import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  cpSync,
  globSync,
  lstatSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { expandServices, putProgram } from './deb-contents.ts'
import { SetupError } from './setup-error.mjs'

const ROOT = dirname(import.meta.dirname)
const SOURCE_DIR = join(ROOT, 'packaging/portable')
const RPM_TARGETS = { amd64: 'x86_64', arm64: 'aarch64' } as const
const DEBIAN_ONLY_PATHS = ['DEBIAN', 'lib', 'usr/share/lintian', 'usr/lib/netq/replace-nvidia-netq']
/** The Debian package keeps this, because dpkg prompts when a conffile that was edited changes. */
const DEBIAN_REOPEN_LOGS = '/usr/lib/rsyslog/rsyslog-rotate'
const REOPEN_LOGS = 'systemctl kill -s HUP rsyslog.service 2>/dev/null || true'

interface PortableBuild {
  /** The staged Debian package. Its parent directory serves as scratch space. */
  readonly staging: string
  readonly version: string
  readonly arch: keyof typeof RPM_TARGETS
  readonly time: Date
}

function run(program: string, args: readonly string[], time: Date): void {
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(time.getTime() / 1000) }
  const { error, status, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
  if (error) throw new SetupError(`${program} cannot be run (${error.message}). Run: apt-get install rpm tar`)
  if (status !== 0) throw new SetupError(`${program} exited with status ${status}: ${stderr.trim()}`)
}

/** Writes `<stem>.rpm` and `<stem>.tar.gz`. */
export function buildPortablePackages({ staging, version, arch, time }: PortableBuild, stem: string): void {
  const scratch = join(dirname(staging), `portable-${arch}`)
  const top = join(scratch, `netq-agent-${version}`)
  const files = join(top, 'root')
  cpSync(staging, files, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true })
  renameSync(join(files, 'lib/systemd'), join(files, 'usr/lib/systemd'))
  for (const path of DEBIAN_ONLY_PATHS) rmSync(join(files, path), { recursive: true })
  const manage = expandServices('netq-agent', readFileSync(join(SOURCE_DIR, 'manage-agent'), 'utf8'))
  putProgram(files, 'manage-agent', manage.replace('@reopen-logs@', REOPEN_LOGS))
  const rotation = join(files, 'etc/logrotate.d/netq-agent')
  writeFileSync(rotation, readFileSync(rotation, 'utf8').replace(DEBIAN_REOPEN_LOGS, REOPEN_LOGS))
  copyFileSync(join(SOURCE_DIR, 'install'), join(top, 'install'))
  const stable = ['--sort=name', '--owner=0', '--group=0', `--mtime=${time.toISOString()}`]
  run('tar', [...stable, '-I', 'gzip -3n', '-cf', `${stem}.tar.gz`, '-C', scratch, basename(top)], time)

  const { license } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const spec = readFileSync(join(SOURCE_DIR, 'netq-agent.spec'), 'utf8')
    .replace('@version@', version)
    .replace('@license@', license)
    .replace('@files@', () => listRpmEntries(files).join('\n'))
  writeFileSync(join(scratch, 'spec'), spec)
  const macros = {
    ...{ staging: files, _topdir: scratch, _dbpath: join(scratch, 'db'), _buildhost: 'localhost' },
    ...{ _rpmdir: dirname(stem), _rpmfilename: `${basename(stem)}.rpm` },
    ...{ use_source_date_epoch_as_buildtime: 1, clamp_mtime_to_source_date_epoch: 1 },
  }
  const definitions = Object.entries(macros).flatMap((macro) => ['--define', macro.join(' ')])
  run(
    'rpmbuild',
    ['-bb', '--quiet', `--target=${RPM_TARGETS[arch]}-linux`, ...definitions, join(scratch, 'spec')],
    time,
  )
  rmSync(scratch, { recursive: true })
}

/** The package owns only the directories that are named after netq. */
function listRpmEntries(files: string): string[] {
  return globSync(['**', '**/.*'], { cwd: files })
    .sort()
    .flatMap((path) => {
      if (lstatSync(join(files, path)).isDirectory()) return path.includes('/netq') ? `%dir /${path}` : []
      return path.startsWith('etc/') ? `%config(noreplace) /${path}` : `/${path}`
    })
}

import { chownSync, copyFileSync, globSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { CommitBuild } from '../../lab/cluster/commit-build.ts'
import { ensureBaseImage, OPERATOR } from '../../lab/machines/base-image.ts'
import { createLayer, type Layer } from '../../lab/machines/layer.ts'
import { readOwner, SERVICE_USER } from '../../src/base/platform/accounts.ts'
import { BUNDLE_DIR } from '../../src/base/platform/install-location.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { ensureUncompressed, packageFile } from './machines.ts'

/** A node does not have these services. On a server, only a booted installation disables them. */
export const DISABLE_DEBIAN_SERVICES = 'systemctl --quiet disable redis-server redis-sentinel influxdb'
const CODE_CACHE = '/var/cache/netq'

/**
 * Installs the packages into images, which costs less than an installation on each booted machine.
 * @param release default: this checkout
 */
export function createInstalledImages(
  folder: string,
  { packages, programs }: Partial<CommitBuild> = {},
): { node: Layer; server: Layer } {
  const install = (name: 'netq-agent' | 'netq-ts', image: string, ...commands: string[]) => {
    const file = ensureUncompressed(packageFile(name, packages))
    const script = [`dpkg --install /mnt/${basename(file)}`, ...commands].join('\n')
    return createLayer(image, join(folder, name), script, dirname(file))
  }
  const node = install('netq-agent', ensureBaseImage(), `adduser ${OPERATOR} netq`, DISABLE_DEBIAN_SERVICES)
  const settings = join(node.files, 'etc/systemd/system.conf.d')
  mkdirSync(settings)
  writeFileSync(
    join(settings, 'lab.conf'),
    `[Manager]\nDefaultEnvironment=NODE_COMPILE_CACHE=${CODE_CACHE}\n`,
  )
  copyCodeCache(node.files, programs)
  return { node, server: install('netq-ts', node.image) }
}

/**
 * Gives a machine with such an image the compiled code that other tests have cached for a build, if any. The
 * daemons read only a cache that is named after their user and belongs to it; see scripts/loaders.
 */
export function copyCodeCache(root: string, programs = BUNDLE_DIR): void {
  const serviceUser = readOwner(SERVICE_USER, SERVICE_USER, resolvePaths(root))
  mkdirSync(join(root, CODE_CACHE), { recursive: true })
  for (const file of globSync('*.bundle.js-*-0', { cwd: join(programs, '.compile-cache') })) {
    for (const uid of [0, serviceUser.uid]) {
      const copy = join(root, CODE_CACHE, file.replace(/0$/, String(uid)))
      copyFileSync(join(programs, '.compile-cache', file), copy)
      chownSync(copy, uid, 0)
    }
  }
}

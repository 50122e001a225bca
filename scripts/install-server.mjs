/** `npm run install:server` builds the three Debian packages, and installs or upgrades them here. */

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { SetupError } from './setup-error.mjs'

/** @param {string[]} args */
function runAsRoot(...args) {
  const [program = '', ...rest] = [...(process.getuid?.() === 0 ? [] : ['sudo']), ...args]
  return spawnSync(program, rest, { stdio: 'inherit' }).status === 0
}

/** @param {string[]} args */
function install(args) {
  const attempt = () => runAsRoot('apt-get', 'install', '--yes', '--no-remove', ...args)
  if (!attempt() && !(runAsRoot('apt-get', 'update') && attempt()))
    throw new SetupError('apt-get has failed; see its error above. Fix that, and run this command again.')
}

/**
 * @param {string} root
 * @param {() => Promise<number>} buildPackages
 */
export async function installServer(root, buildPackages) {
  if (!existsSync('/usr/bin/apt-get') || !existsSync('/run/systemd/system'))
    throw new SetupError(
      'This needs Debian with systemd. Nothing was changed. Elsewhere, run: docker compose up',
    )
  if (!existsSync('/usr/bin/rpmbuild')) install(['--no-install-recommends', 'rpm'])
  const status = await buildPackages()
  if (status !== 0) return status
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const arch = process.arch === 'arm64' ? 'arm64' : 'amd64'
  const names = [
    `netq-agent_${version}_${arch}`,
    `netq-ts_${version}_${arch}`,
    `netq-downloads_${version}_all`,
  ]
  const files = names.map((name) => join(root, 'dist/deb', `${name}.deb`))
  // The packages would refuse too, but apt-get would still upgrade netq-downloads.
  if (!runAsRoot('sh', '-c', 'dpkg-deb --info "$0" preinst | sh -s check', files[0] ?? ''))
    throw new SetupError('The upgrade was refused; see above. Nothing was installed.')
  install(['--reinstall', ...files])
  // The installing user already has root, and needs the group to log in to the console.
  const user = process.env.SUDO_USER ?? userInfo().username
  if (user !== 'root') runAsRoot('adduser', user, 'netq')
  console.log('\nThe server is running. Next, run: sudo netq setup')
  return 0
}

/**
 * Downloads Debian's LDAP server and client without installing them, because their maintainer scripts would
 * change this machine's PAM and NSS configuration. The login tests install them in a mount namespace.
 */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { step } from './progress.mjs'
import { runWithProgress } from './slow-command.mjs'

const PACKAGES = ['slapd', 'ldap-utils', 'nslcd', 'libnss-ldapd', 'libpam-ldapd']
const DOWNLOAD_TIMEOUT_MS = 300_000

/** Relative to the checkout. It also holds the dependencies that this machine lacks. */
export const LDAP_PACKAGES_DIR = 'dist/ldap-packages'

/**
 * Does nothing unless run by root. A failure is only reported, and the tests are then skipped.
 * @param {string} root
 */
export async function ensureLdapPackages(root) {
  const directory = join(root, LDAP_PACKAGES_DIR)
  if (process.getuid?.() !== 0 || existsSync(directory)) return
  mkdirSync(join(root, 'dist'), { recursive: true })
  const download = mkdtempSync(`${directory}-`)
  await step(`Downloading Debian's ${PACKAGES.join(', ')}`, async () => {
    const options = [`Dir::Cache::archives=${download}`, 'Debug::NoLocking=true', 'Acquire::Retries=1']
    const flags = ['--download-only', '--reinstall', '--yes', '--no-install-recommends']
    const argv = [
      'apt-get',
      '-q',
      ...options.flatMap((option) => ['-o', option]),
      'install',
      ...flags,
      ...PACKAGES,
    ]
    const { output, why } = await runWithProgress(argv, {
      waitsFor: 'the Debian mirrors',
      limitMs: DOWNLOAD_TIMEOUT_MS,
    })
    if (why) console.error(`${output}\napt-get ${why}. Login through LDAP cannot be tested.`)
    else if (!existsSync(directory)) renameSync(download, directory)
    rmSync(download, { recursive: true, force: true })
  })
}

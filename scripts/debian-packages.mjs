/** Reads from dpkg which packages and files a minimal Debian system would have. */
import { execFileSync } from 'node:child_process'

/**
 * @typedef {object} InstalledPackage
 * @property {string} name
 * @property {boolean} isBase true if every Debian system has it
 * @property {string[]} provides its own name, and those of the virtual packages that it provides
 * @property {string[][]} depends the alternatives of each dependency
 */

/** @type {(...args: string[]) => string[]} */
const queryDpkg = (...args) =>
  execFileSync('dpkg-query', args, { encoding: 'utf8', maxBuffer: 2 ** 28 }).split('\n')

/**
 * Parses a field such as `libc6 (>= 2.34), awk | perl:any` into the names of each entry.
 * @param {string} field
 */
const parseRelations = (field) =>
  field.split(',').map((entry) => entry.split('|').flatMap((one) => /[^\s:(]+/.exec(one) ?? []))

/** @returns {InstalledPackage[]} */
export function readInstalledPackages() {
  const fields = [
    'db:Status-Status',
    'Package',
    'Essential',
    'Priority',
    'Provides',
    'Pre-Depends',
    'Depends',
  ]
  const format = `${fields.map((field) => `\${${field}}`).join('\t')}\n`
  return queryDpkg('--show', `--showformat=${format}`)
    .map((line) => line.split('\t'))
    .filter(([status]) => status === 'installed')
    .map(([, name = '', essential, priority, provides = '', ...depends]) => ({
      name,
      isBase: essential === 'yes' || priority === 'required',
      provides: [name, ...parseRelations(provides).flat()],
      depends: depends.flatMap(parseRelations),
    }))
}

/**
 * Returns these packages and all that they depend on, as far as they are installed.
 * @param {readonly InstalledPackage[]} installed
 * @param {readonly InstalledPackage[]} packages
 */
export function addDependencies(installed, packages) {
  const found = new Set(packages)
  // A Set also iterates over what is added meanwhile.
  for (const { depends } of found) {
    for (const alternatives of depends) {
      const providers = alternatives.flatMap((name) => installed.filter((one) => one.provides.includes(name)))
      if (providers[0] && !providers.some((one) => found.has(one))) found.add(providers[0])
    }
  }
  return [...found]
}

/**
 * Lists the files and directories of packages. /bin, /sbin and /lib are links into /usr, and are resolved.
 * @param {readonly InstalledPackage[]} packages
 */
export function listPackageFiles(packages) {
  return queryDpkg('--listfiles', ...packages.map(({ name }) => name))
    .filter((line) => line.startsWith('/'))
    .map((path) => path.replace(/^\/(bin|sbin|lib|lib64)\b/, '/usr/$1'))
}

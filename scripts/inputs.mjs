/** Identifies the inputs of a build, so that nothing is built again from the same ones. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Hashes the names and contents of files. A copy of the checkout has the same digest.
 * @param {string} root
 * @param {readonly string[]} paths files and directories, relative to `root`
 */
export function hashInputs(root, paths) {
  const hash = createHash('sha256')
  const files = paths.flatMap((path) => (statSync(join(root, path)).isFile() ? path : listFiles(root, path)))
  for (const file of files.sort()) {
    const contents = readFileSync(join(root, file))
    hash.update(`${file}\0`).update(contents).update('\0')
  }
  return hash.digest('hex')
}

/**
 * @param {string} root
 * @param {string} directory
 * @returns {string[]}
 */
function listFiles(root, directory) {
  return readdirSync(join(root, directory), { withFileTypes: true }).flatMap((item) => {
    const path = `${directory}/${item.name}`
    if (item.isDirectory()) return listFiles(root, path)
    return item.isFile() ? [path] : []
  })
}

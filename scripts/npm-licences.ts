/** Writes dist/licences.txt for the npm package: the licences of the third-party code in its bundles. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { collectLicenses, listWebBundles } from './deb-modules.ts'

const root = dirname(import.meta.dirname)
const { files }: { files: string[] } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const bundles = globSync(files, { cwd: root })
  .filter((path) => /^dist\/[^/]+\.c?js$/.test(path))
  .map((path) => join(root, path))
writeFileSync(join(root, 'dist/licences.txt'), collectLicenses(root, [...bundles, ...listWebBundles(root)]))

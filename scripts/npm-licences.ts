/** Writes dist/licences.txt for the npm package: the licences of the third-party code that it contains. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { collectLicenses, listWebBundles } from './deb-modules.ts'

const root = dirname(import.meta.dirname)
const { files }: { files: string[] } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const bundles = globSync(files, { cwd: root })
  .filter((path) => /^dist\/[^/.]+\.c?js$/.test(path))
  .map((path) => join(root, path))
const ofBundles = collectLicenses(root, [...bundles, ...listWebBundles(root)])
const ofManual = gunzipSync(readFileSync(join(root, 'dist/docs/licences.txt.gz')))
writeFileSync(
  join(root, 'dist/licences.txt'),
  `${ofBundles}\nThe manual (dist/docs) contains:\n\n${ofManual}`,
)

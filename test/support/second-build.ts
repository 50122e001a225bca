import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

const root = join(import.meta.dirname, '../..')
const EXCLUDED = ['.git', 'dist', 'node_modules']

/**
 * Builds packages with another version and Redis setting from a copy of the sources.
 * @param folder a new directory for the copy
 * @returns the paths of netq-agent and netq-ts
 */
export function buildOtherVersion(folder: string, version: string): string[] {
  cpSync(root, folder, { recursive: true, filter: (path) => !EXCLUDED.includes(basename(path)) })
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  change(join(folder, 'package.json'), /"version": "[^"]+"/, `"version": "${version}"`)
  change(join(folder, 'src/base/version.ts'), /VERSION = '[^']+'/, `VERSION = '${version}'`)
  change(join(folder, 'src/cluster/redis/config.ts'), /tcp-keepalive 30/, 'tcp-keepalive 31')
  change(join(folder, 'packaging/netq-agent/netq.yml'), /$/, '# One more line.\n')
  cpSync(join(root, 'dist/docs'), join(folder, 'dist/docs'), { recursive: true })
  const build = "import('./scripts/build.mjs').then(({ build }) => build(process.cwd()))"
  for (const argv of [['--eval', build], ['scripts/deb.ts']])
    execFileSync(process.execPath, argv, { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
  const debs = join(folder, 'dist/deb')
  return readdirSync(debs).map((name) => join(debs, name))
}

function change(path: string, what: RegExp, to: string): void {
  const text = readFileSync(path, 'utf8')
  if (!what.test(text)) throw new Error(`${path} has no ${what}`)
  writeFileSync(path, text.replace(what, to))
}

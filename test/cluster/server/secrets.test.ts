import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { TestCluster } from '../../support/cluster.ts'

let cluster: TestCluster
beforeEach(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterEach(() => cluster.end())

function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

/** Returns undefined if the file has vanished, as temporary files do. */
function readWithMode(file: string): { text: string; mode: number } | undefined {
  try {
    return { mode: statSync(file).mode, text: readFileSync(file, 'latin1') }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

test('no secret appears in a world-readable file, a log, the process list or command output', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  // Switch over, so that Redis and Sentinel rewrite their own config files.
  await cluster.addServers('ts01', [b, a, c])
  await cluster.waitUntilHealthy('ts01')
  const { key, reader, replica, sentinel, prefix } = readSecrets(cluster.getServer('ts01').paths)!
  const secrets = [key, reader, replica, sentinel, prefix.split(':')[1]!]
  const containsSecret = (text: string) => secrets.some((secret) => text.includes(secret))

  let fileCount = 0
  for (const { paths } of cluster.servers) {
    for (const file of listFiles(paths.root)) {
      const { text, mode } = readWithMode(file) ?? {}
      if (text === undefined || mode === undefined) continue
      fileCount += 1
      const secret = containsSecret(text) || file === paths.identityKey
      if (secret) expect(mode & 0o007, `${file} may be read by everyone`).toBe(0)
      if (secret) expect(file, 'a log holds a secret').not.toContain('/var/log/')
    }
  }
  expect(fileCount).toBeGreaterThan(20)

  const lines = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
      } catch {
        return ''
      }
    })
  expect(lines.filter(containsSecret)).toEqual([])
  for (const words of [
    ['show', 'server'],
    ['show', 'server', a],
    ['show', 'server', 'config'],
    ['show', 'history'],
  ]) {
    expect(
      containsSecret((await cluster.netq('ts01', 'config', 'ts', ...words, 'json')).out),
      words.join(' '),
    ).toBe(false)
  }
})

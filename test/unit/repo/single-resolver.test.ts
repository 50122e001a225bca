import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'

const source = resolve(import.meta.dirname, '../../../src')
const read = (path: string) => readFileSync(join(source, path), 'utf8')
const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, text: read(path) }))

const listMatching = (pattern: RegExp) =>
  files
    .filter(({ text }) => pattern.test(text))
    .map(({ path }) => path)
    .sort()

/** Node's DNS modules, the C library's functions, and the program that calls them. */
const OWN_LOOKUP = /'(node:dns|dns\/)[^']*'|(from |import\()'dns'|\b(getaddrinfo|gethostby\w+)\(|[/']getent'/

test('only the resolver resolves names', () => {
  expect(listMatching(OWN_LOOKUP)).toEqual([
    'base/platform/net/lookup-processes.ts',
    'base/platform/net/resolver.ts',
  ])
})

test.each([
  ["import { lookup } from 'node:dns/promises'", true],
  ["import dns from 'dns'", true],
  ["process.getBuiltinModule('node:dns')", true],
  ["libc.func('int getaddrinfo(const char *name)')", true],
  ["execFile('getent', ['hosts', name])", true],
  ["if (syscall === 'getaddrinfo') return", false],
])('the rule for lookups takes %j as %s', (code, isLookup) => {
  expect(OWN_LOOKUP.test(code)).toBe(isLookup)
})

test("every daemon's sockets use the resolver", () => {
  expect(read('base/platform/daemon/daemon.ts')).toMatch(/^ {2}installResolver\(\)$/m)
  const starters = listMatching(/new \w+Daemon\(/)
  expect(starters).toContain('app/main/netq-notifier.ts')
  // The lab's server starts the daemons inside itself, and is one too.
  const others = starters.filter((path) => !/\brunDaemon\(/.test(read(path)))
  expect(others.filter((path) => path !== 'app/netq-lab-server.ts')).toEqual([])
})

test('nodemailer, which has a resolver of its own, is given its sockets', () => {
  expect(listMatching(/\bcreateTransport\(/)).toEqual(listMatching(/^ +getSocket\b/m))
})

test('no daemon looks an account up on its event loop', () => {
  const lookup = /native\/nss\.ts'|\buserInfo\(|\bhomedir\(|process\.(initgroups|set(e?[ug]id|groups))\b/
  expect(listMatching(lookup)).toEqual(['app/netq-pam.ts'])
})

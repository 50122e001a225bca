import { readdirSync, readFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { expect, test } from 'vitest'

const source = resolve(import.meta.dirname, '../../../src')
const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, text: readFileSync(join(source, path), 'utf8') }))
  .sort((a, b) => a.path.localeCompare(b.path))

const listMatching = (pattern: RegExp) =>
  files.filter(({ text }) => pattern.test(text)).map(({ path }) => path)
const endingIn = (...paths: string[]) => paths.map((path) => expect.stringMatching(`(^|/)${path}$`))

/** An import of a function that sends a request or of a whole HTTP module, or a use of the global `fetch`. */
const HTTP_CLIENT = new RegExp(
  [
    /^import (\{[^}]*\b(request|get|ClientRequest)\b[^}]*\}|(?!type |\{)[^']*) from 'node:https?'/,
    /(import|require|getBuiltinModule)\('node:https?'\)|'(undici|node:http2)'/,
    /(?<![.\w]|async )fetch\(|globalThis\.fetch/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'm',
)

test('the daemons send HTTP requests through one function', () => {
  expect(listMatching(HTTP_CLIENT)).toEqual(endingIn('http/client/request.ts'))
})

test("only the CLI writes HTTP requests by hand, and no daemon's own code uses its client", () => {
  expect(listMatching(/ HTTP\/1\.[01]/).map((path) => basename(path))).toEqual(['unix-http-client.ts'])
  expect(listMatching(/unix-http-client\.ts'/).filter((path) => !path.startsWith('cli/'))).toEqual([])
})

test.each([
  ["import { type Server, request as send } from 'node:https'", true],
  ["import {\n  get,\n} from 'node:http'", true],
  ["import http from 'node:http'", true],
  ["import * as https from 'node:https'", true],
  ["const { request } = await import('node:http')", true],
  ['const response = await fetch(url)', true],
  ["import { createServer, type IncomingMessage } from 'node:http'", false],
  ['await this.fetch(hosts)', false],
])('the rule for HTTP clients takes %j as %s', (code, isClient) => {
  expect(HTTP_CLIENT.test(code)).toBe(isClient)
})

test('only the channel exchanges messages with threads and child processes', () => {
  const messaging = /\.postMessage\(|\bMessageChannel\b|\bprocess\.send\b|\bfork\(|\.stdin\.write\(/
  expect(listMatching(messaging)).toEqual(endingIn('channel/child-channel.ts', 'channel/thread-channel.ts'))
})

test('every worker thread has a channel', () => {
  const withChannel = listMatching(/new ThreadChannel\b/)
  expect(listMatching(/new Worker\(/).filter((path) => !withChannel.includes(path))).toEqual([])
})

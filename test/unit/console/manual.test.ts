import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gunzipSync, gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { createConsoleListener } from '../../../src/console/handler.ts'

let root: string
let server: ReturnType<typeof createServer>

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'manual-'))
  const manualDirectory = join(root, 'docs')
  mkdirSync(join(manualDirectory, 'assets'), { recursive: true })
  for (const name of [
    'index.html',
    'install.html',
    '404.html',
    'assets/app.1a.js',
    'rules.yml',
    '../own.html',
  ])
    writeFileSync(join(manualDirectory, `${name}.gz`), gzipSync(name))
  for (const name of ['map.png', '../own.png']) writeFileSync(join(manualDirectory, name), name)
  server = createServer(createConsoleListener({ manualDirectory, log: createLog('test', 'error') } as never))
  await once(server.listen(join(root, 'socket')), 'listening')
})
afterEach(() => {
  server.close()
  server.closeAllConnections()
  rmSync(root, { recursive: true })
})

async function send(path: string, headers = {}, method = 'GET') {
  const call = request({ socketPath: join(root, 'socket'), path, headers, method }).end()
  const [response] = (await once(call, 'response')) as [IncomingMessage]
  const body = await buffer(response)
  return { status: response.statusCode, headers: response.headers, body, text: String(body) }
}

it.each([
  ['/docs/', 'index.html', 'text/html; charset=utf-8', 'no-cache'],
  ['/docs/install?from=console', 'install.html', 'text/html; charset=utf-8', 'no-cache'],
  ['/docs/rules.yml', 'rules.yml', 'application/yaml', 'no-cache'],
  ['/docs/map.png', 'map.png', 'image/png', 'no-cache'],
  [
    '/docs/assets/app.1a.js',
    'assets/app.1a.js',
    'text/javascript; charset=utf-8',
    'max-age=31536000, immutable',
  ],
])('serves %s without a session', async (path, text, type, caching) => {
  const headers = { 'content-type': type, 'cache-control': caching }
  expect(await send(path)).toMatchObject({ status: 200, text, headers })
})

it('compresses text for a client that accepts it, and answers conditional and HEAD requests', async () => {
  const gzip = { 'accept-encoding': 'gzip' }
  const { headers, body } = await send('/docs/install', gzip)
  expect([headers['content-encoding'], String(gunzipSync(body))]).toEqual(['gzip', 'install.html'])
  expect(headers['content-security-policy']).toContain("default-src 'none'; script-src 'self';")
  expect((await send('/docs/map.png', gzip)).headers['content-encoding']).toBeUndefined()
  expect(await send('/docs/install', { 'if-none-match': headers.etag })).toMatchObject({
    status: 304,
    text: '',
  })
  expect(await send('/docs/install', gzip, 'HEAD')).toMatchObject({
    text: '',
    headers: { 'content-length': String(body.length) },
  })
})

it('redirects /docs', async () => {
  expect(await send('/docs')).toMatchObject({ status: 308, headers: { location: '/docs/' } })
})

it.each([
  'missing',
  'assets/missing.js',
  'map.png/below',
  '../own',
  '../own.png',
  'assets/../../own.png',
  '%2e%2e/own.png',
  '..%2fown.png',
  '/install',
  'install%00',
  'a'.repeat(300),
])('answers %s with the page for a missing file, which is not cached', async (name) => {
  const headers = { 'cache-control': 'no-cache' }
  expect(await send(`/docs/${name}`)).toMatchObject({ status: 404, text: '404.html', headers })
})

it('says that the manual is absent', async () => {
  rmSync(join(root, 'docs'), { recursive: true })
  expect(await send('/docs/')).toMatchObject({ status: 404, text: expect.stringContaining('not installed') })
})

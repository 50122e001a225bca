import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import { tables } from '../../src/tables/index.ts'
import { createTempDir } from '../support/agent/helpers.ts'
import { agent, FakeReader, NOW, show, stored } from '../support/query/fake-reader.ts'
import { TestQueryServer } from '../support/rest.ts'
import { readAllFixtureRows } from '../unit/tables/shown.ts'

/** Installed per run, because the generator needs an older TypeScript than the project's. */
const PACKAGES = ['openapi-typescript@7.13.0', 'openapi-fetch@0.17.0', 'typescript@5.9.3']

const CLIENT = `
import createClient from 'openapi-fetch'
import type { paths } from './api.d.ts'

const headers = { authorization: 'Bearer netq_${'a'.repeat(43)}' }
const client = createClient<paths>({ baseUrl: 'BASE_URL', headers })
const { data } = await client.GET('/api/v1/interfaces', { params: { query: { hostname: 'leaf01' } } })
const links = data!.link!
const mtu: number = Math.max(...links.map((link) => link.mtu ?? 0))
const members: string[] = links.flatMap((link) => link.members ?? [])
const state: string | null | undefined = links[0]!.after?.state ?? links[0]!.state
// @ts-expect-error An MTU is not text.
const wrong: string | null | undefined = links[0]!.mtu
const routes = await client.GET('/api/v1/ip-routes')
const origin: boolean | null | undefined = routes.data!.route![0]!.origin
console.log(JSON.stringify([mtu > 0 && typeof mtu, typeof members[0], typeof state, typeof origin]))
`

test('a client generated from the OpenAPI document compiles strictly and calls the listener', async () => {
  const rows = tables.map((table) => [
    table.name,
    readAllFixtureRows(table).map((row) => stored('leaf01', row)),
  ])
  const reader = new FakeReader([agent('leaf01')], Object.fromEntries(rows))
  const server = new TestQueryServer({
    show: async (request) => ({
      status: 200,
      type: 'application/json',
      body: (await show(request, reader, NOW)).body,
    }),
    token: async () => ({ name: 'client', created: NOW, by: 'admin' }),
  })
  await server.open()
  onTestFinished(() => server.close())
  const cwd = createTempDir()
  const run = (file: string, args: readonly string[], env = {}) =>
    promisify(execFile)(file, args, { cwd, env: { ...process.env, ...env } }).catch((error) => {
      throw new Error(`${error.message}${error.stdout}`)
    })
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}')
  writeFileSync(join(cwd, 'openapi.json'), (await server.get('/api/v1/openapi.json')).body)
  const baseUrl = `https://${server.address}:${QUERY_HTTPS_PORT}`
  writeFileSync(join(cwd, 'client.ts'), CLIENT.replace('BASE_URL', baseUrl))
  await run('npm', ['install', '--prefix', cwd, '--ignore-scripts', '--no-audit', ...PACKAGES])
  await run('node_modules/.bin/openapi-typescript', ['openapi.json', '-o', 'api.d.ts'])
  await run(
    'node_modules/.bin/tsc',
    '--strict --noEmit --module nodenext --target es2022 client.ts'.split(' '),
  )
  // The test server's certificate is self-signed.
  const { stdout } = await run(process.execPath, ['client.ts'], { NODE_TLS_REJECT_UNAUTHORIZED: '0' })
  expect(JSON.parse(stdout)).toEqual(['number', 'string', 'string', 'boolean'])
})

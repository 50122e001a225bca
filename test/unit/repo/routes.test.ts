import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fastify } from 'fastify'
import { expect, it } from 'vitest'
import { requireDeclarations, serveRoute } from '../../../src/http/serve-route.ts'

const root = resolve(import.meta.dirname, '../../..')

/** A string that starts with the path of a route, or with a method and one. */
const ROUTE_LITERAL = /['"`](?:[A-Z]+ )?\/(?:v1|api\/v1|console)\/[^'"`]*/g

/** Where a declaration has its path: as that property, or as a prefix that other paths are built from. */
const DECLARATION = /(?:\bpath: |\bconst [A-Z_]+_PREFIX = )$/

/** Besides the files `routes.ts`, those that declare a route with its protocol or its setting. */
const DECLARING_FILE = /(?:routes|\/setting-writes|\/scalar-setting)\.ts$/

function listStrayLiterals(file: string, text: string): string[] {
  return text.split('\n').flatMap((line, index) => {
    if (/^\s*(\/\/|\/?\*)/.test(line)) return []
    return [...line.matchAll(ROUTE_LITERAL)]
      .filter((match) => !DECLARING_FILE.test(file) || !DECLARATION.test(line.slice(0, match.index)))
      .map((match) => `${file}:${index + 1}: ${match[0].slice(1)}`)
  })
}

it('the path of a route is a literal only in its declaration', () => {
  const files = ['src', 'web'].flatMap((top) =>
    readdirSync(join(root, top), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.tsx?$/.test(name))
      .map((name) => `${top}/${name}`),
  )
  expect(files.flatMap((file) => listStrayLiterals(file, readFileSync(join(root, file), 'utf8')))).toEqual([])
})

it.each([
  ['src/a/routes.ts', "const a = { path: '/v1/a' }", 0],
  ['src/a/routes.ts', "call(socket, '/v1/a')", 1],
  ['src/a/client.ts', "const a = { path: '/v1/a' }", 1],
  ['src/a/server.ts', "case 'POST /console/a':", 1],
  ['web/a.tsx', 'fetch(`/api/v1/agents`)', 1],
  ['web/a.tsx', '// Calls `/api/v1/agents`.', 0],
])('in %s, %s has %i stray literals', (file, line, count) => {
  expect(listStrayLiterals(file, line)).toHaveLength(count)
})

it('the admin API refuses to register a route without a declaration', () => {
  const server = fastify()
  requireDeclarations(server)
  serveRoute(server, { path: '/v1/declared', role: 'reader' }, () => ({}))
  expect(() => server.post('/v1/other', () => ({}))).toThrow('has no declaration')
})

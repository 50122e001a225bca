import { describe, expect, it } from 'vitest'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { formatBlocks } from '../../../../src/query/core/blocks.ts'
import { decodeCursor } from '../../../../src/query/core/page-cursor.ts'
import { getRestRoutes, parseRestParams } from '../../../../src/query/rest/routes.ts'
import { agent, FakeReader, healthy, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const route = (hostname: string, i: number, protocol = 'bgp') =>
  stored(hostname, {
    vrf: 'default',
    prefix: `10.0.${i >> 8}.${i & 255}/32`,
    type: 'unicast',
    metric: 20,
    origin: false,
    protocol,
    nexthops: [`swp${i}`],
  })
/** Stores the routes in reverse, so that the query has to sort them. */
const createReader = (amounts: Record<string, number>, protocol?: string) =>
  new FakeReader(
    Object.keys(amounts).map((hostname) => agent(hostname)),
    {
      route: Object.entries(amounts).flatMap(([hostname, length]) =>
        Array.from({ length }, (_, i) => route(hostname, length - 1 - i, protocol)),
      ),
    },
  )
const listNames = (amounts: Record<string, number>) =>
  Object.entries(amounts).flatMap(([hostname, length]) =>
    Array.from({ length }, (_, i) => `${hostname} ${route(hostname, i).row.prefix}`),
  )
const toNames = (records: Record<string, string>[]) =>
  records.map(({ hostname, prefix }) => `${hostname} ${prefix}`)

describe('a large result', () => {
  /** Few but long rows. Those of leaf10 do not fit in the sort buffer. */
  const amounts = { leaf2: 300, leaf10: 2000, leaf11: 1 }
  const reader = createReader(amounts, 'x'.repeat(20_000))
  reader.malformedRowHosts = ['leaf10']

  it.each([4, undefined])('streams complete, sorted JSON with an indent of %s', async (indent) => {
    const request = {
      question: 'ip-routes',
      args: { json: true },
      ...(indent ? {} : { inOneLine: true }),
    } as const
    const { body, chunks } = await show(request, reader, NOW)
    const json = JSON.parse(body)
    expect(chunks).toBeDefined()
    expect(body === `${JSON.stringify(json, null, indent)}\n`).toBe(true)
    expect(toNames(json.route)).toEqual(listNames(amounts))
    expect(json.truncatedResult).toBe(false)
    expect(json.notes).toMatchObject([{ code: 'no-rows', facts: { hosts: [{ rows: 1 }] } }])
  })

  it('streams text with the layout and warnings of a small table', async () => {
    const { body, chunks, warnings } = await show({ question: 'ip-routes', args: {} }, reader, NOW)
    const [title, head = '', , ...lines] = body.trimEnd().split('\n')
    const rows = lines.map((line) => line.split(/ {2,}/))
    expect(chunks).toBeDefined()
    expect(rows.map(([, , prefix, hostname]) => `${hostname} ${prefix}`)).toEqual(listNames(amounts))
    expect(body).toBe(`${title}\n${formatTable(head.split(/ {2,}/), rows)}`)
    expect(warnings).toMatchObject([{ code: 'no-rows' }])
  })

  it('streams the cells and warnings of that text to another site', async () => {
    const request = { question: 'ip-routes', args: {}, forSite: true } as const
    const text = await show(request, reader, NOW)
    const { type, body, chunks, warnings } = await show({ ...request, asBlocks: true }, reader, NOW)
    expect([type, warnings]).toEqual(['blocks', text.warnings])
    expect(chunks).toBeDefined()
    expect(formatBlocks(JSON.parse(body).blocks) === text.body).toBe(true)
  })

  it('ends a page early, with a cursor', async () => {
    const request = { question: 'ip-routes', args: { json: true }, page: { limit: 10_000 } } as const
    const { body, chunks } = await show(request, reader, NOW)
    expect(chunks).toBeUndefined()
    expect(JSON.parse(body)).toMatchObject({ truncatedResult: true, nextCursor: expect.any(String) })
  })
})

describe('paging', () => {
  const toRequest = (query: string, question = 'ip-routes'): QueryRequest => ({
    question,
    ...parseRestParams(getRestRoutes().get(question)!, new URLSearchParams(query)),
  })
  const fetchPage = async (reader: FakeReader, query: string) =>
    JSON.parse((await show(toRequest(query), reader, NOW)).body)
  const amounts = { leaf2: 12, leaf3: 0, leaf10: 3 }

  it.each([1, 4, 5, 12, 15, 16])('returns every row once and in order, %i at a time', async (limit) => {
    const reader = createReader(amounts)
    const pages = [await fetchPage(reader, `limit=${limit}`)]
    while (pages.at(-1).nextCursor)
      pages.push(await fetchPage(reader, `limit=${limit}&cursor=${pages.at(-1).nextCursor}`))
    expect(toNames(pages.flatMap((page) => page.route))).toEqual(listNames(amounts))
    expect(pages).toHaveLength(Math.ceil(15 / limit))
    expect(pages.map((page) => page.truncatedResult)).toEqual(pages.map((_, i) => i < pages.length - 1))
  })

  it('continues after a row or a host that is gone', async () => {
    const { nextCursor } = await fetchPage(createReader(amounts), 'limit=10')
    for (const later of [{ leaf2: 5, leaf10: 3 }, { leaf10: 3 }])
      expect(toNames((await fetchPage(createReader(later), `cursor=${nextCursor}`)).route)).toEqual(
        listNames({ leaf10: 3 }),
      )
  })

  it('keeps the time of the first page in the cursor of a history query', async () => {
    const rows = { route: [route('leaf1', 1), route('leaf1', 2)] }
    const reader = new FakeReader([agent('leaf1')], rows, { ...healthy, past: { at: NOW, server: 'ts01' } })
    const { nextCursor } = await fetchPage(reader, 'limit=1')
    expect(decodeCursor(toRequest(`cursor=${nextCursor}`))?.at).toBe(NOW)
  })

  it('adds no key without the paging parameters', async () => {
    expect(Object.keys(await fetchPage(createReader(amounts), ''))).toEqual(['route', 'truncatedResult'])
  })

  it('rejects invalid paging parameters', async () => {
    const reader = createReader(amounts)
    const { nextCursor } = await fetchPage(reader, 'limit=1')
    for (const query of ['cursor=', 'cursor=abc', `vrf=red&cursor=${nextCursor}`])
      await expect(fetchPage(reader, query)).rejects.toThrow('Invalid cursor')
    for (const limit of ['', '0', '10001', '1.5', '1e2'])
      expect(() => toRequest(`limit=${limit}`)).toThrow('from 1 to 10000')
    await expect(fetchPage(reader, 'limit=1&count=true')).rejects.toThrow('cannot be combined')
    expect(() => toRequest('limit=1', 'agents')).toThrow('Unknown parameter "limit"')
  })
})

import { expect, it } from 'vitest'
import { toAnchor } from '../../../scripts/docs/markdown.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { GUIDES_BY_PAGE, QUERIES_BY_GUIDE, toHelpUrl } from '../../../web/lib/help.ts'
import { readRepoFile, stripCodeBlocks } from '../../support/markdown.ts'

it.each([
  ['/trace', '/docs/guides/trace'],
  ['/validation', '/docs/guides/checks'],
  ['/validation/all', '/docs/guides/checks'],
  ['/validation/mtu', '/docs/guides/built-in-checks#mtu'],
  ['/validation/ntp', '/docs/guides/built-in-checks'],
  ['/network/probes', '/docs/guides/probes'],
  ['/network/lldp', '/docs/guides/show'],
  ['/node/probes', '/docs/guides/console#pages'],
])('the help for %s is %s', (path, url) => {
  expect(toHelpUrl(path)).toBe(url)
})

it('every page of the console has a guide', () => {
  const pages = [...readRepoFile('web/console.tsx').matchAll(/\bpath: '\/(\w+)'/g)].map(([, name]) => name)
  expect(Object.keys(GUIDES_BY_PAGE).sort()).toEqual([...pages, 'login'].sort())
})

it('every query with a guide exists', () => {
  const names = Object.values(QUERIES_BY_GUIDE).flatMap((list) => list.split(' '))
  expect(names.filter((name) => !getRestRoutes().has(name))).toEqual([])
})

it('every guide and anchor exists', () => {
  const missing = [...Object.values(GUIDES_BY_PAGE), ...Object.keys(QUERIES_BY_GUIDE)].filter((target) => {
    const [page, anchor] = target.split('#')
    const headings = [...stripCodeBlocks(readRepoFile(`docs/${page}.md`)).matchAll(/^#+ (.*)/gm)]
    return anchor !== undefined && !headings.some(([, heading]) => toAnchor(heading!) === anchor)
  })
  expect(missing).toEqual([])
})

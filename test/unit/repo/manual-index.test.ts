import { join } from 'node:path'
import { expect, it } from 'vitest'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const INDEX = 'docs/README.md'

/** The site's sidebar is built from these list items, so it lacks a page that is only linked elsewhere. */
const LISTED_PAGE = /^ *- \[[^\]]+\]\(([^)#]+)[^)]*\)/gm

it('docs/README.md lists every page of the manual exactly once', () => {
  const pages = listRepoFiles().filter((file) => /^docs\/.*\.md$/.test(file) && file !== INDEX)
  const listed = [...readRepoFile(INDEX).matchAll(LISTED_PAGE)].map(([, target]) => join('docs', target!))
  expect(listed.sort()).toEqual(pages.sort())
})

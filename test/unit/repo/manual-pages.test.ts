import { expect, it } from 'vitest'
import { GENERATED_PAGES } from '../../../scripts/docs/pages.ts'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const WORD_BUDGET = 75_000

const pages = listRepoFiles().filter((file) => /^docs\/.*\.md$/.test(file) && !(file in GENERATED_PAGES))

it('the handwritten pages stay within their word budget, counted as by wc -w', () => {
  const words = pages.map(readRepoFile).join('\n').match(/\S+/g)!
  expect(words.length).toBeLessThan(WORD_BUDGET)
})

it.each(pages.filter((page) => page.startsWith('docs/tasks/')))('%s names the demo that it needs', (page) => {
  expect(readRepoFile(page)).toMatch(/`npm run demo -- --(fabric|ha|recorded)`/)
})

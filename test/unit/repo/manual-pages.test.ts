import { expect, it } from 'vitest'
import { GENERATED_PAGES } from '../../../scripts/docs/pages.ts'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const pages = listRepoFiles().filter((file) => /^docs\/.*\.md$/.test(file) && !(file in GENERATED_PAGES))

it.each(pages.filter((page) => page.startsWith('docs/tasks/')))('%s names the demo that it needs', (page) => {
  expect(readRepoFile(page)).toMatch(/`npm run demo -- --(fabric|ha|recorded)`/)
})

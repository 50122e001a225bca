/** The configuration of VitePress. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DefaultTheme, UserConfig } from 'vitepress'
import { MANUAL_PATH } from '../../src/protocol/console/console-api.ts'
import { createMarkdownOptions } from './markdown.ts'
import { buildSidebar } from './sidebar.ts'
import { listSources, REPO_ROOT } from './sources.ts'

const sources = listSources()
const { version } = JSON.parse(readFileSync(join(REPO_ROOT, 'package-lock.json'), 'utf8'))

export const config: UserConfig<DefaultTheme.Config> = {
  title: 'netq manual',
  description: `The manual of netq ${version}`,
  base: MANUAL_PATH,
  cleanUrls: true,
  // Otherwise every page has an inline copy of the sidebar's data.
  metaChunk: true,
  // A test checks the links and anchors, so that a broken one does not stop the demo.
  ignoreDeadLinks: true,
  // Suppressing the transitions needs an inline style sheet.
  appearance: { disableTransition: false },
  router: { prefetchLinks: false },
  head: [['link', { rel: 'icon', href: `${MANUAL_PATH}icon.svg` }]],
  markdown: createMarkdownOptions(sources),
  themeConfig: {
    logo: { src: '/icon.svg', alt: '' },
    nav: [{ text: `Release ${version}`, link: '/changelog' }],
    sidebar: buildSidebar(readFileSync(join(REPO_ROOT, 'docs/README.md'), 'utf8'), sources),
    outline: [2, 3],
    search: { provider: 'local', options: { detailedView: true } },
  },
}

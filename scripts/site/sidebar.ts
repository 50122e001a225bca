import type { DefaultTheme } from 'vitepress'
import { isPage, resolveLink } from './sources.ts'

/** Makes a group of each `##` section of docs/README.md, from the list items that start with a link. */
export function buildSidebar(
  index: string,
  sources: ReadonlyMap<string, string>,
): DefaultTheme.SidebarItem[] {
  const groups = index
    .split(/^## /m)
    .slice(1)
    .map((section) => ({
      text: section.slice(0, section.indexOf('\n')),
      items: [...section.matchAll(/^ *- \[([^\]]+)\]\(([^)]+)\)/gm)].flatMap(([, title, target]) => {
        const { sitePath, hash } = resolveLink(sources, 'docs/README.md', target!)
        if (sitePath === undefined || !isPage(sitePath)) return []
        const link = `/${sitePath.replace(/(index)?\.md$/, '')}${hash}`
        return [{ text: title!.replaceAll('`', '').replace(/\s+/g, ' '), link }]
      }),
    }))
    .filter(({ items }) => items.length > 0)
  if (groups.length === 0) throw new Error('docs/README.md has no list of links under a ## heading.')
  // VitePress also opens the group of the current page.
  return groups.map((group, position) => ({ ...group, collapsed: position > 1 }))
}

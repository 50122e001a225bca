export interface PageEntry {
  readonly path: string
  readonly title: string
  /** Listed only if another site is configured. */
  readonly needsSites?: boolean
  /** Reached only through links on other pages. */
  readonly isHidden?: boolean
}

/** A top-level entry of the navigation: a question, and the pages that answer it. */
export interface Section<Page extends PageEntry = PageEntry> {
  readonly question: string
  readonly pages: readonly Page[]
}

/** Returns the page with the longest path that contains `path`, or else the first page. */
export function findPage<Page extends PageEntry>(sections: readonly Section<Page>[], path: string): Page {
  const pages = sections.flatMap((section) => section.pages)
  const matching = pages.filter((page) => `${path}/`.startsWith(`${page.path}/`))
  return matching.sort((a, b) => b.path.length - a.path.length)[0] ?? pages[0]!
}

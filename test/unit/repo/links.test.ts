import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { toAnchor } from '../../../scripts/docs/markdown.ts'
import { listRepoFiles, REPO_ROOT, readRepoFile, stripCodeBlocks } from '../../support/markdown.ts'

const files = listRepoFiles()
const pages = files.filter((file) => file.endsWith('.md'))
const exists = (path: string) => existsSync(join(REPO_ROOT, path))

/** Inline links and images, link definitions, and HTML attributes. */
const LINK = /\]\(([^\s)]+)(?:\s+"[^"]*")?\)|^\[[^\]^]+\]: +(\S+)|<(?:a|img)\b[^>]*\b(?:href|src)="([^"]+)"/gm

/** Lists the relative link targets of a Markdown text. */
function listTargets(markdown: string): string[] {
  const text = stripCodeBlocks(markdown).replace(/`[^`]*`|<!--[\s\S]*?-->/g, '')
  return [...text.matchAll(LINK)]
    .map(([, inline, definition, html]) => (inline ?? definition ?? html)!)
    .filter((target) => !/^[a-z]+:/.test(target))
}

/** Lists the anchors of the headings. GitHub numbers the repetitions of a heading. */
function listAnchors(markdown: string): string[] {
  const anchors = [...stripCodeBlocks(markdown).matchAll(/^#+ +(.*)/gm)].map(([, heading]) =>
    toAnchor(heading!.replace(/\]\([^)]*\)/g, '').trim()),
  )
  return anchors.map((anchor, index) => {
    const repetitions = anchors.slice(0, index).filter((earlier) => earlier === anchor).length
    return repetitions === 0 ? anchor : `${anchor}-${repetitions}`
  })
}

function listLinks(page: string) {
  return listTargets(readRepoFile(page)).map((target) => {
    const [path = '', anchor] = decodeURI(target).split('#')
    const file = path === '' ? page : join(dirname(page), path)
    // GitHub shows the README of a directory.
    const readme = join(file, 'README.md')
    return { page, target, file: pages.includes(readme) ? readme : file, anchor }
  })
}

describe('the documentation', () => {
  it('has no broken link, image or anchor', () => {
    const broken = pages.flatMap(listLinks).filter(({ file, anchor }) => {
      if (!exists(file) || file.startsWith('..')) return true
      return anchor !== undefined && file.endsWith('.md') && !listAnchors(readRepoFile(file)).includes(anchor)
    })
    expect(broken.map(({ page, target }) => `${page}: ${target}`)).toEqual([])
  })

  it('has every page that the source names', () => {
    const missing = files
      .filter((file) => !/\.(md|png|gz)$/.test(file))
      .flatMap((file) => {
        const named = readRepoFile(file).match(/(?<!\w\/|\w)docs\/[\w/-]+\.md\b/g) ?? []
        return named.filter((path) => !exists(path)).map((path) => `${file}: ${path}`)
      })
    expect(missing).toEqual([])
  })

  it('is reachable from README.md', () => {
    // The loop also visits the pages that it adds.
    const reached = new Set(['README.md'])
    for (const page of reached)
      for (const { file } of listLinks(page)) if (pages.includes(file)) reached.add(file)
    expect(pages.filter((page) => page.startsWith('docs/') && !reached.has(page))).toEqual([])
  })
})

describe('the link finder', () => {
  it('finds relative targets outside code', () => {
    const markdown = [
      '[a](one#top) ![b](two.png "title") [c](https://example.net) `[d](span)` [`e`](three)',
      '```\n[f](block)\n```',
      '[g]: four',
      '<img alt="h" src="five.png">',
    ].join('\n')
    expect(listTargets(markdown)).toEqual(['one#top', 'two.png', 'three', 'four', 'five.png'])
  })

  it('derives anchors as GitHub does', () => {
    const markdown = '# Run `netq check`, twice\n```\n# comment\n```\n## bgp_details\n## bgp_details'
    expect(listAnchors(markdown)).toEqual(['run-netq-check-twice', 'bgp_details', 'bgp_details-1'])
  })
})

/** The files of the repository that the site includes, and their paths on it. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const REPO_ROOT = join(import.meta.dirname, '../..')

/** scripts/site.mjs must list every input from outside docs/. */
const OTHER_SOURCES = {
  'CHANGELOG.md': 'changelog.md',
  'CONTRIBUTING.md': 'development/contributing.md',
  'SECURITY.md': 'security-policy.md',
  'web/icon.svg': 'icon.svg',
}
const EXAMPLE_LINK = /\]\([./]*(packaging\/(?:ansible|container)\/[\w./-]+\.yml)\)/g

/** Maps paths in the repository to paths on the site. Pages keep the extension `.md`. */
export function listSources(): ReadonlyMap<string, string> {
  const docs = globSync('docs/**/*.*', { cwd: REPO_ROOT }).sort()
  const examples = docs
    .filter(isPage)
    .flatMap((page) => [...readFileSync(join(REPO_ROOT, page), 'utf8').matchAll(EXAMPLE_LINK)])
    .map(([, file]) => file!)
  return new Map([
    ...docs.map((file) => [file, file.slice('docs/'.length).replace(/README\.md$/, 'index.md')] as const),
    ...examples.map((file) => [file, file] as const),
    ...Object.entries(OTHER_SOURCES),
  ])
}

export const isPage = (path: string): boolean => path.endsWith('.md')

/**
 * Resolves a relative link as a Git host does, which shows the README of a directory.
 * @param page the path of the linking page in the repository
 * @returns `sitePath` is undefined if the site does not include the file
 */
export function resolveLink(sources: ReadonlyMap<string, string>, page: string, target: string) {
  const [path = '', anchor] = target.split('#')
  const file = join(dirname(page), decodeURI(path))
  const sitePath = sources.get(file) ?? sources.get(join(file, 'README.md'))
  return { file, sitePath, hash: anchor === undefined ? '' : `#${anchor}` }
}

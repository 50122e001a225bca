/** Makes VitePress read the Markdown as a Git host does. */
import type { MarkdownOptions, MarkdownRenderer } from 'vitepress'
import { MANUAL_PATH } from '../../src/protocol/console/console-api.ts'
import { toAnchor } from '../docs/markdown.ts'
import { resolveLink } from './sources.ts'

type Token = ReturnType<MarkdownRenderer['parse']>[number]

export function createMarkdownOptions(sources: ReadonlyMap<string, string>): MarkdownOptions {
  const repoPaths = new Map([...sources].map(([file, sitePath]) => [sitePath, file]))
  return {
    anchor: { slugify: toAnchor },
    // It would take `{...}` for attributes.
    attrs: { disable: true },
    image: { lazyLoading: true },
    languageAlias: { ldif: 'yaml', promql: 'sql' },
    config(md) {
      // It would replace the `:ab:` of a MAC address.
      md.disable('emoji')
      md.core.ruler.push('repository-links', ({ tokens, env, Token }) => {
        const page = repoPaths.get(env.relativePath)
        if (page === undefined) return
        const createHtml = (content: string) => Object.assign(new Token('html_inline', '', 0), { content })
        for (const block of tokens)
          if (block.children) rewriteLinks(block.children, sources, page, createHtml)
      })
      // Vue would evaluate `{{...}}`.
      for (const name of ['text', 'code_inline']) {
        const render = md.renderer.rules[name]!
        md.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;')
      }
    },
  }
}

/** Points relative links and images at the site's copy. A link to any other file becomes its path. */
function rewriteLinks(
  tokens: Token[],
  sources: ReadonlyMap<string, string>,
  page: string,
  createHtml: (content: string) => Token,
): void {
  for (const [index, token] of tokens.entries()) {
    const attribute = token.type === 'image' ? 'src' : 'href'
    const target = token.attrGet(attribute)
    if (target === null || /^([a-z]+:|#)/.test(target)) continue
    const { file, sitePath, hash } = resolveLink(sources, page, target)
    if (sitePath !== undefined) {
      const isDownload = /\.(json|yml)$/.test(sitePath)
      // VitePress adds the base, except to downloads.
      token.attrSet(attribute, `${isDownload ? MANUAL_PATH : '/'}${sitePath}${hash}`)
      if (isDownload) token.attrSet('download', '')
    } else if (token.type === 'link_open') {
      const end = tokens.findIndex((other, position) => position > index && other.type === 'link_close')
      const label = tokens.slice(index, end).reduce((text, { content }) => text + content, '')
      const path = `<code>${encodeURI(file)}</code>`
      if (file.includes(label)) tokens.fill(createHtml(''), index, end)
      tokens[index] = createHtml('')
      tokens[end] = createHtml(file.includes(label) ? path : ` (${path})`)
    }
  }
}

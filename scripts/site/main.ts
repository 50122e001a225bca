/** Builds the site in a temporary directory, and then replaces dist/docs. */
import { createHash } from 'node:crypto'
import { cpSync, globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build, type Plugin } from 'vitepress'
import { MANUAL_PATH } from '../../src/protocol/console/console-api.ts'
import { formatLicenses } from '../deb-modules.ts'
import { config } from './config.ts'
import { isPage, listSources, REPO_ROOT } from './sources.ts'

/** Inside the checkout, because the pages import Vue. */
const staging = join(REPO_ROOT, 'dist/.site')
const output = join(staging, '.vitepress/dist')
const bundledPackages = new Set<string>()

const packageCollector: Plugin = {
  name: 'package-collector',
  apply: (_, { isSsrBuild }) => !isSsrBuild,
  generateBundle(_, bundle) {
    for (const chunk of Object.values(bundle))
      for (const id of chunk.type === 'chunk' ? chunk.moduleIds : []) {
        const folder = /\bnode_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(id)?.[0]
        if (folder !== undefined) bundledPackages.add(folder)
      }
  },
}

/** The theme always imports the styles of Algolia's search, whose package has no license text. */
const withoutAlgolia: Plugin = {
  name: 'without-algolia',
  enforce: 'pre',
  resolveId: (id) => (id === '@docsearch/css' ? '\0empty' : undefined),
  load: (id) => (id === '\0empty' ? '' : undefined),
}

/** The server's bundle only renders the pages once, so it needs neither a search index nor tree shaking. */
const plainServerBundle: Plugin = {
  name: 'plain-server-bundle',
  enforce: 'pre',
  apply: (_, { isSsrBuild }) => isSsrBuild === true,
  config: () => ({ build: { rollupOptions: { treeshake: false } } }),
  load: (id) => (id === '/@localSearchIndex' ? 'export default {}' : undefined),
}

function stageSources(): void {
  for (const [file, sitePath] of listSources())
    cpSync(join(REPO_ROOT, file), join(staging, isPage(file) ? '' : 'public', sitePath))
  cpSync(join(import.meta.dirname, 'theme'), join(staging, '.vitepress/theme'), { recursive: true })
  // VitePress reads its configuration only from a file.
  const plugins = [packageCollector, withoutAlgolia, plainServerBundle]
  const vite = { plugins, build: { reportCompressedSize: false } }
  Object.assign(globalThis, { siteConfig: { ...config, vite } })
  writeFileSync(join(staging, '.vitepress/config.mjs'), 'export default globalThis.siteConfig\n')
}

function moveInlineScripts(): void {
  for (const page of globSync('**/*.html', { cwd: output }).map((name) => join(output, name))) {
    const html = readFileSync(page, 'utf8').replace(/<script id="[\w-]+">(.*?)<\/script>/gs, (_, code) => {
      const name = `assets/inline.${createHash('sha256').update(code).digest('hex').slice(0, 8)}.js`
      writeFileSync(join(output, name), code)
      return `<script src="${MANUAL_PATH}${name}"></script>`
    })
    writeFileSync(page, html)
  }
}

function compressText(): void {
  for (const name of globSync('**/*.*', { cwd: output, exclude: ['**/*.png'] })) {
    const path = join(output, name)
    writeFileSync(`${path}.gz`, gzipSync(readFileSync(path), { level: 9 }))
    rmSync(path)
  }
}

rmSync(staging, { recursive: true, force: true })
mkdirSync(staging, { recursive: true })
try {
  stageSources()
  await build(staging)
  moveInlineScripts()
  writeFileSync(join(output, 'licences.txt'), formatLicenses(REPO_ROOT, [...bundledPackages]))
  compressText()
  rmSync(join(REPO_ROOT, 'dist/docs'), { recursive: true, force: true })
  renameSync(output, join(REPO_ROOT, 'dist/docs'))
} finally {
  rmSync(staging, { recursive: true, force: true })
}

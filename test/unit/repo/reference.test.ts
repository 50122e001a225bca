import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { assignToSections, requireDescriptions } from '../../../scripts/docs/markdown.ts'
import { GENERATED_PAGES } from '../../../scripts/docs/pages.ts'
import { readNetqConfig } from '../../../src/base/config/netq-yml.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { listCodeBlocks, readRepoFile } from '../../support/markdown.ts'

describe('the generated reference', () => {
  // Rendering also fails if a netq.yml key, table, label or listener code has no description.
  it.each(Object.entries(GENERATED_PAGES))('%s is up to date', async (file, render) => {
    expect(readRepoFile(file), `${file} is stale. To update it, run: npm run docs`).toBe(await render())
  })

  it('has configuration examples that together form a valid netq.yml', async () => {
    const blocks = listCodeBlocks(readRepoFile('docs/reference/configuration.md'))
    const example = blocks.map(({ text }) => text).join('')
    const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'reference-')))
    onTestFinished(() => rmSync(paths.root, { recursive: true }))
    mkdirSync(dirname(paths.netqConfig), { recursive: true })
    writeFileSync(paths.netqConfig, example)

    const config = await readNetqConfig(paths)
    const { settings } = await parseNotifierSections(example, paths.netqConfig)

    expect(config.agent.servers).toHaveLength(3)
    expect(config.userCommands).toHaveLength(1)
    expect(settings.integrations.map(({ type }) => type)).toEqual(['slack', 'pagerduty', 'webhook', 'email'])
  })
})

describe('the generator', () => {
  it('rejects a declaration without a description, and the reverse', () => {
    expect(() => requireDescriptions('key', ['a', 'b'], ['a'])).toThrow('Describe the key b')
    expect(() => requireDescriptions('key', ['a'], ['a', 'b'])).toThrow('The key b does not exist')
  })

  it('rejects a declaration that fits no section', () => {
    expect(() => assignToSections([{ pattern: /^show/ }], ['show bgp', 'ping'], String)).toThrow('"ping"')
  })
})

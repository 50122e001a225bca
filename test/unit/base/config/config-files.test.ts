import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parseCablingBlueprint } from '../../../../src/admin/uploads/blueprint/parse.ts'
import { readNetqConfig } from '../../../../src/base/config/netq-yml.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { CustomCheckLoader } from '../../../../src/query/checks/custom/loader.ts'

const FIXTURES = join(import.meta.dirname, '../../../fixtures/config-files')

/** One for each directory of the fixtures. It gets the path of a case, and the empty root of a node. */
const LOADERS: Record<string, (path: string, root: string) => Promise<unknown>> = {
  async node(path, root) {
    cpSync(path, join(root, 'etc/netq'), { recursive: true })
    return readNetqConfig(resolvePaths(root))
  },
  async checks(path, root) {
    const paths = resolvePaths(root)
    cpSync(path, paths.checks, { recursive: true })
    const loader = new CustomCheckLoader(paths.checks)
    return { checks: await loader.load(), warnings: loader.warnings }
  },
  async notifier(path) {
    const { settings, warnings } = await parseNotifierSections(readFileSync(path, 'utf8'), 'netq.yml')
    return { settings, warnings }
  },
  async blueprint(path) {
    const { cables, warnings } = await parseCablingBlueprint('blueprint', readFileSync(path, 'utf8'))
    return { cables, warnings }
  },
}

async function describeCase(kind: string, name: string): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), 'config-files-'))
  try {
    const loaded = await LOADERS[kind]!(join(FIXTURES, kind, name), root)
    return JSON.stringify(loaded).replaceAll(root, '')
  } catch (error) {
    // An error that names no line is a crash.
    expect(error.message, name).toMatch(/, line \d+: /)
    return `refused: ${error.message.replaceAll(root, '')}`
  } finally {
    rmSync(root, { recursive: true })
  }
}

it.each(Object.keys(LOADERS))(
  'the files in %s load, or are refused, as recorded beside them',
  async (kind) => {
    const lines: string[] = []
    for (const name of readdirSync(join(FIXTURES, kind)).sort())
      lines.push(`${name}\n  ${await describeCase(kind, name)}\n`)
    await expect(lines.join('')).toMatchFileSnapshot(join(FIXTURES, `${kind}.txt`))
  },
)

it('a custom check in another encoding does not hide the errors of the others', async ({
  onTestFinished,
}) => {
  const directory = mkdtempSync(join(tmpdir(), 'config-files-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'a.yml'), '# für\n', 'latin1')
  writeFileSync(join(directory, 'b.yml'), 'table: nothing\n')
  await expect(new CustomCheckLoader(directory).load()).rejects.toThrow(/a\.yml.*not UTF-8.*b\.yml/s)
})

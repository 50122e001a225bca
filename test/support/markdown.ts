import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const REPO_ROOT = join(import.meta.dirname, '../..')

export const readRepoFile = (file: string) => readFileSync(join(REPO_ROOT, file), 'utf8')

/** Lists the files that are committed or could be. Fixtures are excluded: other programs wrote them. */
export function listRepoFiles(): string[] {
  const args = ['-C', REPO_ROOT, 'ls-files', '--cached', '--others', '--exclude-standard']
  return execFileSync('git', args, { encoding: 'utf8' })
    .split('\n')
    .filter((file) => file !== '' && !file.startsWith('test/fixtures/') && existsSync(join(REPO_ROOT, file)))
}

const CODE_BLOCK = /^ *```(.*)\n([\s\S]*?)^ *``` *$/gm

export const listCodeBlocks = (markdown: string) =>
  [...markdown.matchAll(CODE_BLOCK)].map(([, language, text]) => ({ language: language!, text: text! }))

export const stripCodeBlocks = (markdown: string) => markdown.replace(CODE_BLOCK, '')

import { ConfigError } from '../../../base/config/config-error.ts'
import { loadYaml, yaml } from '../../../base/config/yaml/library.ts'
import { quoteLineAt } from './links.ts'

/**
 * Throws ConfigError at the first syntax error. The YAML loader alone would read a comment as a part of a
 * name, and JSON.parse does not always give a position.
 */
export async function requireJsonSyntax(path: string, text: string): Promise<void> {
  await loadYaml()
  const { errors } = yaml.parseDocument(text, { schema: 'json', uniqueKeys: false, prettyErrors: false })
  if (errors.length === 0) return
  const first = errors.reduce((earliest, { pos }) => Math.min(earliest, pos[0]), text.trimEnd().length)
  const line = text.slice(0, first).split('\n').length
  const advice = 'check that the file is complete, put each name in straight quotes, and remove any comments'
  throw new ConfigError([{ path, line, message: `${quoteLineAt(text, first)} is not valid JSON; ${advice}` }])
}

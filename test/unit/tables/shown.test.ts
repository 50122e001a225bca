import { basename } from 'node:path'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { formatRowKey, getFieldType, type Row, type Table } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { agent, FakeReader, NOW, show, stored } from '../../support/query/fake-reader.ts'
import { countRuns } from '../../support/thorough.ts'
import {
  getFixtureOutputs,
  getFixtureSourceName,
  parseFixtureRows,
  readFixtureSections,
  screenFixtureFiles,
} from './shown.ts'

const NODE = 'leaf01'
const commands = buildCommands(tables)

async function runQuery(typed: string, outputs: ReadonlyMap<string, string>): Promise<string> {
  const found = findCommand(commands, typed.split(' ').slice(1))
  if ('problem' in found) return `${found.problem}\n`
  if (found.command.handledBy !== 'netqd') return 'Not a query.\n'
  const rowsByTable = linuxTables.map((table) => [
    table.name,
    parseFixtureRows(table, outputs).map((row) => stored(NODE, row)),
  ])
  const reader = new FakeReader([agent(NODE)], Object.fromEntries(rowsByTable))
  const response = await show(found.command.request(found.args).body as QueryRequest, reader, NOW)
  return response.type === 'json'
    ? response.body
    : [...response.warnings.map(queryWarnings.format), response.body].join('\n')
}

describe.each(screenFixtureFiles.map((file) => [basename(file), file] as const))('%s', (_, file) => {
  const parts = readFixtureSections(file)
  const outputs = getFixtureOutputs(parts)
  const coveredTables = linuxTables.filter(({ sources }) =>
    sources.every((source) => outputs.has(getFixtureSourceName(source))),
  )

  it('matches the expected output', async () => {
    const shown = await Promise.all(
      parts.map(async ({ line, text }) => {
        const isScreen = line.startsWith('> ')
        return `${line}\n${isScreen ? await runQuery(line.slice(2), outputs) : text}`
      }),
    )
    await expect(shown.join('')).toMatchFileSnapshot(file)
  })

  it('names only declared sources', () => {
    const known = linuxTables.flatMap(({ sources }) => sources.map(getFixtureSourceName))
    expect(known).toEqual(expect.arrayContaining([...outputs.keys()]))
  })

  it('builds rows with the declared fields and types, one per key', () => {
    for (const table of coveredTables) {
      const rows = parseFixtureRows(table, outputs)
      for (const row of rows) expect(Object.keys(row)).toEqual(listDeclaredKeys(table, row))
      expect(rows.flatMap((row) => findMistypedFields(table, row))).toEqual([])
      expect(table.fields).toEqual(expect.arrayContaining(Object.values(table.types ?? {}).flat()))
      expect(new Set(rows.map((row) => formatRowKey(table, row))).size).toBe(rows.length)
    }
  })

  it.each(coveredTables.map((table) => [table.name, table] as const))(
    'tolerates an arbitrary value anywhere in the output: %s',
    (_, table) => {
      const texts = table.sources.map((source) => outputs.get(getFixtureSourceName(source))!)
      fc.assert(
        fc.property(fc.nat(), fc.nat(), fc.jsonValue(), (index, position, value) => {
          const changed = texts.map((text, i) =>
            i === index % texts.length ? corruptOutput(text, position, value) : text,
          )
          const rows = parseOrEmpty(table, changed)
          for (const row of rows) {
            expect(Object.keys(row)).toEqual(listDeclaredKeys(table, row))
            expect(findMistypedFields(table, row)).toEqual([])
          }
        }),
        { numRuns: countRuns(50) },
      )
    },
  )
})

it('the fixtures cover every table', () => {
  const printed = screenFixtureFiles.map((file) => getFixtureOutputs(readFixtureSections(file)))
  const missing = linuxTables.filter(
    ({ sources }) =>
      !printed.some((outputs) => sources.every((source) => outputs.has(getFixtureSourceName(source)))),
  )
  expect(missing.map(({ name }) => name)).toEqual([])
})

it('the fixtures cover every table query, as text and as JSON', () => {
  const typed = screenFixtureFiles.flatMap(readFixtureSections).filter(({ line }) => line.startsWith('> '))
  const shown = typed.map(({ line }) => {
    const found = findCommand(commands, line.split(' ').slice(2))
    return 'command' in found && 'queryName' in found.command
      ? `${found.command.queryName} ${found.args.json ? 'json' : 'text'}`
      : ''
  })
  const all = linuxTables
    .flatMap(({ shows }) => shows)
    .flatMap(({ name }) => [`${name} text`, `${name} json`])
  expect(all.filter((entry) => !shown.includes(entry))).toEqual([])
})

/** Returns the rows, or none on a parse error. Any other error fails the test. */
function parseOrEmpty(table: LinuxTableDefinition, texts: readonly string[]): Row[] {
  try {
    return table.parse(texts)
  } catch (error) {
    expect(String(error)).toMatch(/^Error: cannot parse the output of .*: .+$/)
    return []
  }
}

/** A row has every field, and only the flags that are true. */
function listDeclaredKeys({ fields, flags = [] }: Table, row: Row): string[] {
  return [...fields, ...flags.filter((flag) => row[flag] === true)]
}

/** Lists the fields whose values do not have the declared type. */
function findMistypedFields(table: Table, row: Row): string[] {
  const wrong = Object.entries(row).filter(([field, value]) => {
    const type = table.flags?.includes(field) ? 'boolean' : getFieldType(table, field)
    if (value === null) return false
    if (type === 'list') return !Array.isArray(value) || value.some((entry) => typeof entry !== 'string')
    return typeof value !== { text: 'string', integer: 'number', boolean: 'boolean' }[type]
  })
  return wrong.map(([field, value]) => `${table.name}.${field}: ${JSON.stringify(value)}`)
}

/** Replaces one JSON value in the output, or one line if the output is not JSON. */
function corruptOutput(text: string, position: number, value: unknown): string {
  try {
    let left = position % (text.match(/[:,[]/g)?.length ?? 1)
    return JSON.stringify(JSON.parse(text), (_, entry: unknown) => (left-- === 0 ? value : entry))
  } catch {
    const lines = text.split('\n')
    return lines.with(position % lines.length, JSON.stringify(value)).join('\n')
  }
}

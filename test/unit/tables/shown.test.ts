import { basename } from 'node:path'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import { queryWarnings } from '../../../src/model/messages/warnings.ts'
import type { ShowRequest } from '../../../src/model/protocol/local-api.ts'
import { formatRowKey, getFieldType, type Row, type Table } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { agent, FakeReader, NOW, show, stored } from '../../support/query/fake-reader.ts'
import { nameOf, outputsOf, partsOf, rowsOf, shownFiles } from './shown.ts'

const NODE = 'leaf01'
const commands = buildCommands(tables)

async function screenOf(typed: string, outputs: ReadonlyMap<string, string>): Promise<string> {
  const found = findCommand(commands, typed.split(' ').slice(1))
  if ('problem' in found) return `${found.problem}\n`
  if (found.command.handledBy !== 'netqd') return 'This is no question.\n'
  const held = tables.map((table) => [table.name, rowsOf(table, outputs).map((row) => stored(NODE, row))])
  const reader = new FakeReader([agent(NODE)], Object.fromEntries(held))
  const answer = await show(found.command.request(found.args).body as ShowRequest, reader, NOW)
  return answer.type === 'json'
    ? answer.body
    : [...answer.warnings.map(queryWarnings.format), answer.body].join('\n')
}

describe.each(shownFiles.map((file) => [basename(file), file] as const))('%s', (_, file) => {
  const parts = partsOf(file)
  const outputs = outputsOf(parts)
  const told = tables.filter(({ sources }) => sources.every((source) => outputs.has(nameOf(source))))

  it('is shown so', async () => {
    const shown = await Promise.all(
      parts.map(async ({ line, text }) => {
        const isScreen = line.startsWith('> ')
        return `${line}\n${isScreen ? await screenOf(line.slice(2), outputs) : text}`
      }),
    )
    await expect(shown.join('')).toMatchFileSnapshot(file)
  })

  it('names programs that tables are read from', () => {
    const known = tables.flatMap(({ sources }) => sources.map(nameOf))
    expect(known).toEqual(expect.arrayContaining([...outputs.keys()]))
  })

  it('makes rows with the declared fields and types, one a key', () => {
    for (const table of told) {
      const rows = rowsOf(table, outputs)
      for (const row of rows) expect(Object.keys(row)).toEqual(table.fields)
      expect(rows.flatMap((row) => mistyped(table, row))).toEqual([])
      expect(table.fields).toEqual(expect.arrayContaining(Object.values(table.types ?? {}).flat()))
      expect(new Set(rows.map((row) => formatRowKey(table, row))).size).toBe(rows.length)
    }
  })

  it.each(told.map((table) => [table.name, table] as const))('bears any value anywhere: %s', (_, table) => {
    const texts = table.sources.map((source) => outputs.get(nameOf(source))!)
    fc.assert(
      fc.property(fc.nat(), fc.nat(), fc.jsonValue(), (which, where, value) => {
        const changed = texts.map((text, i) =>
          i === which % texts.length ? spoilt(text, where, value) : text,
        )
        const rows = parsed(table, changed)
        for (const row of rows) {
          expect(Object.keys(row)).toEqual(table.fields)
          expect(mistyped(table, row)).toEqual([])
        }
      }),
      { numRuns: 50 },
    )
  })
})

it('leave no table out', () => {
  const printed = shownFiles.map((file) => outputsOf(partsOf(file)))
  const missing = tables.filter(
    ({ sources }) => !printed.some((outputs) => sources.every((source) => outputs.has(nameOf(source)))),
  )
  expect(missing.map(({ name }) => name)).toEqual([])
})

it('have a screen of every question of a table, as text and as JSON', () => {
  const typed = shownFiles.flatMap(partsOf).filter(({ line }) => line.startsWith('> '))
  const shown = typed.map(({ line }) => {
    const found = findCommand(commands, line.split(' ').slice(2))
    return 'command' in found && 'queryName' in found.command
      ? `${found.command.queryName} ${found.args.json ? 'json' : 'text'}`
      : ''
  })
  const all = tables.flatMap(({ shows }) => shows).flatMap(({ name }) => [`${name} text`, `${name} json`])
  expect(all.filter((one) => !shown.includes(one))).toEqual([])
})

/** The rows, or none where the output is refused in one sentence; anything else that is thrown is a fault. */
function parsed(table: Table, texts: readonly string[]): Row[] {
  try {
    return table.parse(texts)
  } catch (error) {
    expect(String(error)).toMatch(/^Error: .* printed .*, so what it reports was not read$/)
    return []
  }
}

/** The fields of a row that are not what its table declares. */
function mistyped(table: Table, row: Row): string[] {
  const wrong = Object.entries(row).filter(([field, value]) => {
    const type = getFieldType(table, field)
    if (value === null) return false
    if (type === 'list') return !Array.isArray(value) || value.some((one) => typeof one !== 'string')
    return typeof value !== { text: 'string', integer: 'number', boolean: 'boolean' }[type]
  })
  return wrong.map(([field, value]) => `${table.name}.${field}: ${JSON.stringify(value)}`)
}

/** An output with one value of its JSON replaced, or, where it is none, one line. */
function spoilt(text: string, where: number, value: unknown): string {
  try {
    let left = where % (text.match(/[:,[]/g)?.length ?? 1)
    return JSON.stringify(JSON.parse(text), (_, one: unknown) => (left-- === 0 ? value : one))
  } catch {
    const lines = text.split('\n')
    return lines.with(where % lines.length, JSON.stringify(value)).join('\n')
  }
}

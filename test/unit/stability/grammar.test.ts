import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { type CliCommand, getCommandGrammar } from '../../../src/cli/core/command.ts'
import { toCanonicalArgs } from '../../../src/cli/parse/aliases.ts'
import { findCommand, listNextKeywords } from '../../../src/cli/parse/match.ts'
import type { QueryArguments } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { selectCases } from '../../support/thorough.ts'

/** Words that a release took for a name or an abbreviation, and that a later release reads otherwise. */
interface Conflict {
  readonly words: string
  /** Matches the command line, with `_` in place of the word. */
  readonly lines: RegExp
}

const DIFF_TABLE_POSITION = /^(x1 )?diff 1h (1h )?_( exclude x1| aging| json)*$/

/**
 * The conflicts of each release, in which the later one holds. docs/upgrade.md has them too. For any other
 * difference, add the new keyword to src/base/grammar/abbreviations.ts or late-keywords.ts.
 */
const CONFLICTS: Record<string, readonly Conflict[]> = {
  '0.1.0-first': [
    // The second build compares the snapshots `show` and `agents`.
    { words: 'diff', lines: /^_ show / },
    // It takes any word for the kernel's link type.
    {
      words: listPrefixes('bond bridge eth loopback macvlan swp vlan vrf vxlan'),
      lines: /interfaces type _$/,
    },
    { words: 'peer module', lines: /^show interfaces physical _/ },
    // It refuses a line that lacks a value, which must not pass as one with such a name.
    { words: 'around changes between and', lines: /\bshow / },
    { words: 'json', lines: /^config / },
    { words: 'security starttls tls none user password', lines: /^config ts add notifier email / },
    { words: 'token', lines: /^config add server / },
    // The first build's server refused this duration.
    { words: 'until', lines: / silence .* for _$/ },
  ],
  '0.1.0': [
    {
      words: 'aging config filter forwarding probe isis rip tunnel vrrp wireguard',
      lines: DIFF_TABLE_POSITION,
    },
    { words: 'aging exclude', lines: /^diff 1h (1h )?_ / },
  ],
  '0.2.0': [{ words: 'isis rip tunnel vrrp wireguard', lines: DIFF_TABLE_POSITION }],
  '0.3.0': [],
  '0.4.0': [],
}

function listPrefixes(keywords: string): string {
  return keywords.replace(/\w+/g, (word) => [...word].map((_, i) => word.slice(0, i + 1)).join(' '))
}

/** A line that a release accepted. The keys of `short` and `names` are positions of words. */
interface RecordedLine {
  readonly line: string
  readonly args?: QueryArguments
  /** The lengths to which the keyword could be abbreviated. */
  readonly short?: Record<string, number[]>
  /** The value took any name, except those in the set of reserved words with this index. */
  readonly names?: Record<string, [value: string, reserved: number]>
}

interface Meaning {
  readonly command: CliCommand
  readonly args: QueryArguments
}

const commands = buildCommands(tables)
const meanings = new Map<string, Meaning | undefined>()

/** Cached, because the releases have most lines in common. */
function parse(words: readonly string[]): Meaning | undefined {
  const line = words.join(' ')
  if (!meanings.has(line)) {
    const found = findCommand(commands, words)
    meanings.set(line, 'command' in found ? found : undefined)
  }
  return meanings.get(line)
}

const followingKeywords = new Map<string, string[]>()

function listFollowingKeywords(words: readonly string[]): string[] {
  const line = words.join(' ')
  if (!followingKeywords.has(line)) followingKeywords.set(line, listNextKeywords(commands, words))
  return followingKeywords.get(line)!
}

/** A recorded line with one word replaced, and what the release made of it. */
interface Variant {
  readonly index: number
  readonly word: string
  readonly args: QueryArguments
}

function readRecording(version: string): { reserved: string[]; lines: RecordedLine[] } {
  const path = join(import.meta.dirname, `../../fixtures/releases/grammar/${version}.json`)
  return JSON.parse(readFileSync(path, 'utf8'))
}

function listAbbreviations({ line, short = {} }: RecordedLine, { args }: Meaning): Variant[] {
  return line
    .split(' ')
    .flatMap((word, index) =>
      (short[index] ?? []).map((length) => ({ index, word: word.slice(0, length), args })),
    )
}

/** Tries as a name each of today's keywords that can compete with it, including those that no release has. */
function listNames({ line, names = {} }: RecordedLine, meaning: Meaning, reserved: string[]): Variant[] {
  return Object.entries(names).flatMap(([position, [value, set]]) => {
    const index = Number(position)
    const next = listFollowingKeywords(line.split(' ').slice(0, index))
    const excluded = reserved[set]!.split(' ')
    return [...new Set([...getCommandGrammar(meaning.command).keywords, ...next])]
      .filter((word) => !excluded.includes(word))
      .map((word) => ({ index, word, args: { ...meaning.args, [value]: word } }))
  })
}

describe.each(Object.entries(CONFLICTS))('the command lines of %s', (version, conflicts) => {
  const { reserved, lines } = readRecording(version)

  it('have the same arguments', () => {
    expect(lines.length).toBeGreaterThan(200)
    const changed = lines.filter(({ line, args = {} }) => {
      const found = parse(line.split(' '))
      // A later release may add arguments, and rename a keyword that it keeps as an alias.
      const expected = found && { ...found.args, ...toCanonicalArgs(found.command, args) }
      return !found || !isDeepStrictEqual(found.args, expected)
    })
    expect(changed.map(({ line }) => line)).toEqual([])
  })

  it('keep their meaning with abbreviations, and with names that are keywords today', () => {
    const changed: string[] = []
    const unconfirmed = new Set(conflicts)
    const selected = selectCases(lines)
    for (const recorded of selected) {
      const words = recorded.line.split(' ')
      const meaning = parse(words)
      if (!meaning) continue
      const variants = [...listAbbreviations(recorded, meaning), ...listNames(recorded, meaning, reserved)]
      for (const { index, word, args } of variants) {
        const pattern = words.with(index, '_').join(' ')
        const conflict = conflicts.find(
          (one) => one.lines.test(pattern) && one.words.split(' ').includes(word),
        )
        // One example confirms a conflict, because a refusal takes long to explain.
        if (conflict && !unconfirmed.has(conflict)) continue
        const found = parse(words.with(index, word))
        if (found?.command === meaning.command && isDeepStrictEqual(found.args, args)) continue
        if (conflict) unconfirmed.delete(conflict)
        else changed.push(`${pattern}: ${word}`)
      }
    }
    expect(changed).toEqual([])
    if (selected.length === lines.length) expect([...unconfirmed]).toEqual([])
  })
})

/**
 * Keeps the earlier spelling of a renamed keyword working. A command declares its `aliases`, and the command
 * list with the earlier spellings is derived from them. Input is matched against one list at a time, so a new
 * keyword cannot make an established abbreviation ambiguous.
 */

import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand } from '../core/command.ts'

const aliasedLists = new WeakMap<readonly CliCommand[], readonly CliCommand[]>()
const canonicalCommands = new WeakMap<CliCommand, CliCommand>()

/** Replaces whole keywords in a usage line. */
export function replaceKeywords(usage: string, replacements: Readonly<Record<string, string>>): string {
  return usage.replace(/<[^>]*>|[\w-]+/g, (word) =>
    Object.hasOwn(replacements, word) ? replacements[word]! : word,
  )
}

/** Returns the commands in the same order, spelled with their aliases. Those without any are unchanged. */
export function spellWithAliases(commands: readonly CliCommand[]): readonly CliCommand[] {
  const aliased = aliasedLists.get(commands) ?? commands.map(toAliased)
  aliasedLists.set(commands, aliased)
  return aliased
}

/** Returns each command, followed by its aliased form if it has one. */
export function listAllSpellings(commands: readonly CliCommand[]): CliCommand[] {
  const aliased = spellWithAliases(commands)
  return [...new Set(commands.flatMap((command, index) => [command, aliased[index]!]))]
}

function toAliased(command: CliCommand): CliCommand {
  if (!command.aliases) return command
  const toAlias = Object.fromEntries(Object.entries(command.aliases).map(([alias, word]) => [word, alias]))
  const aliased = { ...command, usage: replaceKeywords(command.usage, toAlias) }
  canonicalCommands.set(aliased, command)
  return aliased
}

export const toCanonicalCommand = (command: CliCommand): CliCommand =>
  canonicalCommands.get(command) ?? command

/** Renames the flags that aliases have set, so that handlers see only the current keywords. */
export function toCanonicalArgs({ aliases = {} }: CliCommand, args: QueryArguments): QueryArguments {
  return Object.fromEntries(
    Object.entries(args).map(([name, value]) => [replaceKeywords(name, aliases), value]),
  )
}

export function containsAlias(commands: readonly CliCommand[], words: readonly string[]): boolean {
  return commands.some(({ aliases }) => aliases && words.some((word) => Object.hasOwn(aliases, word)))
}

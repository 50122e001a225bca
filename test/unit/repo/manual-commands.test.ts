import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { isDemoCommand } from '../../../src/cli/core/demo.ts'
import { isWatchLabCommand } from '../../../src/cli/core/watch-lab.ts'
import { findCommand, findCommandContinuations } from '../../../src/cli/parse/match.ts'
import { parseGlobalOptions } from '../../../src/cli/parse/parse.ts'
import { tables } from '../../../src/tables/index.ts'
import { listCodeBlocks, listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const commands = buildCommands(tables)

/** `$ `, `ts01$ `, `admin@ts01:~$ ` or `root@ts01:~# `. */
const PROMPT = /^ *(?:[\w@:~/.-]*\$|[\w.-]+@[\w:~/.-]+#) /gm
/** `netq` as a command: at the start of a line, or after a shell operator. */
const INVOCATION = /(?:^|[|;&] |[$<]\() *(?:\w+=\S* +)*(?:sudo +)?(?:[\w./]*bin\/)?netq +/gm
/** The words of a shell command, which ends at a newline, operator, redirection or comment. */
const WORDS = /(?:(?!#|\d?>|<[ <])(?:'[^']*'|"(?:\\.|[^"\\])*"|<[\w/ -]+>|\$\([^)]*\)|[^\s'"|;&)>])+) */gy
/** The notation of a usage line, an ellipsis, or a value that the shell substitutes. */
const PLACEHOLDER = /^([<[(]|"?\$|\.\.\.$)/

/** Lists the `netq` commands of a code block. If it has prompts, the other lines are output. */
function listInvocations(block: string): { words: string[]; following: string }[] {
  const text = block.replace(/\\\n\s*/g, '')
  // A quoted word can span lines, so each script extends beyond its first line.
  const scripts = text.match(PROMPT)
    ? text.split(PROMPT).slice(1)
    : [...text.matchAll(/^./gm)].map(({ index }) => text.slice(index))
  return scripts.flatMap((script) => {
    const firstLine = script.split('\n', 1)[0]!.replace(/(^| )#.*/, '')
    return [...firstLine.matchAll(INVOCATION)].map((match) => {
      const rest = script.slice(match.index + match[0].length)
      return { words: (rest.match(WORDS) ?? []).map((word) => word.trim()), following: rest }
    })
  })
}

const unquote = (word: string) => word.replace(/'([^']*)'|"((?:\\.|[^"\\])*)"/gs, '$1$2')

/** Returns the usage error of a command. One with placeholders is checked up to the first of them. */
function findProblem(typed: readonly string[]): string | undefined {
  const words = typed.filter((word) => word !== '[<hostname>]')
  const placeholderIndex = words.findIndex((word) => PLACEHOLDER.test(word) || /^\w+\|/.test(word))
  const literal = placeholderIndex < 0 ? words : words.slice(0, placeholderIndex)
  // A placeholder can be the value of an option.
  const complete = placeholderIndex >= 0 && literal.at(-1) === '--on' ? literal.slice(0, -1) : literal
  const { rest, help, version } = parseGlobalOptions(complete.map(unquote))
  if (version || isDemoCommand(rest) || isWatchLabCommand(rest)) return undefined
  const isPrefix = help || placeholderIndex >= 0
  if (isPrefix && (rest.length === 0 || findCommandContinuations(commands, rest).matching.length > 0))
    return undefined
  const found = findCommand(commands, rest)
  return 'problem' in found ? found.problem : undefined
}

/** Lists the invalid commands of a code block, except those that it shows together with their error. */
function listProblems(block: string): string[] {
  return listInvocations(block).flatMap(({ words, following }) => {
    const problem = findProblem(words)
    return problem === undefined || following.includes(problem) ? [] : [`netq ${words.join(' ')}: ${problem}`]
  })
}

it('every netq command in a code block of the manual is valid', () => {
  const blocks = listRepoFiles()
    .filter((file) => /^(docs\/.*|[A-Z]+)\.md$/.test(file))
    .flatMap((file) => listCodeBlocks(readRepoFile(file)).map(({ text }) => ({ file, text })))
  expect(blocks.flatMap(({ text }) => listInvocations(text)).length).toBeGreaterThan(100)
  expect(blocks.flatMap(({ file, text }) => listProblems(text).map((line) => `${file}: ${line}`))).toEqual([])
})

describe('the command checker', () => {
  it.each([
    "netq 'leaf*' show bgp json | jq .   # comment",
    'sudo netq config restart agent && netq --on ts01 show agents > agents.txt',
    'netq query "select *\n  from bgp" \\\n  around 2h',
    'netq add api-token <name>',
    'netq show interfaces --help',
    'source <(netq completion bash)',
    '$ netq --version\nnetq 0.2.0',
  ])('accepts %j', (block) => {
    expect(listInvocations(block)).not.toEqual([])
    expect(listProblems(block)).toEqual([])
  })

  it.each([
    'netq show nothing',
    'admin@ts01:~$ sudo netq config ts add server\noutput',
    'ip route | bin/netq resolve vrf',
    'netq show agents\nnetq config ts add nothing <name>',
    'netq show bgp \\\n  around',
  ])('rejects %j', (block) => {
    expect(listProblems(block)).toHaveLength(1)
  })
})

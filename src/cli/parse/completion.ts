import { existsSync } from 'node:fs'
import { readBodyText } from '../../base/platform/net/body.ts'
import { resolvePaths } from '../../base/platform/paths.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { WATCH_LAB_OPTIONS } from '../../protocol/agent/watch-options.ts'
import type { CompletionNames, QueryRequest } from '../../protocol/cluster/local-api.ts'
import { completionNamesRoute } from '../../protocol/cluster/routes.ts'
import { notifierNamesRoute } from '../../protocol/notifier/routes.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { COMPLETION_QUERY, SNAPSHOT_COMPLETION_ARGUMENT } from '../../protocol/query/specs.ts'
import { ALL_SITES } from '../../settings/sites/site-query.ts'
import { type CliCommand, getCommandGrammar, getValueHelp } from '../core/command.ts'
import { hasDemo } from '../core/demo.ts'
import {
  type CliTarget,
  type CliTargets,
  getTargetByName,
  listTargetNames,
  readCliTargets,
} from '../core/target-servers.ts'
import {
  isWatchLabCommand,
  listWatchedLabNames,
  listWatchLabWords,
  selectLabServer,
} from '../core/watch-lab.ts'
import { findPartialMatches, selectReading } from './match.ts'

/** Hidden subcommand through which the shell scripts request completions. */
export const COMPLETE_SUBCOMMAND = '__complete'

/** The output of `netq completion bash` and `netq completion zsh`. */
export const COMPLETION_SCRIPTS = {
  bash: `# bash completion for netq. To enable it: source <(netq completion bash)
_netq() {
  local word last= name begun rest=$COMP_LINE words=() IFS=$'\\n'
  # bash also splits words at colons, which occur in addresses. Rejoin parts not separated by a space.
  for word in "\${COMP_WORDS[@]:0:COMP_CWORD + 1}"; do
    if [[ $rest != [[:space:]]* && ($word == :* || $last == *:) ]]; then words[-1]+=$word; else words+=("$word"); fi
    rest=\${rest#*"$word"} last=$word
  done
  begun=\${words[-1]%"\${words[-1]##*:}"}
  COMPREPLY=()
  # Inside quotes (SQL), bash replaces everything after the opening quote verbatim, so do not escape.
  if [[ \${words[-1]} == [\\'\\"]* ]]; then
    mapfile -t COMPREPLY < <("\${words[0]}" ${COMPLETE_SUBCOMMAND} "\${words[@]:1}" 2>/dev/null)
    return
  fi
  for name in $("\${words[0]}" ${COMPLETE_SUBCOMMAND} "\${words[@]:1}" 2>/dev/null); do
    COMPREPLY+=("$(printf %q "\${name#"$begun"}")")
  done
}
complete -F _netq netq
`,
  zsh: `#compdef netq
# zsh completion for netq. To enable it, after compinit: source <(netq completion zsh)
_netq() {
  local -a names
  names=("\${(@f)$("\${words[1]}" ${COMPLETE_SUBCOMMAND} "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  compadd -- "\${(@)names:#}"
}
if [ "$funcstack[1]" = _netq ]; then _netq "$@"; else compdef _netq netq; fi
`,
}

/** Keeps the prompt responsive. If the lookup times out, keywords are still offered. */
const LOOKUP_TIMEOUTS = { firstByteTimeoutMs: 1000, processingTimeoutMs: 5000 }
/** An idle netqd has to load first. */
const IDLE_LOOKUP_TIMEOUTS = { ...LOOKUP_TIMEOUTS, firstByteTimeoutMs: 5000 }

/**
 * Returns completions for the last word, which may be empty. `words` follow `netq` and are split as bash
 * splits them, so `--on=ts02` is three words. Keywords come from the grammar, and names from the daemons.
 * @param env the user's environment, which the console does not have
 */
export async function completeCommandLine(
  commands: readonly CliCommand[],
  words: readonly string[],
  targets: CliTargets,
  env?: NodeJS.ProcessEnv,
): Promise<string[]> {
  const [, quote, typed = ''] = /^(['"])?(.*)$/s.exec(words.at(-1) ?? '')!
  if (quote && typed.includes(quote)) return []
  const before: string[] = []
  let expectsTarget = false
  let expectsSite = false
  let expectsLab = false
  let on = ''
  let lab = ''
  for (const word of words.slice(0, -1)) {
    if (word === '--on') expectsTarget = true
    else if (expectsTarget && word === '=') continue
    else if (expectsTarget) [expectsTarget, on] = [false, word]
    else if (word === '--lab') expectsLab = true
    else if (expectsLab) [expectsLab, lab] = [word === '=', word]
    else if (word.startsWith('--lab=')) lab = word.slice('--lab='.length)
    else if (word === '--site') expectsSite = true
    else if (expectsSite) expectsSite = word === '='
    else if (word.startsWith('--site=')) continue
    else if (word.startsWith('--on=')) on = word.slice('--on='.length)
    else before.push(word)
  }
  const filterByPrefix = (candidates: readonly string[], prefix: string) =>
    [...new Set(candidates)].filter(
      // Drop names with control characters: they cannot be typed, and could inject terminal escapes.
      (candidate) => candidate.startsWith(prefix) && toPrintable(candidate) === candidate,
    )
  if (expectsTarget) return filterByPrefix(listTargetNames(targets), typed === '=' ? '' : typed)
  const labs = env && hasDemo ? listWatchedLabNames(env) : undefined
  if (expectsLab) return filterByPrefix(labs ?? [], typed === '=' ? '' : typed)
  if (labs && isWatchLabCommand(before))
    return filterByPrefix([...labs, ...Object.keys(WATCH_LAB_OPTIONS).map((name) => `--${name}`)], typed)
  if (typed.startsWith('-')) {
    const selectors = [...(targets.isDemo ? ['--on'] : []), ...(labs?.length ? ['--lab'] : [])]
    return filterByPrefix([...selectors, '--help', '--site', '--watch'], typed)
  }
  const servers =
    env && labs?.includes(lab) ? readCliTargets(selectLabServer(lab, env)).servers : targets.servers
  const target = on === '' ? servers[0]! : getTargetByName(targets, on)
  if (expectsSite) {
    const names = await fetchNames(
      { daemon: 'cts-auth', path: completionNamesRoute.path, list: 'sites' },
      target,
    )
    const earlier = typed.slice(0, typed.lastIndexOf(',') + 1)
    return filterByPrefix([ALL_SITES, ...names.map((name) => earlier + name)], typed === '=' ? '' : typed)
  }
  const matches = findPartialMatches(
    commands,
    selectReading(commands, before),
    ({ match }) => match.expectedKeywords.length + match.expectedValues.length > 0,
  )
  const keywords = [
    ...matches.flatMap(({ match }) => match.expectedKeywords),
    ...(labs ? listWatchLabWords(before) : []),
  ].sort()
  const lookups = new Map<string, Promise<readonly string[]>>()
  for (const { command, match } of matches) {
    for (const value of match.expectedValues) {
      const name = value.slice(1, -1)
      const { choices, isList } = getValueHelp(command, name) ?? {}
      const listPrefix = isList ? typed.slice(0, typed.lastIndexOf(',') + 1) : ''
      const last = typed.slice(listPrefix.length)
      const lookup = choices ? undefined : planLookup(command, name, before, last)
      const key = lookup ? listPrefix + JSON.stringify(lookup) : value
      if (lookups.has(key)) continue
      const pending = lookup ? fetchNames(lookup, target) : Promise.resolve(choices ?? [])
      const addPrefix = (names: readonly string[]) => names.map((candidate) => listPrefix + candidate)
      lookups.set(key, pending.then(addPrefix))
    }
  }
  const names = (await Promise.all(lookups.values())).flat()
  // bash inserts completions verbatim inside quotes, so a name reported by any host could close the quote.
  const isSafe = (name: string) => !quote || !/['"\\$`!]/.test(name.slice(typed.length))
  return filterByPrefix([...keywords, ...names.filter(isSafe)], typed)
}

type NameLookup =
  | { readonly daemon: 'netqd'; readonly body: QueryRequest }
  | { readonly daemon: 'cts-auth'; readonly path: string; readonly list: string }

/** Returns the daemon request that lists the candidates for a value, or undefined if there is none. */
function planLookup(
  command: CliCommand,
  name: string,
  before: readonly string[],
  typed: string,
): NameLookup | undefined {
  const list = getValueHelp(command, name)?.completeFrom
  if (list === 'hosts') return toNetqdLookup({ prefix: typed })
  // Snapshot names are valid wherever a time is, including on nodes, which have no cts-auth.
  if (list === 'snapshots') return toNetqdLookup({ prefix: typed, argument: SNAPSHOT_COMPLETION_ARGUMENT })
  if (list === 'chosen') return { daemon: 'cts-auth', path: notifierNamesRoute.path, list: before.at(-1)! }
  if (list === 'integrations' || list === 'filter' || list === 'silence')
    return { daemon: 'cts-auth', path: notifierNamesRoute.path, list }
  if (list) return { daemon: 'cts-auth', path: completionNamesRoute.path, list }
  if (!('queryName' in command) || command.queryName === undefined) return undefined
  const { takesHostname, prefixes } = getCommandGrammar(command)
  const [first = ''] = before
  const hostname = takesHostname && !prefixes[0]!.startsWith(first) ? first : undefined
  return toNetqdLookup({ prefix: typed, of: command.queryName, argument: name }, hostname)
}

function toNetqdLookup(args: QueryRequest['args'], hostname?: string): NameLookup {
  const body = { question: COMPLETION_QUERY, args, ...(hostname === undefined ? {} : { hostname }) }
  return { daemon: 'netqd', body }
}

/** Returns no names on any failure, because completion must not print errors. */
async function fetchNames(lookup: NameLookup, target: CliTarget): Promise<readonly string[]> {
  const { requestUnixSocket } = await import('../core/unix-http-client.ts')
  const paths = resolvePaths(target.root)
  try {
    const fromNetqd = lookup.daemon === 'netqd'
    const response = await requestUnixSocket(fromNetqd ? paths.netqdSocket : paths.ctsAuthSocket, {
      path: fromNetqd ? runQueryRoute.path : lookup.path,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(fromNetqd ? lookup.body : {}),
      ...(fromNetqd && existsSync(paths.netqdIdleMarker) ? IDLE_LOOKUP_TIMEOUTS : LOOKUP_TIMEOUTS),
    })
    const text = await readBodyText(response.body, Number.POSITIVE_INFINITY)
    if (response.status !== 200) return []
    const value = JSON.parse(text!) as readonly string[] | CompletionNames
    const names = fromNetqd ? value : (value as CompletionNames)[lookup.list]
    return Array.isArray(names) ? names : []
  } catch {
    return []
  }
}

/** Checks whether an agent with this hostname has reported. False if the target does not respond. */
export async function isReportingHost(name: string, target: CliTarget): Promise<boolean> {
  return (await fetchNames(toNetqdLookup({ prefix: name }), target)).includes(name)
}

import {
  ALL_FRR_DAEMONS,
  defineVtySource,
  POLL_AFTER_BGP_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { ConfigLine } from '../../../tables/host/config-lines.ts'
import { FRR_DAEMON_HEADER_PATTERN } from '../core/frr.ts'
import { maskFrrLine } from '../secrets.ts'
import { POLL_FOR_EDITS } from './edit-polling.ts'

/**
 * The command with which vtysh assembles `show running-config`. A session change or a flood list change
 * triggers it, so that an edit is not reported long after the failure that it caused.
 */
export const frrConfigSource = defineVtySource(ALL_FRR_DAEMONS, 'write terminal', {
  ...POLL_FOR_EDITS,
  ...POLL_AFTER_BGP_CHANGE,
  triggers: ['flood'],
})

const IGNORED_LINE = /^(!|%|(end|exit|exit-\S+|no \*)?$|Building configuration|Current configuration)/
/** Daemons print these sections for everything that exists, whether it is configured or not. */
const AUTOMATIC_SECTION = /^(interface|vrf) /

/** The lines of a section, each with the section that it opens. */
type SectionTree = Map<string, SectionTree>

/** Merges the configurations of FRR's daemons, as vtysh does. */
export class FrrConfigParser {
  /** A daemon that stops keeps its lines, so that a crash does not look like an edit of each of them. */
  private readonly linesByDaemon = new Map<string, readonly ConfigLine[]>()

  /** Parses the output of `frrConfigSource`. */
  parse(output = ''): ConfigLine[] {
    const [merged = '', ...parts] = output.split(FRR_DAEMON_HEADER_PATTERN)
    const stopped = new Set(this.linesByDaemon.keys())
    for (let i = 0; i < parts.length; i += 2) {
      const daemon = parts[i]!
      const pathspace = daemon.includes('/') ? [`pathspace ${daemon.split('/')[0]}`] : []
      this.linesByDaemon.set(daemon, parseIndentedLines(parts[i + 1] ?? '', pathspace))
      stopped.delete(daemon)
    }
    const notes = [...stopped].map((daemon) => `! ${daemon} is not running; its last configuration is shown`)
    const root: SectionTree = new Map(notes.map((note) => [note, new Map()]))
    for (const { context, text } of [parseIndentedLines(merged, []), ...this.linesByDaemon.values()].flat())
      [...context, text].reduce(openSection, root)
    return flattenTree(root, [])
  }
}

function parseIndentedLines(output: string, outer: readonly string[]): ConfigLine[] {
  const open: { indent: number; text: string }[] = []
  return output.split('\n').flatMap((line) => {
    if (IGNORED_LINE.test(line.trim())) return []
    const indent = line.search(/\S/)
    const text = maskFrrLine(line.trim())
    while (open.length > 0 && open.at(-1)!.indent >= indent) open.pop()
    const context = [...outer, ...open.map((section) => section.text)]
    open.push({ indent, text })
    return [{ context, text }]
  })
}

function openSection(tree: SectionTree, text: string): SectionTree {
  if (!tree.has(text)) tree.set(text, new Map())
  return tree.get(text)!
}

function flattenTree(tree: SectionTree, context: readonly string[]): ConfigLine[] {
  return [...tree].flatMap(([text, section]) => {
    if (section.size === 0) return AUTOMATIC_SECTION.test(text) ? [] : [{ context, text }]
    return [{ context, text }, ...flattenTree(section, [...context, text])]
  })
}

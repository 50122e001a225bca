/** Leads from the commands of other tools to netq's, where running it in their place would mislead. */

interface Advice {
  readonly problem: string
  readonly usage: readonly string[]
}

const PATH_TOOL_PATTERN = /^(ping6?|traceroute6?|tracert|tracepath|mtr)$/

const toValue = (word: string | undefined, placeholder: string) =>
  word !== undefined && /^\w[\w.:-]{0,252}$/.test(word) ? word : placeholder

export function adviseOnOtherTool(words: readonly string[]): Advice | undefined {
  const at = words.slice(0, 2).findIndex((word) => PATH_TOOL_PATTERN.test(word))
  if (at >= 0) {
    const from = words.findIndex((word) => word === 'from' || word === 'source')
    const source = toValue(at === 1 ? words[0] : from > 0 ? words[from + 1] : undefined, '<hostname>')
    return {
      problem: `netq has no \`${words[at]}\`. It traces a path through its model, and its probes send real packets:`,
      usage: [`netq trace ${toValue(words[at + 1], '<ip>')} from ${source}`, 'netq show probes'],
    }
  }
  if (/^(\S+ )?(show|get) (config(uration)?|run(ning-config)?)$/.test(words.join(' '))) {
    const host = toValue(words.at(-3), '<hostname>')
    return {
      problem: "for the configuration of a node, its recent edits, or netq's own configuration, run:",
      usage: [`netq ${host} query 'SELECT * FROM config'`, `netq ${host} show changes config`, 'netq export'],
    }
  }
  if (words[0] === 'logs') return { problem: 'for what has happened, run:', usage: ['netq show events'] }
  if (words[0] === 'top')
    return { problem: 'for CPU, memory and disks, run:', usage: ['netq show resource-util'] }
  return undefined
}

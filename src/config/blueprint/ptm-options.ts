import { CABLE_OPTION_VALUES, type CableOptions } from '../../text/net/expected-cable.ts'
import { quoteSource } from './links.ts'

/** The options of a text, or what is wrong with it. */
export type OptionsResult = CableOptions | string

/**
 * Parses a list such as `match_type=portdescr,match_hostname=fqdn`. ptmd ignores a misspelled option, but
 * the cabling would then be checked by other rules than the author chose.
 * @param findTemplate returns the list that `lldptmpl=<name>` stands for
 */
export function parsePtmOptions(
  text: string,
  findTemplate: (name: string) => string | undefined = () => undefined,
): OptionsResult {
  let template: OptionsResult = {}
  const options: Record<string, string> = {}
  const items = text.toLowerCase().replace(/\s+/g, ' ').replace(/ ?= ?/g, '=')
  for (const item of items.split(/[ ,;]/)) {
    if (item === '' || item === 'default') continue
    const [key = '', ...rest] = item.split('=')
    const value = rest.join('=')
    if (key === 'lldptmpl') {
      const list = findTemplate(value)
      if (list === undefined)
        return `${quoteSource(item)} names no template; define it in the graph, such as LLDP1="match_type=portdescr"`
      template = parsePtmOptions(list)
      if (typeof template === 'string') return `in the template of ${quoteSource(item)}: ${template}`
    } else if (!Object.hasOwn(CABLE_OPTION_VALUES, key)) {
      return `${quoteSource(item)} is not an LLDP option; use match_type, match_hostname or lldptmpl`
    } else {
      const values: readonly string[] = CABLE_OPTION_VALUES[key as keyof CableOptions]
      if (!values.includes(value)) return `${quoteSource(item)} is not valid; use ${values.join(' or ')}`
      options[key] = value
    }
  }
  return { ...template, ...options }
}

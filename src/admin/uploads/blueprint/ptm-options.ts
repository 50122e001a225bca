import { CABLE_OPTION_VALUES, type CableOptions } from '../../../settings/blueprint/schema.ts'
import { quoteSource } from './links.ts'

/** The valid options of a text, and what is wrong with each of the others. */
interface ParsedOptions {
  readonly options: CableOptions
  readonly problems: readonly string[]
}

/**
 * Parses a list such as `match_type=portdescr,match_hostname=fqdn`. ptmd ignores a misspelled option in
 * silence, and the cabling is then checked by other rules than the author chose.
 * @param findTemplate returns the list that `lldptmpl=<name>` stands for
 */
export function parsePtmOptions(
  text: string,
  findTemplate: (name: string) => string | undefined = () => undefined,
): ParsedOptions {
  let template: CableOptions = {}
  const problems: string[] = []
  const options: Record<string, string> = {}
  const items = text.toLowerCase().replace(/\s+/g, ' ').replace(/ ?= ?/g, '=')
  for (const item of items.split(/[ ,;]/)) {
    if (item === '' || item === 'default') continue
    const [key = '', ...rest] = item.split('=')
    const value = rest.join('=')
    if (key === 'lldptmpl') {
      const list = findTemplate(value)
      const parsed = parsePtmOptions(list ?? '')
      template = parsed.options
      problems.push(
        ...parsed.problems.map((problem) => `in the template of ${quoteSource(item)}: ${problem}`),
      )
      if (list === undefined)
        problems.push(
          `${quoteSource(item)} names no template; define it in the graph, such as LLDP1="match_type=portdescr"`,
        )
    } else if (!Object.hasOwn(CABLE_OPTION_VALUES, key)) {
      problems.push(`${quoteSource(item)} is not an LLDP option; use match_type, match_hostname or lldptmpl`)
    } else {
      const values: readonly string[] = CABLE_OPTION_VALUES[key as keyof CableOptions]
      if (values.includes(value)) options[key] = value
      else problems.push(`${quoteSource(item)} is not valid; use ${values.join(' or ')}`)
    }
  }
  return { options: { ...template, ...options }, problems }
}

import { z } from 'zod'
import { createConfigIssue, parseYamlFile, toConfigIssues } from '../../../base/config/yaml-validation.ts'
import { createExpectedCable } from '../../../settings/blueprint/schema.ts'
import { type ParsedLinks, quoteSource } from './links.ts'
import { parsePtmOptions } from './ptm-options.ts'

/** Air's names for the far end of a port that has no cable. */
const NO_CABLE = ['unconnected', 'outbound', 'exit']

function nameSchema(key: string) {
  const message = `\`${key}\` must be a name`
  return z.string(message).trim().min(1, message)
}

/** Air adds keys such as `mac` and `network_pci`, which describe the virtual machine. */
const endpointSchema = z.object(
  {
    node: nameSchema('node'),
    interface: nameSchema('interface'),
    ptm: z.string('`ptm` must be text, such as "match_type=portdescr"').optional(),
  },
  {
    error: ({ input }) =>
      `a link endpoint must be {node, interface}, "unconnected", "outbound" or "exit", not ${quoteSource(JSON.stringify(input) ?? '')}`,
  },
)
const endSchema = z.preprocess(
  (value) => (typeof value === 'string' && NO_CABLE.includes(value.trim().toLowerCase()) ? undefined : value),
  endpointSchema.optional(),
)
const linkSchema = z
  .array(endSchema, 'a link must be a pair of endpoints')
  .length(2, 'a link must be a pair of endpoints')
const contentSchema = z.object(
  { links: z.array(linkSchema, '`links` must be a list of pairs') },
  '`content` must contain `links`',
)
/** Tells the loader which values are text. It cannot look into the preprocessing of `endSchema`. */
const loaderSchema = z.object({ links: z.array(z.array(z.union([endpointSchema, z.string()]))) })

/**
 * Reads JSON whose `links` are pairs of {node, interface}, at the top level or under `content`.
 * @returns the text of `content` if that is a string, as in a request to Air's import API
 */
export async function parseJsonLinks(path: string, text: string): Promise<ParsedLinks | string> {
  const file = await parseYamlFile(path, text)
  const { content } = file.value
  if (typeof content === 'string') return content
  const keyPath = content === undefined ? [] : ['content']
  // With the schema, an unquoted port such as 1.10 keeps its spelling.
  const parsed = contentSchema.safeParse(
    content === undefined
      ? file.readAs(loaderSchema)
      : file.readAs(z.object({ content: loaderSchema })).content,
  )
  const result: ParsedLinks = { links: [], issues: [], warnings: [], skippedPorts: 0 }
  for (const issue of parsed.error?.issues ?? [])
    result.issues.push(...toConfigIssues({ ...issue, path: [...keyPath, ...issue.path] }, file))
  for (const [i, [local, remote]] of (parsed.data?.links ?? []).entries()) {
    const toIssue = (message: string) => createConfigIssue(file, [...keyPath, 'links', i], message)
    const { options, problems } = parsePtmOptions(`${local?.ptm ?? ''},${remote?.ptm ?? ''}`)
    if (!local || !remote) result.skippedPorts++
    else if (problems.length > 0) result.issues.push(...problems.map(toIssue))
    else {
      const cable = createExpectedCable([local.node, local.interface, remote.node, remote.interface], options)
      result.links.push({ cable, hasOwnOptions: Object.keys(options).length > 0, toIssue })
    }
  }
  return result
}

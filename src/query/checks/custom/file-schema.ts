/** The format of a file in checks.d. netqd reads the files (query/checks/custom/loader.ts). */

import { hasTypographicSyntax, TYPOGRAPHIC_SYNTAX_PROBLEM } from '../../../base/config/typography.ts'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { findSelectorProblem } from '../../../base/text/net/node-selector.ts'
import { getFieldType, type Table } from '../../../tables/core/table.ts'
import { parseWrittenCondition, splitHostPatterns } from './conditions.ts'

export const MAX_CHECKS = 100
/** Bounds the single request in which a server distributes all its checks. */
export const MAX_SQL_CHARS = 4000
const MAX_HOSTS_CHARS = 2000

/** @param table the table that the file names, whose column types decide how conditions are read */
export async function loadCheckSchemas(table: Table | undefined) {
  const { z } = await import('zod')
  const conditionRule = 'a condition must be a string, a number, or a list of those'
  const text = z.string(conditionRule)
  const condition = z.union([text, z.array(text).min(1)], conditionRule)
  const conditions = (key: string) =>
    z
      .record(z.string(), condition, `\`${key}\` must map columns to conditions, such as state: up`)
      .transform((written, context) => {
        const parse = (column: string, item: string) => {
          const result = parseWrittenCondition(item, table ? getFieldType(table, column) : 'text')
          if ('conditions' in result) return result.conditions
          const message = `the condition \`${item.trim()}\` ${result.problem}`
          context.addIssue({ code: 'custom', path: [column], message })
          return []
        }
        return Object.fromEntries(
          Object.entries(written).map(([column, items]) => [
            column,
            [items].flat().flatMap((item) => parse(column, item)),
          ]),
        )
      })
  const messageRule = '`message` must describe the failure in one line of at most 200 characters'
  const message = z
    .string(messageRule)
    .trim()
    .regex(/^[^\0-\x1f\x7f]{1,200}$/, messageRule)
  const queryRule = `\`query\` must be SQL of at most ${MAX_SQL_CHARS} characters`
  const query = z
    .string(queryRule)
    .max(MAX_SQL_CHARS, queryRule)
    .refine((sql) => !hasTypographicSyntax(sql), `\`query\` ${TYPOGRAPHIC_SYNTAX_PROBLEM}`)
  const sqlRule = 'an SQL check must be a map with the keys query and message'
  const sqlCheck = strictMappingSchema(z, { query, message }, sqlRule)
  const hostsRule =
    '`hosts` must be hostnames or glob patterns, such as leaf* or [leaf01, spine0?], without negation, or label selectors such as role=leaf'
  const isHostPattern = (pattern: string) =>
    pattern.length <= 253 &&
    !hasTypographicSyntax(pattern) &&
    !findSelectorProblem(pattern) &&
    !/[{}|()$]|^[!^]|^not$/i.test(pattern)
  const hosts = z
    .union([z.string(), z.array(z.string())], hostsRule)
    .transform((value) => [value].flat().flatMap(splitHostPatterns))
    .refine((patterns) => patterns.length > 0 && patterns.every(isHostPattern), hostsRule)
    .transform((patterns) => patterns.join(','))
    .refine(
      (joined) => joined.length <= MAX_HOSTS_CHARS,
      `\`hosts\` must be at most ${MAX_HOSTS_CHARS} characters`,
    )
  const countRule = '`at_least` must be a non-negative integer'
  const tableCheck = strictMappingSchema(
    z,
    {
      table: z.string('`table` must name the table to check, such as link'),
      hosts: hosts.default('*'),
      where: conditions('where').default({}),
      must: conditions('must').default({}),
      at_least: z.int(countRule).min(0, countRule).default(0),
      message,
    },
    'a check must be a map with the keys table, hosts, where, must, at_least and message',
  ).refine(({ must, at_least: atLeast }) => atLeast > 0 || Object.keys(must).length > 0, {
    message: 'the check needs `must` or `at_least`; without either it can never fail',
  })
  return { sqlCheck, tableCheck }
}

import { expect } from 'vitest'
import type { z } from 'zod'
import { securityFindings } from '../../../src/admin/access/security-findings.ts'
import {
  dropReasons,
  pathWarnings,
  untraceableReasons,
} from '../../../src/network/forwarding/path-outcomes.ts'
import { changeBlockers, waitReasons } from '../../../src/protocol/messages/change-blockers.ts'
import { commandResults } from '../../../src/protocol/messages/command-results.ts'
import { controllerReasons } from '../../../src/protocol/messages/controller-reasons.ts'
import { problemToExitStatus } from '../../../src/protocol/messages/error-http.ts'
import { apiErrors, errorCodeToHttpStatus } from '../../../src/protocol/messages/errors.ts'
import { healthReasons } from '../../../src/protocol/messages/health-reasons.ts'
import { createProblem } from '../../../src/protocol/messages/problem.ts'
import { progressSteps } from '../../../src/protocol/messages/progress.ts'
import { queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { quotaReasons } from '../../../src/protocol/messages/quota-reasons.ts'
import { serverStatuses } from '../../../src/protocol/messages/server-status.ts'
import { unreachableReasons } from '../../../src/protocol/messages/unreachable-reasons.ts'
import { listCodeSchemas, listListenerCodes, readProductSource } from '../../support/catalogs.ts'

/** The keys are the names in contract.txt. */
const CATALOGS = {
  done: commandResults,
  error: apiErrors,
  finding: healthReasons,
  security: securityFindings,
  limitation: quotaReasons,
  note: queryWarnings,
  obstacle: changeBlockers,
  reason: controllerReasons,
  status: serverStatuses,
  step: progressSteps,
  'trace-drop': dropReasons,
  'trace-gap': untraceableReasons,
  'trace-remark': pathWarnings,
  unreachable: unreachableReasons,
  wait: waitReasons,
}

/** Lists every code with the types of its `facts`, and the HTTP and exit statuses of the error codes. */
export function listCodeFacts(): string[] {
  const source = readProductSource()
  expect(source.match(/= defineCatalog\(/g), 'Add the new catalog of codes to CATALOGS').toHaveLength(
    Object.keys(CATALOGS).length,
  )
  return [
    ...Object.entries(CATALOGS).flatMap(([name, { schema }]) => describeCatalog(name, schema)),
    ...apiErrors.codes.flatMap((code) => {
      const exit = problemToExitStatus(createProblem(errorCodeToHttpStatus(code), code, ''))
      return [
        `http-status ${code}: ${errorCodeToHttpStatus(code)}`,
        ...(exit === undefined ? [] : [`exit ${code}: ${exit}`]),
      ]
    }),
    ...listListenerCodes(source).map(({ status, code }) => `http-status ${code}: ${status}`),
  ]
}

function describeCatalog(name: string, schema: z.ZodType): string[] {
  return listCodeSchemas({ schema }).flatMap(({ shape }) => {
    const subject = `code ${name} ${shape.code.value}`
    const facts = Object.entries((shape.facts as z.ZodObject).shape)
    return [subject, ...facts.flatMap(([key, fact]) => describeSchema(`${subject} .${key}`, fact))]
  })
}

function describeSchema(path: string, schema: z.core.$ZodType): string[] {
  const { def } = (schema as z.core.$ZodTypes)._zod
  switch (def.type) {
    case 'optional':
    case 'readonly':
      return describeSchema(path, def.innerType)
    case 'nullable':
      return [`${path}: null`, ...describeSchema(path, def.innerType)]
    case 'pipe':
      return describeSchema(path, def.in)
    case 'array':
      return describeSchema(`${path}[]`, def.element)
    case 'object':
      return Object.entries(def.shape).flatMap(([key, item]) => describeSchema(`${path}.${key}`, item))
    case 'enum':
      return Object.values(def.entries).map((value) => `${path}: ${JSON.stringify(value)}`)
    case 'literal':
      return def.values.map((value) => `${path}: ${JSON.stringify(value)}`)
    case 'union':
      return def.options.flatMap((option) => describeSchema(path, option))
    case 'lazy': {
      const [catalog] = Object.entries(CATALOGS).find(([, other]) => other.schema === schema) ?? []
      return catalog ? [`${path}: code ${catalog}`] : describeSchema(path, def.getter())
    }
    default:
      return [`${path}: ${def.type}`]
  }
}

import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest, ValidationRequest } from '../../../model/protocol/local-api.ts'
import { checkNames } from '../../../model/queries/check-specs.ts'
import { TOKEN_NAME_PATTERN } from '../../../model/settings/api-token.ts'
import {
  MIN_VALIDATION_INTERVAL_MS,
  type Validation,
  withBuiltinValidations,
} from '../../../model/settings/validation.ts'
import { readValidations } from '../../../store/settings/validations.ts'
import { formatDuration } from '../../../text/format/duration.ts'
import { formatTable } from '../../../text/format/table.ts'
import { type LocalStoreDeps, openLocalStore, replyFromLocalStore } from '../core/master-forward.ts'
import {
  describeRequester,
  registerDeleteRoute,
  requireSettingName,
  type SettingsDeps,
  writeSetting,
} from './api-tokens.ts'

/** What a check may be asked besides, and how long that may be. */
const ARGUMENTS = ['include', 'exclude', 'tests', 'hostnames']
const LONGEST = 1000

/** `netq config ts add|show|del validation`. */
export function registerValidationRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<{ Body: ValidationRequest }>('/v1/validations/add', async (request, reply) => {
    const validation = validationIn(request.body, describeRequester(deps, request.raw), Date.now())
    const { name, check, every } = validation
    const outcome = await writeSetting(deps, { do: 'add-validation', validation })
    if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('validation-taken', { name }))
    if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-validations'))
    const result = commandResults.create('validation-added', { name, check, every: formatDuration(every) })
    return reply.type('text/plain').send(formatCommandResults(request.body, [result]))
  })
  registerDeleteRoute(server, deps, '/v1/validations/delete', [
    'del-validation',
    'no-validation',
    'validation-deleted',
  ])
  server.post<{ Body: JsonRequest }>('/v1/validations/show', async (request, reply) => {
    const all = withBuiltinValidations(await listValidations(deps))
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => validationsJson(all),
      text: () => validationsText(all),
    })
  })
}

/** Those of the operators that this server's copy has. Rejects if its Redis does not answer. */
export async function listValidations(deps: LocalStoreDeps): Promise<Validation[]> {
  return readValidations(await openLocalStore(deps))
}

function validationIn(body: ValidationRequest, by: string, created: number): Validation {
  const name = requireSettingName(body)
  const { check, every, args = {} } = body
  if (!checkNames.some((item) => item === check))
    throw new ApiError(apiErrors.create('no-check', { check: String(check), known: checkNames }))
  if (!(every >= MIN_VALIDATION_INTERVAL_MS)) throw new ApiError(apiErrors.create('often-validation'))
  const isRight =
    TOKEN_NAME_PATTERN.test(name) &&
    Number.isSafeInteger(every) &&
    Object.entries(args).every(
      ([key, value]) =>
        ARGUMENTS.includes(key) && (value === true || (typeof value === 'string' && value.length <= LONGEST)),
    )
  if (!isRight) throw new ApiError(apiErrors.create('bad-validation'))
  return { name, created, by, check, every, args }
}

/** `include 0,2 hostnames leaf*`, as it was typed. */
const askedOf = ({ args }: Validation) =>
  ARGUMENTS.flatMap((name) => {
    const value = args[name]
    return value === undefined ? [] : value === true ? [name] : [...(name === 'tests' ? [] : [name]), value]
  }).join(' ')

function validationsJson(all: readonly Validation[]) {
  return {
    validations: all.map((item) => ({
      ...{ name: item.name, check: item.check, every: item.every / 1000, asked: askedOf(item), by: item.by },
      created: item.created === 0 ? null : item.created / 1000,
    })),
  }
}

function validationsText(all: readonly Validation[]): string {
  const rows = all.map((item) => [
    item.name,
    item.check,
    formatDuration(item.every),
    askedOf(item) || '-',
    item.by,
  ])
  return formatTable(['Name', 'Type', 'Every', 'Asked', 'By'], rows)
}

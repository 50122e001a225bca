import { BadParameters, type Parameters, parametersOf } from '../../grammar/parameters.ts'
import type { QuestionLine } from '../../tables/core/table.ts'
import type { Asked } from '../core/handler.ts'
import type { Records } from '../core/json-schema.ts'
import { questions } from '../service/registry.ts'

export const API = '/api/v1/'

/** A question as it is asked over the REST API. */
export interface RestCommand {
  readonly line: QuestionLine
  readonly records: Records
  readonly parameters: Parameters
}

let all: ReadonlyMap<string, RestCommand> | undefined

/** Every question that is a command, by its name. Made when it is first asked for: nodes have no REST API. */
export function restCommands(): ReadonlyMap<string, RestCommand> {
  all ??= new Map(
    [...questions.values()].flatMap(({ name, command }) =>
      command
        ? [[name, { ...command, parameters: parametersOf(`[<hostname>] ${command.line.usage}`, ['json']) }]]
        : [],
    ),
  )
  return all
}

/** What the parameters of an address ask for. Throws BadParameters. */
export function askedBy({ parameters }: RestCommand, query: URLSearchParams): Asked {
  const given = new Map<string, string>()
  for (const [name, text] of query) {
    if (given.has(name)) throw new BadParameters(`The parameter ${JSON.stringify(name)} is given twice.`)
    given.set(name, text)
  }
  const { hostname, ...args } = parameters.argumentsOf(given)
  return { args, inOneLine: true, ...(typeof hostname === 'string' ? { hostname } : {}) }
}

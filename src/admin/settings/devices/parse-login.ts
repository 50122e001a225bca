import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { type Login, loginSchema } from '../../../settings/devices/credential.ts'
import {
  findLoginType,
  LOGIN_TYPES,
  type LoginValues,
  toLoginFileKey,
} from '../../../settings/devices/login-types.ts'
import { withField } from '../../../settings/framework/field-errors.ts'

/** Builds a login from the values of a command. Throws an ApiError that quotes none of them. */
export function parseLogin(type: string, values: LoginValues): Login {
  const loginType =
    findLoginType(type) ?? refuse(`The type must be one of ${Object.keys(LOGIN_TYPES).join(', ')}`)
  const problem = loginType.findProblem?.(values)
  if (problem) refuse(problem)
  const login: Record<string, unknown> = { type }
  for (const [name, { path, choices }] of Object.entries(loginType.values)) {
    // Devices spell the protocols as in `SHA-256`, `SHA1` and `AES128`.
    const value = choices
      ? values[name]
          ?.toLowerCase()
          .replace(/[-_]/g, '')
          .replace(/(?<=^sha)1$|(?<=^aes)128$/, '')
      : values[name]
    if (value === undefined) continue
    const [key = '', inner] = path.split('.')
    login[key] = inner === undefined ? value : { ...(login[key] as object), [inner]: value }
  }
  const { data, error } = loginSchema.safeParse(login)
  if (data) return data
  const invalidPath = error?.issues[0]?.path.join('.')
  const [name, value] = Object.entries(loginType.values).find(([, { path }]) => path === invalidPath)!
  return refuse(
    `The ${value.secret?.prompt.toLowerCase() ?? name.replace('-', ' ')} must be ${value.description}`,
    toLoginFileKey(value.path),
  )
}

function refuse(problem: string, field?: string): never {
  throw withField(new ApiError(apiErrors.create('bad-credential', { problem })), field)
}

/** Lists the values that are one of a few choices, such as `auth sha256`. They cannot be secrets. */
export function describeLogin(login: Login): string[] {
  const choices = Object.values(findLoginType(login.type)?.values ?? {}).filter(({ choices }) => choices)
  return choices.flatMap(({ path }) => {
    const value = readLoginValue(login, path)
    return value === undefined ? [] : [`${path.split('.')[0]} ${value}`]
  })
}

export const readLoginValue = (login: Login, path: string): string | undefined =>
  path.split('.').reduce<unknown>((parent, key) => (parent as Record<string, unknown>)?.[key], login) as
    | string
    | undefined

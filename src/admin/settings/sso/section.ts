/** Single sign-on is access control, so the configuration file does not have it. */

import { randomUUID } from 'node:crypto'
import { checkProvider } from '../../../access/auth/sso/provider.ts'
import { parseCertificates } from '../../../base/text/net/certificates.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { hasLostSecret } from '../../../settings/framework/lost-secret.ts'
import {
  SSO_RECORD_NAME,
  type SsoOptions,
  type SsoSetting,
  ssoOptionsSchema,
  ssoSetting,
} from '../../../settings/sso/schema.ts'
import { decryptRecord } from '../../../store/secrets/records.ts'
import { readNamedRecord } from '../../../store/settings/read.ts'
import { deleteRecord, replaceRecord } from '../framework/records.ts'
import type { EditContext } from '../framework/section.ts'

/** The command's keywords, where they differ from the fields of the request. */
const KEYWORD_BY_FIELD: Readonly<Record<string, string>> = {
  clientId: 'client-id',
  groupsClaim: 'groups-claim',
  nameClaim: 'name-claim',
  urls: 'url',
  lifetimeMs: 'lifetime',
}

const refuse = (problem: string) => new ApiError(apiErrors.create('bad-sso', { problem }))

/** Throws ApiError. Without a secret, the previous one is kept, but never for another provider or client. */
export function parseSsoOptions(body: unknown, previous: SsoOptions | undefined): SsoOptions {
  const { data, error } = ssoOptionsSchema.safeParse(body)
  if (!data) {
    const { path, message } = error.issues[0]!
    const field = String(path[0] ?? 'request')
    throw refuse(`${KEYWORD_BY_FIELD[field] ?? field} ${message}`)
  }
  if (data.administrators.length + data.operators.length + data.readers.length === 0)
    throw refuse('give the groups of at least one of administrators, operators and readers')
  const isSameClient =
    previous?.issuer === data.issuer && previous.clientId === data.clientId && !hasLostSecret(previous)
  const secret =
    data.auth === 'none' ? undefined : (data.secret ?? (isSameClient ? previous.secret : undefined))
  if (secret === undefined && data.auth !== 'none')
    throw refuse(
      'give the client secret at the prompt or on standard input, or add `auth none` for a public client',
    )
  // Only the certificates are stored, even if the file also has a private key.
  const ca = data.ca && parseCertificates(data.ca)?.join('')
  if (data.ca !== undefined && !ca) throw refuse('the CA file must contain valid certificates in PEM format')
  return { ...data, secret, ca }
}

/** Checks the provider, and stores the setting. A new revision ends the sessions of the previous one. */
export async function setSso(
  context: EditContext,
  body: unknown,
  by: string,
): Promise<{ setting: SsoSetting; isReplacement: boolean }> {
  const store = await context.openStore()
  const previous = await readNamedRecord(store, ssoSetting, SSO_RECORD_NAME)
  const options = parseSsoOptions(body, previous && decryptRecord(store.readKey, ssoSetting.key, previous))
  await checkProvider(options).catch((error: Error) => Promise.reject(refuse(error.message)))
  const setting = { name: SSO_RECORD_NAME, created: Date.now(), by, ...options, revision: randomUUID() }
  if (!(await replaceRecord(context, ssoSetting, setting, previous)))
    throw refuse('the setting was changed at the same time; run the command again')
  return { setting, isReplacement: previous !== undefined }
}

export async function deleteSso(context: EditContext): Promise<void> {
  if (!(await deleteRecord(context, ssoSetting, SSO_RECORD_NAME)))
    throw new ApiError(apiErrors.create('no-sso'))
}

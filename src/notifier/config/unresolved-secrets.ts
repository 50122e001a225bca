import type { ConfigIssue } from '../../base/config/config-error.ts'
import { createConfigIssue, type ParsedYamlFile } from '../../base/config/yaml-validation.ts'
import { describeUnresolvedSecret } from '../../base/text/parse/unresolved-secrets.ts'
import { listSecretKeys } from '../../settings/notifier/channel-types.ts'

type Fields = Readonly<Record<string, unknown>>

function listSecrets(sections: Fields): { path: PropertyKey[]; secret: string }[] {
  const channels = (sections['notifier-integrations'] ?? []) as Fields[]
  const fields = channels.flatMap((channel, index) =>
    [...listSecretKeys(channel.type), 'proxy'].map((key) => ({
      path: ['notifier-integrations', index, key],
      secret: channel[key],
    })),
  )
  const proxy = {
    path: ['netq-notifier', 'proxy'],
    secret: (sections['netq-notifier'] as Fields | null)?.proxy,
  }
  return [...fields, proxy].flatMap(({ path, secret }) =>
    typeof secret === 'string' ? { path, secret } : [],
  )
}

/**
 * Finds the secrets of a valid netq.yml that are unresolved references. A stored one is exempt, because netq
 * itself writes the stored secrets into the file, whatever their form.
 */
export function findUnresolvedSecrets(file: ParsedYamlFile, stored: Fields): ConfigIssue[] {
  const known = new Set(listSecrets(stored).map(({ secret }) => secret))
  return listSecrets(file.value).flatMap(({ path, secret }) => {
    const problem = known.has(secret) ? undefined : describeUnresolvedSecret(secret)
    const message = `\`${String(path.at(-1))}\` ${problem} to netq add channel or netq apply`
    return problem ? createConfigIssue(file, path, message) : []
  })
}

import { createHash, X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { readFileIfExists, readIfRegularFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { VERSION } from '../../base/version.ts'
import { DOWNLOAD_PATH } from '../../protocol/access/node-setup.ts'
import { CONSOLE_PORT } from '../../protocol/console/console-api.ts'

/** A script of netq-downloads, and what a line needs to verify it. */
export interface ServedScript {
  readonly name: string
  readonly checksum: string
  readonly keyPin: string
}

/** Returns undefined unless this server has the script in its own version. */
export function findServedScript(paths: InstallPaths, name: string): ServedScript | undefined {
  const text = readFileIfExists(join(paths.downloads, name))
  if (!text?.includes(`\nVERSION=${VERSION}\n`)) return undefined
  return { name, checksum: createHash('sha256').update(text).digest('hex'), keyPin: readConsoleKeyPin(paths) }
}

/** Builds the line that fetches a script from `address`, verifies it, and runs it with the token as input. */
export function formatPastedLine(
  { name, checksum, keyPin }: ServedScript,
  address: string,
  token: string,
  ...moreArguments: string[]
): string {
  const url = `https://${formatEndpoint(address, CONSOLE_PORT)}${DOWNLOAD_PATH}${name}`
  const steps = [
    `k=${keyPin} f=$(mktemp)`,
    `trap 'rm "$f"' EXIT`,
    // The agent will connect directly, whatever proxy the shell has.
    `curl -fgksSo "$f" --noproxy '*' --pinnedpubkey $k '${url}'`,
    `echo "${checksum} *$f" | sha256sum -c --quiet`,
    `echo ${token} | sh "$f" ${[address, '$k', ...moreArguments].join(' ')}`,
  ]
  return `(${steps.join(' && ')})`
}

/**
 * In curl's format, for the certificate that http/https-certificates.ts selects on the console's port.
 */
function readConsoleKeyPin(paths: InstallPaths): string {
  const [pem = ''] = [paths.installedCertificate, paths.generatedCertificate, paths.httpsCertificate].flatMap(
    (path) => readIfRegularFile(path) ?? [],
  )
  const key = new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'der' })
  return `sha256//${createHash('sha256').update(key).digest('base64')}`
}
